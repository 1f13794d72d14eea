// SPDX-License-Identifier: Apache-2.0
/**
 * Telemetry in canonical form. Ingestion decodes each OTLP request into a {@link Batch} of gauges, metric points, spans
 * and log lines, and offers it to the analysis through a {@link Sink}.
 */
import type { UnixMs } from '../runtime/clock.ts';
import type { CoverageSignal } from './coverage.ts';
import type { IdentityClaim } from './identity-claim.ts';
import type { MetricPoint } from './metrics.ts';

/** The three OTLP signals. */
export type SignalKind = 'traces' | 'metrics' | 'logs';

/**
 * The canonical gauges that detectors may ask for, in bytes. Old and new names of the semantic
 * conventions are mapped to these before anything else sees the data.
 */
export type GaugeQuantity =
  | 'container.memory.working_set'
  | 'container.memory.unreclaimable'
  | 'container.memory.rss'
  | 'process.memory.usage'
  | typeof RESOURCE_METRICS;

/**
 * The working set according to metrics.k8s.io, which the operator reads itself. It is the fallback for a container
 * without memory telemetry. That is enough for detection and dry runs, but leaves no second source to confirm a leak.
 */
export const RESOURCE_METRICS = 'metrics.k8s.io';

/** What metrics.k8s.io said of one container's memory, with the pod's identity as the API server has it. */
export interface ResourceReading {
  readonly podUid: string;
  readonly container: string;
  readonly timeMs: UnixMs;
  readonly bytes: number;
  /** Only if the container has a CPU limit. */
  readonly cores?: number;
}

/** The CPU usage from which a container counts as busy. Timers and probes use less. */
export const BUSY_CORES = 0.1;

/** The newest measurement of a container's CPU. */
export interface CpuReading {
  readonly podUid: string;
  readonly container: string;
  readonly timeMs: UnixMs;
  readonly cores?: number;
  /** When it last used `BUSY_CORES` or more; 0: never. */
  readonly busyMs?: UnixMs;
  /** The share of the kernel's periods in which it was throttled. */
  readonly throttled?: number;
}

/** A container's use of CPU time around some moment. */
export interface CpuHistory {
  readonly podUid: string;
  readonly container: string;
  /** The newest sample. */
  readonly seenMs: UnixMs;
  /** The newest sample in which its CPU time had grown. */
  readonly usedMs: UnixMs;
  /** The CPU time had grown in every sample until `usedMs`. A program without timers uses none while it is idle. */
  readonly wasSteady: boolean;
  /** In cores. `before` is `null` if the minutes before that moment were not measured. */
  readonly cores: { readonly before: number | null; readonly now: number };
}

/** Records which signals a sender has sent. */
export interface Presence {
  readonly claim: IdentityClaim;
  readonly signals: readonly CoverageSignal[];
}

/** One sample of a gauge. */
export interface GaugePoint {
  readonly claim: IdentityClaim;
  readonly quantity: GaugeQuantity;
  readonly timeMs: UnixMs;
  /** Bytes; finite and not negative. */
  readonly value: number;
  /** An opaque id that distinguishes the reporting processes. If missing, it is that of the previous point. */
  readonly sender?: string;
}

/** Kinds of spans, with the numbers of OTLP. */
export const SPAN_KIND = {
  unspecified: 0,
  internal: 1,
  server: 2,
  client: 3,
  producer: 4,
  consumer: 5,
} as const;

/** Status of spans, with the numbers of OTLP. */
export const SPAN_STATUS = { unset: 0, ok: 1, error: 2 } as const;

/**
 * What a span calls, according to its attributes. `source` is a queue or topic from which a client span receives
 * messages. A `source` without a name means that the span only acknowledges messages.
 */
export const PEER_KIND = {
  none: 0,
  service: 1,
  database: 2,
  messaging: 3,
  address: 4,
  source: 5,
} as const;

/** What the attributes of a span say about its request; each is one bit. */
export const SPAN_TRAIT = {
  /** The user agent is the kubelet's, or that of a load balancer's health check. */
  prober: 1,
  /** There is a user agent, and it is no prober's. */
  otherAgent: 2,
  /** A WebSocket or an event stream. */
  stream: 4,
  /** It receives or settles messages, and does not process them. */
  receives: 8,
  /** A server span whose caller left before the response: HTTP 499, gRPC CANCELLED. */
  abandoned: 16,
  /** A client span that failed without a response. */
  unanswered: 32,
  /** A client span that did not fail, but got an error code: HTTP 404, gRPC NOT_FOUND. */
  rejected: 64,
  /** A client span that failed before any response, or with the code of a proxy that got none: HTTP 502, 503, 504. */
  lost: 128,
  /** A client span without an error that shows no response either: it has no status code, or was canceled. */
  unconfirmed: 256,
} as const;

