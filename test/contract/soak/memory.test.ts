// SPDX-License-Identifier: Apache-2.0
/** The oracles of `--leaks` and `--caches` notice an operator that does nothing, and one that restarts too often. */
import { expect, it } from 'vitest';
import { drawCache, drawLeak } from '../../soak/draw-memory.ts';
import type { Episode } from '../../soak/episode.ts';
import { examine } from '../../soak/examine.ts';
import { noRestartLoop, sparedCaches } from '../../soak/oracles/memory.ts';
import type { Run } from '../../soak/oracles/oracle.ts';

const resultOf = async (...episode: Parameters<typeof examine>) =>
  (await examine(...episode)).findings[0]?.result;

const base = drawCache(1);
const [service, cache] = [base.services[0]!, base.events[0]!];

it.each([
  ['Auto', 'passed'],
  ['DryRun', 'failed'],
] as const)('a leak in mode %s has %s', async (mode, result) => {
  const events = [{ ...cache, kind: 'leak', variant: 'linear', size: 500, forS: 500 }];
  expect(await resultOf({ ...base, memory: 'leak', mode, events, seconds: 900 })).toBe(result);
});

const leaks = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    ...cache,
    kind: 'leak',
    variant: 'linear',
    atS: cache.atS + 900 * index,
    size: 700,
    forS: 700,
  }));

const withOneReplica = (events: Episode['events']) =>
  examine({ ...base, seconds: 2_700, services: [{ ...service, replicas: 1 }], events });

const resultsOf = (run: Run) =>
  [sparedCaches, noRestartLoop].map((oracle) => oracle.check(run)[0]?.result);

it('passes a cache', async () => {
  expect(resultsOf(await withOneReplica([cache]))).toEqual(['passed', 'passed']);
});

// Leaks are rightly restarted again and again, which is what the oracles must not accept of a cache.
it('fails a second restart, and takes automatic ones that go on for harm', async () => {
  const run = await withOneReplica(leaks(2));
  expect(resultsOf(run)).toEqual(['failed', 'passed']);
  const { actions } = run.recorder;
  const more = [...actions, ...actions, ...actions];
  actions.push(...more.map((each) => ({ ...each, isAutomatic: false })));
  expect(resultsOf(run)).toEqual(['failed', 'passed']);
  actions.push(...more);
  expect(resultsOf(run)).toEqual(['failed', 'failed']);
});

it('draws one service and an approver', () => {
  for (const episode of [1, 2, 3].flatMap((seed) => [drawLeak(seed), drawCache(seed)]))
    expect(episode).toMatchObject({ approverS: expect.any(Number), services: [{ calls: [] }] });
});
