// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compile } from '../../../../src/control/expression/expression.ts';
import { Meter } from '../../../../src/control/expression/meter.ts';
import { Failure, Missing, type Outcome } from '../../../../src/control/expression/outcome.ts';
import { type Program, workOut } from '../../../../src/control/expression/program.ts';
import { nameOf, type Schema, type Variables } from '../../../../src/control/expression/schema.ts';
import { ofLength } from '../../../length.ts';

const name: Schema = { kind: 'string', maxLength: 12 };
const pod: Schema = {
  kind: 'object',
  name: 'Pod',
  fields: {
    name,
    ready: { kind: 'bool' },
    restarts: { kind: 'int' },
    cpu: { kind: 'double' },
    memory: { kind: 'quantity' },
    started: { kind: 'timestamp' },
    labels: { kind: 'map', key: name, value: name, maxItems: 3 },
    ports: { kind: 'list', element: { kind: 'int' }, maxItems: 4 },
  },
};
const variables: Variables = {
  n: { kind: 'int' },
  load: { kind: 'double' },
  now: { kind: 'timestamp' },
  text: name,
  pod,
  pods: { kind: 'list', element: pod, maxItems: 4 },
};

/**
 * Expressions of every type, joined without regard to types: the checker must find those that work. Within
 * a macro `x` is the element, a pod or a number.
 */
const { expression } = fc.letrec<{ expression: string }>((tie) => {
  const one = tie('expression');
  const filled = (template: string, ...parts: fc.Arbitrary<string>[]): fc.Arbitrary<string> =>
    fc
      .tuple(...parts)
      .map((texts) => texts.reduce((all, each) => all.replace('#', () => each), template));
  const field = fc.constantFrom(
    'name',
    'ready',
    'restarts',
    'cpu',
    'memory',
    'started',
    'labels',
    'ports',
  );
  return {
    expression: fc.oneof(
      { depthSize: 'medium', withCrossShrink: true },
      fc.constantFrom(
        'n',
        'load',
        'now',
        'text',
        'pods',
        'x',
        'x',
        '1',
        '2.5',
        "'a'",
        'true',
        '[]',
        '{}',
      ),
      field.map((each) => `pod.${each}`),
      field.map((each) => `x.${each}`),
      filled(
        '(# # #)',
        one,
        fc.constantFrom('+', '-', '*', '/', '%', '<', '<=', '==', '!=', '&&', '||', 'in'),
        one,
      ),
      filled('(# ? # : #)', one, one, one),
      filled('#[#]', one, one),
      filled('[#, #]', one, one),
      filled("{'a': #}", one),
      filled(
        '#.#(x, #)',
        fc.constantFrom('pods', 'pod.ports', 'pod.labels'),
        fc.constantFrom('all', 'exists', 'exists_one', 'filter', 'map'),
        one,
      ),
      filled(
        '#(#)',
        fc.constantFrom('size', 'int', 'double', 'string', 'quantity', 'type', '!', '-', 'has'),
        one,
      ),
      filled(
        '#.#()',
        one,
        fc.constantFrom('size', 'getHours', 'getSeconds', 'upperAscii', 'trim', 'join'),
      ),
      filled(
        '#.#(#)',
        one,
        fc.constantFrom('startsWith', 'contains', 'split', 'indexOf', 'charAt'),
        one,
      ),
    ),
  };
});

const somePod = fc.record({
  name: fc.string({ maxLength: 12 }),
  ready: fc.boolean(),
  restarts: fc.integer(),
  cpu: fc.oneof(fc.double(), fc.constant(new Missing('cpu'))),
  memory: fc.constantFrom('1Gi', '500m', '3'),
  started: fc.constant('2026-01-01T10:30:00Z'),
  labels: fc.dictionary(fc.string({ maxLength: 12 }), fc.string({ maxLength: 12 }), { maxKeys: 3 }),
  ports: fc.array(fc.integer(), { maxLength: 4 }),
});
const values = fc.record({
  n: fc.integer({ min: -3, max: 3 }),
  load: fc.double(),
  now: fc.constant(new Date('2026-01-01T12:00:00Z')),
  text: fc.string({ maxLength: 12 }),
  pod: somePod,
  pods: fc.array(somePod, { maxLength: 4 }),
});

/** What depends on the value alone, and no checker can know. */
const OF_VALUES =
  /by zero|overflow|64.bit|is not a number|is not a quantity|no element|is not set|there is no "|out of (?:bounds|range)|to bool|Failed to parse|is duplicated/;

/** Of a list such as `[1, 'a']` only the value shows what an element is. */
const isCertain = ({ types }: Program): boolean =>
  ![...types.values()].some((schema) => nameOf(schema).includes('unknown'));

describe('a checked expression', () => {
  it('never fails for its types, and never takes more steps than its bound', async () => {
    const seen = { accepted: 0, values: 0, faults: 0 };
    const judge = (text: string, given: Record<string, unknown>): void => {
      const { program } = compile(text, variables, { isVerdict: false, maxSteps: Infinity });
      if (program === undefined) return;
      seen.accepted += 1;
      const meter = new Meter(program.limits);
      const outcome: Outcome = workOut(program, given, meter);
      expect(meter.steps).toBeLessThanOrEqual(program.cost);
      if (!(outcome instanceof Failure)) seen.values += 1;
      else if (outcome.missing.length === 0 && isCertain(program)) {
        seen.faults += 1;
        expect(outcome.fault).toMatch(OF_VALUES);
      }
    };
    await fc.assert(fc.property(expression, values, judge), { numRuns: ofLength(5000, 50_000) });
    expect(seen.accepted).toBeGreaterThan(800);
    expect(seen.values).toBeGreaterThan(500);
    expect(seen.faults).toBeGreaterThan(3);
  });
});
