// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { compile, evaluate } from '../../../../src/control/expression/expression.ts';
import type { Schema } from '../../../../src/control/expression/schema.ts';

const verdictOn = (schema: Schema) => (text: string, x: unknown) => {
  const { program, faults } = compile(text, { x: schema, now: { kind: 'timestamp' } });
  if (program === undefined) return faults[0]?.message;
  const verdict = evaluate(program, { x, now: new Date('2026-01-01T12:00:00Z') });
  return verdict.kind === 'fault' ? verdict.message : verdict.kind;
};

describe('a whole number', () => {
  const verdict = verdictOn({ kind: 'int' });

  it.each(['x * 2 == 6', 'x + 1 == 4', 'x % 2 == 1', 'x / 2 == 1', 'x == 3', 'x <= 5', 'x < 3.5'])(
    'is an int of CEL, though JSON knows only doubles: %s',
    (text) => {
      expect(verdict(text, 3)).toBe('true');
    },
  );

  it('does not mix with a double, and the refusal says what to write', () => {
    expect(verdict('x * 1.5 > 4.0', 3)).toContain('write `double(...)` around the integer');
    expect(verdict('double(x) * 1.5 > 4.0', 3)).toBe('true');
  });

  it('is refused when it is none, as text or a fraction', () => {
    expect(verdict('x > 1', '3')).toBe('`x` is "3", not int');
    expect(verdict('x > 1', 3.5)).toBe('`x` is 3.5, not int');
    expect(verdict('x > 1', 2 ** 60)).toContain('not int');
  });
});

describe('a metric', () => {
  const verdict = verdictOn({ kind: 'double' });

  it('is no amount with a unit, nor is a time a number, and the refusal says what is', () => {
    expect(verdict('x > 1.0', '300Mi')).toContain('not double, which is a plain number such as');
    const time = verdictOn({ kind: 'duration' });
    expect(time("x > duration('1s')", 0.2)).toContain(
      "not duration, which is text such as '300ms'",
    );
  });

  it('stays a double when it happens to be whole', () => {
    for (const value of [2, 2.5]) {
      expect(verdict('type(x) == double && x * 2.0 >= 4.0', value)).toBe('true');
    }
    expect(verdict('x * 2 >= 4', 2)).toContain('or `2.0` for `2`');
    expect(verdict('x >= 2', 2)).toBe('true');
  });
});

describe('a whole number or text', () => {
  const verdict = verdictOn({ kind: 'intOrString' });

  it('is what it is found to be', () => {
    expect(verdict('x == 1 && x + 1 == 2', 1)).toBe('true');
    expect(verdict("x == '50%'", '50%')).toBe('true');
    expect(verdict('x == 1', '50%')).toBe('false');
  });
});

describe('a quantity', () => {
  const verdict = verdictOn({ kind: 'quantity' });

  it('compares as an amount, however it is written', () => {
    expect(verdict("quantity(x) > quantity('256Mi')", '1Gi')).toBe('true');
    expect(verdict("quantity(x) == quantity('1000m')", '1')).toBe('true');
    expect(verdict("quantity(x) == quantity('2')", 2)).toBe('true');
    expect(verdict("quantity(x) * 2.0 == quantity('2Gi')", '1Gi')).toBe('true');
  });

  it('is refused as text, where 1Gi is less than 256Mi', () => {
    for (const text of ["x > '256Mi'", "x == '1Gi'", "x in ['1Gi']", 'x == x', '[x] == [x]']) {
      expect(verdict(text, '1Gi')).toContain('write `quantity(...)` around each amount');
    }
    expect(verdict("quantity(x) > 1.0 || x.isGreaterThan('1Gi')", '1')).toContain(
      'write `quantity(a) > quantity(b)`',
    );
  });
});

describe('text that is no number', () => {
  const verdict = verdictOn({ kind: 'string', maxLength: 9 });

  it.each(['', ' 1', '0x10', '1e3x', 'many'])('is a fault and no 0 or NaN: %j', (x) => {
    expect(verdict('int(x) < 100', x)).toContain('not a 64-bit integer');
    expect(verdict('double(x) < 100.0', x)).toContain('not a number');
  });

  it('is read when it is one', () => {
    expect(verdict('int(x) == 42 && double(x) == 42.0', '42')).toBe('true');
  });
});

describe('a time', () => {
  const verdict = verdictOn({ kind: 'timestamp' });

  it('is read from text, and its distance is a duration', () => {
    expect(verdict("now - x == duration('90m')", '2026-01-01T10:30:00Z')).toBe('true');
    expect(verdict("now - x < duration('1s')", '2026-01-01T11:59:59.123456Z')).toBe('true');
    expect(verdict('x < timestamp(1767268800)', '2026-01-01T11:59:59Z')).toBe('true');
    expect(verdictOn({ kind: 'duration' })("x > duration('5m')", '1h30m')).toBe('true');
  });
});

describe('JSON without a schema', () => {
  const verdict = verdictOn({ kind: 'json' });

  it('has doubles only, and arithmetic that would fail for it is refused before', () => {
    expect(verdict('type(x.a) == double && x.a == 3', { a: 3 })).toBe('true');
    for (const text of ['x.a * 2 == 6', 'x.a + 1 > 3', 'x.a % 2 == 1', 'x.a % 2.0 == 1.0']) {
      expect(verdict(text, { a: 3 })).toContain('write `int(...)` or `double(...)`');
    }
    expect(verdict('int(x.a) % 2 == 1 && x.a * 2.0 == 6.0', { a: 3 })).toBe('true');
  });

  it('is read through lists, objects and null', () => {
    const x = { a: [{ b: 'c' }, { b: null }], d: true };
    expect(verdict("x.a.exists(e, e.b == 'c') && x.a.exists(e, e.b == null) && x.d", x)).toBe(
      'true',
    );
    expect(verdict("x == {'a': [{'b': 'c'}, {'b': null}], 'd': true}", x)).toBe('true');
    expect(verdict("'z' in x || has(x.z)", x)).toBe('false');
  });
});
