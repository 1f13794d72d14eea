// SPDX-License-Identifier: Apache-2.0
/**
 * Runs the model checker off the main thread. Checks are rare, so the thread exists only while it has work; one that
 * runs out of time or memory fails that check alone.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { VerifyRequest, VerifyResponse } from '../../control/verify/condition.ts';
import { threadEntry } from './thread-entry.ts';

/** The limits of the check of one namespace. */
const LIMITS = { maxStates: 50_000, timeoutMs: 10_000 };
/** The search watches its own deadline. This one also covers the start of the thread on a busy node. */
const KILL_MS = 60_000;
const IDLE_MS = 10_000;
const HEAP_MIB = 96;

/** Checks one namespace at a time. */
export class VerifyHost {
  #worker: Worker | null = null;
  #idle: NodeJS.Timeout | undefined;

  /** Resolves to the conditions. Must not be called while a check is running. @throws if the thread fails */
  async check(request: VerifyRequest, signal: AbortSignal): Promise<VerifyResponse> {
    clearTimeout(this.#idle);
    this.#worker ??= this.#spawn();
    const worker = this.#worker;
    try {
      worker.postMessage(request);
      const limit = AbortSignal.any([signal, AbortSignal.timeout(KILL_MS)]);
      const [response] = await once(worker, 'message', { signal: limit });
      this.#idle = setTimeout(() => void this.stop(), IDLE_MS).unref();
      return response as VerifyResponse;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  #spawn(): Worker {
    const worker = new Worker(threadEntry('./verify-worker.ts'), {
      workerData: LIMITS,
      name: 'verify',
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB, maxYoungGenerationSizeMb: 8 },
    });
    // A running check hears of an error by itself, and an error without a listener would end the process.
    return worker.on('error', () => undefined);
  }

  /** Ends the thread. The next check starts another. */
  async stop(): Promise<void> {
    clearTimeout(this.#idle);
    const worker = this.#worker;
    this.#worker = null;
    await worker?.terminate();
  }
}
