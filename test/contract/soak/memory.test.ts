// SPDX-License-Identifier: Apache-2.0
/** The oracles of `--leaks` and `--caches` notice an operator that does nothing, and one that restarts too often. */
import { expect, it } from 'vitest';
import { drawCache, drawLeak } from '../../soak/draw-memory.ts';
import { examine } from '../../soak/examine.ts';
import { noRestartLoop, sparedCaches } from '../../soak/oracles/memory.ts';
import type { Oracle } from '../../soak/oracles/oracle.ts';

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

// Leaks are rightly restarted again and again, which is what the oracles must not accept of a cache.
it.each([
  { what: 'a cache', events: [cache], spared: 'passed', ending: 'passed' },
  { what: 'two leaks', events: leaks(2), spared: 'failed', ending: 'passed' },
  { what: 'five leaks', events: leaks(5), spared: 'failed', ending: 'failed' },
])('the restarts for $what', async ({ events, spared, ending }) => {
  const services = [{ ...service, replicas: 1 }];
  const seconds = events.at(-1)!.atS + 1_800;
  const { findings } = await examine({ ...base, seconds, services, events });
  const resultOfOracle = ({ name }: Oracle) =>
    findings.find(({ oracle }) => oracle === name)?.result;
  expect([sparedCaches, noRestartLoop].map(resultOfOracle)).toEqual([spared, ending]);
});

it('draws one service and an approver', () => {
  for (const episode of [1, 2, 3].flatMap((seed) => [drawLeak(seed), drawCache(seed)]))
    expect(episode).toMatchObject({ approverS: expect.any(Number), services: [{ calls: [] }] });
});
