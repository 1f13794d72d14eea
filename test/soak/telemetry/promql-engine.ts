// SPDX-License-Identifier: Apache-2.0
/**
 * Compiles PromQL to functions of time. Equal label sets are one object, and each node remembers what it made of a
 * label set, so evaluating a query again does no work on strings.
 */
import type { UnixMs } from '../../../src/base/domain/runtime/clock.ts';
import type { Expression, Grouping } from './promql-syntax.ts';
import type { Labels, TimeSeries } from './time-series.ts';

/** An instant vector. */
export type Vector = Map<Labels, number>;
/** A compiled query. */
export type Query = (atMs: UnixMs) => Vector;

/** What queries read. */
export interface Storage {
  /** The series of a metric. The list is live, and only grows. */
  named(name: string): readonly TimeSeries[];
  /** Returns the one object with these labels. */
  intern(labels: Labels): Labels;
}

type Call = Expression & { readonly kind: 'call' };

const AGGREGATIONS: Readonly<Record<string, (sofar: number | undefined, next: number) => number>> =
  {
    sum: (sofar = 0, next) => sofar + next,
    max: (sofar, next) => Math.max(sofar ?? next, next),
    min: (sofar, next) => Math.min(sofar ?? next, next),
    count: (sofar = 0) => sofar + 1,
    group: () => 1,
  };

const literal = (expression: Expression | undefined): string => {
  if (expression?.kind !== 'literal') throw new Error('PromQL: expected a literal');
  return expression.value;
};

const relabeling = (storage: Storage, change: (labels: Labels) => Labels) => {
  const known = new Map<Labels, Labels>();
  return (labels: Labels): Labels => {
    let changed = known.get(labels);
    if (changed === undefined) {
      changed = storage.intern(change(labels));
      known.set(labels, changed);
    }
    return changed;
  };
};

const grouper = (storage: Storage, { labels: names, isWithout }: Grouping) =>
  relabeling(storage, (labels) =>
    Object.fromEntries(
      Object.entries(labels).filter(([name]) => names.includes(name) !== isWithout),
    ),
  );

const selecting = (
  storage: Storage,
  selector: Expression | undefined,
  read: (series: TimeSeries, atMs: UnixMs, windowMs: number) => number,
): Query => {
  if (selector?.kind !== 'selector') throw new Error('PromQL: expected a selector');
  const all = storage.named(selector.name);
  const matching: TimeSeries[] = [];
  let tested = 0;
  return (atMs) => {
    for (; tested < all.length; tested += 1) {
      const series = all[tested] as TimeSeries;
      if (selector.matchers.every(([label, test]) => test(series.labels[label] ?? '')))
        matching.push(series);
    }
    const vector: Vector = new Map();
    for (const series of matching) {
      const value = read(series, atMs, selector.windowMs);
      if (!Number.isNaN(value)) vector.set(series.labels, value);
    }
    return vector;
  };
};

const folding =
  (inner: Query, keyOf: (labels: Labels) => Labels, fold: (typeof AGGREGATIONS)[string]): Query =>
  (atMs) => {
    const vector: Vector = new Map();
    inner(atMs).forEach((value, labels) => {
      const key = keyOf(labels);
      vector.set(key, fold(vector.get(key), value));
    });
    return vector;
  };

const quantile = (share: number, buckets: readonly (readonly [Labels, number])[]): number => {
  const sorted = buckets
    .map(([{ le }, count]) => [le === '+Inf' ? Infinity : Number(le), count] as const)
    .sort(([a], [b]) => a - b);
  const rank = share * (sorted.at(-1)?.[1] ?? 0);
  if (rank === 0 || sorted.length < 2) return Number.NaN;
  const at = sorted.findIndex(([, count]) => count >= rank);
  const [[low, below], [high, upTo]] = [sorted[at - 1] ?? [0, 0], sorted[at] ?? [0, 0]];
  return high === Infinity ? low : low + ((high - low) * (rank - below)) / (upTo - below);
};

