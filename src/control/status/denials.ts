// SPDX-License-Identifier: Apache-2.0

import { refusalCause } from '../../base/domain/cluster/refusal-cause.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';

/** A denied call is retried within this time. Without another denial, the permission is assumed to be granted. */
const TTL_MS = 120_000;
/** How many namespaces are remembered for one call. The oldest are dropped. */
const MAX_NAMESPACES = 256;

/** An API call in the terms of an RBAC rule. */
export interface RbacCall {
  readonly verb: string;
  /** Plural, with the subresource after a slash. */
  readonly resource: string;
  readonly group: string;
  readonly namespace: string;
}

const describeDenial = ({ verb, resource, group }: RbacCall): string =>
  `may not ${verb} ${group === '' ? resource : `${resource}.${group}`}`;

const READS: ReadonlySet<string> = new Set(['get', 'list', 'watch']);
/** The operator writes these in every mode. */
const BOOKKEEPING = /^(homeostat\.dev|(coordination|authorization|events)\.k8s\.io)$/;

/**
 * Remembers which calls the API server forbids, so that a missing permission is reported by name. Its size is bounded
 * by the number of distinct calls.
 */
export class Denials {
  readonly #clock: Clock;
  readonly #onNew: (denial: string) => void;
  /** By message, then by namespace: a permission may be granted in one namespace and missing in another. */
  readonly #seen = new Map<string, Map<string, MonoMs>>();
  readonly #changes = new Set<string>();

  /** @param onNew called once for each missing permission */
  constructor(clock: Clock, onNew: (denial: string) => void) {
    this.#clock = clock;
    this.#onNew = onNew;
  }

  /**
   * Records the response to a call. A 403 is a denial, unless its message names a webhook or another admission rule. A
   * success clears the denial.
   */
  answered(call: RbacCall, status: number, message = ''): void {
    const denial = describeDenial(call);
    if (status >= 200 && status < 300) this.#clear(denial, call.namespace);
    if (refusalCause(status, message) !== 'rbac') return;
    this.#note(denial, call.namespace);
    if (!READS.has(call.verb) && !BOOKKEEPING.test(call.group)) this.#changes.add(denial);
  }

  /** Returns whether a listed permission is needed only to change a user's objects. */
  isForActing(denial: string): boolean {
    return this.#changes.has(denial);
  }

  /**
   * Lists the permissions that are currently missing, sorted.
   * @param within the namespaces to consider, where '' is the cluster scope; defaults to all
   */
  list(within?: readonly string[]): readonly string[] {
    const nowMs = this.#clock.monoMs();
    for (const [denial, namespaces] of this.#seen) {
      for (const namespace of within ?? namespaces.keys()) {
        if (nowMs - (namespaces.get(namespace) ?? nowMs) > TTL_MS) this.#clear(denial, namespace);
      }
    }
    return [...this.#seen]
      .filter(([, namespaces]) => within?.some((each) => namespaces.has(each)) ?? true)
      .map(([denial]) => denial)
      .sort();
  }

  #note(denial: string, namespace: string): void {
    const namespaces = this.#seen.get(denial) ?? new Map<string, MonoMs>();
    if (namespaces.size === 0) this.#onNew(denial);
    setNewest(namespaces, namespace, this.#clock.monoMs(), MAX_NAMESPACES);
    this.#seen.set(denial, namespaces);
  }

  #clear(denial: string, namespace: string): void {
    const namespaces = this.#seen.get(denial);
    namespaces?.delete(namespace);
    if (namespaces?.size === 0) this.#seen.delete(denial);
  }
}
