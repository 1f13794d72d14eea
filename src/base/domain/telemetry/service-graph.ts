// SPDX-License-Identifier: Apache-2.0
/**
 * The totals of spans: the requests, errors and durations (RED) of each operation, and the graph of which service calls
 * which. All times are in ms, and an unknown duration is `null`, never 0. Request counts are adjusted for sampling: a
 * span that was sampled at one in four counts as four.
 */
import type { Bounds, Percentiles } from './bounds.ts';

/** What a node of the graph is. */
export const NODE_KINDS = [
  /** Sends telemetry, or was named by a caller as a service. */
  'service',
  /** A workload of the cluster, found by its address, that sends no spans. */
  'workload',
  /**
   * A Kubernetes Service, when it is not known which of several services or workloads behind it is
   * called, or when no pod is behind it.
   */
  'kubernetes-service',
  'database',
  'queue',
  /** Outside the cluster, or unknown to the API server. All addresses without a name share one node. */
  'external',
  /** Whoever sends requests that have no parent. */
  'user',
  /** Stands for all nodes beyond the limit. */
  'overflow',
] as const;

/** One of {@link NODE_KINDS}. */
export type NodeKind = (typeof NODE_KINDS)[number];

/** Records which sender a service's name comes from, because the name itself cannot be verified. */
export interface Said {
  /**
   * The namespaces to which the sender is restricted. Its services are kept apart from services of the same name that
   * other senders report, so that it cannot change their data. Missing if the sender may report on all namespaces.
   */
  readonly saidBy?: string;
}

/** One node of the service graph. */
export interface GraphNode extends Said {
  readonly kind: NodeKind;
  /** `service.namespace`, or the namespace of a workload or Kubernetes Service; empty: none, or unknown. */
  readonly namespace: string;
  /** Empty for a service that sends no name, and for the addresses without a name. */
  readonly name: string;
  /** Name of the database's or messaging system's product; empty elsewhere. */
  readonly system: string;
}

/** How the two ends of an edge talk. */
export const CONNECTION_TYPES = ['request', 'messaging', 'database', 'virtual'] as const;

/** One of {@link CONNECTION_TYPES}. */
export type ConnectionType = (typeof CONNECTION_TYPES)[number];

/** Durations in ms; `null`: not known. Percentiles of spans are off by at most 6 %; those of a histogram lie within their bucket. */
export interface DurationQuantiles extends Percentiles<number | null> {
  /** Missing or `null`: not known. */
  readonly mean?: number | null;
  /** Only for histograms: the range of each true percentile, even if its value is `null`. */
  readonly bounds?: Percentiles<Bounds>;
}

/** A service and one of its versions. */
export interface ServiceId extends Said {
  readonly namespace: string;
  /** Empty if the service sends no name. */
  readonly name: string;
  /** Empty if the service sends no version. */
  readonly version: string;
}

/** A trace that serves as an example. */
export interface Exemplar {
  readonly traceId: string;
  readonly spanId: string;
}

/** RED of one operation over a time. */
export interface RedRow {
  readonly service: ServiceId;
  /** Name of the span; empty with {@link isOverflow}. */
  readonly operation: string;
  /** One of `SPAN_KIND`. */
  readonly spanKind: number;
  /** The row sums up all operations or services beyond the limit. */
  readonly isOverflow: boolean;
  readonly requests: number;
  readonly errors: number;
  readonly duration: DurationQuantiles;
  /** The mean time in which no child span was running, or `null` if unknown. */
  readonly selfMs: number | null;
  readonly slowest: (Exemplar & { readonly ms: number }) | null;
  readonly failed: Exemplar | null;
}

/** The requests that a service served, according to one source. */
export interface Served {
  readonly service: Omit<ServiceId, 'version'>;
  readonly requests: number;
  /** `null` if the service's metrics do not show which requests failed. */
  readonly errors: number | null;
  readonly duration: DurationQuantiles;
}

/** Some requests, added up. */
export type RequestTotals = Omit<Served, 'service'>;

/** The requests according to the service's own metrics, which count every request even if spans are sampled. */
export interface MetricRedRow extends Served {
  /** The rate over the observed time. Idle periods count, but periods without any telemetry do not. */
  readonly perSecond: number;
  /** How many containers or instances report, and how many of those are silent now. */
  readonly reporters: number;
  readonly silent: number;
}

/** The requests according to the service's server and consumer spans. */
export interface SpanRedRow extends Served {
  /** There may have been more requests: some operations exceeded the limit, and their span kind is not kept. */
  readonly isPartial: boolean;
}

/** The totals of a service. They come from its metrics if those are known, otherwise from its spans, never from both. */
export type ServiceRedRow =
  | (MetricRedRow & {
      readonly countedBy: 'metrics';
      /** The number of the same requests according to server spans, for comparison. `null` if there are none. */
      readonly requestsBySpans: number | null;
    })
  | (SpanRedRow & { readonly countedBy: 'spans' });

/** The requests of a workload as triggers, invariants and autoscaling count them. */
export interface WorkloadRedRow extends RequestTotals {
  readonly workload: { readonly kind: string; readonly namespace: string; readonly name: string };
}

/** One edge of the graph over a time. */
export interface GraphEdge {
  /** Index in the list of nodes. */
  readonly client: number;
  readonly server: number;
  readonly connection: ConnectionType;
  readonly requests: number;
  /** The requests for which either side reports an error. */
  readonly failed: number;
  /** How long the caller waited. */
  readonly clientDuration: DurationQuantiles;
  /** How long the callee worked. */
  readonly serverDuration: DurationQuantiles;
  /** The difference between the two, spent in the network and in queues. For a message: from sending to receiving. */
  readonly gap: DurationQuantiles;
}

/** How many spans of a service found their counterpart, which shows how complete the service's edges are. */
export interface PairingRow {
  /** Index in the list of nodes. */
  readonly node: number;
  /** Spans that should have a counterpart in another service, in the last five to ten minutes. */
  readonly spans: number;
  /** The fraction of those spans that found none, from 0 to 1. */
  readonly unpairedRatio: number;
}

/** The service graph over a time. */
export interface ServiceGraph {
  readonly nodes: readonly GraphNode[];
  readonly edges: readonly GraphEdge[];
  readonly pairing: readonly PairingRow[];
}

/** A workload, and the service that its spans name. Workloads of several namespaces may name the same one. */
export interface ServiceWorkload {
  readonly service: Omit<ServiceId, 'version'>;
  readonly workload: Readonly<Record<'namespace' | 'kind' | 'name' | 'uid', string>>;
}

/**
 * Returns a service's name as a tenant may see it: always prefixed with `home`, its Kubernetes namespace, and without
 * `saidBy`. The graph adds that prefix only if another namespace used the name first, and `saidBy` may list other
 * namespaces. A tenant must learn neither.
 */
export const serviceIn = (
  home: string,
  { namespace, name }: Pick<ServiceId, 'namespace' | 'name'>,
): Pick<ServiceId, 'namespace' | 'name'> => {
  const parts = namespace === '' ? [] : namespace.split('/');
  while (parts[0] === home) parts.shift();
  return { namespace: [home, ...parts].join('/'), name };
};