/** The sender of spans. There is one for each resource of an OTLP request. */
export interface SpanSender {
  readonly claim: IdentityClaim;
  /** `service.namespace` and `service.name`; empty: unknown. */
  readonly service: { readonly namespace: string; readonly name: string };
  /** `service.version`; empty: unknown. */
  readonly version: string;
  /** `telemetry.sdk.language`; empty or missing: unknown. */
  readonly language?: string;
}

/**
 * Spans in canonical form, stored as columns with one row per span. At hundreds of thousands of spans per second, an
 * object per span would cost too much. The columns are valid only during the call that received them, and may be
 * longer than `rows`.
 *
 * Names are stored as symbols: numbers that `name()` turns into text. Within one `generation`, equal symbols mean
 * equal texts. For a peer, symbol 0 means that there is none. For an operation, it means: call `operationText()`.
 */
export interface SpanRows {
  readonly rows: number;
  /** 0 if the span breaks a rule of OTLP, and must be skipped. */
  readonly isUsable: Uint8Array;
  /** Four words per row, first byte highest. */
  readonly traceId: Uint32Array;
  /** Two words per row. */
  readonly spanId: Uint32Array;
  /** Two words per row. Both are zero for a root span. */
  readonly parentId: Uint32Array;
  /** Flags of OTLP: bits 8 and 9 say whether the parent is known to be remote. */
  readonly flags: Uint32Array;
  /** One of {@link SPAN_KIND}. */
  readonly kind: Uint8Array;
  /** The low and high 32 bits of the start time, in nanoseconds since the epoch. */
  readonly startLo: Uint32Array;
  readonly startHi: Uint32Array;
  /** Nanoseconds, exact below 2^53; negative when the span ends before it starts. */
  readonly durationNs: Float64Array;
  /**
   * One of {@link SPAN_STATUS}. The HTTP or gRPC status code decides, and the span's own flag only without one: a
   * server fails with 5xx; a call fails with 5xx, 408, 429, or without a response.
   */
  readonly status: Uint8Array;
  /** The HTTP status of the response, or the one that stands for its gRPC status; 0: none. */
  readonly code?: Uint16Array;
  /** Bits of {@link SPAN_TRAIT}. */
  readonly traits: Uint16Array;
  /** Row in {@link senders}. */
  readonly sender: Uint32Array;
  readonly senders: readonly SpanSender[];
  /** Symbol of the span's name. */
  readonly operation: Uint32Array;
  /** One of {@link PEER_KIND}. */
  readonly peerKind: Uint8Array;
  /** Symbol of the peer's name: a service, a database, a destination, or an address. */
  readonly peer: Uint32Array;
  /** Symbol of the database's or messaging system's name, such as `postgresql`. */
  readonly peerSystem: Uint32Array;
  /** Symbol of the other end's network address, whatever the peer is called; 0: none. */
  readonly peerAddress: Uint32Array;
  /** Symbol of the host that was called (`server.address`), whatever the peer is called; 0: none. */
  readonly peerHost: Uint32Array;
  /** How many spans this one stands for, according to its sampling threshold. 1 if it has none. */
  readonly weight: Float64Array;
  /** The number of links to spans of other traces. `linkSpan` has the row that each link belongs to. */
  readonly links: number;
  readonly linkSpan: Uint32Array;
  readonly linkTraceId: Uint32Array;
  readonly linkSpanId: Uint32Array;
  /** Changes when symbols get other meanings. */
  readonly generation: number;
  /** Text of a symbol. */
  name(symbol: number): string;
  /** Text of a row's operation, also when its symbol is 0. */
  operationText(row: number): string;
  /** The statement that a row sends to a database, in UTF-8 and with its values; `null`: not sent, or no detector wants it. */
  statement?(row: number): ByteRange | null;
  /** Returns whether a row's request went to this URL path, whatever its query. */
  hasPath?(row: number, path: string): boolean;
  /** Why a row failed, in its own words with values masked: `HTTP 500, KeyError`. Slow: for failed and rejected spans only. */
  errorText?(row: number): string;
  /** The unmasked exception and status message of a row. Use it only for matching, and never store it. */
  exceptionText?(row: number): string;
  /** The first of some attributes that a row has, as text; empty: none, or no detector wants them. */
  attributeText?(row: number, names: readonly string[]): string;
  /** The parameters of a row's statement by position; empty: not sent, or no detector wants them. */
  parameters?(row: number): readonly string[];
}

/** A request that a proxy has passed on, and that counts for the workload behind its route. */
export interface Relayed {
  /** The time that it spent in the proxy. */
  readonly ownNs: number;
  /** The proxy itself is suspected of causing the failures on its routes. */
  readonly isAtFault: boolean;
}

/** Attributes of spans that hold a statement, the new name first. */
export const STATEMENT_ATTRIBUTES: readonly string[] = ['db.query.text', 'db.statement'];

/** A range of bytes in an export request. Creating a separate view for it would cost more than reading it. */
export interface ByteRange {
  readonly view: DataView;
  readonly offset: number;
  readonly length: number;
}

