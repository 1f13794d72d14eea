// SPDX-License-Identifier: Apache-2.0
/**
 * The ConfigMap of the claims. It is in the operator's namespace, so a tenant cannot write it, and the operator needs
 * no permission to change a Namespace.
 */
import { FIELD_MANAGER } from '../../../base/domain/cluster/cluster.ts';
import { type Claim, claimText, parseClaims } from '../../../base/domain/cluster/shards.ts';
import { isNotFound } from '../../../kubernetes/client/api-error.ts';
import type { LeaseOrigin } from '../../../kubernetes/client/lease/lease-origin.ts';
import {
  getObject,
  mergePatch,
  type SendOptions,
} from '../../../kubernetes/client/object-requests.ts';
import { BUILT_IN, type KubeObject, objectPath } from '../../../kubernetes/client/resource.ts';
import type { Transport } from '../../../kubernetes/client/transport/transport.ts';
import { textsAt } from '../../../kubernetes/objects/raw-json.ts';

/** The claims at one version. */
export interface StoredClaims {
  readonly claims: ReadonlyMap<string, Claim>;
  readonly uid: string;
  readonly resourceVersion: string;
}

/** Reads and writes the claims. Every method throws when the API server refuses or does not answer. */
export interface ClaimStore {
  /** A quorum read; `null`: the object does not exist. */
  read(): Promise<StoredClaims | null>;
  /** Fails with 409 unless the object is still as in `before`. */
  write(before: StoredClaims, writes: ReadonlyMap<string, Claim | null>): Promise<StoredClaims>;
  /** Creates the object without claims; it changes none that exist. */
  restore(): Promise<void>;
}

interface ClaimStoreOptions {
  readonly transport: Transport;
  readonly namespace: string;
  readonly name: string;
  readonly deadlineMs: number;
  readonly origin: () => Promise<LeaseOrigin>;
}

const stored = (object: KubeObject): StoredClaims => ({
  claims: parseClaims(textsAt(object, 'data')),
  uid: object.metadata.uid ?? '',
  resourceVersion: object.metadata.resourceVersion ?? '',
});

/** Creates the store on the API server. */
export const createClaimStore = (options: ClaimStoreOptions): ClaimStore => {
  const { transport, namespace, name, deadlineMs, origin } = options;
  const [type, place] = [BUILT_IN.configMaps, { namespace, name }];
  // As for the Lease: a backlog of other requests must not stop the shard.
  const sending: SendOptions = { deadlineMs, priority: 'lease' };
  return {
    read: () =>
      getObject(transport, type, place, sending).then(stored, (error: unknown) => {
        if (isNotFound(error)) return null;
        throw error;
      }),
    write: async ({ uid, resourceVersion }, writes) => {
      const entries = [...writes].map(([key, claim]) => [key, claim && claimText(claim)]);
      const target = { type, state: { ...place, uid, resourceVersion } };
      const change = { data: Object.fromEntries(entries) };
      return stored(await mergePatch(transport, target, change, sending));
    },
    restore: async () => {
      // With Helm's labels, so that an upgrade adopts it; without an owner, because it outlives any one shard.
      const { labels, annotations } = await origin();
      // Unlike a POST, an apply names the object, so a permission for that name is enough.
      await transport.request({
        ...sending,
        method: 'PATCH',
        path: objectPath(type, place),
        query: { fieldManager: FIELD_MANAGER },
        contentType: 'application/apply-patch+yaml',
        body: { apiVersion: 'v1', kind: type.kind, metadata: { ...place, labels, annotations } },
      });
    },
  };
};
