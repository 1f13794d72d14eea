// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import {
  apiVersionOf,
  collectionPath,
  type KubeObject,
  type ObjectName,
  objectPath,
  type ResourceType,
} from '../../../src/kubernetes/client/resource.ts';
import type { Endpoint } from '../../../src/kubernetes/client/transport/credentials.ts';
import { kubeconfigEndpoint } from '../../../src/kubernetes/client/transport/kubeconfig.ts';
import {
  createTransport,
  type Transport,
} from '../../../src/kubernetes/client/transport/transport.ts';
import { type ListQuery, listPages } from '../../../src/kubernetes/client/watch/list.ts';
import type { Guard } from '../../../src/kubernetes/client/write-guard.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type FaultProxy, startFaultProxy } from '../../rig/fault-proxy/fault-proxy.ts';

/** Opens a transport with a budget that does not slow tests down. */
export const connect = (endpoint: Endpoint): Transport =>
  createTransport({
    endpoint,
    clock: systemClock,
    userAgent: () => 'homeostat/test',
    limits: { qps: 2_000, burst: 2_000, reservedQps: 5 },
  });

/** Opens a transport as the administrator. */
export const connectAdmin = async (cluster: ControlPlane): Promise<Transport> =>
  connect(await kubeconfigEndpoint({ path: cluster.kubeconfigPath }));

/** Starts a fault proxy before the API server, with a certificate that its authority signed. */
export async function proxyBefore(cluster: ControlPlane, seed: number): Promise<FaultProxy> {
  const files = await cluster.pki.issue({
    name: `fault-proxy-${seed}`,
    commonName: 'fault-proxy',
    addresses: ['127.0.0.1'],
  });
  const [cert, key, ca] = await Promise.all(
    [files.certFile, files.keyFile, cluster.caFile].map((file) => readFile(file, 'utf8')),
  );
  return startFaultProxy({
    upstream: await kubeconfigEndpoint({ path: cluster.kubeconfigPath }),
    seed,
    tls: { cert: cert ?? '', key: key ?? '', ca: ca ?? '' },
  });
}

/** Lets every write leave. */
export const OPEN_GUARD: Guard = {
  check: () => undefined,
  writeDeadlineMs: 30_000,
  signal: new AbortController().signal,
};

/** Lists all objects. */
export async function listObjects(transport: Transport, query: ListQuery): Promise<KubeObject[]> {
  const items: KubeObject[] = [];
  await listPages(transport, query, { onPage: (page) => items.push(...page) });
  return items;
}

/** Creates an object. */
export async function createObject(
  transport: Transport,
  type: ResourceType,
  object: KubeObject,
): Promise<KubeObject> {
  const answer = await transport.request({
    method: 'POST',
    path: collectionPath(type, object.metadata.namespace),
    body: { apiVersion: apiVersionOf(type), kind: type.kind, ...object },
  });
  return answer.body as KubeObject;
}

/** Deletes whatever has this name. */
export const deleteObject = (transport: Transport, type: ResourceType, at: ObjectName) =>
  transport.request({ method: 'DELETE', path: objectPath(type, at) });

/** A pod that no scheduler places. */
export const unscheduled = (namespace: string, name: string): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace, name },
  spec: { schedulerName: 'nobody', containers: [{ name: 'main', image: 'none' }] },
});

/** A config map, the cheapest object there is. */
export const configMap = (namespace: string, name: string, value = '0'): KubeObject => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { namespace, name },
  data: { value },
});
