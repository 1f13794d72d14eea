// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compile, evaluate } from '../../../../src/control/expression/expression.ts';
import { Missing } from '../../../../src/control/expression/outcome.ts';
import type { Variables } from '../../../../src/control/expression/schema.ts';

const element = {
  kind: 'object',
  name: 'Element',
  fields: { v: { kind: 'bool' }, w: { kind: 'double' } },
} as const;

const variables: Variables = {
  m: { kind: 'object', name: 'metrics', fields: { a: { kind: 'bool' }, b: { kind: 'bool' } } },
  xs: { kind: 'list', element, maxItems: 10 },
  flags: { kind: 'list', element: { kind: 'bool' }, maxItems: 10 },
};

/** `undefined` is unknown. */
type Truth = boolean | undefined;

interface State {
  readonly a: Truth;
  readonly b: Truth;
  readonly xs: readonly Truth[];
}

/** A formula as text, and what Kleene's tables make of it. */
interface Formula {
  readonly text: string;
  readonly truth: (state: State) => Truth;
}

const and = (truths: readonly Truth[]): Truth =>
  truths.includes(false) ? false : truths.includes(undefined) ? undefined : true;
const not = (truth: Truth): Truth => (truth === undefined ? undefined : !truth);
const or = (truths: readonly Truth[]): Truth => not(and(truths.map(not)));

const atoms: readonly Formula[] = [
  { text: 'm.a', truth: ({ a }) => a },
  { text: 'm.b', truth: ({ b }) => b },
  { text: 'true', truth: () => true },
  { text: 'xs.all(x, x.v)', truth: ({ xs }) => and(xs) },
  { text: 'xs.exists(x, x.v)', truth: ({ xs }) => or(xs) },
  { text: 'flags.all(f, !f)', truth: ({ xs }) => and(xs.map(not)) },
  { text: 'flags.exists(f, f)', truth: ({ xs }) => or(xs) },
  {
    text: 'xs.all(x, x.v || m.a)',
    truth: ({ a, xs }) => and(xs.map((x) => or([x, a]))),
  },
];

const { formula } = fc.letrec<{ formula: Formula }>((tie) => ({
  formula: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.constantFrom(...atoms),
    fc.tuple(tie('formula'), tie('formula')).map(([a, b]) => ({
      text: `(${a.text} && ${b.text})`,
      truth: (state: State) => and([a.truth(state), b.truth(state)]),
    })),
    fc.tuple(tie('formula'), tie('formula')).map(([a, b]) => ({
      text: `(${a.text} || ${b.text})`,
      truth: (state: State) => or([a.truth(state), b.truth(state)]),
    })),
    tie('formula').map((a) => ({
      text: `!${a.text}`,
      truth: (state: State) => not(a.truth(state)),
    })),
  ),
}));

const truth = fc.constantFrom<Truth[]>(true, false, undefined);
const state = fc.record({ a: truth, b: truth, xs: fc.array(truth, { maxLength: 4 }) });

const valuesOf = ({ a, b, xs }: State) => {
  const value = (each: Truth, name: string) => (each === undefined ? new Missing(name) : each);
  return {
    m: { a: value(a, 'a'), b: value(b, 'b') },
    xs: xs.map((x, i) => ({ v: value(x, `x${i}`) })),
    flags: xs.map((x, i) => value(x, `x${i}`)),
  };
};

describe('missing telemetry', () => {
  it('follows the tables of Kleene, in operators and macros', async () => {
    const seen = { true: 0, false: 0, unknown: 0, fault: 0, overLimit: 0 };
    await fc.assert(
      fc.property(formula, state, ({ text, truth: expected }, given) => {
        const { program } = compile(text, variables);
        if (program === undefined) throw new Error(`refused: ${text}`);
        const verdict = evaluate(program, valuesOf(given));
        seen[verdict.kind] += 1;
        const wanted = expected(given);
        expect(verdict.kind).toBe(wanted === undefined ? 'unknown' : String(wanted));
        if (verdict.kind !== 'unknown') return;
        const names = ['a', 'b', ...given.xs.map((_, i) => `x${i}`)];
        const absent = names.filter((_, i) => [given.a, given.b, ...given.xs][i] === undefined);
        expect(verdict.missing.length).toBeGreaterThan(0);
        expect(absent).toEqual(expect.arrayContaining([...verdict.missing]));
      }),
      { numRuns: 1000 },
    );
    expect(Math.min(seen.true, seen.false, seen.unknown)).toBeGreaterThan(100);
  });

  const judged = (text: string) => {
    const { program, faults } = compile(text, variables);
    const values = {
      m: { a: new Missing('a is stale'), b: new Missing('b is stale') },
      xs: [{ w: 1 }, { w: new Missing('w of x1') }],
      flags: [true, new Missing('flag 1')],
    };
    return program === undefined ? faults : evaluate(program, values);
  };

  it('names all that would have to be there', () => {
    const missing = ['a is stale', 'b is stale', 'w of x1'];
    expect(judged('(m.a && m.b) && xs.all(x, x.w > 0.0)')).toEqual({ kind: 'unknown', missing });
    expect(judged('(m.a && false) || m.b')).toEqual({ kind: 'unknown', missing: ['b is stale'] });
  });

  it('is there for has(), so that unknown does not become false', () => {
    expect(judged('has(m.a) && m.a')).toEqual({ kind: 'unknown', missing: ['a is stale'] });
    expect(judged('!has(m.a) || m.a')).toEqual({ kind: 'unknown', missing: ['a is stale'] });
    expect(judged('has(m.a) ? m.a : false')).toEqual({ kind: 'unknown', missing: ['a is stale'] });
  });

  it.each([
    'size(xs.filter(x, x.w > 0.5)) >= 1',
    'xs.map(x, x.w).size() == 2',
    'xs.exists_one(x, x.w > 5.0)',
    'xs[1].w == 1.0',
    'm == {}',
    'flags == [true, false]',
    'false in flags',
    'flags[1]',
    '(flags + [true]).all(f, f)',
    'm.a == false',
    'm.a ? true : false',
    "'%s'.format([m]) == ''",
  ])('leaves unknown whatever needs it: %s', (text) => {
    expect(judged(text)).toMatchObject({ kind: 'unknown' });
  });

  it('is told rather than a fault beside it, which may not matter once it is there', () => {
    expect(judged('m.a && 1 / 0 > 0')).toEqual({ kind: 'unknown', missing: ['a is stale'] });
    expect(judged('(m.a || true) && 1 / 0 > 0')).toMatchObject({ kind: 'fault' });
  });
});
