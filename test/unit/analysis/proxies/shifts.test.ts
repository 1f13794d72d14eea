// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { goodShareOf } from '../../../../src/analysis/requests/responses/good-share.ts';
import { Responses } from '../../../../src/analysis/requests/responses/responses.ts';
import { ShiftWatch } from '../../../../src/analysis/requests/responses/shift-watch.ts';
import { seedOf } from '../../../../src/theory/series/random.ts';
import { Dice } from '../../../soak/dice.ts';
import { drawMix, HARMLESS, type Mix, type MixVariant } from '../../../soak/shifts/mix.ts';
import { Edge } from './edge.ts';
import { type Play, playMix, START_MS } from './played-mix.ts';

const AT_S = 330;
const SEEDS = Array.from({ length: 100 }, (_, seed) => seed);

const played = (seed: number, variant: MixVariant, more?: Partial<Play>, mix?: Partial<Mix>) => {
  const dice = new Dice(seedOf(`${variant} ${seed}`));
  const drawn = { ...drawMix(dice, variant), ...mix };
  const play = {
    mix: drawn,
    isOn: (second: number) => second >= AT_S,
    seconds: AT_S + 300,
    rps: () => 1.4,
    scrapeS: dice.pick([1, 30, 30]),
    senders: dice.pick([1, 3]),
    ...more,
  };
  return { mix: drawn, ...playMix(seedOf(`play ${seed}`), play) };
};

const shareOf = (has: (seed: number) => boolean): number => SEEDS.filter(has).length / SEEDS.length;

describe('at 1.4 random requests a second', () => {
  it('finds at most 5 % of the harmless changes', () => {
    const shares = HARMLESS.map((each) =>
      shareOf((seed) => played(seed, each).shifts.some(Boolean)),
    );
    expect(shares.reduce((sum, each) => sum + each) / shares.length).toBeLessThanOrEqual(0.05);
  });

  // Polling and the opening of an Incident take the rest of three minutes.
  it('finds 90 % of the shifts in 150 s, with their status and onset, and keeps them', () => {
    const found = (seed: number): boolean => {
      const { mix, shifts } = played(seed, 'shift');
      const { status, sinceMs = 0, latestMs = 0 } = shifts[AT_S + 150] ?? {};
      const onsetMs = START_MS + 1_000 * AT_S;
      const isDated = onsetMs > sinceMs - 30_000 && onsetMs <= latestMs;
      return status === mix.status && isDated && shifts.slice(AT_S + 150).every(Boolean);
    };
    expect(shareOf(found)).toBeGreaterThanOrEqual(0.9);
  });

  it.each<[string, MixVariant, Partial<Play>, Partial<Mix>?]>([
    ['users who log in again', 'shift', { isOn: (second) => second >= AT_S && second < AT_S + 20 }],
    ['server errors', 'shift', {}, { status: 500 }],
    ['an evening', 'shift', { rps: (second) => (second < AT_S ? 3 : 1) }, { part: 0 }],
    ['a scanner after an evening', 'scanner', { rps: (second) => (second < 150 ? 3 : 1) }],
  ])('finds hardly any shift in %s', (_, variant, play, mix) => {
    const found = shareOf((seed) => played(seed, variant, play, mix).shifts.some(Boolean));
    expect(found).toBeLessThanOrEqual(0.05);
  });

  it('ends a shift when good responses are back, and finds a relapse', () => {
    const isOn = (second: number) => second >= AT_S && (second < 540 || second >= 690);
    const follows = (seed: number): boolean => {
      const { shifts } = played(seed, 'shift', { isOn, seconds: 880 }, { part: 0.6 });
      return [530, 690, 879].map((at) => shifts[at] !== undefined).join() === 'true,false,true';
    };
    expect(shareOf(follows)).toBeGreaterThanOrEqual(0.9);
  });

  it('keeps a shift when its clients give up', () => {
    const rps = (second: number) => (second < 560 ? 1.4 : 0);
    const lasts = (seed: number) =>
      played(seed, 'shift', { rps, seconds: 1_200 }, { part: 0.6 }).shifts.at(-1) !== undefined;
    expect(shareOf(lasts)).toBe(1);
  });

  it.each<[string, MixVariant, number, boolean]>([
    ['a shift that goes on', 'shift', Infinity, false],
    ['a shift that has ended', 'shift', 1_000, true],
  ])('measures the good share twenty minutes after %s', (_, variant, untilS, isBack) => {
    const play = { isOn: (second: number) => second >= AT_S && second < untilS, seconds: 1_530 };
    const query = { beforeMs: START_MS + 1_000 * AT_S, nowMs: START_MS + 1_530_000 };
    const isRight = (seed: number): boolean =>
      goodShareOf(played(seed, variant, play).responses, query).isBack === isBack;
    expect(shareOf(isRight)).toBeGreaterThanOrEqual(0.95);
  });
});

/** A broker restarts, and requests hang for 20 s. Then no export ends, and each is polled three times instead of once. */
it('finds a shift that begins with a short outage, whenever the scrapes come', () => {
  const ratesAt = (second: number): Record<number, number> => {
    if (second < 240) return { 200: 4 / 3 };
    return second < 260 ? { 499: 0.6 } : { 200: 1, 409: 1 };
  };
  const foundAt = (phase: number) => {
    const [responses, watch] = [new Responses(), new ShiftWatch()];
    for (let toS = 30 + phase; toS <= 390; toS += 30) {
      const [fromMs, toMs] = [START_MS + 1_000 * (toS - 30), START_MS + 1_000 * toS];
      const rates = Array.from({ length: 30 }, (_, at) => ratesAt(toS - 30 + at));
      for (const status of [200, 409, 499]) {
        const count = rates.reduce((sum, each) => sum + (each[status] ?? 0), 0);
        responses.add({ status, count, fromMs, toMs });
      }
      const shift = watch.assess(responses, toMs);
      if (shift) return shift.status;
    }
    return undefined;
  };
  expect(new Set(SEEDS.slice(0, 30).map(foundAt))).toEqual(new Set([409]));
});

describe.each(['spans', 'metrics', 'nginx', 'own spans', 'own metrics'] as const)(
  'from %s',
  (signal) => {
    const shiftsIn = ({ engine }: Edge) =>
      engine
        .query({ kind: 'stopped-routes', workloadUids: [] })
        .shifted.map(({ workload, status }) => [workload.uid, status]);
    const partly = (namespace: string, index: number) =>
      namespace === 'a' && index < 3 && { status: 409 };

    it("finds one tenant's shift, and its end", () => {
      const edge = new Edge([signal]).run(200);
      const beforeMs = edge.nowMs;
      const isBack = (workloadUid: string) =>
        edge.engine.query({ kind: 'good-shares', workloadUid, beforeMs, nowMs: edge.nowMs }).isBack;
      edge.run(100, partly);
      expect([shiftsIn(edge), edge.alarms]).toEqual([[['a', 409]], []]);
      expect(['a', 'b', 'unknown'].map(isBack)).toEqual([false, true, null]);
      edge.run(90);
      expect([shiftsIn(edge), isBack('a')]).toEqual([[], true]);
    });

    it('finds none in requests that come on top, which hold up no recovery either', () => {
      const edge = new Edge([signal]).run(200);
      const beforeMs = edge.nowMs;
      edge.requests = 20;
      edge.run(150, (_, index) => index >= 10 && { status: 404 });
      const query = { kind: 'good-shares', workloadUid: 'a', beforeMs, nowMs: edge.nowMs } as const;
      expect([shiftsIn(edge), edge.engine.query(query).isBack]).toEqual([[], true]);
    });
  },
);
