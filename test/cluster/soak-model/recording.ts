// SPDX-License-Identifier: Apache-2.0
// Runs a script on the soak's cluster, and records each state with the inputs that led to it.
import { isDeepStrictEqual } from 'node:util';
import type { ModelChange, ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { Cluster } from '../../soak/cluster/cluster.ts';
import { conditionOf, DEPLOYMENTS, isReady, type Json, NODES } from '../../soak/cluster/objects.ts';
import { imageOf, type State, stateOf } from './state.ts';

/** No pod with this image ever gets Ready. */
export const BROKEN = 'broken';
/** Pods with this image start for longer than it takes to notice a lost node. */
export const SLOW = 'slow';
const LONGEST_WAIT_S = 3_600;

/** What the controllers react to: a user, the scheduler, a kubelet, or the end of a timeout. */
export type Input =
  | { readonly kind: 'create'; readonly deployment: Json }
  | { readonly kind: 'deploy'; readonly template: Json }
  | { readonly kind: 'bind' | 'ready' | 'remove'; readonly image: string; readonly node: string }
  | { readonly kind: 'heartbeatTimeout' | 'tolerationTimeout'; readonly node: string }
  | { readonly kind: 'progressTimeout' };

/** Inputs, and the state in which the controllers come to rest after them. */
export interface Step {
  readonly inputs: readonly Input[];
  readonly state: State;
}

const podInput = (type: ModelChange['type'], pod: ModelObject, before: ModelObject): Input[] => {
  const [image, node] = [imageOf(pod), pod.spec.nodeName];
  if (node === undefined) return [];
  if (type === 'DELETED') return [{ kind: 'remove', image, node }];
  if (before.spec.nodeName === undefined) return [{ kind: 'bind', image, node }];
  if (isReady(pod) && !isReady(before)) return [{ kind: 'ready', image, node }];
  const isEvicted =
    conditionOf(pod, 'DisruptionTarget') && !conditionOf(before, 'DisruptionTarget');
  return isEvicted ? [{ kind: 'tolerationTimeout', node }] : [];
};

const inputsOf = ({ type, resource, object }: ModelChange, before: ModelObject): Input[] => {
  if (resource === 'pods') return podInput(type, object, before);
  const ends = (condition: string): boolean =>
    conditionOf(before, condition)?.status === 'True' &&
    conditionOf(object, condition)?.status !== 'True';
  if (resource === 'nodes' && ends('Ready'))
    return [{ kind: 'heartbeatTimeout', node: object.metadata.name }];
  return ends('Progressing') ? [{ kind: 'progressTimeout' }] : [];
};

/** One Deployment on three nodes. */
export class Recording {
  readonly name: string;
  readonly steps: Step[] = [];
  /** The node that `loseNodeOf` has cut off. */
  lostNode: string | undefined;
  readonly #clock = new VirtualClock();
  readonly #cluster: Cluster;
  #inputs: Input[] = [];
  #changes = 0;

  /** Creates the Deployment with the image `v1`. */
  constructor(name: string, replicas: number, strategy: Json) {
    this.name = name;
    let pods = 0;
    this.#cluster = new Cluster(this.#clock, {
      nodes: 3,
      provisionS: 0,
      programOf: (spec) => ({
        // Different times, so that a rollout has many states.
        startS: (imageOf({ spec }) === SLOW ? 90 : 5) + 3 * (pods++ % 4),
        isImageMissing: imageOf({ spec }) === BROKEN,
      }),
    });
    const seen = new Map(this.#cluster.server.all(NODES).map((node) => [node.metadata.uid, node]));
    this.#cluster.onChange((change) => {
      const { object } = change;
      this.#inputs.push(...inputsOf(change, seen.get(object.metadata.uid) ?? object));
      seen.set(object.metadata.uid, object);
      this.#changes += 1;
    });
    const labels = { app: name };
    const deployment = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name, namespace: 'default', labels },
      spec: {
        replicas,
        strategy,
        selector: { matchLabels: labels },
        template: this.#template('v1'),
      },
    };
    this.#inputs.push({ kind: 'create', deployment });
    this.#cluster.server.put(DEPLOYMENTS, deployment);
    this.#settle();
  }

  /** Sets the image. One that the Deployment had before is a rollback. */
  deploy(image: string): void {
    const template = this.#template(image);
    this.#inputs.push({ kind: 'deploy', template });
    this.#cluster.edit(this.name, { template }, 'kubectl');
    this.#settle();
  }

  /** Cuts off a node that has a pod with this image, and none with the image `without`. */
  loseNodeOf(image: string, without?: string): void {
    const nodesOf = (wanted?: string) =>
      this.#cluster
        .podsOf(this.name)
        .flatMap(({ object, nodeName }) => (imageOf(object) === wanted ? [nodeName] : []));
    this.lostNode = nodesOf(image).find((node) => !nodesOf(without).includes(node));
    if (this.lostNode === undefined) throw new Error(`no such node in ${this.name}`);
    this.#cluster.nodes.lose(this.lostNode);
  }

  /** Lets time pass until the condition Progressing has this reason, and the kubelets have removed their pods. */
  async until(reason: 'NewReplicaSetAvailable' | 'ProgressDeadlineExceeded'): Promise<void> {
    for (let seconds = 0; seconds < LONGEST_WAIT_S; seconds += 1) {
      await this.pass(1);
      if (this.#state().progressing?.endsWith(reason)) return this.pass(10);
    }
    throw new Error(`${this.name} never had the reason ${reason}`);
  }

  /** Lets time pass. */
  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await this.#clock.advance(1_000);
      this.#settle();
    }
  }

  #template(image: string): Json {
    const readinessProbe = { tcpSocket: { port: 80 }, periodSeconds: 1 };
    return {
      metadata: { labels: { app: this.name } },
      spec: { containers: [{ name: 'app', image, readinessProbe }] },
    };
  }

  #state(): State {
    const cluster = this.#cluster;
    const node = cluster.server.find(NODES, { name: this.lostNode ?? '' });
    return stateOf({
      deployment: cluster.workload(this.name),
      replicaSets: cluster.replicaSets(this.name),
      pods: cluster.podsOf(this.name).map(({ object }) => object),
      lostNode: node && conditionOf(node, 'Ready').status !== 'True' ? node : undefined,
    });
  }

  #settle(): void {
    do {
      this.#changes = 0;
      this.#cluster.step();
    } while (this.#changes > 0);
    const [inputs, state] = [this.#inputs, this.#state()];
    this.#inputs = [];
    if (inputs.length > 0 || !isDeepStrictEqual(state, this.steps.at(-1)?.state))
      this.steps.push({ inputs, state });
  }
}
