// SPDX-License-Identifier: Apache-2.0
// What every registered invariant must do, whichever it is.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fieldOf } from '../../../src/api/choice.ts';
import { known } from '../../../src/base/domain/actions/fact.ts';
import { evaluateInvariant } from '../../../src/control/safety/evaluate-invariants.ts';
import { invariants } from '../../../src/control/safety/invariants/index.ts';
import { goodInvariants } from '../../fixtures/api/invariants.ts';
import {
  factsOf,
  invariantOf,
  node,
  podsOn,
  served,
} from '../../unit/control/safety/invariant-of.ts';
import { deepFreeze } from '../../unit/control/safety/random-input.ts';
import { NOW } from '../../unit/control/safety/valid-input.ts';

const UNIT = join(import.meta.dirname, '../../unit/control/safety/invariants');
const kebab = (id: string): string => id.replaceAll(/([a-z])([A-Z])/g, '$1-$2').toLowerCase();

const nodes = [node('a', 'zone-a'), node('b', 'zone-b', { isOpen: false }), node('mute', null)];
const count = fc.constantFrom(0, 1, 3, 1e300, Number.NaN, -1);
const randomState = fc.record({
  pods: fc.array(fc.constantFrom('a', 'b', 'mute', 'gone', null), { maxLength: 4 }).chain((on) =>
    fc
      .array(fc.record({ ready: fc.boolean(), deleting: fc.boolean() }), {
        minLength: on.length,
        maxLength: on.length,
      })
      .map((changes) => podsOn(...on).map((pod, index) => ({ ...pod, ...changes[index] }))),
  ),
  desiredReplicas: count,
  isPresent: fc.boolean(),
});
const randomFacts = fc
  .record({ requests: count, errors: fc.option(count), p99: fc.option(count) })
  .map(({ requests, errors, p99 }) => {
    const others = { besides: 'pod-0', served: served(1, 1, 1) };
    const all = served(requests, errors, p99);
    return factsOf({
      nodes: known(nodes, NOW, 'random'),
      requests: known({ all, others }, NOW, 'random'),
    });
  });

/** InvariantSpecs that name it, and that the API server takes. */
const examplesOf = (id: string) =>
  goodInvariants.filter((each) => fieldOf(id) in each.spec).map(({ spec }) => invariantOf(spec));

describe.each(invariants)('$id', ({ id }) => {
  const invariant = examplesOf(id)[0]!;

  it('has a test of its own', () => {
    expect(existsSync(join(UNIT, `${kebab(id)}.test.ts`))).toBe(true);
  });

  it('never throws, never changes its input, always says the same, and says it with figures', async () => {
    await fc.assert(
      fc.property(randomState, randomFacts, (state, facts) => {
        deepFreeze([state, facts]);
        const said = evaluateInvariant(invariant, state, facts);
        expect(evaluateInvariant(invariant, state, facts)).toEqual(said);
        expect(said.values).not.toBe('');
      }),
      { numRuns: 300 },
    );
  });
});

it.each(invariants.filter(({ needs }) => needs.length > 0))(
  '$id is Unknown while what it needs could not be read',
  ({ id, needs }) => {
    const state = { pods: podsOn('a', 'b'), desiredReplicas: 2, isPresent: true };
    // A rule in the user's own words needs only what it reads.
    const said = examplesOf(id).map((each) => evaluateInvariant(each, state, factsOf()));
    expect(said).toContainEqual({ verdict: 'Unknown', values: `${needs[0]} could not be read` });
  },
);
