// SPDX-License-Identifier: Apache-2.0
/**
 * The two threads beside the main one: the OTLP receiver and the analysis worker, joined by a
 * channel of their own, so that telemetry never passes through the main thread. Either one that dies
 * is started again and joined anew; meanwhile senders are told to come back.
 */

import { setFlagsFromString } from 'node:v8';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { SourceOptions } from '../../analysis/proxies/module.ts';
import { DEFAULT_STORE_LIMITS, type StoreLimits } from '../../analysis/windows/window-store.ts';
import { backoffMs } from '../../base/domain/runtime/backoff.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import type { IngestQueueLimits } from '../../ingestion/ingest-queue.ts';
import type { PeerKeys } from '../../ingestion/otlp/peers/peer-keys.ts';
import type { PeerView } from '../../ingestion/otlp/peers/peer-messages.ts';
import type { StateSource } from '../../ingestion/otlp/peers/peer-state.ts';
import type { Endpoint } from '../../ingestion/otlp/server/receiver.ts';
import {
  DEFAULT_LIMITS,
  type ReceiverLimits,
} from '../../ingestion/otlp/server/receiver-context.ts';
import {
  type ReceiverHandle,
  startReceiverThread,
} from '../../ingestion/otlp/server/receiver-handle.ts';
import type { AddressUpdate } from '../../ingestion/otlp/trust/address-book.ts';
import type { IssuerKeys } from '../../ingestion/otlp/trust/issuer-keys.ts';
import type { ReceiverSecurity } from '../../ingestion/otlp/trust/receiver-security.ts';
import type { Notice } from '../../ingestion/otlp/trust/reloaded-files.ts';
import { type Config, flagOf } from '../config.ts';
import { AnalysisHost } from './analysis-host.ts';
import type { AnalysisWorkerData } from './analysis-messages.ts';
import { withHeapFloor, withReceiverFloor } from './gc-tuning.ts';
import { flatCounters } from './telemetry-counters.ts';
import { ANALYSIS_HEAP_MIB, ANALYSIS_YOUNG_MIB, processMemoryBytes } from './telemetry-memory.ts';
import { threadEntry } from './thread-entry.ts';

const BACKOFF = { firstMs: 100, maxMs: 10_000 };
const MIB = 2 ** 20;
const STOP_GRACE_MS = 5_000;
/** The pod of a replica that is lost may be listed for minutes. */
const STATE_TIMES = { connectMs: 5_000, totalMs: 20_000 } as const;

/** What went wrong on a telemetry thread, and was fixed by starting it again. */
export type TelemetryIncident =
  /** `lostAcknowledged`: rows whose senders had been told that they were accepted. */
  | { readonly kind: 'analysis-reset'; readonly reason: string; readonly lostAcknowledged: number }
  | { readonly kind: 'receiver-died'; readonly reason: string };

/** How to start the telemetry threads. */
export interface TelemetryThreadsOptions {
  readonly sources?: SourceOptions;
  readonly clock: Clock;
  readonly grpc: Endpoint;
  readonly http: Endpoint;
  readonly declared?: AnalysisWorkerData['declared'];
  /** `bodyBytes` and `budgetBytes` matter most; the rest has defaults. */
  readonly receiver: Pick<ReceiverLimits, 'bodyBytes' | 'budgetBytes'> & Partial<ReceiverLimits>;
  readonly store?: StoreLimits;
  /** Bounds of what waits in the analysis worker; by default 256 requests and half of the budget. */
  readonly queue?: IngestQueueLimits;
  /** The port and the keys for other replicas; missing: telemetry stays in this process. */
  readonly peer?: { readonly listen: Endpoint; readonly keys: PeerKeys } | undefined;
  /** Missing: plain text, and everybody may send. */
  readonly security?: ReceiverSecurity;
  readonly onIncident: (incident: TelemetryIncident) => void;
  /** Called when certificates or senders were read again. */
  readonly onNotice?: (notice: Notice) => void;
  /** Starts an analysis worker; for tests. */
  readonly spawnAnalysis?: (data: AnalysisWorkerData) => Worker;
  /** Starts a receiver thread; for tests. */
  readonly startReceiver?: typeof startReceiverThread;
}

