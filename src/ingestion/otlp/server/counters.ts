// SPDX-License-Identifier: Apache-2.0
import type { SignalKind } from '../../../base/domain/telemetry.ts';
import type { KeyRingCounters } from '../trust/key-ring.ts';

/** Why a request was refused before it reached the analysis, or by it. */
const REFUSALS = [
  'badPath',
  'badMethod',
  'badContentType',
  'badEncoding',
  'unauthenticated',
  'badFraming',
  'tooLarge',
  'invalid',
  'budget',
  'busy',
  'unavailable',
  'slowBody',
  'deadline',
  'reset',
  'draining',
] as const;

/** Why a request was refused; one of the list above. */
export type Refusal = (typeof REFUSALS)[number];

/** What became of files that are read again when they change. */
export interface FileReloads {
  /** Versions that were put in force. */
  loads: number;
  /** Versions that were broken; the former one stayed in force. */
  failures: number;
  /** 1: the newest version is broken. */
  isFailing: number;
}

/** What the receiver counts: totals since its start, and levels where it says so. */
export interface ReceiverCounters {
  /** Requests whose signal and transport were recognised. */
  requests: Record<'grpc' | 'http', Record<SignalKind, number>>;
  /** Requests that were acknowledged in full or in part. */
  acknowledged: Record<SignalKind, number>;
  /** Items that a partial success named as rejected. */
  rejectedItems: Record<SignalKind, number>;
  /** Requests without an acknowledgement, by reason. */
  refused: Record<Refusal, number>;
  /** Body bytes received, still compressed. */
  bodyBytes: number;
  tls: {
    files: FileReloads;
    /** When the certificate in force ends, in seconds since 1970; `null`: plain text. A level. */
    notAfterSeconds: number | null;
    /** Connections that failed before they were secure. */
    failedHandshakes: number;
  };
  senders: {
    files: FileReloads;
    /** Senders on the list. A level. */
    known: number;
    /** Those that check ServiceAccount tokens. */
    keys: KeyRingCounters;
  };
  /** Bytes of bodies in flight over both servers. A level, as all that follow. */
  budgetBytes: number;
  /** Requests in flight over both servers. */
  inFlight: number;
  /** Connections that were refused because there were too many. A total again, as the next one. */
  droppedConnections: number;
  /** gRPC connections that were ended because of their pings. */
  pingFloods: number;
  /** Connections of both ports that have not shown yet what they speak. A level, as those that follow. */
  undecidedConnections: number;
  grpcSessions: number;
  httpConnections: number;
}

const noReloads = (): FileReloads => ({ loads: 0, failures: 0, isFailing: 0 });

const perSignal = (): Record<SignalKind, number> => ({ traces: 0, metrics: 0, logs: 0 });

/** Builds counters that are all zero. */
export const createReceiverCounters = (): ReceiverCounters => ({
  requests: { grpc: perSignal(), http: perSignal() },
  acknowledged: perSignal(),
  rejectedItems: perSignal(),
  refused: Object.fromEntries(REFUSALS.map((reason) => [reason, 0])) as Record<Refusal, number>,
  bodyBytes: 0,
  tls: { files: noReloads(), notAfterSeconds: null, failedHandshakes: 0 },
  senders: {
    files: noReloads(),
    known: 0,
    keys: { known: 0, loads: 0, failures: 0, isFailing: 0 },
  },
  budgetBytes: 0,
  inFlight: 0,
  droppedConnections: 0,
  pingFloods: 0,
  undecidedConnections: 0,
  grpcSessions: 0,
  httpConnections: 0,
});
