// SPDX-License-Identifier: Apache-2.0
// A sender with one connection to one replica, as a Collector has it: each sample is sent until it is
// acknowledged, and never again.
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesAt, type ShopPod, sampleTimes } from '../../rig/leaky-shop/leak.ts';
import { CONTAINER } from '../../rig/leaky-shop/manifests.ts';
import { type MemoryFigure, sendMemory } from '../../rig/otlp-senders/memory-sender.ts';

const TICK_MS = 200;
const PAUSE_MS = 300;

/** Sends what some pods hold. */
export class PinnedSender {
  readonly #pods: () => readonly ShopPod[];
  readonly #leakingUid: string;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #port: number;
  #untilMs: number;
  /** Time of the newest sample that was acknowledged, Unix time in milliseconds. */
  acknowledgedMs: number;
  /** How often the receiver said something else than yes, by status; 0: it did not answer. */
  readonly refusals = new Map<number, number>();

  /** Sends samples from `sinceMs` on, and holds those back that are newer than `untilMs`. */
  constructor(options: {
    readonly pods: () => readonly ShopPod[];
    readonly leakingUid: string;
    readonly port: number;
    readonly sinceMs: number;
    readonly untilMs: number;
  }) {
    this.#pods = options.pods;
    this.#leakingUid = options.leakingUid;
    this.#port = options.port;
    this.#untilMs = options.untilMs;
    this.acknowledgedMs = options.sinceMs;
    this.#running = this.#run();
  }

  /** Sends to another replica from now on. */
  turnTo(port: number): void {
    this.#port = port;
  }

  /** Holds nothing back any more. */
  release(): void {
    this.#untilMs = Number.POSITIVE_INFINITY;
  }

  async stop(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const toMs = Math.min(Date.now(), this.#untilMs);
      const figures = this.#figures(toMs);
      const status = figures.length === 0 ? 200 : await sendMemory(this.#port, figures);
      if (status === 200) this.acknowledgedMs = Math.max(this.acknowledgedMs, toMs);
      else this.refusals.set(status, (this.refusals.get(status) ?? 0) + 1);
      await sleep(status === 200 ? TICK_MS : PAUSE_MS, undefined, { signal }).catch(
        () => undefined,
      );
    }
  }

  #figures(toMs: number): readonly MemoryFigure[] {
    return this.#pods().flatMap((pod) => {
      const { namespace, name: podName, uid: podUid } = pod;
      return sampleTimes(Math.max(pod.startedAtMs, this.acknowledgedMs + 1), toMs).map(
        (timeMs): MemoryFigure => ({
          namespace,
          podName,
          podUid,
          container: CONTAINER,
          timeMs,
          bytes: bytesAt(pod, podUid === this.#leakingUid, timeMs),
        }),
      );
    });
  }
}
