// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { markingOf, type Net } from '../../../../src/offline/nets/net.ts';
import { pnmlOf } from '../../../../src/offline/nets/pnml.ts';
import { searchDeadlock } from '../../../../src/offline/nets/reachability.ts';
import { readPnml } from '../../../rig/pnml.ts';

const PLACES = 5;
const place = fc.nat(PLACES - 1);
const name = fc.stringMatching(/^[a-z<>&"'/;# é\]]{1,12}$/);
/** No transition gives more tokens than it takes, so the markings are finite. */
const nets: fc.Arbitrary<Net> = fc.record({
  places: fc.array(fc.record({ name, tokens: fc.nat(3) }), {
    minLength: PLACES,
    maxLength: PLACES,
  }),
  transitions: fc.array(
    fc
      .tuple(
        name,
        fc.array(fc.tuple(place, fc.option(place, { freq: 12 })), { minLength: 1, maxLength: 2 }),
      )
      .map(([each, moves]) => ({
        name: each,
        takes: markingOf(moves.map(([from]) => from)),
        gives: markingOf(moves.flatMap(([, to]) => to ?? [])),
      })),
    { maxLength: 7 },
  ),
});

const fire = ({ takes, gives }: Net['transitions'][number], tokens: readonly number[]) =>
  tokens.every((count, at) => count >= (takes.get(at) ?? 0))
    ? [tokens.map((count, at) => count - (takes.get(at) ?? 0) + (gives.get(at) ?? 0))]
    : [];

/** Every reachable marking, with its distance and the number of its enabled transitions. */
const bruteForce = ({ places, transitions }: Net) => {
  const first = places.map(({ tokens }) => tokens);
  const all = new Map([[first.join(), { tokens: first, distance: 0, enabled: 0 }]]);
  for (const state of all.values()) {
    for (const tokens of transitions.flatMap((each) => fire(each, state.tokens))) {
      state.enabled += 1;
      if (!all.has(tokens.join()))
        all.set(tokens.join(), { tokens, distance: state.distance + 1, enabled: 0 });
    }
  }
  return [...all.values()];
};

it('agrees with a search of all markings, and its firing sequence ends in a dead one', async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(nets, fc.integer({ min: 1, max: 40 }), (net, few) => {
      const states = bruteForce(net);
      const dead = states.find(({ enabled }) => enabled === 0);
      const verdict = dead === undefined ? 'NoDeadlock' : 'Deadlock';
      const edges = states.reduce((sum, { enabled }) => sum + enabled, 0);
      const counted = searchDeadlock(net, { maxMarkings: 1e6, isExhaustive: true });
      expect(counted).toMatchObject({ verdict, markings: states.length, edges });
      const found = searchDeadlock(net, { maxMarkings: 1e6 });
      expect(found.verdict).toBe(verdict);
      const capped = searchDeadlock(net, { maxMarkings: few }).verdict;
      expect(states.length > few ? [verdict, 'Inconclusive'] : [verdict]).toContain(capped);
      seen.add(capped);
      for (const result of [counted, found]) {
        if (result.verdict !== 'Deadlock') continue;
        const last = result.firings.reduce(
          (tokens, by) => fire(net.transitions[by]!, tokens)[0]!,
          states[0]!.tokens,
        );
        expect(last).toEqual(net.places.map((_, at) => result.dead.get(at) ?? 0));
        expect(net.transitions.flatMap((each) => fire(each, last))).toEqual([]);
      }
      if (found.verdict === 'Deadlock' && states.length <= 500)
        expect(found.firings).toHaveLength(dead!.distance);
    }),
    { seed: 35, numRuns: 150 },
  );
  expect(seen.size).toBe(3);
});

it('writes PNML from which the same net is read', async () => {
  await fc.assert(
    fc.property(nets, name, (net, title) => {
      expect(readPnml(pnmlOf(net, title))).toEqual(net);
    }),
    { seed: 35, numRuns: 50 },
  );
});

it('writes no markup or control character of a name', () => {
  const net = { places: [{ name: 'GET /<int:id>&\0\ud800]]>', tokens: 1 }], transitions: [] };
  expect(pnmlOf(net, 'n')).toContain('<text>GET /&#60;int:id&#62;&#38;  ]]&#62;</text>');
});
