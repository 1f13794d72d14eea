// SPDX-License-Identifier: Apache-2.0
// Takes a pod out of its ReplicaSet as the action `restart` does, with the operator's own client.
import type { ApiReply, ClusterPort } from '../../src/base/domain/cluster/cluster.ts';
import { restart } from '../../src/control/healing/actions/restart/action.ts';
import { createClusterPort } from '../../src/kubernetes/client/cluster-port.ts';
import { kubeconfigEndpoint } from '../../src/kubernetes/client/transport/kubeconfig.ts';
import {
  type ObservedPod,
  observedPod,
  workloadFacts,
} from '../../src/kubernetes/objects/pod-facts.ts';
import { connect, OPEN_GUARD } from '../cluster/kube/connect.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { NAMESPACE } from './helm.ts';

type Cluster = Pick<ControlPlane, 'request' | 'kubeconfigFor'>;

/** Opens the operator's client as the ServiceAccount that the chart has made. */
export const operatorPort = async (cluster: Cluster): Promise<ClusterPort> => {
  const serviceAccount = { namespace: NAMESPACE, name: 'homeostat' };
  const path = await cluster.kubeconfigFor({ serviceAccount });
  return createClusterPort(connect(await kubeconfigEndpoint({ path })), OPEN_GUARD);
};

/** Reads a pod as the operator sees it. */
export const readPod = async (
  cluster: Cluster,
  namespace: string,
  name: string,
): Promise<ObservedPod> => {
  const { body } = await cluster.request('GET', `/api/v1/namespaces/${namespace}/pods/${name}`);
  const pod = observedPod(body);
  if (pod === null) throw new Error(`no pod ${namespace}/${name}: ${JSON.stringify(body)}`);
  return pod;
};

/** Sends the first write of a restart that makes the replacement first. */
export const release = async (
  cluster: Cluster,
  port: ClusterPort,
  { namespace, name, deployment }: Readonly<Record<'namespace' | 'name' | 'deployment', string>>,
): Promise<ApiReply> => {
  const { facts: target } = await readPod(cluster, namespace, name);
  const path = `/apis/apps/v1/namespaces/${namespace}/deployments/${deployment}`;
  const type = { apiVersion: 'apps/v1', kind: 'Deployment' };
  const workload = workloadFacts((await cluster.request('GET', path)).body, type);
  if (workload === null) throw new Error(`no Deployment ${deployment}`);
  const nowMs = Date.now();
  const [intent] = restart.intents({
    nowMs,
    target,
    workload,
    peers: [target],
    history: [],
    rawTarget: null,
    container: '',
    surroundings: { kind: 'unknown', missing: 'nobody asks here' },
    params: { order: 'ReplacementFirst' },
    record: { name: 'leak-1', untilMs: nowMs + 300_000 },
  });
  if (intent?.verb !== 'release') throw new Error(`${intent?.verb} comes first`);
  const { preconditions } = intent;
  const of = { namespace, name, workload: workload.ref };
  return port.send(restart.request(intent, of, { preconditions, dryRun: false }));
};
