// SPDX-License-Identifier: Apache-2.0
// biome-ignore-all lint/suspicious/noThenProperty: a field of the API.
import { describe, expect, it } from 'vitest';
import {
  evaluateInvariants,
  faultOf,
  faultPathOf,
  isAlwaysTrue,
} from '../../../../../src/control/safety/evaluate-invariants.ts';
import { trimmed } from '../../../../../src/kubernetes/objects/trimmed.ts';
import { costly, factsOf, invariantOf } from '../invariant-of.ts';
import { tracking, verdictsOf, wanting } from '../over-time.ts';
import type { SpecPatch } from '../valid-input.ts';

const whenever = { whenever: 'replicas == 1', then: 'replicas == 2', within: '20s' };
const until = {
  whenever: 'replicas == 1',
  then: 'replicas < 3',
  until: 'replicas == 4',
  within: '30s',
};
const never = { never: 'replicas == 1', longerThan: '20s' };
const atMost = { atMost: 1, times: 'replicas == 1', per: '40s' };

describe('a temporal rule', () => {
  it.each([
    [whenever, '00010201000022', '??+++++++!!!++'],
    [{ ...whenever, within: '30s' }, '00010201000022', '???+++++++!!++'],
    [until, '000124012300044', '???++++++!!!!++'],
    [until, '0001222224', '???+++!!!+'],
    [never, '000110111100', '??++++++!!!+'],
    [{ ...never, longerThan: '30s' }, '000110111100', '???++++++!!+'],
    [atMost, '000001111101010000', '????+++++++++!!!++'],
    [{ ...atMost, atMost: 2 }, '000001111101010000', '????++++++++++++++'],
    [{ formula: 'replicas == 2 implies once[10s, 20s] replicas == 1' }, '00012002', '??+++++!'],
  ])('%j over %s is %s', (temporal, replicas, verdicts) => {
    expect(verdictsOf({ temporal }, replicas)).toBe(verdicts);
  });

  it('is Unknown after a gap until its window is seen again, unless what it has seen proves a violation', () => {
    expect(verdictsOf({ temporal: never }, '000 0  0000')).toBe('??+ +  ??++');
    expect(verdictsOf({ temporal: never }, '0011  111')).toBe('??++  ??!');
    expect(verdictsOf({ temporal: { ...atMost, per: '1h' } }, '01  01')).toBe('??  ?!');
  });

  it('names missing telemetry, and conditions that change too often', () => {
    const blind = tracking({ temporal: { ...never, never: 'requests.errorRate > 0.1' } });
    expect(blind(wanting(1, 0))).toEqual({
      verdict: 'Unknown',
      values: 'requests could not be read',
    });
    const observe = tracking({ temporal: { ...never, longerThan: '1h' } });
    const results = Array.from({ length: 1_030 }, (_, second) =>
      observe(wanting(second % 2, second)),
    );
    expect(results[1_000]).toMatchObject({ verdict: 'Unknown', isObserving: true });
    expect(results.at(-1)).toMatchObject({ verdict: 'Unknown', limit: 'evaluation' });
  });

  it('gives the changes that led to a violation', () => {
    const observe = tracking({ temporal: whenever });
    const results = [0, 1, 3, 3, 1].map((replicas, index) =>
      observe(wanting(replicas, 10 * index)),
    );
    const entry = (second: number, values: unknown) => ({
      time: new Date(1_000 * second).toISOString(),
      values,
    });
    expect(results.at(-1)).toMatchObject({
      timeline: [
        entry(0, '`whenever` is false (replicas is 0); `then` is false (replicas is 0)'),
        entry(10, '`whenever` is true (replicas is 1)'),
        entry(20, '`whenever` is false (replicas is 3)'),
        entry(30, expect.stringMatching(/^violated: .*`then` is false \(replicas is 3\)/)),
      ],
    });
  });

  it('is left out before an action, also with a setting from a later version', () => {
    const known = invariantOf({ temporal: never });
    const later = { ...known, spec: { ...known.spec, temporal: { ...never, unless: 'true' } } };
    const { state } = wanting(1, 0);
    expect(evaluateInvariants({ ...factsOf(), specs: [known, later] }, [state, state])).toEqual([]);
  });

  it('is always true if no input can change that', () => {
    const rules = [
      { ...whenever, then: 'true' },
      { ...never, never: '1 > 2' },
      whenever,
      never,
      atMost,
    ];
    const results = rules.map((temporal) => isAlwaysTrue(invariantOf({ temporal })));
    expect(results).toEqual([true, true, false, false, false]);
  });
});