/** The ports that are really open; `peer` is 0 when there is none. */
export interface TelemetryPorts {
  readonly grpc: number;
  readonly http: number;
  readonly peer: number;
}

/** The telemetry threads as the main thread holds them. */
export interface TelemetryThreads {
  readonly analysis: AnalysisHost;
  readonly ports: TelemetryPorts;
  /** Says who leads and who else is there; with a port for peers, senders are refused before. */
  setPeers(view: PeerView): void;
  /** What a new replica gets when it asks. */
  state: StateSource;
  /** Asks the other replicas what they have learned; `null`: none has sent anything in time. */
  fetchState(): Promise<Uint8Array | null>;
  /** Sets who is told when the receiver wants keys of ServiceAccount tokens; at once if it does already. */
  onKeysWanted(tell: () => void): void;
  /** Brings these keys; `null`: they could not be read. */
  setIssuerKeys(keys: IssuerKeys | null): void;
  /** Brings the receiver the addresses of pods and nodes. */
  setAddresses(update: AddressUpdate): void;
  /** Whom the receiver asks about those. */
  addresses: { resend(): void; prove(namespace: string): Promise<void> } | null;
  /** Counters of both threads as plain numbers by dotted name; what a dead thread counted is missing. */
  counters(): Promise<Readonly<Record<string, number>>>;
  /** Stops receiving, finishes what was received, and ends both threads. */
  stop(): Promise<void>;
}

const spawnAnalysisWorker = (workerData: AnalysisWorkerData): Worker =>
  new Worker(threadEntry('./analysis-worker.ts'), {
    workerData,
    name: 'analysis',
    resourceLimits: {
      maxYoungGenerationSizeMb: ANALYSIS_YOUNG_MIB,
      maxOldGenerationSizeMb: ANALYSIS_HEAP_MIB,
    },
  });

/** Keeps a receiver running on the ports it has got, and joined to the analysis. */
class Telemetry implements TelemetryThreads {
  readonly analysis: AnalysisHost;
  state: StateSource = () => Promise.resolve(null);
  addresses: TelemetryThreads['addresses'] = null;
  readonly #options: TelemetryThreadsOptions;
  readonly #stopping = new AbortController();
  #receiver: ReceiverHandle | null = null;
  #replacing: Promise<void> = Promise.resolve();
  #analysisStarted: Promise<void> = Promise.resolve();
  #receiverDeaths = 0;
  #ports: TelemetryPorts;
  #peers: PeerView | null = null;
  #issuerKeys: IssuerKeys | null = null;
  #wantsKeys: boolean = false;
  #tellKeysWanted: () => void = () => {};

  constructor(options: TelemetryThreadsOptions) {
    const { clock, receiver, store, queue, spawnAnalysis, onIncident } = options;
    this.#options = options;
    const peer = options.peer?.listen.port ?? 0;
    this.#ports = { grpc: options.grpc.port, http: options.http.port, peer };
    this.analysis = new AnalysisHost({
      clock,
      data: {
        declared: options.declared,
        limitBytes: receiver.bodyBytes,
        queue: queue ?? { maxJobs: 256, maxBytes: receiver.budgetBytes / 2 },
        store: store ?? DEFAULT_STORE_LIMITS,
        sources: options.sources,
      },
      spawn: spawnAnalysis ?? ((data) => this.#spawnAnalysis(data)),
      onReady: () => this.#join(),
      onReset: (reason, lostAcknowledged) =>
        onIncident({ kind: 'analysis-reset', reason, lostAcknowledged }),
    });
  }

  get ports(): TelemetryPorts {
    return this.#ports;
  }

  async start(): Promise<void> {
    this.analysis.start();
    await this.#analysisStarted;
    try {
      await this.#startReceiver();
    } catch (error) {
      await this.analysis.stop(STOP_GRACE_MS);
      throw error;
    }
  }

  #spawnAnalysis(data: AnalysisWorkerData): Worker {
    const { thread, started } = withHeapFloor(() => spawnAnalysisWorker(data), setFlagsFromString);
    this.#analysisStarted = started;
    return thread;
  }

