// SPDX-License-Identifier: Apache-2.0
/** Discovery between replicas, so that the receiver knows the leader and its peers. */

import { nextBackoffMs } from '../../base/domain/runtime/backoff.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { type PeerView, sharedMonoMs } from '../../ingestion/otlp/peers/peer-messages.ts';
import { logWatchNote } from '../../kubernetes/cache/watches/watch-log.ts';
import type { LeaseElection } from '../../kubernetes/client/lease/lease.ts';
import { BUILT_IN, type KubeObject, objectPath } from '../../kubernetes/client/resource.ts';
import type { Transport } from '../../kubernetes/client/transport/transport.ts';
import { Reflector } from '../../kubernetes/client/watch/reflector.ts';
import { PEER_ANNOTATION, type PeerAnnouncement, peerView, readAnnouncement } from './peer-view.ts';

/** Options of the peer directory. */
export interface PeerDirectoryOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Log;
  readonly namespace: string;
  readonly podName: string;
  /** What is published. */
  readonly card: PeerAnnouncement;
  readonly election: Pick<LeaseElection, 'holder'>;
  readonly onUpdate: (view: PeerView) => void;
}

/** The Lease is polled this often; changes of pods arrive by watch. */
const POLL_MS = 250;
const PUBLISH_PAUSE = { firstMs: 1_000, maxMs: 30_000 };

/** Keeps what is read here: the namespace may hold pods of others. */
const trim = (pod: KubeObject): KubeObject => {
  const { name, namespace, uid, resourceVersion, annotations } = pod.metadata;
  const published = annotations?.[PEER_ANNOTATION];
  const { podIP, phase } = (pod['status'] ?? {}) as { podIP?: unknown; phase?: unknown };
  return {
    metadata: {
      name,
      namespace,
      uid,
      resourceVersion,
      ...(published !== undefined && { annotations: { [PEER_ANNOTATION]: published } }),
    },
    status: { podIP, phase },
  } as KubeObject;
};

/** Publishes this replica's address on its pod, and watches the other replicas and the Lease. */
export class PeerDirectory {
  readonly #options: PeerDirectoryOptions;
  readonly #pods: Reflector;
  readonly #stopping = new AbortController();
  /** The receiver's clock minus the injected one: both never jump, so it stays. */
  readonly #offsetMs: number;
  #running: Promise<unknown> = Promise.resolve();
  #isLeaving: boolean = false;
  #lastView = '';

  constructor(options: PeerDirectoryOptions) {
    const { transport, clock, log, namespace } = options;
    this.#options = options;
    this.#offsetMs = sharedMonoMs() - clock.monoMs();
    this.#pods = new Reflector({
      type: BUILT_IN.pods,
      namespace,
      trim,
      transport,
      clock,
      random: Math.random,
      onNote: (note) => logWatchNote(log, `${namespace}/pods`, note),
    });
    this.#pods.onChange(() => this.refresh());
  }

  /** Resolves when the other replicas are known, or when it is stopped. */
  listed: Promise<void> = Promise.resolve();

  /** Starts publishing, watching and polling. */
  start(): void {
    // It rejects only when it is stopped before the first list is in.
    this.listed = this.#pods.start().then(
      () => this.refresh(),
      () => undefined,
    );
    this.#running = Promise.all([this.listed, this.#poll(), this.#publish()]);
  }

  /** Recomputes the view, and sends it to the receiver if it changed. */
  refresh(): void {
    const { namespace, podName, card, election, onUpdate } = this.#options;
    const holder = election.holder();
    const view = peerView({
      own: { ...card, podName },
      pods: this.#pods.hasSynced ? this.#pods.cache.list(namespace) : null,
      holder: holder && {
        identity: holder.identity,
        knownUntilMs: holder.knownUntil + this.#offsetMs,
      },
      isLeaving: this.#isLeaving,
    });
    const text = JSON.stringify(view);
    if (text === this.#lastView) return;
    this.#lastView = text;
    onUpdate(view);
  }

  /** From now on this replica acknowledges nothing any more: another one is about to lead. */
  leave(): void {
    this.#isLeaving = true;
    this.refresh();
  }

  /** Stops everything. */
  async stop(): Promise<void> {
    this.leave();
    this.#stopping.abort();
    await this.#pods.stop();
    await this.#running;
  }

  async #poll(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      this.refresh();
      await this.#options.clock.sleep(POLL_MS, signal);
    }
  }

  #isPublished(): boolean {
    const { namespace, podName, card } = this.#options;
    const own = this.#pods.cache.get(`${namespace}/${podName}`);
    const published = own === undefined ? null : readAnnouncement(own);
    return JSON.stringify(published) === JSON.stringify(card);
  }

  /** Writes the peer annotation on this replica's pod, and again whenever it is missing. */
  async #publish(): Promise<void> {
    const { clock, log } = this.#options;
    const { signal } = this.#stopping;
    let pauseMs = PUBLISH_PAUSE.firstMs;
    while (!signal.aborted) {
      if (!this.#isPublished()) {
        try {
          await this.#write(signal);
          pauseMs = PUBLISH_PAUSE.firstMs;
        } catch (error) {
          if (signal.aborted) return;
          log.warn('this replica could not publish its address to the other replicas', {
            error: String(error),
          });
          pauseMs = nextBackoffMs(PUBLISH_PAUSE, pauseMs);
        }
      }
      await clock.sleep(pauseMs, signal);
    }
  }

  async #write(signal: AbortSignal): Promise<void> {
    const { transport, namespace, podName, card } = this.#options;
    await transport.request({
      method: 'PATCH',
      path: objectPath(BUILT_IN.pods, { namespace, name: podName }),
      query: { fieldManager: 'homeostat' },
      contentType: 'application/merge-patch+json',
      body: { metadata: { annotations: { [PEER_ANNOTATION]: JSON.stringify(card) } } },
      signal,
    });
  }
}
