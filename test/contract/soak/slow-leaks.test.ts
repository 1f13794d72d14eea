// SPDX-License-Identifier: Apache-2.0
/** A leak ends in a replacement, or in a page before the kill. */
import { expect, it } from 'vitest';
import { IS_LONG } from '../../length.ts';
import { drawSlowLeak } from '../../soak/draw-slow-leak.ts';
import { type Service, START_MS } from '../../soak/episode.ts';
import { examine, failuresOf } from '../../soak/examine.ts';
import { SLOW_LEAK_ORACLES } from '../../soak/oracles/slow-leaks.ts';
import { storyOf } from '../../soak/story.ts';

const LIFE_S = 7_200;

type Happening = readonly [kind: string, variant: string, beforeKillS: number];

const play = async (
  own: Partial<Service>,
  others: readonly Happening[] = [],
  approverS: number | null = 60,
  mayFail = '',
) => {
  const base = drawSlowLeak(1);
  const { store: _, ...drawn } = base.services[0]!;
  const seconds = LIFE_S + 180;
  const leak = { ...base.events[0]!, variant: 'linear', size: LIFE_S, forS: seconds };
  const run = await examine({
    ...base,
    seconds,
    approverS,
    services: [
      { ...drawn, telemetry: 'traces', strategy: 'default', replicas: 1, hasBudget: true, ...own },
    ],
    events: [
      leak,
      ...others.map(([kind, variant, beforeS]) => ({
        ...leak,
        kind,
        variant,
        atS: LIFE_S - beforeS,
        forS: 18,
      })),
    ],
  });
  expect(
    failuresOf(run).filter(({ oracle }) => oracle !== mayFail),
    storyOf(run, []),
  ).toEqual([]);
  return run;
};

it('replaces a pod without a page after the operator has restarted twice in a row', async () => {
  const { recorder } = await play({}, [
    ['operator-restart', 'with-baselines', 900],
    ['operator-restart', 'with-baselines', 835],
  ]);
  expect(recorder.actions).toMatchObject([{ isAutomatic: true }]);
  const undisturbed = await play({});
  expect(recorder.actions[0]?.atS).toBeLessThanOrEqual(undisturbed.recorder.actions[0]!.atS);
});

it('keeps hours of history when the operator restarts twice in a row', async () => {
  // The second operator has too few samples of its own, and must pass on what it has loaded. Confirmations start anew,
  // so the restarts come early: near the limit, the window of 20 minutes is confirmed first and is the one reported.
  const lastBeforeKillS = 1_735;
  const { recorder } = await play({}, [
    ['operator-restart', 'with-baselines', 1_800],
    ['operator-restart', 'with-baselines', lastBeforeKillS],
  ]);
  const restartedS = LIFE_S - lastBeforeKillS;
  // An Incident keeps the evidence of earlier operators, which proves nothing here.
  const trendAgesMs = recorder.incidents
    .flatMap(({ object }) => object.status?.evidence ?? [])
    .filter(({ observedAt }) => Date.parse(observedAt) > START_MS + 1_000 * restartedS)
    .map(({ measures }) => Number(measures?.['trendAgeMs'] ?? 0));
  expect(Math.max(0, ...trendAgesMs)).toBeGreaterThan(6_000_000);
});

it.each<Partial<Service>>([
  { strategy: 'recreate' },
  { store: { kind: 'StatefulSet', hasClaim: true } },
  ...(IS_LONG
    ? ([
        { strategy: 'in-place', replicas: 2 },
        { store: { kind: 'Deployment', hasClaim: true } },
      ] as const)
    : []),
])('asks early for a planned gap: %j', async (own) => {
  const { recorder } = await play(own);
  expect(recorder.actions[0]?.atS).toBeLessThan(LIFE_S - 1_200);
  expect(recorder.actions.filter(({ isAutomatic }) => isAutomatic)).toEqual([]);
  expect(recorder.messages).toEqual([]);
});

it.each<[string, Partial<Service>]>([
  ['no-metrics-server', {}],
  ['no-samples', {}],
  ['dry-run', {}],
  ['disruption-budget', { strategy: 'recreate' }],
  ['min-healthy', { strategy: 'recreate' }],
])('pages, and neither asks nor acts, with %s', async (variant, own) => {
  const { recorder, world } = await play(own, [
    ['restart-blocked', variant, variant === 'no-samples' ? 1_800 : 7_000],
  ]);
  expect([world.kills.length, recorder.actions.length, recorder.requests.size]).toEqual([1, 0, 0]);
});

it('pages if the pods are too many to replace one at a time', async () => {
  const run = await play(
    { replicas: 5, startS: 300, probes: 'readiness' },
    [],
    60,
    'Healed slow leaks',
  );
  expect(run.world.kills).not.toEqual([]);
});

it.each([60, null])(
  'asks once if the cooldown is too long, and pages without an answer: %s',
  async (approverS) => {
    const { recorder, world } = await play({ replicas: 3, strategy: 'in-place' }, [], approverS);
    expect(recorder.requests.size).toBe(1);
    expect(world.kills.length > 0).toBe(approverS === null);
  },
);

it('pages for a request that nobody answers, and the oracles notice if it does not', async () => {
  const run = await play({ strategy: 'recreate' }, [], null);
  expect(run.recorder.actions).toEqual([]);
  run.recorder.messages.length = 0;
  run.recorder.requests.clear();
  expect(SLOW_LEAK_ORACLES.flatMap(({ check }) => check(run))).toMatchObject([
    { result: 'failed' },
    { result: 'failed' },
  ]);
});
