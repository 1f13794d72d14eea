// SPDX-License-Identifier: Apache-2.0
/** Describes a metric in the Prometheus format. The poller's query and the reading of OTLP both follow from it. */

/** A regular expression for the whole value of a label, in the syntax that RE2 and JavaScript share. */
export type Matcher = readonly [label: string, operator: '=~' | '!~', pattern: string];

/** Of each list of labels, the first that a series has is used. */
export interface RequestLabels {
  readonly protocol: 'http' | 'grpc';
  readonly status: readonly string[];
  readonly route: readonly string[];
  /** What a server's series match, and a client's do not. They are checked after the query, which they would make too long. */
  readonly served?: readonly Matcher[];
  /** The status may also be a word, such as `ok` or `error`. */
  readonly takesWords?: true;
  /** A proxy counts for a backend. These hold its name for that backend, or with `namespace` the name of a Service. */
  readonly backend?: readonly string[];
}

export interface Declaration {
  /** For a histogram, without `_count`, `_sum` or `_bucket`. */
  readonly name: string;
  readonly type: 'counter' | 'histogram' | 'gauge';
  /** Requests of one exporter add up. Of several exporters, only one counts. */
  readonly exporter: string;
  /** The histogram that times a counter's requests. Where it has a status too, it counts them instead. */
  readonly durations?: string | undefined;
  /** Of the histogram; missing: seconds. */
  readonly unit?: 's' | 'ms' | undefined;
  readonly where: readonly Matcher[];
  /** Missing: it counts no requests, and only invariants read it. */
  readonly requests?: RequestLabels;
  /** The labels by which an invariant can select series. */
  readonly labels?: readonly string[] | undefined;
  /** The labels that name the pod; missing: the series is about the pod that was scraped. */
  readonly pod?: readonly string[];
  readonly namespace?: readonly string[];
}

/** What an administrator has set. */
export interface DeclaredOptions {
  readonly declaredMetrics?: readonly Declaration[] | undefined;
  /** Namespaces whose exporters may speak for any other. */
  readonly trustedNamespaces?: readonly string[] | undefined;
}

/** Prometheus renames a label that the target has too. */
export const exportedOr = (label: string): readonly string[] => [`exported_${label}`, label];

export const histogramOf = ({ name, type, durations }: Declaration): string | undefined =>
  type === 'histogram' ? name : durations;

export const namesOf = ({ name, durations }: Declaration): readonly string[] =>
  durations === undefined ? [name] : [name, durations];
