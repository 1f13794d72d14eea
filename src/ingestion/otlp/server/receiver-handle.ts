// SPDX-License-Identifier: Apache-2.0
import { type MessagePort, Worker } from 'node:worker_threads';
import type { PeerView, StateTimes } from '../peers/peer-messages.ts';
import type { StateSource } from '../peers/peer-state.ts';
import type { AddressUpdate } from '../trust/address-book.ts';
import type { IssuerKeys } from '../trust/issuer-keys.ts';
import type { Notice } from '../trust/reloaded-files.ts';
import type { ReceiverCommand, ReceiverReport, ReceiverSnapshot } from './port-messages.ts';
import { DEFAULT_LIMITS } from './receiver-context.ts';
import type { ReceiverThreadData } from './receiver-thread.ts';

/** Heap of the receiver thread without its connections; bodies are outside of it. */
const BASE_HEAP_MIB = 40;
/**
 * Heap of one connection: 4 KiB, measured with 10,000 idle ones, and more while it is used; then the
 * headers of its request, which are kept until the answer.
 */
const CONNECTION_HEAP_KIB = 6 + DEFAULT_LIMITS.headerBytes / 1_024;

/**
 * Returns the largest heap of the receiver thread in MiB.
 * @param connections how many each of its two ports may have
 */
export const receiverHeapMib = (connections: number): number =>
  BASE_HEAP_MIB + Math.ceil((2 * connections * CONNECTION_HEAP_KIB) / 1_024);

/**
 * Young generation of its heap in MiB. It may grow to 48 MiB by default, and the larger it is, the fewer bytes
 * of bodies come before V8 begins a major collection: 5 MiB instead of 8 MiB.
 */
const YOUNG_HEAP_MIB = 6;

/** A thread that has not opened its ports by then, or not ended so long after its time to drain, hangs. */
const GRACE_MS = 5_000;
const START_TIMEOUT_MS = 30_000;

/** The receiver thread as the main thread sees it. */
export interface ReceiverHandle {
  readonly grpcPort: number;
  readonly httpPort: number;
  /** 0: it has no peers. */
  readonly peerPort: number;
  /** Gives the receiver a port to a (new) analysis worker; before that every request is refused. */
  attach(port: MessagePort): void;
  /** Says who leads and who else is there. */
  setPeers(view: PeerView): void;
  /** Asks the other replicas what they have learned, once at a time; `null`: none has sent anything. */
  fetchState(times: StateTimes): Promise<Uint8Array | null>;
  /** Sets what another replica gets when it asks the same. */
  serveState(source: StateSource): void;
  /** Brings the keys of ServiceAccount tokens; `null`: they could not be read. */
  setIssuerKeys(keys: IssuerKeys | null): void;
  /** Brings the addresses of pods and nodes. */
  setAddresses(update: AddressUpdate): void;
  /** Adds who answers, by {@link setAddresses}, when a namespace's addresses must be proven current. */
  onProofWanted(prove: (namespace: string) => void): void;
  /** Asks for the counters. @throws when the thread has ended */
  counters(): Promise<ReceiverSnapshot>;
  /** Drains and ends the thread; one that hangs is ended by force. */
  stop(): Promise<void>;
  /** Resolves when the thread has ended, with its error if it died of one. */
  readonly ended: Promise<Error | undefined>;
}

/** Passes the state of replicas between the receiver thread and this one. */
const relayState = (worker: Worker): Pick<ReceiverHandle, 'fetchState' | 'serveState'> => {
  let source: StateSource = () => Promise.resolve(null);
  const send = (command: ReceiverCommand) => worker.postMessage(command);
  let fetched: PromiseWithResolvers<Uint8Array | null> | undefined;
  worker.on('exit', () => fetched?.resolve(null));
  worker.on('message', (report: ReceiverReport) => {
    if (report.kind === 'stateFetched') fetched?.resolve(report.bytes);
    else if (report.kind === 'stateWanted')
      void source().then((bytes) => send({ kind: 'state', bytes }));
  });
  return {
    serveState: (given) => {
      source = given;
    },
    fetchState: (times) => {
      fetched = Promise.withResolvers();
      send({ kind: 'fetchState', times });
      return fetched.promise;
    },
  };
};

