// SPDX-License-Identifier: Apache-2.0
import type { ObjectDelta } from '../../base/domain/cluster/entity.ts';

/** Which pods mount each volume claim. */
export class ClaimMounts {
  readonly #ofPod = new Map<string, readonly string[]>();
  /** Built only when an alert names a claim. */
  #byClaim: Map<string, { readonly podUid: string }[]> | null = null;

  apply(delta: ObjectDelta): void {
    if (this.#ofPod.delete(delta.podUid)) this.#byClaim = null;
    if (delta.kind !== 'upsert' || delta.claims === undefined) return;
    const namespace = delta.containers[0]?.ref.pod.namespace;
    this.#ofPod.set(
      delta.podUid,
      delta.claims.map((name) => `${namespace}/${name}`),
    );
    this.#byClaim = null;
  }

  /** Returns pod uids, in an order that does not depend on their updates. */
  podsOf(namespace: string, claim: string): readonly string[] {
    this.#byClaim ??= Map.groupBy(
      [...this.#ofPod].flatMap(([podUid, keys]) => keys.map((key) => ({ podUid, key }))),
      ({ key }) => key,
    );
    return (this.#byClaim.get(`${namespace}/${claim}`) ?? []).map(({ podUid }) => podUid).sort();
  }
}
