// SPDX-License-Identifier: Apache-2.0
// Gives the inputs of a recording to the real controllers. It stands in for the scheduler and the kubelets, and ends
// each timeout when the recording does, so that nothing depends on the speed of the machine.
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import type { ControlPlane, ControlPlaneOptions } from '../../rig/control-plane/control-plane.ts';
import { isReady, type Json } from '../../soak/cluster/objects.ts';
import type { Input, Recording } from './recording.ts';
import { imageOf, type State, stateOf } from './state.ts';

/** Without the garbage collector of pods, a pod may be bound to a node that has no object and needs no heartbeat. */
export const CONTROL_PLANE: ControlPlaneOptions = {
  name: 'soak-model',
  components: ['etcd', 'kube-apiserver', 'kube-controller-manager'],
  extraArgs: {
    'kube-controller-manager': [
      '--controllers=deployment,replicaset,nodelifecycle,taint-eviction-controller,serviceaccount',
      '--node-monitor-period=500ms',
      '--node-monitor-grace-period=2s',
      '--node-eviction-rate=100',
    ],
  },
};

const APPS = '/apis/apps/v1/namespaces/default';
const PODS = '/api/v1/namespaces/default/pods';
const NODES = '/api/v1/nodes';
/** Without `tolerationSeconds`: the controller would not bring forward an eviction that it has scheduled. */
const TOLERATION = {
  key: 'node.kubernetes.io/unreachable',
  operator: 'Exists',
  effect: 'NoExecute',
};

const tolerant = (template: Json): Json => ({
  ...template,
  spec: { ...template.spec, tolerations: [TOLERATION] },
});

const nodeObject = (name: string) => {
  const lastHeartbeatTime = new Date().toISOString();
  const conditions = [{ type: 'Ready', status: 'True', reason: 'KubeletReady', lastHeartbeatTime }];
  return { apiVersion: 'v1', kind: 'Node', metadata: { name }, status: { conditions } };
};

/**
 * Keeps one node Ready until the returned function is called, because nothing is evicted while all nodes are lost.
 * It has no pods, so a late heartbeat only delays the test.
 */
export const keepSpareNode = async ({ request }: ControlPlane): Promise<() => void> => {
  await request('POST', NODES, nodeObject('spare'));
  const timer = setInterval(() => {
    request('PATCH', `${NODES}/spare/status`, nodeObject('spare')).catch(() => undefined);
  }, 500);
  return () => clearInterval(timer);
};

/** The Deployment of one recording in a real cluster. */
export class Replay {
  readonly #cluster: ControlPlane;
  readonly #recording: Recording;
  readonly #path: string;
  readonly #lostNode: string;

  constructor(cluster: ControlPlane, recording: Recording) {
    [this.#cluster, this.#recording] = [cluster, recording];
    this.#path = `${APPS}/deployments/${recording.name}`;
    this.#lostNode = `${recording.name}-lost`;
  }

  /** Reads the present state. */
  async state(): Promise<State> {
    const [deployment, replicaSets, pods, node] = await Promise.all([
      this.#send('GET', this.#path),
      this.#list(`${APPS}/replicasets`),
      this.#list(PODS),
      this.#cluster.request<ModelObject>('GET', `${NODES}/${this.#lostNode}`),
    ]);
    const lostNode = node.status === 200 ? node.body : undefined;
    return stateOf({ deployment, replicaSets, pods, lostNode });
  }

  /** Makes an input happen. One about a pod waits until there is such a pod. */
  async apply(input: Input): Promise<unknown> {
    switch (input.kind) {
      case 'create': {
        const { spec } = input.deployment;
        const deployment = {
          ...input.deployment,
          spec: { ...spec, template: tolerant(spec.template) },
        };
        return this.#send('POST', `${APPS}/deployments`, deployment);
      }
      case 'deploy': {
        const spec = { template: tolerant(input.template), progressDeadlineSeconds: 3_600 };
        return this.#send('PATCH', this.#path, { spec });
      }
      case 'progressTimeout':
        return this.#send('PATCH', this.#path, { spec: { progressDeadlineSeconds: 1 } });
      case 'heartbeatTimeout':
        // Its first heartbeat is its last.
        return this.#send('POST', NODES, nodeObject(this.#lostNode));
      case 'tolerationTimeout':
        return this.#endTolerations();
      default:
        return this.#applyToPod(input);
    }
  }

  async #applyToPod({ kind, image, node }: Extract<Input, { image: string }>): Promise<unknown> {
    const nodeName = node === this.#recording.lostNode ? this.#lostNode : 'healthy';
    const fits = (pod: ModelObject): boolean =>
      imageOf(pod) === image &&
      pod.spec.nodeName === (kind === 'bind' ? undefined : nodeName) &&
      (pod.metadata.deletionTimestamp !== undefined) === (kind === 'remove') &&
      !(kind === 'ready' && isReady(pod));
    const { metadata } = await this.#cluster.waitFor(
      `${this.#recording.name} has a pod of ${image} for the input ${kind}`,
      async () => (await this.#list(PODS)).find(fits),
    );
    const path = `${PODS}/${metadata.name}`;
    if (kind === 'remove') return this.#send('DELETE', `${path}?gracePeriodSeconds=0`);
    if (kind === 'bind') {
      const binding = { metadata: { name: metadata.name }, target: { name: nodeName } };
      return this.#send('POST', `${path}/binding`, binding);
    }
    const ready = { type: 'Ready', status: 'True', lastTransitionTime: metadata.creationTimestamp };
    return this.#send('PATCH', `${path}/status`, {
      status: { phase: 'Running', conditions: [ready] },
    });
  }

  async #endTolerations(): Promise<void> {
    for (const { metadata, spec } of await this.#list(PODS)) {
      if (spec.nodeName !== this.#lostNode) continue;
      const tolerations = spec.tolerations.map((each: Json) =>
        each.key === TOLERATION.key ? { ...each, tolerationSeconds: 0 } : each,
      );
      await this.#send('PATCH', `${PODS}/${metadata.name}`, { spec: { tolerations } });
    }
  }

  async #list(path: string): Promise<readonly ModelObject[]> {
    return (await this.#send('GET', `${path}?labelSelector=app=${this.#recording.name}`)).items;
  }

  async #send(method: string, path: string, object?: unknown): Promise<Json> {
    const { status, body } = await this.#cluster.request(method, path, object);
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${JSON.stringify(body)}`);
    return body;
  }
}