  setPeers(view: PeerView): void {
    this.#peers = view;
    this.#receiver?.setPeers(view);
  }

  async fetchState(): Promise<Uint8Array | null> {
    return this.#receiver?.fetchState(STATE_TIMES) ?? null;
  }

  onKeysWanted(tell: () => void): void {
    this.#tellKeysWanted = tell;
    if (this.#wantsKeys) tell();
  }

  setIssuerKeys(keys: IssuerKeys | null): void {
    this.#issuerKeys = keys ?? this.#issuerKeys;
    this.#receiver?.setIssuerKeys(keys);
  }

  setAddresses(update: AddressUpdate): void {
    this.#receiver?.setAddresses(update);
  }

  async counters(): Promise<Readonly<Record<string, number>>> {
    const { counters, stateResets, lostAcknowledged, failures } = this.analysis.status();
    const receiver = await this.#receiver?.counters().catch(() => null);
    return flatCounters({
      state_resets: stateResets,
      lost_acknowledged: lostAcknowledged,
      receiver_deaths: this.#receiverDeaths,
      detector_failures: failures.reduce((sum, { count }) => sum + count, 0),
      receiver,
      analysis: counters,
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    // A receiver that is just being replaced must not outlive this.
    await this.#within(STOP_GRACE_MS, this.#replacing);
    const drainMs = this.#options.receiver.drainTimeoutMs ?? DEFAULT_LIMITS.drainTimeoutMs;
    // The handle ends a thread that hangs; this is for one whose handle hangs.
    await this.#within(drainMs + 2 * STOP_GRACE_MS, this.#receiver?.stop());
    await this.analysis.stop(STOP_GRACE_MS);
  }

  /** Waits for something, but not for ever. */
  async #within(ms: number, something: Promise<void> | undefined): Promise<void> {
    const settled = new AbortController();
    await Promise.race([something, this.#options.clock.sleep(ms, settled.signal)]);
    settled.abort();
  }

  async #startReceiver(): Promise<void> {
    const { grpc, http, peer, security, receiver: limits, onNotice } = this.#options;
    const data = {
      grpc: { ...grpc, port: this.#ports.grpc },
      http: { ...http, port: this.#ports.http },
      limits,
      ...(security !== undefined && { security }),
      ...(peer !== undefined && {
        peer: { ...peer, listen: { ...peer.listen, port: this.#ports.peer } },
      }),
    };
    const startThread = this.#options.startReceiver ?? startReceiverThread;
    const source = threadEntry('../../ingestion/otlp/server/receiver-thread.ts');
    const onKeysWanted = (): void => {
      this.#wantsKeys = true;
      this.#tellKeysWanted();
    };
    const receiver = await withReceiverFloor(
      () => startThread(data, source, onNotice, onKeysWanted),
      setFlagsFromString,
    );
    receiver.serveState(() => this.state());
    if (this.#stopping.signal.aborted) {
      // It came too late: nobody waits for it any more.
      void receiver.stop();
      return;
    }
    this.#receiver = receiver;
    // A replacement listens where the first one did, also when the configuration said any port.
    const { grpcPort, httpPort, peerPort } = receiver;
    this.#ports = { grpc: grpcPort, http: httpPort, peer: peerPort };
    if (this.#peers !== null) receiver.setPeers(this.#peers);
    if (this.#issuerKeys !== null) receiver.setIssuerKeys(this.#issuerKeys);
    receiver.onProofWanted((namespace) => void this.addresses?.prove(namespace));
    this.addresses?.resend();
    this.#join();
    void receiver.ended.then((error) => {
      this.#receiver = null;
      this.#replacing = this.#replace(error?.message ?? 'it exited unexpectedly');
    });
  }

  /** Starts another receiver until one runs. */
  async #replace(reason: string): Promise<void> {
    let why = reason;
    for (let failures = 1; !this.#stopping.signal.aborted; failures += 1) {
      this.#receiverDeaths += 1;
      this.#options.onIncident({ kind: 'receiver-died', reason: why });
      await this.#options.clock.sleep(backoffMs(BACKOFF, failures), this.#stopping.signal);
      if (this.#stopping.signal.aborted) return;
      try {
        await this.#startReceiver();
        return;
      } catch (error) {
        why = error instanceof Error ? error.message : String(error);
      }
    }
  }

  /** Joins the threads by a new channel as soon as both are there. */
  #join(): void {
    if (this.#receiver === null || this.analysis.status().phase !== 'ready') return;
    const { port1, port2 } = new MessageChannel();
    this.analysis.attachReceiver(port1);
    this.#receiver.attach(port2);
  }
}

/**
 * Starts the receiver and the analysis worker. Senders are served as soon as the analysis is ready.
 * @throws when a port cannot be opened; the message names the port and the setting
 */
export const startTelemetryThreads = async (
  options: TelemetryThreadsOptions,
): Promise<TelemetryThreads> => {
  const threads = new Telemetry(options);
  await threads.start();
  return threads;
};

/** Who may connect to the receiver, as the configuration says. */
const securityOf = (config: Config): ReceiverSecurity => ({
  trustedSenders: config.otlpTrustedSenders,
  relays: config.otlpRelays,
  ...(config.otlpTlsCert !== '' && {
    tls: {
      certFile: config.otlpTlsCert,
      keyFile: config.otlpTlsKey,
      ...(config.otlpClientCa !== '' && { clientCaFile: config.otlpClientCa }),
    },
  }),
  ...(config.otlpSenders !== '' && { sendersFile: config.otlpSenders }),
  ...(config.otlpCorsOrigins.length > 0 && {
    cors: {
      origins: config.otlpCorsOrigins,
      headers: config.otlpCorsHeaders,
      maxAgeMs: config.otlpCorsMaxAge,
    },
  }),
});

/**
 * Starts the telemetry threads as the configuration says, and writes their incidents to the log.
 * @throws when a port cannot be opened; the message names the port and the setting
 */
export const startTelemetry = ({
  config,
  clock,
  log,
  peerKeys,
}: {
  readonly config: Config;
  readonly clock: Clock;
  readonly log: Log;
  /** Keys for other replicas; `null`: there are none. */
  readonly peerKeys: PeerKeys | null;
}): Promise<TelemetryThreads> => {
  const receiver = {
    bodyBytes: config.otlpMaxBody,
    budgetBytes: config.otlpInFlight,
    connections: config.otlpConnections,
  };
  const isTls = config.otlpTlsCert !== '';
  const needed = processMemoryBytes({ ...receiver, isTls, store: DEFAULT_STORE_LIMITS });
  const given = process.constrainedMemory();
  if (given > 0 && given < needed) {
    log.warn(
      `the memory limit is ${Math.floor(given / MIB)} MiB, but these settings may need ` +
        `${Math.ceil(needed / MIB)} MiB; raise it, or lower ${flagOf('otlpInFlight')}, ${flagOf('otlpMaxBody')} and ${flagOf('otlpConnections')}`,
    );
  }
  return startTelemetryThreads({
    clock,
    declared: {
      declaredMetrics: config.declaredMetrics,
      trustedNamespaces: config.prometheusTrustedNamespaces,
    },
    grpc: { ...config.otlpGrpcAddress, setting: flagOf('otlpGrpcAddress') },
    http: { ...config.otlpHttpAddress, setting: flagOf('otlpHttpAddress') },
    receiver,
    security: securityOf(config),
    sources: {
      trustedNamespaces: config.prometheusTrustedNamespaces,
    },
    onNotice: ({ level, message }) => log[level](message, { component: 'receiver' }),
    ...(peerKeys !== null && {
      peer: {
        listen: { ...config.peerAddress, setting: flagOf('peerAddress') },
        keys: peerKeys,
      },
    }),
    onIncident: (incident) => {
      if (incident.kind === 'analysis-reset') {
        log.error('the analysis worker crashed and is restarting; its telemetry is lost', {
          component: 'analysis',
          error: incident.reason,
          count: incident.lostAcknowledged,
        });
      } else {
        log.error('the OTLP receiver crashed and is restarting', {
          component: 'receiver',
          error: incident.reason,
        });
      }
    },
  });
};
