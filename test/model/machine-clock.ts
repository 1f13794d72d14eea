// SPDX-License-Identifier: Apache-2.0
import type { Clock, MonoMs, UnixMs } from '../../src/base/domain/runtime/clock.ts';

/** The clock of one machine: its wall clock may be set, its monotonic one is everybody's. */
export class MachineClock implements Clock {
  readonly #truth: Clock;
  #offsetMs = 0;

  constructor(truth: Clock) {
    this.#truth = truth;
  }

  /** Sets the wall clock of this machine forward or back. */
  jump(ms: number): void {
    this.#offsetMs += ms;
  }

  wallMs(): UnixMs {
    return this.#truth.wallMs() + this.#offsetMs;
  }

  monoMs(): MonoMs {
    return this.#truth.monoMs();
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return this.#truth.sleep(ms, signal);
  }
}
