// SPDX-License-Identifier: Apache-2.0
/**
 * Carries what the analysis has learned across restarts. A new process takes it from another replica, or else from the
 * checkpoint that the leader writes. Whatever fails here costs only the time to learn again.
 */
import type { Log } from '../../base/instrumentation/log.ts';
import type { Guard } from '../../kubernetes/client/write-guard.ts';
import type { CheckpointStore } from './config-maps.ts';
import { type Checkpoint, decode, encode, type Unusable } from './format.ts';
import { restore, save, type TransferPorts } from './transfer.ts';

/** A ConfigMap holds 1 MiB, header included. */
const PART_BYTES = 2 ** 20 - 4_096;
const SAVE_MS = 30_000;
/** What a replica sends to a new one, which waits for it. */
const FOR_PEER = { parts: 1, partBytes: 16 * 2 ** 20 - 4_096, ms: 8_000 } as const;
/** A new replica is not Ready for at most this long. */
const RESTORE_MS = 45_000;
/** If restored state should be what kills the analysis worker, it is not given it again and again. */
const RESTORE_PAUSE_MS = 600_000;
const POLL_MS = 1_000;

const WHY: Readonly<Record<Unusable, string>> = {
  damaged: 'it is damaged',
  foreign: 'it belongs to another cluster or installation',
  stale: 'it is more than an hour old, or from the future',
  newer: 'a newer version of Homeostat wrote it',
};

/** What a {@link Checkpointer} works with. */
export interface CheckpointPorts extends TransferPorts {
  readonly log: Log;
  readonly store: CheckpointStore;
  /** `null`: no other replica has anything to send. Never rejects. */
  readonly fromPeer: (signal: AbortSignal) => Promise<Buffer | null>;
  /** `null` unless this replica is the leader. */
  readonly guard: () => Guard | null;
  /** Changes when the analysis worker is replaced; `null` while none is ready. */
  readonly worker: () => number | null;
  /** Called after each checkpoint that was written. */
  readonly onWritten: (written: { readonly bytes: number; readonly isComplete: boolean }) => void;
}

export class Checkpointer {
  readonly #ports: CheckpointPorts;
  readonly #intervalMs: number;
  /** The worker that has got all there was to restore. */
  #restoredWorker: number | null = null;
  #running: Promise<void> | undefined;
  /** When a worker that replaced another was last restored. */
  #restoredAtMs = Number.NEGATIVE_INFINITY;

  /** @param intervalMs 0: no checkpoint is read or written */
  constructor(ports: CheckpointPorts, intervalMs: number) {
    this.#ports = ports;
    this.#intervalMs = intervalMs;
  }

  /** Whether the first restore has ended, with any result. */
  get hasStarted(): boolean {
    return this.#restoredWorker !== null;
  }

  /**
   * Restores, and then writes checkpoints while this replica leads, until the signal aborts. To be called once the
   * analysis knows the pods; later calls do nothing.
   */
  start(signal: AbortSignal): void {
    this.#running ??= this.#run(signal);
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, guard, worker } = this.#ports;
    let dueMs = clock.monoMs() + this.#intervalMs / 2;
    while (!signal.aborted) {
      const [present, leading] = [worker(), guard()];
      if (present !== null && present !== this.#restoredWorker) {
        if (clock.monoMs() - this.#restoredAtMs >= RESTORE_PAUSE_MS) await this.#restore(signal);
        this.#restoredWorker = present;
      } else if (present !== null && leading && this.#intervalMs > 0 && clock.monoMs() >= dueMs) {
        await this.#write(leading);
        dueMs = clock.monoMs() + this.#intervalMs;
      }
      await clock.sleep(this.hasStarted ? POLL_MS : POLL_MS / 10, signal);
    }
  }

  /** Returns what a new replica should get; `null`: this one has not restored its own state yet. Never rejects. */
  async forPeer(): Promise<Buffer | null> {
    const { store, clock, log, worker } = this.#ports;
    if (!this.hasStarted || worker() !== this.#restoredWorker) return null;
    try {
      const installation = await store.installation(AbortSignal.timeout(FOR_PEER.ms));
      const pieces = (await save(this.#ports, FOR_PEER)).parts.flat();
      return pieces.length === 0 ? null : encode({ installation, savedMs: clock.wallMs(), pieces });
    } catch (error) {
      log.warn('the baselines could not be sent to a new replica', { error: String(error) });
      return null;
    }
  }

  async #restore(stopping: AbortSignal): Promise<void> {
    const { clock, log, fromPeer } = this.#ports;
    if (this.hasStarted) this.#restoredAtMs = clock.monoMs();
    const over = new AbortController();
    const signal = AbortSignal.any([stopping, over.signal]);
    void clock.sleep(RESTORE_MS, signal).then(() => over.abort());
    try {
      const ofPeer = await this.#usable(await fromPeer(signal), 'another replica', signal);
      const pieces = (ofPeer === null ? await this.#read(signal) : [ofPeer]).flatMap(
        (each) => each.pieces,
      );
      if (pieces.length === 0) return;
      const { restored, invalid } = await restore(this.#ports, pieces, signal);
      const detail = ofPeer === null ? 'the checkpoint' : 'another replica';
      log.info('restored baselines and open faults', { detail, count: restored });
      if (invalid > 0)
        log.warn('some saved baselines are not valid, and are learned again', {
          detail,
          count: invalid,
        });
    } catch (error) {
      if (!stopping.aborted)
        log.warn('baselines could not be restored, and are learned again', {
          error: String(error),
        });
    } finally {
      over.abort();
    }
  }

  /** Returns the usable parts, the oldest first: what a later one says of a workload replaces it. */
  async #read(signal: AbortSignal): Promise<readonly Checkpoint[]> {
    const { store } = this.#ports;
    if (this.#intervalMs === 0) return [];
    const parts = await Promise.all(
      store.names.map(async (name) =>
        this.#usable(await store.read(name, signal), `ConfigMap ${name}`, signal),
      ),
    );
    return parts.filter((each) => each !== null).sort((a, b) => a.savedMs - b.savedMs);
  }

  async #usable(
    bytes: Buffer | null,
    source: string,
    signal: AbortSignal,
  ): Promise<Checkpoint | null> {
    const { store, clock, log } = this.#ports;
    if (bytes === null) return null;
    const found = decode(bytes, await store.installation(signal), clock.wallMs());
    if (typeof found !== 'string') return found;
    log.warn('a checkpoint is ignored, and its baselines are learned again', {
      entity: source,
      reason: found,
      detail: WHY[found],
    });
    return null;
  }

  async #write(guard: Guard): Promise<void> {
    const { store, clock, log, onWritten } = this.#ports;
    try {
      const header = {
        installation: await store.installation(guard.signal),
        savedMs: clock.wallMs(),
      };
      const room = { parts: store.names.length, partBytes: PART_BYTES, ms: SAVE_MS };
      const { parts, isComplete } = await save(this.#ports, room);
      let bytes = 0;
      for (const [at, name] of store.names.entries()) {
        const encoded = encode({ ...header, pieces: parts[at] ?? [] });
        await store.write(name, encoded, guard);
        bytes += encoded.length;
      }
      onWritten({ bytes, isComplete });
    } catch (error) {
      if (!guard.signal.aborted)
        log.warn(
          'the checkpoint could not be written; if all replicas are lost, baselines are learned again',
          { error: String(error) },
        );
    }
  }
}
