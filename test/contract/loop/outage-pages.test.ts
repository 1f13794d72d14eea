// SPDX-License-Identifier: Apache-2.0
// An outage from the objects to the pager of the how-to, and to its plot.
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { replicaPlots } from '../../../src/console/views/incident-plots.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { codeBlocks, textOf } from '../../docs/markdown.ts';
import { IMAGE, only } from './outage-scenes.ts';
import { OutageStage } from './outage-stage.ts';

it('pages as the Incident opens, and plots the fall and the recovery across a restart', async () => {
  const stage = new OutageStage();
  onTestFinished(() => stage.stop());
  const [secret] = codeBlocks(textOf('docs/howto/get-notifications.md'));
  const file = parseReceivers(parse(secret!.body).stringData['receivers.yaml']);
  stage.receivers = { ...file, receivers: file.receivers.filter(({ name }) => name === 'pager') };
  await stage.workload('web', 1).pod('web-1').run(60);
  only(IMAGE)(stage);
  for (let step = 0; step < 30 && stage.incidents.length === 0; step += 1) await stage.run(5);
  expect((await stage.run(10)).notified).toMatchObject([{ payload: { severity: 'critical' } }]);
  stage.restart();
  await stage.run(60);
  await stage.pod('web-1').run(120);
  // The escalation updates the same alert.
  const { dedup_key } = Object(stage.notified[0]);
  expect(stage.notified).toMatchObject(
    ['trigger', 'trigger', 'resolve'].map((action) => ({ dedup_key, event_action: action })),
  );
  const [plot] = replicaPlots(stage.incidents[0]!, [], stage.clock.wallMs());
  const steps = plot?.series[0]?.values.filter(
    (value, at, all) => value !== null && value !== all[at - 1],
  );
  expect(steps).toEqual([1, 0, 1]);
});
