// SPDX-License-Identifier: Apache-2.0
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import { isAwaitingApproval, isOpen } from '../../../kubernetes/objects/healing-action.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import type { HealingPorts } from '../ports.ts';

/** Time for the watches to show a new HealingAction, and between two recovery attempts. */
const GRACE_MS = 30_000;

/**
 * Recovers pods that were detached from their ReplicaSet but belong to no open HealingAction. That happens when the
 * HealingAction is deleted, or the operator is uninstalled, in the middle of a restart.
 */
export class OrphanedPods {
  readonly #ports: HealingPorts;
  /** When each pod is checked next, by uid. */
  readonly #dueAtMs = new Map<string, MonoMs>();

  constructor(ports: HealingPorts) {
    this.#ports = ports;
  }

  /** Lists one task for each orphaned pod. It also forgets the due times of pods that are no longer orphaned. */
  tasks(): readonly Task[] {
    const { state } = this.#ports;
    const inUse = new Set(
      state
        .actions()
        .filter((record) => isOpen(record) && !isAwaitingApproval(record))
        // A trial moves from pod to pod, so its current pod is in use rather than its first target.
        .map(({ spec, status }) => status?.trial?.current.uid ?? spec.target.uid),
    );
    const orphans = state.releasedPods().filter(({ facts }) => !inUse.has(facts.uid));
    this.#retain(orphans);
    return orphans.map((pod) => ({
      namespace: pod.facts.namespace,
      run: () => this.#recover(pod),
    }));
  }

  /**
   * Tries to recover a pod if it is due, and otherwise returns at once. A pod is due `GRACE_MS` after it was first seen
   * as orphaned, and again that long after each attempt.
   */
  async #recover(pod: ObservedPod): Promise<void> {
    const { clock, execution, log } = this.#ports;
    const { uid, namespace, name } = pod.facts;
    const nowMs = clock.monoMs();
    const dueAtMs = this.#dueAtMs.get(uid) ?? nowMs + GRACE_MS;
    const isTooEarly = nowMs < dueAtMs;
    this.#dueAtMs.set(uid, isTooEarly ? dueAtMs : nowMs + GRACE_MS);
    if (isTooEarly) return;
    const verb = await execution.recover(pod);
    log.warn('a pod is detached from its ReplicaSet and has no open HealingAction', {
      entity: `${namespace}/${name}`,
      reason: verb ?? 'waiting',
    });
  }

  #retain(orphans: readonly ObservedPod[]): void {
    const uids = new Set(orphans.map(({ facts }) => facts.uid));
    for (const uid of this.#dueAtMs.keys()) if (!uids.has(uid)) this.#dueAtMs.delete(uid);
  }
}
