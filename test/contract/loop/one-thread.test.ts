// SPDX-License-Identifier: Apache-2.0
// A bad release of `db` takes its client `web` down. There are no traces, and no object says that `web` needs `db`.
import { expect, it } from 'vitest';
import type { Post } from '../../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';
import { ours } from './revert-stage.ts';

const PAGER = parseReceivers(
  'receivers: [{ name: pager, minSeverity: error, webhook: { url: "http://pager.test" } }]',
);
const REFUSED = 'ERROR connect ECONNREFUSED db:5432';

/** @param line what `web` logs while `db` is down, from `delay` seconds on */
const play = async (line: string, delay = 0) => {
  const pages: Json[] = [];
  const post = async ({ body }: Post) => {
    pages.push(body);
    return { kind: 'taken', body: '' } as const;
  };
  const { stage, faults, release } = await backendStage({
    replicas: 1,
    adjust: (container: Json) => Object.assign(container, { envFrom: [] }),
    notifier: { receivers: async () => PAGER, post },
  });
  const { cluster, clock } = stage;
  const startMs = clock.wallMs();
  stage.crashes = (spec) => spec.containers[0].args !== undefined;
  cluster.edit('db', { strategy: { type: 'Recreate' } } as Json, 'helm');
  release('db');
  faults['web'] = (pod) => {
    const isDown = !cluster.podsOf('db').some(({ isEndpoint }) => isEndpoint);
    pod.process!.failsProbesMs = isDown ? 0 : Infinity;
    if (!isDown) return undefined;
    return clock.wallMs() - startMs >= 1_000 * delay ? line : '';
  };
  await stage.run(150);
  say(stage.server, stage.records[0], { decision: 'Approve' });
  await stage.run(240);
  const [, ofWeb] = stage.server.peek(ours('incidents')) as Json[];
  const threads = [...Map.groupBy(pages, ({ id }) => id).values()];
  return {
    threads: threads.map((each) => each.map(({ news }) => news)),
    isFolded: ofWeb?.status.foldedInto !== undefined,
    fixed: stage.records.map(({ spec }) => spec.workload.name),
  };
};

const OF_DB = ['Found', 'Asked', 'Decided', 'Recovered'];

it('pages in one thread, and asks for one fix', async () => {
  expect(await play(REFUSED)).toMatchObject({ threads: [OF_DB], fixed: ['db'] });
});

it("ends the client's thread once its log shows the link", async () => {
  expect(await play(REFUSED, 40)).toEqual({
    threads: [OF_DB, ['Found']],
    isFolded: true,
    fixed: ['db'],
  });
});

it('keeps a workload apart that only fails at the same time', async () => {
  const { threads, isFolded } = await play('ERROR ENOSPC: no space left on device');
  expect([threads.length, isFolded]).toEqual([2, false]);
});
