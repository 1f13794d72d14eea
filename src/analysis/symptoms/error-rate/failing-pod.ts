// SPDX-License-Identifier: Apache-2.0
import { FAILS_ALL } from '../../../base/domain/actions/trial.ts';
import type { Slice } from '../../requests/traffic/slices.ts';

/** The weight that is left to a slice after the next. */
const DECAY = 0.85;
/** On each side. Fewer requests show nothing. */
const LEAST_CALLS = 6;

/** Finds a pod of which nearly all requests fail, while nearly none of any other pod's do. */
export class FailingPod {
  readonly #recent = new Map<string, { calls: number; errors: number }>();

  add({ pods }: Pick<Slice, 'pods'>): void {
    for (const [uid, sum] of this.#recent) {
      sum.calls *= DECAY;
      sum.errors *= DECAY;
      if (sum.calls < 0.1) this.#recent.delete(uid);
    }
    for (const [uid, { calls, errors }] of pods) {
      const sum = this.#recent.get(uid) ?? { calls: 0, errors: 0 };
      this.#recent.set(uid, { calls: sum.calls + calls, errors: sum.errors + errors });
    }
  }

  isWorking(uid: string): boolean {
    const { calls = 0, errors = 0 } = this.#recent.get(uid) ?? {};
    return calls >= LEAST_CALLS && errors === 0;
  }

  get uid(): string | undefined {
    const all = [...this.#recent];
    const [only, second] = all.filter(([, { calls, errors }]) => errors > (1 - FAILS_ALL) * calls);
    if (only === undefined || second !== undefined) return undefined;
    const [uid, { calls, errors }] = only;
    const otherCalls = all.reduce((sum, [, each]) => sum + each.calls, -calls);
    return Math.min(calls, otherCalls) >= LEAST_CALLS && errors >= FAILS_ALL * calls
      ? uid
      : undefined;
  }
}
