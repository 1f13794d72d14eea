// SPDX-License-Identifier: Apache-2.0
/** The vocabulary of the table of sources: which series an exporter writes, and what their labels mean. */
import type { Declaration } from '../declared/declaration.ts';

/** The labels that name an object. */
export interface Place {
  /** A `service` is a Kubernetes Service. */
  readonly kind: 'pod' | 'workload' | 'service';
  /** Missing: the series says no namespace. */
  readonly namespace?: string;
  readonly name: string;
}

/** A metric's name, with label matchers in braces if only some of its series count. */
export type Selector = string;

interface Common {
  readonly id: string;
  /** The program that writes the series. Rows of one exporter count different requests, so they add up. */
  readonly exporter: string;
  /** The object that a series is about: the first of these whose labels it has. */
  readonly subject: readonly Place[];
  /** The pod that counts for the subject. Its name shows which cluster a Service is in. */
  readonly reporter?: readonly Place[];
  /** Matchers for all its series. */
  readonly where?: string;
  /** The labels that are kept, each with the attribute that it becomes. Series are added up over all others. */
  readonly labels: Readonly<Record<string, string>>;
  /** Its series are passed on under their own names and labels, and read like those that a Collector forwards. */
  readonly declaration?: Declaration;
  /** A namespace in which no series of this counter grows faster is read less often. */
  readonly idle?: { readonly series: Selector; readonly perSecond: number };
}

/** Gauges or counters, by their canonical names. */
interface Values extends Common {
  readonly kind: 'levels' | 'counters';
  readonly series: Readonly<Record<string, Selector>>;
  /** A further level, which a target has only if it has all of these series. */
  readonly derived?: { readonly name: string } & Record<'plus' | 'minus', readonly Selector[]>;
  /** An info metric that adds the pod to series that lack it, and the labels that both have. */
  readonly join?: { readonly info: string; readonly on: readonly string[] };
}

/** The share of one counter's growth in another's. */
interface Share extends Common {
  readonly kind: 'share';
  readonly metric: string;
  readonly series: { readonly count: Selector; readonly marked: Selector };
}

/** A classic histogram. `marked` counts the failures that no kept label shows. */
interface Durations extends Common {
  readonly unit: 's' | 'ms';
  readonly series: {
    readonly count: Selector;
    readonly sum: Selector;
    readonly bucket?: Selector;
    readonly marked?: Selector;
  };
}

/** The requests that the subject serves. */
export interface Requests extends Durations {
  readonly kind: 'requests';
  readonly metric: string;
  /** It writes the bucket `+Inf` even if it has no other. */
  readonly mayLackBounds?: true;
  /** Matchers for the series of failed requests, and for those of no work. Only history needs them. */
  readonly history: { readonly failed: readonly string[]; readonly work?: string };
}

/** Requests by a declaration. `timed` is the count of the histogram beside a counter; a target may have either. */
export interface DeclaredRequests extends Common {
  readonly kind: 'requests';
  readonly declaration: Declaration;
  readonly series: {
    readonly count: Selector;
    readonly timed?: Selector;
    readonly sum?: Selector;
    readonly bucket?: Selector;
  };
}

/** The calls that the subject makes to a peer, or gets from it. */
interface Calls extends Durations {
  readonly kind: 'calls';
  readonly peer: readonly Place[];
  readonly isIncoming?: true;
}

/** One row of the table. */
export type Source = Values | Share | Requests | DeclaredRequests | Calls;

/** Returns whether the subject of a source is a proxy that counts for its backends. */
export const isProxySource = ({ declaration }: Source): boolean =>
  declaration?.requests?.backend !== undefined;

/** The namespaces in which a source is read. A proxy's own may have no policy. */
export const namespacesFor = (
  source: Source,
  watched: readonly string[],
  { trustedNamespaces }: SeriesFilter,
): readonly string[] =>
  isProxySource(source) && watched.length > 0
    ? [...new Set([...watched, ...trustedNamespaces])]
    : watched;

/** Returns a source that leaves out the buckets of its histogram; `null`: it reads none. */
export const withoutBuckets = (source: Source): Source | null => {
  if (source.kind !== 'requests') return null;
  const { bucket, ...series } = source.series;
  return bucket === undefined ? null : ({ ...source, series } as Source);
};

/** The labels of one series. */
export type Labels = Readonly<Record<string, string>>;

/** Which series count. */
export interface SeriesFilter {
  /** What every series must have, such as the cluster's name. */
  readonly matchLabels: Labels;
  /** Namespaces whose exporters may speak for any other. */
  readonly trustedNamespaces: readonly string[];
  /** Besides the built-in ones. */
  readonly declaredMetrics?: readonly Declaration[];
}

/** An object that labels name. */
export interface Named {
  readonly kind: Place['kind'];
  /** Empty: not said. */
  readonly namespace: string;
  readonly name: string;
  /** Each backend of a proxy is followed on its own, so that a reset of one costs the others nothing. */
  readonly backend?: string;
}

/** Istio's word for a label without a value. */
const UNKNOWN = 'unknown';

const isSaid = (value: string | undefined): value is string =>
  value !== undefined && value !== '' && value !== UNKNOWN;

/** Finds the first place that the labels fill in. */
export const namedBy = (places: readonly Place[], labels: Labels): Named | undefined => {
  for (const { kind, namespace: label, name: nameLabel } of places) {
    const [namespace, name] = [label === undefined ? '' : labels[label], labels[nameLabel]];
    if (isSaid(name) && (namespace === '' || isSaid(namespace))) return { kind, namespace, name };
  }
  return undefined;
};
