// SPDX-License-Identifier: Apache-2.0
/**
 * The vocabulary of the tables of names. A quantity is one thing that is measured, whatever names
 * and units senders have for it; the tables of this folder list them by area, each with the names
 * that it had before.
 */
import type { EntityScope } from '../../../../../base/domain/telemetry/metrics.ts';
import type { GaugeQuantity } from '../../../../../base/domain/telemetry/telemetry.ts';

/**
 * What the values are; the canonical unit of each: seconds, bytes, 1 (a ratio), cores, and a plain
 * number of things.
 */
export type Dimension = 'time' | 'memory' | 'ratio' | 'cpu' | 'count';

/** A metric's name from before, or of another source. */
export interface OldName {
  readonly name: string;
  /** Unit of the values when the point names none; missing: the canonical one. */
  readonly unit?: string;
  /** Attributes that the new name has, and the old name implied. */
  readonly set?: Readonly<Record<string, string>>;
  /** The only points that count, by an attribute and its value. */
  readonly where?: readonly [key: string, value: string];
  /** The same by the start of a value. The attribute is kept. */
  readonly wherePrefix?: readonly [key: string, prefix: string];
  /** The spanmetrics connector makes it of spans. Such a name has one meaning for each `where`. */
  readonly isMadeFromSpans?: true;
  /** A gauge whose value is a counter since an unknown start. */
  readonly isCounterGauge?: true;
  /** Another library's own name, not an older one of the conventions: nobody is told to change it. */
  readonly isForeign?: true;
  /** The value is a code; it becomes one series for each text, 1 for the one that holds. */
  readonly codes?: { readonly attribute: string; readonly texts: Readonly<Record<number, string>> };
}

/** How old names are written in the tables: newest first; names in one inner list go together. */
export type OldNames = readonly (string | OldName | readonly (string | OldName)[])[];

/** What may be said of a quantity beside its name, kind and dimension. */
export interface QuantityOptions {
  /** What it is measured of; default `container`. */
  readonly scope?: EntityScope;
  /** Kind of the workload when the scope is `workload`, in the spelling of the API. */
  readonly workload?: string;
  /**
   * Attributes that tell series apart; over all others increments and distributions are added up. A
   * level cannot be added up, so it keeps every attribute.
   */
  readonly attributes?: readonly string[];
  /** Names of attributes that mean something else here than elsewhere, with their canonical names. */
  readonly rename?: Readonly<Record<string, string>>;
  /** Attributes of the resource that tell series apart. */
  readonly fromResource?: readonly string[];
  readonly old?: OldNames;
  /** The gauge of the leak detector that it is, and how it ranks among the names of that. */
  readonly gauge?: { readonly quantity: GaugeQuantity; readonly rank: number };
  /** A level that is of use with `service.instance.id` alone, which is all that its receiver sets. */
  readonly isKeyedByInstance?: true;
  /** True when values below zero mean something. */
  readonly isSigned?: true;
  /** The canonical name's own gauge is a counter, see {@link OldName.isCounterGauge}. */
  readonly isCounterGauge?: true;
  /** A level that only grows, such as an age: some send it as a counter, whose total it is. */
  readonly isRising?: true;
}

/** One measured thing. */
export interface Quantity extends QuantityOptions {
  /** The canonical name: the newest of the semantic conventions, or the source's own. */
  readonly name: string;
  readonly kind: 'level' | 'increment' | 'distribution';
  readonly dimension: Dimension;
  readonly scope: EntityScope;
}

const define =
  (kind: Quantity['kind']) =>
  (name: string, dimension: Dimension, options: QuantityOptions = {}): Quantity => ({
    scope: 'container',
    ...options,
    name,
    kind,
    dimension,
  });

/** The name under which the Collector's spanmetrics connector counts the spans of a kind. */
export const spanMetric = (kind: 'SERVER' | 'CONSUMER'): OldName => ({
  name: 'traces.span.metrics.duration',
  unit: 'ms',
  where: ['span.kind', `SPAN_KIND_${kind}`],
  isForeign: true,
  isMadeFromSpans: true,
});

/** Defines a level: a gauge, or a sum that may fall. */
export const level = define('level');
/** Defines a counter that only grows; what is kept is how much it grew. */
export const increment = define('increment');
/** Defines a histogram or summary. */
export const distribution = define('distribution');