const binary = (storage: Storage, { name, args: [a, b], grouping }: Call): Query => {
  const apply = (x: number, y: number): number =>
    ({ '+': x + y, '-': x - y, '*': x * y })[name] ?? x / y;
  const same = (labels: Labels): Labels => labels;
  if (a?.kind === 'literal')
    return folding(compile(storage, b), same, (_, value) => apply(Number(a.value), value));
  if (b?.kind === 'literal')
    return folding(compile(storage, a), same, (_, value) => apply(value, Number(b.value)));
  const [left, right] = [compile(storage, a), compile(storage, b)];
  const keyOf = grouping === null ? same : grouper(storage, grouping);
  const keyed = (vector: Vector): Vector =>
    grouping === null ? vector : new Map([...vector].map(([each, value]) => [keyOf(each), value]));
  return (atMs) => {
    const [x, y] = [left(atMs), right(atMs)];
    if (name === 'and' || name === 'unless') {
      const keys = keyed(y);
      return new Map([...x].filter(([labels]) => keys.has(keyOf(labels)) === (name === 'and')));
    }
    const [keys, result] = [keyed(x), name === 'or' ? x : new Map()];
    y.forEach((value, labels) => {
      const match = keys.get(keyOf(labels));
      if (name === 'or' && match === undefined) result.set(labels, value);
      if (name !== 'or' && match !== undefined) result.set(labels, apply(match, value));
    });
    return result;
  };
};

const above = (storage: Storage, { args: [a, b] }: Call): Query => {
  const [left, right] = [compile(storage, a), b?.kind === 'literal' ? null : compile(storage, b)];
  return (atMs) => {
    const bounds = right?.(atMs);
    const boundOf = (labels: Labels) => (bounds ? bounds.get(labels) : Number(literal(b)));
    return new Map([...left(atMs)].filter(([labels, value]) => value > (boundOf(labels) ?? value)));
  };
};

const FUNCTIONS: Readonly<Record<string, (storage: Storage, call: Call) => Query>> = {
  or: binary,
  and: binary,
  unless: binary,
  '+': binary,
  '-': binary,
  '*': binary,
  '/': binary,
  '>': above,
  min_over_time: (storage, { args }) =>
    selecting(storage, args[0], (series, atMs, windowMs) => series.minAt(atMs, windowMs)),
  timestamp: (storage, { args }) =>
    selecting(storage, args[0], (series, atMs) => series.timestampAt(atMs)),
  increase: (storage, { args }) =>
    selecting(storage, args[0], (series, atMs, windowMs) => series.increaseAt(atMs, windowMs)),
  resets: (storage, { args }) =>
    selecting(storage, args[0], (series, atMs, windowMs) => series.resetsAt(atMs, windowMs)),
  label_replace: (storage, { args: [inner, ...texts] }) => {
    const [to = '', replacement = '', from = '', pattern = ''] = texts.map(literal);
    const whole = new RegExp(`^(?:${pattern})$`, 's');
    const replaced = relabeling(storage, (labels) => {
      const value = labels[from] ?? '';
      return whole.test(value) ? { ...labels, [to]: value.replace(whole, replacement) } : labels;
    });
    return folding(compile(storage, inner), replaced, (_, value) => value);
  },
  topk: (storage, { args, grouping }) => {
    const [most, inner] = [Number(literal(args[0])), compile(storage, args[1])];
    const keyOf = grouper(storage, grouping ?? { labels: [], isWithout: false });
    return (atMs) => {
      const all = inner(atMs);
      if (all.size <= most) return all;
      const groups = [...Map.groupBy(all, ([labels]) => keyOf(labels)).values()];
      return new Map(groups.flatMap((each) => each.sort((a, b) => b[1] - a[1]).slice(0, most)));
    };
  },
  histogram_quantile: (storage, { args }) => {
    const [share, inner] = [Number(literal(args[0])), compile(storage, args[1])];
    const keyOf = grouper(storage, { labels: ['le'], isWithout: true });
    return (atMs) => {
      const histograms = Map.groupBy(inner(atMs), ([labels]) => keyOf(labels));
      return new Map([...histograms].map(([labels, all]) => [labels, quantile(share, all)]));
    };
  },
};

/** Compiles a query. Metric names are no part of its results. */
export const compile = (storage: Storage, expression: Expression | undefined): Query => {
  if (expression?.kind !== 'call')
    return selecting(storage, expression, (series, atMs) => series.valueAt(atMs));
  const { name, args, grouping } = expression;
  const [fold, build] = [AGGREGATIONS[name], FUNCTIONS[name]];
  if (build !== undefined) return build(storage, expression);
  if (fold === undefined) throw new Error(`PromQL: ${name} is not modeled`);
  const keyOf = grouper(storage, grouping ?? { labels: [], isWithout: false });
  return folding(compile(storage, args[0]), keyOf, fold);
};
