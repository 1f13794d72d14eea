// SPDX-License-Identifier: Apache-2.0
// Situations from public bug reports of other tools, in which one alert masks another.
import { expect, it } from 'vitest';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { RevertStage } from './revert-stage.ts';

const notifying = () => {
  const world = new CauseWorld({ actions: [{ name: 'back', rollback: {} }] });
  const sent: string[] = [];
  world.keepsFailing = true;
  world.notifier = {
    receivers: async () =>
      parseReceivers('receivers: [{ name: all, webhook: { url: "http://chat.test" } }]'),
    post: async ({ body }) => {
      const { news, diagnosis } = Object(body);
      sent.push(`${news} ${diagnosis?.cause?.name}`);
      return { kind: 'taken', body: '' };
    },
  };
  world.restart();
  const failFrom = async (name: (typeof CHAIN)[number], seconds: number) => {
    const chain = CHAIN.slice(CHAIN.indexOf(name));
    world.fail(...chain);
    world.blame({ kind: 'Code' }, chain);
    await world.pass(seconds);
  };
  return { world, sent, failFrom };
};

// prometheus/alertmanager#1153
it('announces a victim that keeps failing after its cause has ended', async () => {
  const { sent, failFrom } = notifying();
  await failFrom('stock', 45);
  await failFrom('cart', 70);
  expect(sent).toEqual(['Found stock', 'Found cart', 'Recovered stock']);
});

// eslupmi/impulse#122, prometheus/alertmanager#2754
it('announces a fault behind an open Incident, and later the end of both', async () => {
  const { world, sent, failFrom } = notifying();
  await failFrom('web', 150);
  await failFrom('stock', 55);
  expect(sent).toEqual(['Found web', 'Escalated web', 'Found stock', 'Escalated stock']);
  world.recover();
  await world.pass(10);
  await world.clock.advance(600_000);
  await world.pass(40);
  expect(sent.slice(4).filter((each) => each.startsWith('Resolved'))).toHaveLength(2);
});

// HenriWahl/Nagstamon#738
it('reports the outage of a workload that has an Incident for a lesser fault', async () => {
  const stage = await RevertStage.healthy();
  stage.crashes = () => true;
  stage.restartPods();
  await stage.run(200);
  const { length } = stage.messages;
  stage.select('wbe');
  await stage.run(75);
  expect(stage.records.at(-1)?.spec.revert?.kind).toBe('Service');
  expect(JSON.stringify(stage.messages.slice(length))).toContain('wbe');
});

// fluxcd/flagger#989
it('does not take a failed read of a ConfigMap for a change', async () => {
  const stage = await RevertStage.healthy();
  stage.isDenied = ({ resource }) => resource === 'configmaps';
  await stage.run(70);
  stage.isDenied = () => false;
  stage.crashes = () => true;
  stage.restartPods();
  await stage.run(70);
  expect(stage.incident.changes).not.toContainEqual(expect.objectContaining({ kind: 'ConfigMap' }));
});