/** Attributes of spans that describe requests and their steps, each with the new name first. */
export const CONCURRENCY_ATTRIBUTE = {
  method: ['http.request.method', 'http.method'],
  route: ['http.route'],
  path: ['url.path', 'http.target', 'http.url'],
  status: ['http.response.status_code', 'http.status_code'],
  port: ['server.port', 'net.peer.port', 'network.peer.port'],
  database: ['db.namespace', 'db.name', 'db.redis.database_index'],
  errorCode: ['db.response.status_code', 'error.type'],
  group: [
    'messaging.consumer.group.name',
    'messaging.kafka.consumer.group',
    'messaging.kafka.consumer_group',
  ],
  partition: [
    'messaging.destination.partition.id',
    'messaging.kafka.destination.partition',
    'messaging.kafka.partition',
  ],
  offset: ['messaging.kafka.offset', 'messaging.kafka.message.offset'],
} as const;

/** Attributes of spans that hold the parameters of a statement: the convention's, and those of two SDKs. */
export const PARAMETER_ATTRIBUTE = {
  numbered: Array.from({ length: 16 }, (_, position) => `db.query.parameter.${position}`),
  node: 'db.postgresql.values',
  python: 'db.statement.parameters',
} as const;

/** Attributes that are not stored as symbols (see {@link SpanRows}), because their values seldom repeat or are seldom read. */
export const UNIQUE_ATTRIBUTES: readonly string[] = [
  ...STATEMENT_ATTRIBUTES,
  ...Object.values(PARAMETER_ATTRIBUTE).flat(),
  ...(['method', 'route', 'path', 'status', 'port', 'offset'] as const).flatMap(
    (each) => CONCURRENCY_ATTRIBUTE[each],
  ),
];

/** The `wantedAttributes` of a detector that reads the `ObservationStore`. */
export const CONCURRENCY_ATTRIBUTES: readonly string[] = [
  ...new Set([...UNIQUE_ATTRIBUTES, ...Object.values(CONCURRENCY_ATTRIBUTE).flat()]),
];

/** The severity of a log record. `info` covers everything below a warning. */
export type LogLevel = 'info' | 'warning' | 'error';

/** A change of a feature flag or of configuration, as a log event or a span event reports it. */
export interface ToldChange {
  readonly flag?: string | undefined;
  /** The flag's evaluated variant, or `#` and a hash if that may not be shown. Missing if the event itself is the change. */
  readonly variant?: string;
}

/** One log record. It is valid only during the call that received it. */
export interface LogLine {
  readonly claim: IdentityClaim;
  readonly timeMs: UnixMs;
  readonly level: LogLevel;
  /** The columns that have the record's trace and span id at `row`. `null` if the record has no such ids. */
  readonly ids: Pick<SpanRows, 'traceId' | 'spanId'> | null;
  readonly row: number;
  /** Decodes the beginning of the record's body. Returns an empty string if the body is not text. */
  text(): string;
  /** The type of the exception that it reports, and the beginning of its message. */
  exception?(): string;
}

/** A {@link ToldChange} with its sender and its time. */
export interface ReportedChange extends ToldChange {
  readonly claim: IdentityClaim;
  readonly timeMs: UnixMs;
}

/**
 * The content of one OTLP request in canonical form, as ingestion passes it to the analysis. Rows that no detector
 * needs are counted, but not kept.
 */
export interface Batch {
  readonly signal: SignalKind;
  readonly receivedAtMs: UnixMs;
  /** The operator has read it from Prometheus itself. */
  readonly isPolled?: true;
  readonly gauges: readonly GaugePoint[];
  /** Points for a container that another sender already reports on. The store decides whose values count, if any. */
  readonly rivals?: readonly GaugePoint[];
  /** Points of canonical series, of metrics and of counts of logs. */
  readonly metrics?: readonly MetricPoint[];
  /** The spans of a traces request. */
  readonly spans?: SpanRows;
  /** The requests that a proxy has passed on, by the row of their server span. */
  readonly relayed?: ReadonlyMap<number, Relayed>;
  /** The records of a logs request, without those that were received before. */
  readonly lines?: readonly LogLine[];
  readonly changes?: readonly ReportedChange[];
  /** Which senders sent what, one row for each resource that sent anything usable. */
  readonly presence?: readonly Presence[];
  /** The namespaces that have so many series that the receiver has forgotten current ones. */
  readonly evicted?: readonly string[];
  /** Data points, spans or log records in the request. */
  readonly items: number;
  /** Items refused by a rule of OTLP (time 0, wrong id length, both values absent, ...). */
  readonly rejected: number;
  /** Why items were refused, for OTLP's `partial_success`. Empty if nothing was refused. */
  readonly rejectionMessage: string;
}

/** The result of offering a batch. The sender gets an acknowledgement only for the items that were accepted. */
export type SinkAnswer =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'partial'; readonly rejected: number; readonly message: string }
  | { readonly kind: 'busy'; readonly retryAfterMs: number };

/** Receives batches. Its buffer is bounded: when that is full, it answers `busy`. */
export interface Sink {
  offer(batch: Batch): Promise<SinkAnswer>;
}
