// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { contrastOf, type Period } from '../../../../src/theory/inference/contrast.ts';
import { Random } from '../../../../src/theory/series/random.ts';

const USUAL = { count: 600, odd: 3 };
const GOOD = USUAL.odd / USUAL.count;

/** The new pods serve from second 0 on, and the previous ones until `previousUntil`. */
interface Rollout {
  readonly own: (second: number) => number;
  readonly previous?: (second: number) => number;
  readonly previousUntil?: number;
  readonly reportSeconds?: number;
  readonly seconds?: number;
}

/** Five requests a second to each template. */
const periodsOf = (rollout: Rollout, seed: number): readonly Period[] => {
  const {
    own,
    previous = () => GOOD,
    previousUntil = 0,
    reportSeconds = 5,
    seconds = 120,
  } = rollout;
  const random = new Random(seed);
  return Array.from({ length: (60 + seconds) / reportSeconds }, (_, index) => {
    const from = index * reportSeconds - 60;
    const times = Array.from({ length: 5 * reportSeconds }, (_, at) => from + at / 5);
    const tally = (served: readonly number[], share: Rollout['own']) => ({
      count: served.length,
      odd: served.filter((second) => random.uniform() < share(second)).length,
    });
    return {
      fromMs: 1_000 * from,
      toMs: 1_000 * (from + reportSeconds),
      own: tally(
        times.filter((second) => second >= 0),
        own,
      ),
      previous: tally(
        times.filter((second) => second < previousUntil),
        previous,
      ),
    };
  });
};

/** The results of 200 seeds, by kind. */
const kindsOf = (rollout: Rollout): Record<string, number> => {
  const counts: Record<string, number> = {};
  for (let seed = 1; seed <= 200; seed += 1) {
    const kind = contrastOf(periodsOf(rollout, seed), USUAL)?.kind ?? 'none';
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
  return counts;
};

const from = (onset: number, share: number) => (second: number) => (second >= onset ? share : GOOD);
const blamed = ({ sideBySide = 0, fromStart = 0 }: Record<string, number>) =>
  sideBySide + fromStart;

describe.each([0.2, 0.5, 1])('a fault of a share of %f of the requests', (share) => {
  it.each([5, 30, 60])(
    'points at the new pods if they have it from the start, in reports of %i s',
    (reportSeconds) => {
      expect(blamed(kindsOf({ own: from(0, share), reportSeconds }))).toBeGreaterThanOrEqual(180);
    },
  );

  it('points at them later too, while the previous pods are free of it', () => {
    expect(
      kindsOf({ own: from(45, share), previousUntil: 120 })['sideBySide'],
    ).toBeGreaterThanOrEqual(195);
  });

  it.each([5, 30, 60])(
    'does not if they first served well, in reports of %i s',
    (reportSeconds) => {
      expect(blamed(kindsOf({ own: from(45, share), reportSeconds }))).toBe(0);
    },
  );

  it.each([
    ['began before them', -20, 0],
    ['began with them, and the previous pods have it too', 0, 20],
    ['began while both served', 20, 40],
  ])('does not if it %s', (_, onset, previousUntil) => {
    const fault = from(onset, share);
    expect(blamed(kindsOf({ own: fault, previous: fault, previousUntil }))).toBe(0);
  });
});

describe('contrastOf', () => {
  it('finds no fault in healthy pods, or in one that has ended', () => {
    expect(kindsOf({ own: () => GOOD })).toEqual({ none: 200 });
    expect(kindsOf({ own: (second) => Number(second < 20), seconds: 180 })).toEqual({ none: 200 });
  });

  it('waits for a second export, unless the first is full of the fault', () => {
    const first = { reportSeconds: 60, seconds: 60 };
    expect(kindsOf({ ...first, own: from(0, 0.4) })).toEqual({ pending: 200 });
    expect(kindsOf({ ...first, own: from(0, 1) })).toEqual({ fromStart: 200 });
  });
});
