// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { criticalPath } from '../../../../src/theory/flow/critical-path.ts';
import { Form, type Taken } from '../../../../src/theory/flow/form.ts';
import { isUnderWay, type Step, visitsOf } from '../../../../src/theory/flow/path.ts';

const step = (id: number, parentId: number, place: string, role: Step['role']): Step => ({
  id,
  parentId,
  place,
  role,
  startMs: 0,
  durationMs: 1,
});
const pathOf = (steps: readonly Step[]): string[] =>
  visitsOf(steps).map(
    ({ entry, calls }) => `${entry.place}>${calls.map(({ answer }) => answer?.place ?? '?')}`,
  );

describe('the path of a trace', () => {
  const trace = [
    step(1, 0, 'a', 'takes'),
    step(2, 1, 'a', 'works'),
    step(3, 2, 'a', 'calls'),
    step(4, 3, 'a', 'calls'),
    step(5, 4, 'b', 'takes'),
    step(6, 5, 'b', 'calls'),
  ];

  it('takes nested client spans for one call, in whatever order they come', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray(trace, { minLength: 6 }), (steps) => {
        expect(pathOf(steps)).toEqual(['a>b', 'b>?']);
      }),
    );
  });

  it('leaves out a visit that has not ended, and keeps its callees', () => {
    expect([trace, trace.slice(1), trace.slice(4)].map(isUnderWay)).toEqual([false, true, false]);
    expect(pathOf(trace.slice(1))).toEqual(['b>?']);
  });

  it('gives a call whose parent is never exported to the request during which it ran', () => {
    const request = { ...step(1, 0, 'web', 'takes'), startMs: 0, durationMs: 100 };
    const [inside, later] = [50, 150].map((startMs) => ({
      ...step(3, 2, 'web', 'calls'),
      startMs,
    }));
    expect(visitsOf([request, inside!])[0]?.calls.map((call) => call.step)).toEqual([inside]);
    expect([inside!, later!].map((call) => isUnderWay([request, call]))).toEqual([false, true]);
  });

  it('joins spans that share an id, waits for no message, and ends on circles', () => {
    const root = step(1, 0, 'a', 'takes');
    expect(pathOf([root, step(2, 1, 'a', 'calls'), step(2, 1, 'b', 'takes')])).toEqual([
      'a>b',
      'b>',
    ]);
    expect(pathOf([root, step(2, 1, 'a', 'sends'), step(3, 2, 'b', 'takes')])).toEqual([
      'a>?',
      'b>',
    ]);
    expect(pathOf([step(1, 2, 'a', 'takes'), step(2, 1, 'b', 'takes')])).toEqual([]);
  });
});

describe('the critical path', () => {
  it('gives each moment to the running call that ends last', async () => {
    const call = fc.record({ startMs: fc.integer({ min: -5, max: 25 }), durationMs: fc.nat(15) });
    await fc.assert(
      fc.property(fc.array(call), (calls) => {
        const expected = { selfMs: 0, waitsMs: calls.map(() => 0) };
        for (let ms = 0.5; ms < 20; ms += 1) {
          const ends = calls.map(({ startMs, durationMs }) =>
            startMs < ms ? startMs + durationMs : 0,
          );
          const last = Math.max(...ends);
          if (last > ms) expected.waitsMs[ends.indexOf(last)]! += 1;
          else expected.selfMs += 1;
        }
        expect(criticalPath({ startMs: 0, durationMs: 20 }, calls)).toEqual(expected);
      }),
    );
  });
});

describe('the form of an operation', () => {
  const times = (length: number, apartMs = 10): Taken[] =>
    Array.from({ length }, (_, at) => ({ startMs: at * apartMs, durationMs: 10 }));

  it.each([
    [[], { read: times(3) }],
    [['missing read'], {}],
    [['unexpected write'], { read: times(2), write: times(1) }],
    [['repeated read'], { read: times(9) }],
    [['fanned read'], { read: times(9, 0) }],
  ])('finds %j', (expected, request: Record<string, Taken[]>) => {
    const form = new Form();
    for (let left = 20; left > 0; left -= 1)
      form.compare(new Map([['read', times(2)]]), () => true);
    const found = form.compare(new Map(Object.entries(request)), () => true);
    expect(
      found.filter(({ isSo }) => isSo).map((each) => `${each.departure} ${each.step}`),
    ).toEqual(expected);
  });
});
