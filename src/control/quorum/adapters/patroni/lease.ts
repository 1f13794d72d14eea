// SPDX-License-Identifier: Apache-2.0
/** Reads the leader's record, which Patroni keeps in the annotations of an Endpoints object or a ConfigMap. */
import { textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Store } from '../../../../kubernetes/objects/stores/patroni-layout.ts';
import type { ReplicatedGroup } from '../replication.ts';

/** How long to wait before looking again for a record that is missing or forbidden. */
const SEARCH_MS = 60_000;
const OBJECT_NAME = /^[a-z0-9]([-a-z0-9.]{0,240}[a-z0-9])?$/;

/** The leader's record. */
export interface Lease {
  /** Empty: it was released. */
  readonly holder: string;
  /** It was not renewed for its `ttl`, as timed by the operator. The times in it come from other clocks. */
  readonly isExpired: boolean;
  /** A switchover or failover is requested or scheduled. */
  readonly hasSwitchover: boolean;
}

const recordName = (store: Store, scope: string): string =>
  store === 'endpoints' ? scope : `${scope}-leader`;

/** Follows the record of one group. */
export class LeaseReader {
  readonly #monoMs: () => number;
  #store: Store | undefined;
  #missing: { readonly scope: string; readonly atMs: number } | undefined;
  #renewal: { readonly text: string; readonly seenMs: number } | undefined;

  constructor(monoMs: () => number) {
    this.#monoMs = monoMs;
  }

  /** `undefined`: there is none in Kubernetes, or it cannot be read. */
  async read(
    group: ReplicatedGroup,
    scope: string,
    stores: readonly Store[],
  ): Promise<Lease | undefined> {
    const askedMs = this.#monoMs();
    const isMissing = this.#missing?.scope === scope && askedMs - this.#missing.atMs < SEARCH_MS;
    if (isMissing || !OBJECT_NAME.test(scope)) return undefined;
    for (const store of new Set([...stores.filter((each) => each === this.#store), ...stores])) {
      const object = await group.read(store, recordName(store, scope));
      if (object.kind === 'unknown') return undefined;
      const record = textsAt(object.value, 'metadata', 'annotations');
      if (record['renewTime'] === undefined) continue;
      this.#store = store;
      const isExpired = this.#isExpired(record, askedMs);
      const request = await group.read(store, `${scope}-failover`);
      if (request.kind === 'unknown') return undefined;
      const { leader, member } = textsAt(request.value, 'metadata', 'annotations');
      return {
        holder: record['leader'] ?? '',
        isExpired,
        hasSwitchover: Boolean(leader || member),
      };
    }
    this.#missing = { scope, atMs: askedMs };
    return undefined;
  }

  #isExpired({ leader, renewTime, ttl }: Readonly<Record<string, string>>, askedMs: number) {
    const text = `${leader} ${renewTime}`;
    if (this.#renewal?.text !== text) this.#renewal = { text, seenMs: this.#monoMs() };
    return askedMs - this.#renewal.seenMs > (Number(ttl) > 0 ? Number(ttl) : 30) * 1000;
  }
}
