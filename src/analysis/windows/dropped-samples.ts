// SPDX-License-Identifier: Apache-2.0
/**
 * Explains in a policy's status why a pod's samples were dropped: "none has arrived" would mislead the user. Holds at
 * most one entry for each known pod.
 */
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { DropReason } from '../core/drop-reason.ts';

/** Valid container names. Any other text from a sender is not echoed. */
const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

/** `not_entitled` is left out, or any pod could write into the status of another namespace. */
const TEXTS: Partial<Record<DropReason, string | ((claim: IdentityClaim) => string)>> = {
  unknown_container: ({ container = '' }) =>
    NAME.test(container)
      ? `name the container ${container}, which the pod does not run: set \`k8s.container.name\` to the one that does the work`
      : 'name none of its containers: set `k8s.container.name`',
  ambiguous_container: 'do not say which container they belong to: set `k8s.container.name`',
  identity_conflict:
    'have the name or namespace of another pod: compare `k8s.pod.name` and `k8s.pod.uid`',
  invalid: 'are not a finite number of bytes, or have no usable timestamp',
  before_start: 'are from before the container started: compare the clocks',
  future: 'are ahead of the clock: compare the clocks',
  late: 'are too old on arrival: look for a queue in the pipeline, and compare the clocks',
  rate: 'exceed the rate limit of one container',
  capacity: 'are dropped: too many containers are watched',
  memory: 'are dropped: raise the memory for windows',
};

export class DroppedSamples {
  readonly #texts = new Map<string, string>();

  /** @param podUid a pod that the API server has */
  note(podUid: string, claim: IdentityClaim, reason: DropReason): void {
    const text = TEXTS[reason];
    if (text === undefined) return;
    const explanation = typeof text === 'string' ? text : text(claim);
    this.#texts.set(podUid, `metrics of this pod arrive, but ${explanation}`);
  }

  /** Undefined: nothing was dropped. */
  of(podUid: string): string | undefined {
    return this.#texts.get(podUid);
  }

  forget(podUid: string): void {
    this.#texts.delete(podUid);
  }
}
