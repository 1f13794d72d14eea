// SPDX-License-Identifier: Apache-2.0
/**
 * What spans say, added up: requests, errors and durations of operations (RED), and who calls whom.
 * Times in ms, durations in ms; a duration that is not known is `null`, never 0. Requests are adjusted
 * counts: a span that was sampled at one in four stands for four.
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
  /** Outside, or not known to the API server; addresses that name nothing are one node. */
  'external',
  /** Whoever sends requests that have no parent. */
  'user',
  /** Stands for all nodes beyond the limit. */
  'overflow',
] as const;

/** One of {@link NODE_KINDS}. */
export type NodeKind = (typeof NODE_KINDS)[number];

/** Whose word the name of a service is. */
export interface Said {
  /**
   * Namespaces of a sender that may speak for no others. Its services are apart from those of the same
   * name that others speak of, so that it cannot change what those say. Missing: a sender that may speak
   * for all.
   */
  readonly saidBy?: string;
}

/** One node of the service graph. */
export interface GraphNode extends Said {
  readonly kind: NodeKind;
  /** `service.namespace`, or the namespace of a workload or Kubernetes Service; empty: none, or unknown. */
  readonly namespace: string;
  /** Empty: a service that does not say its name, or addresses that name nothing. */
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
  /** Only of histograms: where the true percentiles lie, also those that are not known. */
  readonly bounds?: Percentiles<Bounds>;
}

/** A service and one of its versions. */
export interface ServiceId extends Said {
  readonly namespace: string;
  /** Empty: it does not say. */
  readonly name: string;
  /** Empty: it does not say. */
  readonly version: string;
}

/** A trace that stands for others. */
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
  /** It stands for all operations, or services, beyond the limit. */
  readonly isOverflow: boolean;
  readonly requests: number;
  readonly errors: number;
  readonly duration: DurationQuantiles;
  /** Mean time in which no child was running; `null`: not known. */
  readonly selfMs: number | null;
  readonly slowest: (Exemplar & { readonly ms: number }) | null;
  readonly failed: Exemplar | null;
}

/** The requests that a service served, as one source tells them. */
export interface Served {
  readonly service: Omit<ServiceId, 'version'>;
  readonly requests: number;
  /** `null`: nothing in its metrics tells of failures. */
  readonly errors: number | null;
  readonly duration: DurationQuantiles;
}

/** Some requests, added up. */
export type RequestTotals = Omit<Served, 'service'>;

/** As the service's own metrics count them: every request, also where spans are sampled. */
export interface MetricRedRow extends Served {
  /** Over the time that is known: idle times count, those in which nothing was heard do not. */
  readonly perSecond: number;
  /** Containers and instances that report; and those of them that are silent now. */
  readonly reporters: number;
  readonly silent: number;
}

/** As its server and consumer spans report them. */
export interface SpanRedRow extends Served {
  /** More came, perhaps: some of its operations found no room and are not told apart by kind. */
  readonly isPartial: boolean;
}

/**
 * RED of a service, each request once. Its metrics tell it while they are known, else its server spans;
 * the two are never added up.
 */
export type ServiceRedRow =
  | (MetricRedRow & {
      readonly countedBy: 'metrics';
      /** What server spans tell of the same requests, for comparison; `null`: nothing. */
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
  /** Either side says error. */
  readonly failed: number;
  /** As the caller waited. */
  readonly clientDuration: DurationQuantiles;
  /** As the callee worked. */
  readonly serverDuration: DurationQuantiles;
  /** Caller's minus callee's duration: network and queues. Of messages: from sent to taken. */
  readonly gap: DurationQuantiles;
}

/** How far the pairs of one service can be trusted. */
export interface PairingRow {
  /** Index in the list of nodes. */
  readonly node: number;
  /** Spans that should have a counterpart in another service, in the last five to ten minutes. */
  readonly spans: number;
  /** Part of them that found none, 0 to 1. */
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
 * Names a service by its Kubernetes namespace. The graph puts that before `service.namespace` only when another
 * namespace has used the name first, and `saidBy` may list others: a tenant must learn neither.
 */
export const serviceIn = (
  home: string,
  { namespace, name }: Pick<ServiceId, 'namespace' | 'name'>,
): Pick<ServiceId, 'namespace' | 'name'> => {
  const parts = namespace === '' ? [] : namespace.split('/');
  while (parts[0] === home) parts.shift();
  return { namespace: [home, ...parts].join('/'), name };
};
