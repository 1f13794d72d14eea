// SPDX-License-Identifier: Apache-2.0
// The parts of the page that need no browser.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { valueText } from '../../../src/console/page/format.ts';
import { placeLabels } from '../../../src/console/page/plot/geometry.ts';
import { curveOf, layOut, NODE } from '../../../src/console/page/screens/map/layout.ts';
import { unhealthyPart } from '../../../src/console/page/screens/map/unhealthy-part.ts';
import { hrefOf, parseRoute } from '../../../src/console/page/state/route.ts';
import { CROWDED_MAP } from '../../browser/fixtures/maps.ts';

const pairs = <T>(all: readonly T[]) =>
  all.flatMap((a, index) => all.slice(0, index).map((b) => [a, b] as const));

describe('routes', () => {
  it('survive the address bar, whatever their names contain', async () => {
    const text = fc
      .string({ unit: 'grapheme', minLength: 1 })
      .chain((each) => fc.constantFrom(each, `${each}/?#&=%`));
    await fc.assert(
      fc.property(fc.array(text, { maxLength: 4 }), text, (path, focus) => {
        const route = { path, params: { focus } };
        expect(parseRoute(new URL(hrefOf(route), 'http://localhost').hash)).toEqual(route);
      }),
    );
  });

  it('include the printed address and a malformed one', () => {
    expect(parseRoute('#key=abc')).toEqual({ path: [], params: { key: 'abc' } });
    expect(parseRoute('#/%E0%A4%A').path).toEqual(['%E0%A4%A']);
  });
});

describe('the layout of the map', () => {
  const names = ['__proto__', 'constructor', '', '1', 'a\u0001b', ...'cdefghijk'];
  const edge = fc.record({
    from: fc.constantFrom(...names),
    to: fc.constantFrom(...names),
    isLabeled: fc.boolean(),
  });

  it('draws any graph without overlap, and moves no node when others appear', async () => {
    await fc.assert(
      fc.property(
        fc.array(edge, { maxLength: 25 }),
        fc.integer({ min: 7, max: 14 }),
        (edges, count) => {
          const before = layOut(names.slice(0, count), edges, null);
          const after = layOut(names, edges, before);
          for (const [id, place] of before.nodes) expect(after.nodes.get(id)).toEqual(place);
          const overlapping = pairs(names.map((id) => after.nodes.get(id)!)).filter(
            ([a, b]) => !(Math.abs(a.x - b.x) >= NODE.width || Math.abs(a.y - b.y) >= NODE.height),
          );
          expect(overlapping).toEqual([]);
          for (const each of edges.filter(({ from, to }) => from !== to)) {
            const { path, label } = curveOf(each, after)!;
            expect(`${path} ${label.x + label.y}`).not.toContain('NaN');
          }
        },
      ),
      { numRuns: 40 },
    );
  });

  it('puts the labels of a long chain of calls beside their edges', () => {
    const edges = names.slice(1).map((to, index) => ({ from: names[index]!, to, isLabeled: true }));
    const chain = layOut(names, edges, null);
    expect(chain.axis).toBe('y');
    for (const { via, label } of chain.routes.values())
      for (const { x } of via) expect(label.x - x).toBeGreaterThanOrEqual(50);
  });

  it('keeps every unhealthy node of a crowded map, and counts the neighbors that it hides', () => {
    const part = unhealthyPart(CROWDED_MAP);
    expect(part.nodes.length).toBeLessThan(20);
    expect(part.nodes.filter(({ role }) => role !== null)).toHaveLength(3);
    const degree = ({ edges }: typeof part) =>
      edges.filter(({ from, to }) => from === 'payments' || to === 'payments').length;
    expect(part.nodes.find(({ id }) => id === 'payments')!.hiddenNeighbors).toBe(
      degree(CROWDED_MAP) - degree(part),
    );
  });
});

describe('the labels of a plot', () => {
  it('never cover each other', async () => {
    const label = fc.record({ x: fc.nat(800), width: fc.integer({ min: 60, max: 320 }) });
    await fc.assert(
      fc.property(fc.array(label, { maxLength: 8 }), (labels) => {
        const boxes = placeLabels(labels, 800).map(({ x, row, isFlipped }, index) => {
          const { width } = labels[index]!;
          return { row, left: isFlipped ? x - width : x, width };
        });
        expect(boxes).toHaveLength(labels.length);
        expect(
          pairs(boxes).filter(
            ([a, b]) => a.row === b.row && a.left < b.left + b.width && b.left < a.left + a.width,
          ),
        ).toEqual([]);
      }),
    );
  });

  it("stay off an earlier marker's line if there is room", () => {
    const places = placeLabels(
      [100, 110, 170].map((x) => ({ x, width: 70 })),
      250,
    );
    expect(places.map(({ isFlipped }) => isFlipped)).toEqual([true, false, false]);
  });

  it.each([
    [256 * 2 ** 20, 'bytes', '256 MiB'],
    [0, 'bytes', '0 B'],
    [0.00001, 'ratio', '<0.01%'],
    [1_240, 'milliseconds', '1.24 s'],
    [10_001, 'count', '10,001'],
    [null, 'ratio', '–'],
  ] as const)('write %s %s as %s', (value, unit, text) => {
    expect(valueText(value, unit)).toBe(text);
  });
});