const tested = (holds: boolean, ...timeline: readonly SpecPatch[]) => ({
  ...never,
  tests: [{ timeline, holds }],
});
const one = { at: '0s', given: { replicas: 1 } };
const huge = tested(true, { at: '0s', given: { text: 'x'.repeat(40_000) } });

describe('the fault of a temporal rule', () => {
  it.each([
    tested(false, one, { at: '20s' }),
    tested(false, one, { at: '1m', given: { replicas: 2 } }, { at: '1h' }),
    tested(true, one, { at: '20s', given: { replicas: 2 } }),
    {
      ...tested(
        false,
        { at: '0s', given: { requests: { perSecond: 1, errorRate: 0.5 } } },
        { at: '1m', given: { requests: { perSecond: 200 } } },
        { at: '2m' },
      ),
      never: 'requests.perSecond > 100 && requests.errorRate > 0.1',
    },
  ])('is none while its tests pass: %#', (temporal) => {
    expect(faultOf(invariantOf({ temporal }))).toBeNull();
  });

  it.each([
    [{}, '', 'has no rule'],
    [{ ...whenever, within: undefined }, '.within', 'no deadline'],
    [{ ...until, then: undefined }, '.then', '`then` is missing'],
    [{ ...never, per: '1h' }, '.per', '`per` does not go with `never`'],
    [{ ...never, longerThan: '0s' }, '.longerThan', 'use `cel`'],
    [{ ...never, longerThan: '169h' }, '.longerThan', 'the limit is 168h'],
    [{ ...atMost, atMost: 501 }, '.atMost', 'too much memory'],
    [{ ...whenever, then: 'replica > 1' }, '.then', '`then`, line 1, column 1'],
    [{ formula: 'true and\n  eventually true' }, '.formula', 'line 2, column 3'],
    [{ formula: 'true and\n  once[1m] pods.all(p,\n p.redy)' }, '.formula', 'line 3, column 4'],
    [{ ...never, bindings: [{ name: 'm', metric: { name: 'x' } }] }, '.bindings', 'binding `m`'],
    [tested(true, one, { at: '20s' }), '.tests[0]', 'violated by 20s'],
    [tested(false, one, { at: '20s', given: { replicas: 2 } }), '.tests[0]', 'never violated'],
    [tested(true, one, { at: '19s' }), '.tests[0]', 'at least 20s after'],
    [tested(true, { at: '0s', given: { replica: 2 } }), '.tests[0]', 'did you mean `replicas`'],
    [
      tested(false, one, { at: '5s', given: { replica: 2 } }, { at: '1m' }),
      '.tests[0]',
      'did you mean `replicas`',
    ],
    [
      tested(false, one, { at: '1m', given: { requests: { errorRat: 0 } } }),
      '.tests[0]',
      'did you mean `errorRate`',
    ],
    [tested(true, one, one), '.tests[0]', 'in order'],
    [huge, '.tests', 'longer than the limit'],
    [
      {
        ...tested(true, ...Array.from({ length: 64 }, (_, at) => ({ at: `${at}s` }))),
        never: `!${costly(20)}`,
      },
      '.tests',
      'steps',
    ],
  ])('names the field and a remedy: %#', (temporal, field, message) => {
    const invariant = invariantOf({ temporal });
    expect(faultOf(invariant)).toContain(message);
    expect(faultPathOf(invariant)).toBe(`spec.temporal${field}`);
  });

  it('is the same when the watch has dropped tests that are too long', () => {
    const whole = invariantOf({ temporal: huge });
    const lean = trimmed({ group: 'homeostat.dev', resource: 'invariantspecs' }, whole);
    expect(JSON.stringify(lean)).not.toContain('xxx');
    expect(faultOf(lean)).toBe(faultOf(whole));
  });

  it('is `enforcement: Gate`, which would do nothing', () => {
    const invariant = invariantOf({ temporal: never, enforcement: 'Gate' });
    expect([faultOf(invariant) !== null, faultPathOf(invariant)]).toEqual([
      true,
      'spec.enforcement',
    ]);
  });
});
