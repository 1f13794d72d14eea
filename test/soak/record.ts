// SPDX-License-Identifier: Apache-2.0
/** Writes down what the operator does, and beside each action what was true at that moment. */
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import type { ApiRequest } from '../../src/base/domain/cluster.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { parseReceivers } from '../../src/control/notifications/receivers.ts';
import type { ModelChange } from '../../src/offline/simulate/api-server.ts';
import { APPROVALS } from '../model/people.ts';
import type { Program, World } from './world/world.ts';

const ACTIONS = { group: 'homeostat.dev', resource: 'healingactions' } as const;

const RECEIVERS = parseReceivers(
  'receivers: [{ name: all, webhook: { url: "http://chat.test" } }]',
);

/** A notification, as a webhook got it. */
export interface Message {
  readonly atS: number;
  readonly workload: string;
  readonly title: string;
  readonly text: string;
}

/** An action that changed something in the cluster. */
export interface Action {
  readonly atS: number;
  readonly type: 'rollback' | 'restart';
  readonly service: string;
  readonly pod: string;
  /** Nobody approved it. */
  readonly isAutomatic: boolean;
  /** The indexes of the events whose faults it ends. */
  readonly ends: readonly number[];
  /** The pod is frozen, or on a node that is lost or bad. */
  readonly freesPod: boolean;
  /** The events that make the pod's memory grow, leaks or not. */
  readonly growths: readonly number[];
  /** How long a pod of the deployed template takes to start. */
  readonly startS: number;
  readonly record: HealingAction;
}

/** An object from some time on. */
export interface Version<T> {
  readonly atS: number;
  readonly object: T;
}

export class Recorder {
  readonly actions: Action[] = [];
  readonly incidents: Version<Incident>[] = [];
  readonly records: Version<HealingAction>[] = [];
  readonly messages: Message[] = [];
  readonly notifier: Notifier = {
    receivers: async () => RECEIVERS,
    post: async ({ body }) => {
      const { workload, title, text } = body as Omit<Message, 'workload'> & {
        workload: { name: string };
      };
      this.messages.push({ atS: this.#world.nowS, workload: workload.name, title, text });
      return { kind: 'taken', body: '' };
    },
  };
  /** Errors that the operator logged, each with its first time. */
  readonly complaints = new Map<string, number>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    world.cluster.onChange((change) => this.#note(change));
  }

  /** Sends a request of the operator to the API server. */
  send(request: ApiRequest) {
    const { cluster } = this.#world;
    const { verb, resource, name = '', dryRun } = request;
    const isWrite = verb !== 'get' && verb !== 'list' && dryRun !== true;
    if (!isWrite || !['deployments', 'statefulsets', 'pods'].includes(resource))
      return cluster.server.handle('homeostat', request);
    const isRollback = resource !== 'pods';
    const record = (cluster.server.peek(ACTIONS) as unknown as readonly HealingAction[]).findLast(
      ({ spec, status }) =>
        status?.phase === 'Executing' && (isRollback ? spec.workload : spec.target).name === name,
    );
    const isNew =
      record && this.actions.every((each) => each.record.metadata.uid !== record.metadata.uid);
    const before = isNew && (isRollback ? this.#world.deployed(name) : this.#truthOfPod(record));
    const answer = cluster.server.handle('homeostat', request);
    if (!before || answer.kind !== 'ok') return answer;
    const isAutomatic = cluster.server
      .peek(APPROVALS)
      .every(({ spec }) => spec.actionRef.uid !== record.metadata.uid);
    this.actions.push({
      atS: this.#world.nowS,
      type: isRollback ? 'rollback' : 'restart',
      isAutomatic,
      record,
      service: record.spec.workload.name,
      pod: record.spec.target.name,
      startS: this.#world.deployed(record.spec.workload.name).startS,
      ...('ends' in before ? before : this.#truthOfRollback(name, before)),
    });
    return answer;
  }

  #truthOfPod({ spec }: HealingAction): Pick<Action, 'ends' | 'freesPod' | 'growths'> {
    const world = this.#world;
    const pod = world.cluster.pods.get(spec.target.uid);
    if (pod === undefined) return { ends: [], freesPod: false, growths: [] };
    const growths = world.growthsOf(pod);
    return {
      ends: growths.filter(({ upTo }) => upTo === Infinity).map(({ event }) => event),
      growths: growths.map(({ event }) => event),
      freesPod:
        (pod.process?.frozenMs ?? Infinity) < Infinity ||
        world.cluster.nodes.isLost(pod.nodeName) ||
        world.condition('node', pod.nodeName) !== undefined,
    };
  }

  /** It ends each bad release that was deployed or still had pods, unless it returns to that one. */
  #truthOfRollback(
    service: string,
    before: Program,
  ): Pick<Action, 'ends' | 'freesPod' | 'growths'> {
    const world = this.#world;
    const programs = new Set([
      before,
      ...world.cluster.podsOf(service).map(({ program }) => program),
    ]);
    programs.delete(world.deployed(service));
    return {
      ends: [...programs].flatMap(({ isBad, event }) => (isBad ? event! : [])),
      freesPod: false,
      growths: [],
    };
  }

  #note({ type, resource, object }: ModelChange): void {
    if (type === 'DELETED' || object.status === undefined) return;
    const version = { atS: this.#world.nowS, object: object as never };
    if (resource === 'incidents') this.incidents.push(version);
    if (resource === ACTIONS.resource) this.records.push(version);
  }
}
