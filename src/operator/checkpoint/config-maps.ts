// SPDX-License-Identifier: Apache-2.0
/**
 * Where the checkpoint is stored: a few ConfigMaps, each complete in itself, so a leader that dies between two writes
 * damages nothing. They are not part of the chart, so Helm, Argo CD and Flux neither reset them nor see drift. The
 * operator's Deployment owns them, so they are deleted with it.
 */
import { FIELD_MANAGER } from '../../base/domain/cluster/cluster.ts';
import { isNotFound } from '../../kubernetes/client/api-error.ts';
import type { LeaseOrigin } from '../../kubernetes/client/lease/lease-origin.ts';
import { getObject } from '../../kubernetes/client/object-requests.ts';
import { BUILT_IN, objectPath } from '../../kubernetes/client/resource.ts';
import type { Transport } from '../../kubernetes/client/transport/transport.ts';
import type { Guard } from '../../kubernetes/client/write-guard.ts';

const PARTS = 3;
const KEY = 'checkpoint';

/** Names the ConfigMaps of an installation. */
export const checkpointNames = (leaseName: string): readonly string[] =>
  Array.from({ length: PARTS }, (_, part) => `${leaseName}-checkpoint-${part}`);

/** Names the ConfigMap that records who was notified of sources that are not heard. */
export const unheardName = (leaseName: string): string => `${leaseName}-unheard`;

/** Reads and writes the parts of a checkpoint. Every method throws what the API server answers. */
export interface CheckpointStore {
  readonly names: readonly string[];
  /** Differs between clusters, and between installations in one. */
  installation(signal: AbortSignal): Promise<string>;
  /** `null`: there is none. */
  read(name: string, signal: AbortSignal): Promise<Buffer | null>;
  write(name: string, bytes: Buffer, guard: Guard): Promise<void>;
}

/** Where the ConfigMaps are. */
export interface ConfigMapOptions {
  readonly transport: Transport;
  readonly namespace: string;
  readonly leaseName: string;
  /** @throws when the installation is being removed */
  readonly origin: () => Promise<LeaseOrigin>;
}

export const configMapStore = (options: ConfigMapOptions): CheckpointStore => {
  const { transport, namespace, leaseName, origin } = options;
  let installation: string | undefined;
  return {
    names: checkpointNames(leaseName),
    installation: async (signal) => {
      const read = () => getObject(transport, BUILT_IN.namespaces, { name: namespace }, { signal });
      installation ??= `${(await read()).metadata.uid}/${leaseName}`;
      return installation;
    },
    read: async (name, signal) => {
      try {
        const found = await getObject(
          transport,
          BUILT_IN.configMaps,
          { namespace, name },
          { signal },
        );
        return Buffer.from(String(Object(found['binaryData'])[KEY] ?? ''), 'base64');
      } catch (error) {
        if (isNotFound(error)) return null;
        throw error;
      }
    },
    write: async (name, bytes, { check, signal }) => {
      // Not the labels of the Deployment: by `app.kubernetes.io/instance` Argo CD would take it for one of its own.
      const { ownerReferences } = await origin();
      const labels = {
        'app.kubernetes.io/name': 'homeostat',
        'app.kubernetes.io/component': 'checkpoint',
      };
      // Server-side apply names the object, so the permission to create can be limited to that name.
      await transport.request({
        method: 'PATCH',
        path: objectPath(BUILT_IN.configMaps, { namespace, name }),
        query: { fieldManager: FIELD_MANAGER, force: 'true' },
        contentType: 'application/apply-patch+yaml',
        body: {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name, namespace, labels, ownerReferences },
          binaryData: { [KEY]: bytes.toString('base64') },
        },
        signal,
        beforeSend: check,
        retries: 0,
      });
    },
  };
};
