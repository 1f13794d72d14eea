// SPDX-License-Identifier: Apache-2.0
/**
 * Entry of the receiver's worker thread. Its data is {@link ReceiverThreadData}; it speaks
 * {@link ReceiverCommand} and {@link ReceiverReport} with the main thread.
 */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { PeerGroup } from '../peers/peer-group.ts';
import type { PeerKeys } from '../peers/peer-keys.ts';
import type { ReceiverSecurity } from '../trust/receiver-security.ts';
import { AnalysisLink } from './analysis-link.ts';
import type { ExportJob, ReceiverCommand, ReceiverReport } from './port-messages.ts';
import { type Endpoint, type Receiver, startReceiver } from './receiver.ts';
import type { ReceiverLimits } from './receiver-context.ts';
import { SpentChunks } from './spent-chunks.ts';

/** What the thread is started with. */
export interface ReceiverThreadData {
  readonly grpc: Endpoint;
  readonly http: Endpoint;
  readonly limits: Partial<ReceiverLimits>;
  /** Missing: plain text, and everybody may send. */
  readonly security?: ReceiverSecurity;
  /** The port and the keys for other replicas; missing: there are none, everything stays here. */
  readonly peer?: { readonly listen: Endpoint; readonly keys: PeerKeys };
}

/** @returns the port for peers, 0 without peers. @throws when it cannot be opened; nothing listens then */
const openPeerPort = async (
  receiver: Receiver,
  peers: PeerGroup | null,
  { peer }: ReceiverThreadData,
): Promise<number> => {
  if (peers === null || peer === undefined) return 0;
  try {
    return await peers.listen(receiver.context, peer.listen);
  } catch (error) {
    await receiver.stop();
    throw error;
  }
};

/** So long a thread that has failed may take to close its connections. */
const LAST_WORDS_MS = 1_000;

/**
 * Has the thread end by an error that nobody caught, but only when its connections are closed. Node
 * aborts the whole process when HTTP/2 frames come to a thread whose JavaScript has been stopped: the
 * error would end the operator, not the receiver.
 */
const dieWithoutConnections = (close: () => Promise<unknown>): void => {
  process.once('uncaughtException', (error) => {
    // What fails on the way out is no news.
    process.on('uncaughtException', () => {});
    const time = new Promise((resolve) => setTimeout(resolve, LAST_WORDS_MS));
    const end = (): void => {
      process.removeAllListeners('uncaughtException');
      setImmediate(() => {
        throw error;
      });
    };
    void Promise.race([close(), time]).then(end, end);
  });
};

const run = async (main: MessagePort, data: ReceiverThreadData): Promise<void> => {
  const report = (message: ReceiverReport) => main.postMessage(message);
  const link = new AnalysisLink();
  const local = (job: ExportJob) => link.forward(job);
  // Replicas that ask at the same time get the same answer.
  let wanted: PromiseWithResolvers<Uint8Array | null> | null = null;
  const state = (): Promise<Uint8Array | null> => {
    if (wanted === null) report({ kind: 'stateWanted' });
    wanted ??= Promise.withResolvers();
    return wanted.promise;
  };
  const peers =
    data.peer === undefined ? null : new PeerGroup({ keys: data.peer.keys, local, state });
  let receiver: Receiver;
  let peerPort = 0;
  // A port to the analysis, and a view of the peers, may come before the servers listen.
  main.on('message', (command: ReceiverCommand) => {
    if (command.kind === 'attach') link.attach(command.port);
    else if (command.kind === 'peers') peers?.setView(command.view);
    else if (command.kind === 'state') {
      wanted?.resolve(command.bytes);
      wanted = null;
    } else if (command.kind === 'fetchState') {
      const fetched = peers?.fetchState(command.times) ?? Promise.resolve(null);
      void fetched.then((bytes) => report({ kind: 'stateFetched', bytes }));
    }
  });
  try {
    receiver = await startReceiver({
      ...data,
      forward: peers?.forward ?? local,
      onNotice: (notice) => report({ kind: 'notice', notice }),
    });
    receiver.context.spentChunks = new SpentChunks();
    peerPort = await openPeerPort(receiver, peers, data);
  } catch (error) {
    report({ kind: 'failed', message: (error as Error).message });
    main.close();
    return;
  }
  main.on('message', (command: ReceiverCommand) => {
    if (command.kind === 'snapshot') {
      const peer = peers?.counters();
      const counters = { ...receiver.counters(), ...(peer !== undefined && { peer }) };
      report({ kind: 'snapshot', id: command.id, counters });
    } else if (command.kind === 'issuerKeys') {
      receiver.context.issuerKeys.take(command.keys);
    } else if (command.kind === 'addresses') {
      receiver.context.senders.update(command.update);
    } else if (command.kind === 'stop') {
      void receiver.stop().then(async () => {
        await peers?.close();
        report({ kind: 'stopped' });
        link.detach();
        main.close();
      });
    }
  });
  dieWithoutConnections(() => Promise.all([receiver.stop(), peers?.close()]));
  receiver.context.issuerKeys.onWanted(() => report({ kind: 'keysWanted' }));
  receiver.context.senders.onProofWanted = (namespace) =>
    report({ kind: 'proofWanted', namespace });
  const { grpcPort, httpPort } = receiver;
  report({ kind: 'started', grpcPort, httpPort, peerPort });
};

if (parentPort !== null) void run(parentPort, workerData as ReceiverThreadData);
