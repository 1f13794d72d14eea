// SPDX-License-Identifier: Apache-2.0
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';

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

const noReloads = (): FileReloads => ({ loads: 0, failures: 0, isFailing: 0 });

const perSignal = (): Record<SignalKind, number> => ({ traces: 0, metrics: 0, logs: 0 });

/** What the receiver counts: totals since its start, and levels where it says so. */
export const createReceiverCounters = () => ({
  /** Requests whose signal and transport were recognised. */
  requests: { grpc: perSignal(), http: perSignal() },
  /** Requests that were acknowledged in full or in part. */
  acknowledged: perSignal(),
  /** Items that a partial success named as rejected. */
  rejectedItems: perSignal(),
  /** Requests without an acknowledgement, by reason. */
  refused: Object.fromEntries(REFUSALS.map((reason) => [reason, 0])) as Record<Refusal, number>,
  /** Body bytes received, still compressed. */
  bodyBytes: 0,
  tls: {
    files: noReloads(),
    /** When the certificate in force ends, in seconds since 1970; `null`: plain text. A level. */
    notAfterSeconds: null as number | null,
    /** Connections that failed before they were secure. */
    failedHandshakes: 0,
  },
  senders: {
    files: noReloads(),
    /** Senders on the list. A level. */
    known: 0,
    /** Updates of pods that found no room in the address book. */
    droppedPods: 0,
    /** Those that check ServiceAccount tokens. */
    keys: { known: 0, ...noReloads() },
  },
  /** Bytes of bodies in flight over both servers. A level, as all that follow. */
  budgetBytes: 0,
  /** Requests in flight over both servers. */
  inFlight: 0,
  /** Connections that were refused because there were too many. A total again, as the next one. */
  droppedConnections: 0,
  /** gRPC connections that were ended because of their pings. */
  pingFloods: 0,
  /** Connections of both ports that have not shown yet what they speak. A level, as those that follow. */
  undecidedConnections: 0,
  grpcSessions: 0,
  httpConnections: 0,
});

export type ReceiverCounters = ReturnType<typeof createReceiverCounters>;
