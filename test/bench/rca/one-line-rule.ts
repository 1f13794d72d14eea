// SPDX-License-Identifier: Apache-2.0
// The baseline to beat: the service whose CPU, memory or p90 rose by the largest factor. It is told when the fault began.
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { quantile } from '../../../src/theory/series/quantile.ts';
import type { Item } from './stage.ts';

type Values = readonly (number | null)[];

/** One series of a service, on both sides of the onset. */
export interface Split {
  readonly service: string;
  readonly before: Values;
  readonly after: Values;
  /** The quantile that is compared; missing: the median. */
  readonly share?: number;
}

const levelOf = (values: Values, share: number): number => {
  const known = Float64Array.from(values.filter((each) => each !== null && each >= 0) as number[]);
  return known.length === 0 ? Number.NaN : quantile(known, share);
};

/** The factor by which a series rose; 0: it is not known. */
export const medianRise = (before: Values, after: Values, share = 0.5): number => {
  const factor = levelOf(after, share) / levelOf(before, share);
  return Number.isFinite(factor) ? factor : 0;
};

/** The rule's answer; empty: there is nothing to compare. */
export const largestRise = (all: readonly Split[]): string =>
  all
    .map(({ service, before, after, share }) => ({ service, by: medianRise(before, after, share) }))
    .filter(({ by }) => by > 0)
    .sort((a, b) => b.by - a.by)[0]?.service ?? '';

interface Measured {
  readonly name: string;
  readonly kind?: number;
  readonly startTimeUnixNano?: string;
  readonly gauge?: { readonly dataPoints: readonly { readonly asDouble: number }[] };
}

/** Applies the rule to gauges and server spans. */
export class RuleOnItems {
  readonly #series = new Map<string, { service: string; points: [number, number][] }>();

  add({ service, signal, atMs, json }: Item): void {
    const { name, kind, startTimeUnixNano, gauge } = json as Measured;
    const isServed = signal === 'traces' && kind === SPAN_KIND.server;
    const value = isServed
      ? atMs - Number(startTimeUnixNano) / 1e6
      : gauge?.dataPoints[0]?.asDouble;
    if (value === undefined) return;
    const key = `${service} ${isServed ? 'p90' : name}`;
    const series = this.#series.get(key) ?? { service, points: [] };
    this.#series.set(key, series);
    series.points.push([atMs, value]);
  }

  answer(onsetMs: number): string {
    return largestRise(
      [...this.#series].map(([key, { service, points }]) => ({
        service,
        before: points.flatMap(([atMs, value]) => (atMs < onsetMs ? value : [])),
        after: points.flatMap(([atMs, value]) => (atMs < onsetMs ? [] : value)),
        share: key.endsWith(' p90') ? 0.9 : 0.5,
      })),
    );
  }
}
