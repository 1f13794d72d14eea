// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Formula, reachOf } from '../../../../src/theory/temporal/formula.ts';
import { MAX_WINDOW_HOURS, parseFormula } from '../../../../src/theory/temporal/parse.ts';
import { ofLength } from '../../../length.ts';
import { formulas } from './formulas.ts';

const written = (formula: Formula, names: readonly string[]): string => {
  const part = (each: Formula) =>
    each.kind === 'condition' ? written(each, names) : `(${written(each, names)})`;
  if (formula.kind === 'condition') return names[formula.index] ?? '';
  if (formula.kind === 'not') return `not ${part(formula.of)}`;
  if (formula.kind === 'true' || formula.kind === 'count') return formula.kind;
  if (!('to' in formula)) return `${part(formula.left)} ${formula.kind} ${part(formula.right)}`;
  const rest = `[${formula.from}s, ${formula.to}s] ${part(formula.right)}`;
  if (formula.left.kind !== 'true') return `${part(formula.left)} ${formula.kind}${rest}`;
  return `${formula.kind === 'until' ? 'eventually' : 'once'}${rest}`;
};

const reread = (text: string): string => {
  const parsed = parseFormula(text);
  return 'message' in parsed
    ? parsed.message
    : written(
        parsed.formula,
        parsed.conditions.map((each) => each.text),
      );
};

describe('parseFormula', () => {
  it('reads what was written, whatever the conditions contain', async () => {
    const names = [
      'a.until > (1 + 2)',
      `b["and )"] == r'\\' + 'or\\' F'`,
      '(c.all(x, x && [1][0] > 0) || d)',
    ];
    await fc.assert(
      fc.property(formulas(3, false), (formula) => {
        const text = written(formula, names);
        const said = reread(text);
        return said === text || said.includes('more than 32 operators');
      }),
      { seed: 1, numRuns: ofLength(300, 5_000) },
    );
  });

  it.each([
    ['a or b and not c implies d -> e', '(not (a or (b and (not c)))) or ((not d) or e)'],
    ['F[90s] a U[1m, 1h1s] b and c', '((eventually[0s, 90s] a) until[60s, 3601s] b) and c'],
    ['always (a implies O[0, 5s] b) // and c', '(not a) or (once[0s, 5s] b)'],
    [
      'G[1s] a S[2s] H[3s] a',
      '(not (eventually[0s, 1s] (not a))) since[0s, 2s] (not (once[0s, 3s] (not a)))',
    ],
  ])('reads %s', (text, meant) => {
    expect(reread(text)).toBe(meant);
  });

  it.each([
    ['a implies ^eventually b', 'no deadline'],
    ['a ^until b', 'no deadline'],
    ['a and ^always b', 'no deadline'],
    ['always a ^or b', 'whole formula'],
    ['eventually[^5] a', 'a duration is expected'],
    ['eventually[^1.5s] a', 'a duration is expected'],
    ['eventually[^5m, 1m] a', 'swap'],
    ['eventually[1m ^a', '`]` is missing'],
    ['a && ^eventually[1m] b', 'write `and`'],
    ['!^(eventually[1m] b)', 'write `and`'],
    ['(eventually[1m] b) ^&& a', 'write `and`'],
    ['eventually[1m] a ^&& b', 'add parentheses'],
    ['^(a and b', 'not closed'],
    ['a and b^)', 'closes nothing'],
    ['a and^', 'a condition is missing'],
    ['^always[100h] once[100h] a', 'needs 200h'],
    ['always[100h] a ^or once[100h] a', 'needs 200h'],
    [`${'not '.repeat(32)}^not a`, 'operators'],
    [`${'('.repeat(24)}^${'('.repeat(900)}not a`, 'levels'],
    [`${[...'abcdefghijkl'].join(' or ')} or ^m`, 'conditions'],
  ])('points at the fault in %s', (marked, message) => {
    expect(parseFormula(marked.replace('^', ''))).toEqual({
      offset: marked.indexOf('^'),
      message: expect.stringContaining(message),
    });
  });

  it('answers any text with a bounded formula or with a position in it', async () => {
    const pieces = `always eventually once until since not and or implies -> G U ( ( ) ) [ ] { } , . a b && ! " ' """ r" \\ // \n 0 5s [1m] [2s,9s] [99999999999h] constructor`;
    const soup = fc
      .array(fc.constantFrom(...pieces.split(' ')), { maxLength: 12 })
      .map((all) => all.join(' '));
    const damaged = fc
      .tuple(
        formulas(2, false),
        fc.nat(40),
        fc.nat(3),
        fc.oneof(soup, fc.string({ unit: 'binary' })),
      )
      .map(([formula, at, cut, inserted]) => {
        const text = written(formula, ['a', 'b', 'c']);
        return `${text.slice(0, at)}${inserted}${text.slice(at + cut)}`;
      });
    const outcomes = new Set<boolean>();
    await fc.assert(
      fc.property(fc.oneof(soup, damaged), (text) => {
        const parsed = parseFormula(text);
        outcomes.add('message' in parsed);
        if ('message' in parsed) return parsed.offset >= 0 && parsed.offset <= text.length;
        const { past, future } = reachOf(parsed.formula);
        return (
          past + future <= MAX_WINDOW_HOURS * 3_600 &&
          parsed.conditions.every(
            (each) => each.text !== '' && text.startsWith(each.text, each.offset),
          )
        );
      }),
      { seed: 2, numRuns: ofLength(1_000, 30_000) },
    );
    expect(outcomes.size).toBe(2);
  });
});
