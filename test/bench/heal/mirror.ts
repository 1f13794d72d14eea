// SPDX-License-Identifier: Apache-2.0
// Watches objects without the product's client. Polling sixty namespaces would cost more than their applications.
import { once } from 'node:events';
import { get } from 'node:https';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '../../rig/control-plane/kubeconfig.ts';

export interface Named {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly generation?: number;
  };
}

/** Returns a function that lists the current objects of a namespace. */
export const mirror = <T>(
  { server, ca, cert, key }: Connection,
  path: string,
  signal: AbortSignal,
) => {
  const objects = new Map<string, T & Named>();
  const watch = async (): Promise<void> => {
    const request = get(`${server}${path}?watch=1&timeoutSeconds=7200`, { ca, cert, key, signal });
    const [input] = await once(
      request.on('error', () => undefined),
      'response',
    );
    objects.clear();
    for await (const line of createInterface({ input })) {
      const { type, object } = JSON.parse(line);
      const id = `${object.metadata.namespace}/${object.metadata.name}`;
      object.metadata.managedFields = undefined;
      if (type === 'DELETED') objects.delete(id);
      else objects.set(id, object);
    }
  };
  void (async () => {
    while (!signal.aborted) await watch().catch(() => sleep(1_000));
  })();
  return (namespace: string) =>
    [...objects.values()].filter(({ metadata }) => metadata.namespace === namespace);
};
