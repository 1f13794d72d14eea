// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  median,
  medianRatio,
  type Row,
  shown,
  tableLines,
  verdict,
  verdictLines,
} from '../../../bench/ingest/rows.ts';

const cost = fc.double({ min: 0.001, max: 1e6, noNaN: true });
const rounds = fc.array(fc.tuple(cost, cost), { minLength: 1, maxLength: 15 });

describe('median', () => {
  it('has as many values below as above, in whatever order they come', async () => {
    await fc.assert(
      fc.property(fc.array(cost, { minLength: 1, maxLength: 20 }), (values) => {
        const middle = median(values);
        const below = values.filter((value) => value < middle).length;
        const above = values.filter((value) => value > middle).length;
        expect(Math.max(below, above)).toBeLessThanOrEqual(values.length / 2);
        expect(median(values.toReversed())).toBe(middle);
      }),
    );
    expect(median([4, 1, 2, 3])).toBe(2.5);
    expect(() => median([])).toThrow('nothing');
  });
});

describe('medianRatio', () => {
  it('does not change when the machine is slower in some rounds, or for all', async () => {
    await fc.assert(
      fc.property(rounds, fc.array(cost, { minLength: 15, maxLength: 15 }), (pairs, slowness) => {
        const ratio = (by: (round: number) => number) =>
          medianRatio(
            pairs.map(([theirs], round) => theirs * by(round)),
            pairs.map(([, ours], round) => ours * by(round)),
          );
        const plain = ratio(() => 1);
        const slowed = ratio((round) => slowness[round]!);
        expect(Math.abs(slowed / plain - 1)).toBeLessThan(1e-9);
      }),
    );
  });

  it('says how many times as much the other one costs, and not the reverse', () => {
    expect(medianRatio([3, 3, 3], [1, 1, 1])).toBe(3);
    expect(medianRatio([2, 9, 4], [1, 1, 2])).toBe(2);
  });

  it('refuses rounds that one has missed, and a cost that was not measured', () => {
    expect(() => medianRatio([1, 2], [1])).toThrow('each round');
    expect(() => medianRatio([1], [0])).toThrow('positive');
    expect(() => medianRatio([1], [Number.NaN])).toThrow('positive');
  });
});

const row = (change: Partial<Row>): Row => ({
  id: 'a',
  value: 1,
  unit: 'x',
  goal: 1,
  better: 'higher',
  ...change,
});

describe('verdict', () => {
  it.each([
    [{ value: 1.5, goal: 1.5 }, 'met'],
    [{ value: 1.49, goal: 1.5 }, 'missed'],
    [{ value: 50, goal: 50, better: 'lower' }, 'met'],
    [{ value: 50.1, goal: 50, better: 'lower' }, 'missed'],
    [{ value: 9, goal: null }, '-'],
    [{ value: Number.NaN, goal: 1 }, 'missed'],
    [{ value: Number.NaN, goal: 1, better: 'lower' }, 'missed'],
  ] as const)('%j is %s', (change, expected) => {
    expect(verdict(row(change))).toBe(expected);
  });

  it('is printed with the figure and its goal', () => {
    const lines = verdictLines([
      row({ id: 'ratio', value: 2.149, goal: 1.5 }),
      row({ id: 'delay', value: 51, unit: 'ms', goal: 50, better: 'lower' }),
      row({ id: 'free', value: 3_456_789, goal: null }),
    ]);
    expect(lines[1]).toMatch(/^ratio +2\.15 +x +>= 1\.50 +met$/);
    expect(lines[2]).toMatch(/^delay +51\.0 +ms +<= 50\.0 +missed$/);
    expect(lines[3]).toMatch(/^free +3\.46 M +x +-$/);
  });
});

describe('tableLines', () => {
  it('keeps every cell, and columns in line', () => {
    expect(
      tableLines(
        ['', 'a'],
        [
          ['long name', '1'],
          ['b', '22'],
        ],
      ),
    ).toEqual(['            a', 'long name   1', 'b          22']);
  });
});

describe('shown', () => {
  it.each([
    [0.123, '0.12'],
    [12.34, '12.3'],
    [1_234.5, '1235'],
    [1_234_567, '1.23 M'],
    [Number.NaN, '-'],
  ])('%d is %s', (value, text) => {
    expect(shown(value)).toBe(text);
  });
});