const relayAddresses = (
  worker: Worker,
): Pick<ReceiverHandle, 'setAddresses' | 'onProofWanted'> => ({
  setAddresses: (update) =>
    worker.postMessage({ kind: 'addresses', update } satisfies ReceiverCommand),
  onProofWanted: (prove) => {
    worker.on('message', (report: ReceiverReport) => {
      if (report.kind === 'proofWanted') prove(report.namespace);
    });
  },
});

/**
 * Starts the receiver on a thread of its own.
 * @param entry the file of the thread; the bundle of the image has it elsewhere
 * @param onNotice called when certificates or senders were read again, for the log
 * @param onKeysWanted called when ServiceAccount tokens cannot be checked without newer keys
 * @throws when a port cannot be opened (the message names the port and the setting), or a file of
 * certificates or senders cannot be used
 */
export const startReceiverThread = async (
  data: ReceiverThreadData,
  entry: URL = new URL('./receiver-thread.ts', import.meta.url),
  onNotice: (notice: Notice) => void = () => {},
  onKeysWanted: () => void = () => {},
): Promise<ReceiverHandle> => {
  const worker = new Worker(entry, {
    workerData: data,
    name: 'otlp-receiver',
    resourceLimits: {
      maxYoungGenerationSizeMb: YOUNG_HEAP_MIB,
      maxOldGenerationSizeMb: receiverHeapMib(
        data.limits.connections ?? DEFAULT_LIMITS.connections,
      ),
    },
  });
  const state = relayState(worker);
  const waiting = new Map<number, PromiseWithResolvers<ReceiverSnapshot>>();
  const started = Promise.withResolvers<{
    grpcPort: number;
    httpPort: number;
    peerPort: number;
  }>();
  const ended = Promise.withResolvers<Error | undefined>();
  let death: Error | undefined;
  let nextId = 1;
  let hasEnded = false;
  worker.on('error', (error) => {
    death = error as Error;
  });
  worker.on('exit', () => {
    hasEnded = true;
    const error = death ?? new Error('the receiver thread has ended');
    started.reject(error);
    for (const each of waiting.values()) each.reject(error);
    waiting.clear();
    ended.resolve(death);
  });
  worker.on('message', (report: ReceiverReport) => {
    switch (report.kind) {
      case 'started':
        started.resolve(report);
        break;
      case 'failed':
        started.reject(new Error(report.message));
        break;
      case 'notice':
        onNotice(report.notice);
        break;
      case 'keysWanted':
        onKeysWanted();
        break;
      case 'snapshot':
        waiting.get(report.id)?.resolve(report.counters);
        waiting.delete(report.id);
        break;
      default:
    }
  });
  const send = (command: ReceiverCommand, transfer: MessagePort[] = []) =>
    worker.postMessage(command, transfer);
  const overdue = setTimeout(() => {
    death = new Error(
      `the receiver thread did not start within ${START_TIMEOUT_MS / 1_000}s: does the process get any CPU?`,
    );
    void worker.terminate();
  }, START_TIMEOUT_MS);
  const ports = await started.promise.finally(() => clearTimeout(overdue));
  return {
    ...ports,
    ...state,
    ...relayAddresses(worker),
    attach: (port) => send({ kind: 'attach', port }, [port]),
    setPeers: (view) => send({ kind: 'peers', view }),
    setIssuerKeys: (keys) => send({ kind: 'issuerKeys', keys }),
    counters: () => {
      if (hasEnded) return Promise.reject(new Error('the receiver thread has ended'));
      const answer = Promise.withResolvers<ReceiverSnapshot>();
      waiting.set(nextId, answer);
      send({ kind: 'snapshot', id: nextId });
      nextId += 1;
      return answer.promise;
    },
    stop: async () => {
      send({ kind: 'stop' });
      const drainMs = data.limits.drainTimeoutMs ?? DEFAULT_LIMITS.drainTimeoutMs;
      const hung = setTimeout(() => void worker.terminate(), drainMs + GRACE_MS);
      await ended.promise;
      clearTimeout(hung);
    },
    ended: ended.promise,
  };
};
