// SPDX-License-Identifier: Apache-2.0
import { getCheckingSuite } from '@bufbuild/cel-spec/testdata/tests.js';
import { describe, expect, it } from 'vitest';
import { compile } from '../../../../src/control/expression/expression.ts';
import { DEFAULT_LIMITS } from '../../../../src/control/expression/limits.ts';
import { Failure } from '../../../../src/control/expression/outcome.ts';
import type { Schema, Variables } from '../../../../src/control/expression/schema.ts';
import { readSyntax } from '../../../../src/control/expression/syntax.ts';
import { cases, type Group, judge, outcomeOf } from './official-suite.ts';

const all = cases();
const of = (group: Group) => all.filter((each) => each.group === group);

/** Names in backquotes, which the parser does not know: `a['content-type']` does the same. */
const KNOWN_MISSES = [
  'fields/quoted_map_fields/field_access_dash',
  'fields/quoted_map_fields/field_access_dot',
  'fields/quoted_map_fields/field_access_slash',
  'fields/quoted_map_fields/has_field_dash',
  'fields/quoted_map_fields/has_field_dot',
  'fields/quoted_map_fields/has_field_slash',
];

describe('the official tests of CEL', () => {
  it('are all there', () => {
    expect(all).toHaveLength(2344);
    expect(of('core')).toHaveLength(976);
  });

  it('give the right value for the language itself, but for a named list', () => {
    const missed = of('core').filter(({ test }) => judge(test) !== 'passed');
    expect(missed.map(({ path }) => path).sort()).toEqual(KNOWN_MISSES);
  });

  it('give the right value for the functions on text, and what we do not have is refused', () => {
    const results = of('extension').map((each) => ({ ...each, result: judge(each.test) }));
    const missed = results.filter(({ result }) => result !== 'passed');
    expect(missed.filter(({ path }) => path.startsWith('string_ext/'))).toEqual([]);
    expect(missed.filter(({ result }) => result !== 'refused')).toEqual([]);
    expect(results.length - missed.length).toBe(156);
  });

  it('never give a value where there is none', () => {
    const found = { unread: 0, refused: 0, failed: 0, value: 0 };
    for (const { test } of of('error')) {
      // An expression that cannot be read proves nothing.
      const outcome = outcomeOf(test);
      if ('message' in readSyntax(test.original.expr, DEFAULT_LIMITS)) found.unread += 1;
      else if (outcome === undefined) found.refused += 1;
      else if (outcome instanceof Failure) found.failed += 1;
      else found.value += 1;
    }
    expect(found).toEqual({ unread: 2, refused: 49, failed: 180, value: 0 });
  });
});

/** Variables of the tests of the checker, as far as a schema can say what they are. */
const message: Schema = {
  kind: 'object',
  name: 'TestAllTypes',
  fields: {
    single_int32: { kind: 'int' },
    single_int64: { kind: 'int' },
    single_value: { kind: 'dyn' },
    single_struct: { kind: 'dyn' },
    repeated_int64: { kind: 'list', element: { kind: 'int' }, maxItems: 9 },
    single_nested_message: { kind: 'object', name: 'Nested', fields: { bb: { kind: 'int' } } },
    repeated_nested_message: {
      kind: 'list',
      element: { kind: 'object', name: 'Nested', fields: { bb: { kind: 'int' } } },
      maxItems: 9,
    },
  },
};

const text: Schema = { kind: 'string', maxLength: 9 };

const variables: Variables = {
  is: text,
  ii: { kind: 'int' },
  iu: { kind: 'uint' },
  iz: { kind: 'bool' },
  id: { kind: 'double' },
  ix: { kind: 'null' },
  ib: { kind: 'bytes', maxLength: 9 },
  x: message,
  msg: message,
  a: { kind: 'dyn' },
  args: { kind: 'dyn' },
  lists: { kind: 'dyn' },
  values: {
    kind: 'list',
    element: { kind: 'object', name: 'Value', fields: { content: text } },
    maxItems: 9,
  },
};

const celName = (schema: Schema = { kind: 'dyn' }): string => {
  switch (schema.kind) {
    case 'list':
      return `list(${celName(schema.element)})`;
    case 'map':
      return `map(${celName(schema.key)}, ${celName(schema.value)})`;
    case 'json':
    case 'never':
      return 'dyn';
    default:
      return schema.kind;
  }
};

/** Less is known here: what the keys of `{}` would be, what is optional, and what null stands for. */
const DEDUCED_OTHERWISE = [
  '[msg, null][0]',
  '[{}.map(c,c,c)]+[{}.map(c,c,c)]',
  'a.b',
  'a.dynamic',
  'x',
  '{}.map(c,[c,type(c)])',
];

describe('the official tests of type checkers', () => {
  it('agree with what is deduced here, wherever no protobuf is needed', () => {
    const tests = [...of('type').map(({ test }) => test), ...getCheckingSuite().tests];
    const typed = tests.filter(({ type }) => type !== undefined);
    const deduced = typed.flatMap(({ original: { expr }, type }) => {
      const { program } = compile(expr, variables, { isVerdict: false });
      return program === undefined
        ? []
        : [{ expr, type, here: celName(program.types.get(program.syntax.root.id)) }];
    });
    const wrong = deduced.filter(({ type, here }) => type !== here);
    expect(wrong.map(({ expr }) => expr).sort()).toEqual(DEDUCED_OTHERWISE);
    expect(typed).toHaveLength(143);
    expect(deduced.length - wrong.length).toBe(78);
  });
});
