// SPDX-License-Identifier: Apache-2.0
/** R2U2's vectors. Their conditions run in our CEL. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compile, evaluate } from '../../../src/control/expression/expression.ts';
import { reachOf } from '../../../src/theory/temporal/formula.ts';
import type { Truth } from '../../../src/theory/temporal/monitor.ts';
import { confined, parsed, type Result, resultOf, verdictsOf } from './run.ts';

/** Specifications with structures, sets or enumerations, as we would write them. */
const TRANSLATED: Readonly<Record<string, readonly string[]>> = {
  cav: [
    'ta0 - ta1 < 10.0 && ta1 - ta0 < 10.0',
    [0, 1, 2, 3].map((i) => `(st${i} == 0 until[5s] st${i} in [1, 2])`).join(' and '),
  ],
  sets: ['[i0, i1, i2].all(i, i > 5)'],
  struct: ['b0 == 1', 'b1 == 1'],
  enum: ['i0 == 0 until[5s] i0 in [1, 2]', 'once[1s, 1s] i1 == 1'],
  timestamp: ['TAU == i0', 'TAU % 3 == i0'],
};

const SKIPPED: Readonly<Record<string, string>> = {
  booleanizer_operators: 'arithmetic without a temporal operator (pow, sqrt, approximate equality)',
  'fret_43.equiv': 'needs a mission time, after which nothing exists',
};

const translated = (text: string): string =>
  text
    .replace(/^\w+:/, '')
    .replace(/(\w+) <-> (\w+)/, '($1 -> $2) and ($2 -> $1)')
    .replace(/(\w+) R(\[.*?\]) (\w+)/, 'not (not $1 U$2 not $3)')
    .replaceAll(/&+/g, ' and ')
    .replaceAll(/\|+/g, ' or ')
    .replaceAll('!', ' not ')
    .replaceAll(/\[.*?\]/g, (interval) => interval.replace('b0', '3').replaceAll(/\d+/g, '$&s'))
    .replaceAll(/\b([a-z]\d|[pq])\b/g, '$1 == 1');

const linesOf = (text: string): readonly string[] => text.trim().split(/\s*\n\s*/);

/** A row that starts with `@t` holds up to and including that time. */
const traceOf = (text: string) => {
  const [head = '', ...lines] = linesOf(text);
  const names = head
    .slice(1)
    .split(',')
    .map((name) => name.trim());
  const rows: Record<string, number>[] = [];
  let cells: readonly string[] = [];
  for (const line of lines) {
    const [, until = rows.length, rest = ''] = /^(?:@(\d+) )?(.*)$/.exec(line) ?? [];
    cells = rest.split(',');
    const row = Object.fromEntries(names.map((name, at) => [name, Number(cells[at])]));
    while (rows.length <= Number(until)) rows.push({ ...row, TAU: rows.length });
  }
  const kinds = [...names, 'TAU'].map((name, at) => [
    name,
    { kind: cells[at]?.includes('.') ? 'double' : 'int' },
  ]);
  return { rows, variables: Object.fromEntries(kinds) };
};

const comparisonsOf = (
  text: string,
  trace: ReturnType<typeof traceOf>,
  oracle: readonly string[],
) => {
  const { formula, conditions } = parsed(text);
  const programs = conditions.map((each) => {
    const { program, faults } = compile(each, trace.variables);
    if (program === undefined) throw new Error(`${each}: ${faults[0]?.message}`);
    return program;
  });
  const expected: boolean[] = [];
  for (const line of oracle) {
    const [, until, verdict] = line.split(/[:,]/);
    while (expected.length <= Number(until)) expected.push(verdict === 'T');
  }
  const last = Math.max(trace.rows.length, expected.length);
  const verdicts = verdictsOf(confined(formula, conditions.length), last, (time) => {
    const row = trace.rows[time];
    return [
      ...programs.map((each) => (row ? evaluate(each, row).kind === 'true' : null)),
      time >= 0,
    ];
  });
  return expected.map((verdict, time) =>
    verdicts.get(time) === verdict ? null : `${text} at ${time}: ${verdicts.get(time)}`,
  );
};

/** Searches the traces, and leaves each as soon as the monitor has decided time 0. */
const isSatisfiable = (text: string): boolean => {
  const { formula, conditions } = parsed(text);
  const letters = Array.from({ length: 2 ** conditions.length }, (_, bits) =>
    conditions.map((each, at) =>
      /true|false/.test(each) ? each.includes('true') : (bits >> at) % 2 === 1,
    ),
  );
  const distinct = [...new Map(letters.map((each) => [each.join(), each])).values()];
  const search = (trace: readonly (readonly Truth[])[]): boolean => {
    const verdict = verdictsOf(formula, trace.length - 1, (time) => trace[time] ?? []).get(0);
    if (verdict === undefined && trace.length > reachOf(formula).future)
      throw new Error(`${text} stays unknown`);
    return verdict ?? distinct.some((letter) => search([...trace, letter]));
  };
  return search([]);
};

const formulaResult = (text: string, [name = '', ...rest]: readonly string[]): Result => {
  const detail =
    SKIPPED[name] ??
    (name.endsWith('.c2po')
      ? 'needs a solver for integers'
      : rest[0] === 'strict' && 'needs a trace that ends');
  if (detail) return { outcome: 'skipped', name, detail };
  // The same condition must have the same text.
  const [one, other] = linesOf(translated(text));
  const question =
    other === undefined
      ? `${one}`
      : `((${one}) and not (${other})) or (not (${one}) and (${other}))`;
  const found = isSatisfiable(question.replaceAll(/\((\w+ == 1)\)/g, ' $1 '));
  return resultOf(name, [
    found === ['sat', 'not-equiv'].includes(rest.at(-1) ?? '') ? null : `${found}`,
  ]);
};

/** Runs every case in R2U2's folder. */
export const r2u2Results = (folder: string): readonly Result[] => {
  const read = (path = ''): string => readFileSync(join(folder, path), 'utf8');
  const cases: readonly Record<string, string>[] = JSON.parse(read('cases.json'));
  const traces = cases.map(({ name = '', spec, trace, oracle }): Result => {
    if (SKIPPED[name]) return { outcome: 'skipped', name, detail: SKIPPED[name] };
    const written = (read(spec).split(/[FP]TSPEC/)[1] ?? '').split(';').slice(0, -1);
    const texts = TRANSLATED[name] ?? written.map((each) => translated(each.trim()));
    const lines = linesOf(read(oracle));
    return resultOf(
      name,
      texts.flatMap((text, index) =>
        comparisonsOf(
          text,
          traceOf(read(trace)),
          lines.filter((line) => line.startsWith(`${index}:`)),
        ),
      ),
    );
  });
  const rows = ['sat', 'equiv'].flatMap((name) => linesOf(read(`formulas/${name}.csv`)).slice(1));
  return [
    ...traces,
    ...rows
      .map((row) => row.split(','))
      .map((row) => formulaResult(read(`formulas/${row[0]}`), row)),
  ];
};
