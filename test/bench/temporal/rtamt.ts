// SPDX-License-Identifier: Apache-2.0
/**
 * RTAMT's vectors. They give a robustness, which is a number, and we give truth values. But the robustness is above a
 * threshold exactly if the formula is true when every condition is shifted by it. So each expected number is checked
 * with a threshold just below and one just above it, which is stricter than comparing signs and has no ties.
 */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { condition, type Formula, reachOf } from '../../../src/theory/temporal/formula.ts';
import { confined, parsed, type Result, resultOf, verdictsOf } from './run.ts';

// biome-ignore lint/suspicious/noExplicitAny: recorded calls of a Python API.
type Recorded = any;
type Steps = readonly (readonly [time: number, value: number])[];

/** A formula, its input, and the robustness that is expected. */
interface Vector {
  readonly spec: string;
  readonly input: Readonly<Record<string, Steps>>;
  readonly expected: Steps;
  /** Values hold between their times, and after the last. */
  readonly isDense: boolean;
  /** The output is late by the formula's horizon. */
  readonly isDelayed: boolean;
}

const DENSE_STEPS = 10;
const EPSILON = 1e-6;
const LOGIC =
  /\b(and|or|not|implies|always|eventually|once|historically|until|since|(s_)?(next|prev)|rise|fall)\b|->|!\(/;

/** RTAMT's classes for single operators. Online, its `always` and `eventually` read the past. */
const OPERATIONS: Readonly<Record<string, string>> = {
  Always: 'historically a',
  Eventually: 'once a',
  Historically: 'historically a',
  Once: 'once a',
  HistoricallyTimed: 'historically[] a',
  OnceTimed: 'once[] a',
  SinceTimed: 'a since[] b',
  Since: 'a since b',
  PrecedesTimed: 'a until[] b',
  Previous: 'prev a',
  Rise: 'rise(a)',
  Fall: 'fall(a)',
  And: 'a and b',
  Or: 'a or b',
  Not: 'not a',
  Implies: 'a -> b',
  Iff: 'a iff b',
  Xor: 'a xor b',
};

const STEPS: Readonly<Record<string, string>> = {
  next: 'always',
  s_next: 'eventually',
  prev: 'historically',
  s_prev: 'once',
};

/** On a finite trace, an operator without an interval is one whose interval is as long as the trace. */
const translated = (spec: string, scale: number, length: number): string =>
  spec
    .replaceAll(/^\w+ = |;/g, '')
    .replaceAll('!(', 'not (')
    .replace(/rise\((\w+)\)/, '$1 and not s_prev $1')
    .replace(/fall\((\w+)\)/, 'not $1 and prev $1')
    .replaceAll(/\[([\d.]+)[,:]([\d.]+)\]/g, (_, from, to) => `[${from * scale}s, ${to * scale}s]`)
    .replaceAll(/\b(always|eventually|once|historically|until|since)\b(?!\[)/g, `$1[${length}s]`)
    .replaceAll(/\b(s_)?(next|prev)\b/g, (name) => `${STEPS[name]}[1s, 1s]`);

/** Condition `i` becomes `2i`, or `2i + 1` below a negation. In dense time `left` must hold at the goal too. */
const signed = (formula: Formula, isDense: boolean, negated = 0): Formula => {
  if (formula.kind === 'condition') return condition(2 * formula.index + negated);
  if ('of' in formula) return { ...formula, of: signed(formula.of, isDense, 1 - negated) };
  if (!('left' in formula)) return formula;
  const [left, right] = [
    signed(formula.left, isDense, negated),
    signed(formula.right, isDense, negated),
  ];
  return {
    ...formula,
    left,
    right: isDense && 'to' in formula ? { kind: 'and', left, right } : right,
  };
};

const robustnessOf = (text: string, read: (name: string) => number): number => {
  const [one = '', sign, other = ''] = text.replaceAll(/[()\s]/g, '').split(/([<>=]=?)/);
  const [a = 0, b = 0] = [one, other].map((term) =>
    /^[a-z]/.test(term) ? read(term) : Number(term),
  );
  return sign === '==' ? -Math.abs(a - b) : sign?.startsWith('<') ? b - a : a - b;
};

const comparisonsOf = ({ spec, input, expected, isDense, isDelayed }: Vector) => {
  const scale = isDense ? DENSE_STEPS : 1;
  const valueAt = (steps: Steps = [], tick: number): number =>
    steps.findLast(([time]) => Math.round(time * scale) <= tick)?.[1] ?? 0;
  const last = Math.round(
    scale * Math.max(...[...Object.values(input), expected].flat().map(([time]) => time)),
  );
  const { formula, conditions } = parsed(translated(spec, scale, last));
  const { future } = reachOf(formula);
  const whole = confined(signed(formula, isDense), 2 * conditions.length);
  const above = (threshold: number) =>
    verdictsOf(whole, last + future, (tick) => [
      ...conditions
        .map((text) => robustnessOf(text, (name) => valueAt(input[name], tick)))
        .flatMap((value) => [value > threshold, value >= -threshold]),
      tick >= 0 && (isDense || tick <= last),
    ]);
  const delay = isDelayed ? future : 0;
  const ticks = isDense
    ? Array.from({ length: last + 1 }, (_, tick) => tick)
    : expected.map(([time]) => time);
  const byValue = Map.groupBy(
    ticks.filter((tick) => tick >= delay),
    (tick) => valueAt(expected, tick),
  );
  return [...byValue].flatMap(([value, all]) => {
    const near = Math.max(-1e9, Math.min(1e9, value));
    const [lower, upper] = [above(near - EPSILON), above(near + EPSILON)];
    return all.map((tick) => {
      const isAtLeast = value === Number.NEGATIVE_INFINITY || lower.get(tick - delay) === true;
      const isAtMost = value === Number.POSITIVE_INFINITY || upper.get(tick - delay) === false;
      return isAtLeast && isAtMost ? null : `${spec} at ${tick / scale} is not ${value}`;
    });
  });
};

const numberOf = (value: unknown): number => Number(String(value).replace('inf', 'Infinity'));

const specOf = (events: readonly Recorded[], object: number, test: string): string => {
  const ast = events.find(([, of, method]) => of === object && method === 'set_ast');
  const owner = ast?.[3][0].$obj ?? object;
  const type = events.find(([kind, of]) => kind === 'new' && of === owner)[2];
  const bounds = /(\d)_(\d)$/.exec(test)?.slice(1).join();
  const spec: string =
    events.find(([kind, of, name]) => kind === 'set' && of === owner && name === 'spec')?.[3] ??
    OPERATIONS[type.replace('Operation', '')]?.replace('[]', `[${bounds}]`) ??
    '';
  return events
    .filter(([, of, method]) => of === owner && method === 'add_sub_spec')
    .map((event) => event[3][0].split(/ = |;/))
    .reduce((whole, [name, part]) => whole.replace(name, part), spec);
};

/** The samples that online calls have passed so far. */
const updatesOf = (calls: readonly Recorded[]): Vector['input'] => {
  const samples = calls.flatMap(([, , , args], time) =>
    (Array.isArray(args[1])
      ? args[1]
      : [
          ['a', args[0]],
          ['b', args[1]],
        ]
    ).map(([name, value]: Recorded) => [name, time, value]),
  );
  const names = Map.groupBy(samples, ([name]) => name);
  return Object.fromEntries(
    [...names].map(([name, all]) => [name, all.map(([, time, value]) => [time, value])]),
  );
};

const columnsOf = ({ time, ...columns }: Recorded): Vector['input'] =>
  Object.fromEntries(
    Object.keys(columns).map((name) => [
      name,
      time.map((at: number, row: number) => [at, columns[name][row]]),
    ]),
  );

/** The vector of one assertion, or why there is none. */
const vectorOf = (
  events: readonly Recorded[],
  assertion: Recorded,
  test: string,
): Vector | string => {
  const [result, wanted] = assertion[2]?.$out ? assertion.slice(2) : assertion.slice(2).reverse();
  if (wanted?.$out !== undefined) return 'compares two results of RTAMT, and has no expected value';
  const [index = 0, ...path] = result?.$out ?? [];
  const [, object, method, args] = events[index];
  if (!['evaluate', 'update'].includes(method) || path.length > 0) return "tests RTAMT's own API";
  const spec = specOf(events, object, test);
  if (/\b(iff|xor)\b/.test(spec))
    return "RTAMT's iff and xor are distances between numbers, not truth values";
  if (!LOGIC.test(spec))
    return 'arithmetic or a comparison without an operator of the logic, which is left to CEL';
  const calls = events.slice(0, index + 1).filter(([kind, of]) => kind === 'call' && of === object);
  const isDelayed = calls.some((call) => call[2] === 'pastify') || test.includes('precedes');
  if (method === 'update') {
    const updates = calls.filter((call) => call[2] === 'update');
    const expected = [[updates.length - 1, numberOf(wanted)]] as const;
    return { spec, input: updatesOf(updates), expected, isDense: false, isDelayed };
  }
  const isDense = Array.isArray(args[0]);
  const expected = wanted.map(([time, value]: Recorded) => [time, numberOf(value)]);
  return {
    spec,
    input: isDense ? Object.fromEntries(args) : columnsOf(args[0]),
    expected,
    isDense,
    isDelayed,
  };
};

/** Runs every case in RTAMT's folder. */
export const rtamtResults = (folder: string): readonly Result[] =>
  readFileSync(join(folder, 'cases.jsonl'), 'utf8')
    .trim()
    .split('\n')
    .map((line): Result => {
      const { file, test, ev: events } = JSON.parse(line);
      const name = `${basename(file, '.py')} ${test}`;
      const all: readonly (Vector | string)[] = events
        .filter(([kind]: Recorded) => kind === 'assert')
        .map((assertion: Recorded) => vectorOf(events, assertion, test));
      const vectors = all.filter((each) => typeof each !== 'string');
      return vectors.length === 0
        ? { outcome: 'skipped', name, detail: String(all[0]) }
        : resultOf(name, vectors.flatMap(comparisonsOf));
    });
