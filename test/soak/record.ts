// SPDX-License-Identifier: Apache-2.0
/** Writes down what the operator does, and beside each action what was true at that moment. */

import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import type { ApiRequest } from '../../src/base/domain/cluster/cluster.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { parseReceivers } from '../../src/control/notifications/receivers.ts';
import type { ModelChange } from '../../src/offline/simulate/api-server.ts';
import { APPROVALS } from '../model/people.ts';
import { isWorkload, type Json } from './cluster/objects.ts';
import { NAMESPACE } from './episode.ts';
import { cureOf } from './events/trials.ts';
import type { Program, World } from './world/world.ts';

const ACTIONS = { group: 'homeostat.dev', resource: 'healingactions' } as const;

const CHAT = '{ name: all, webhook: { url: "http://chat.test" } }';
/** As docs/howto/get-notifications.md recommends. */
const PAGERDUTY = `{ name: pager, minSeverity: error, pagerduty: { routingKey: ${'a'.repeat(32)} } }`;
const RECEIVERS = parseReceivers(`receivers: [${CHAT}]`);
const WITH_PAGER = parseReceivers(`receivers: [${CHAT}, ${PAGERDUTY}]`);

/** An alert at the pager, which only episodes with a shared ingress or finite nodes have. */
export interface Page {
  readonly key: string;
  readonly namespace: string;
  readonly summary: string;
  readonly atS: number;
  untilS: number;
}

/** The pager of docs/howto/get-notifications.md. */
const PAGER = parseReceivers(
  'receivers: [{ name: pager, minSeverity: error, webhook: { url: "http://pager.test" } }]',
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
  readonly type: 'rollback' | 'restart' | 'revert' | 'restartWorkload' | 'raiseLimit';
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
  /** For a restart: the pod's working set, as a share of its limit. */
  readonly memoryShare?: number;
  /** How long a pod of the deployed template takes to start. */
  readonly startS: number;
  /** The `status` of the workload, which its controller has not updated yet. */
  readonly status: Json;
  readonly record: HealingAction;
}

/** A container that the step `resize` gave more memory. */
export interface Resize {
  readonly atS: number;
  readonly pod: string;
  readonly isAutomatic: boolean;
  /** It had no leak. */
  readonly isHealthy: boolean;
}

type Truth = Pick<Action, 'ends' | 'freesPod' | 'growths' | 'memoryShare'>;

/** An object from some time on. */
export interface Version<T> {
  readonly atS: number;
  readonly object: T;
}

const objectsOf = ({ spec }: HealingAction): readonly string[] =>
  spec.revert?.objects.map(({ resource, name }) => `${resource}/${name}`) ?? [];

const isRemoval = ({ verb, subresource }: ApiRequest): boolean =>
  verb === 'delete' || subresource === 'eviction';

export class Recorder {
  /** All but resizes, which end no fault and stop no process. */
  readonly actions: Action[] = [];
  /** By the uid of their HealingAction. */
  readonly resizes = new Map<string, Resize>();
  /** The names of the pods that the operator has evicted or deleted. */
  readonly removed = new Set<string>();
  readonly incidents: Version<Incident>[] = [];
  readonly records: Version<HealingAction>[] = [];
  /** The requests for approval by uid, and whether a fault was present that each would have ended. */
  readonly requests = new Map<string, Version<HealingAction> & { readonly helps: boolean }>();
  readonly messages: Message[] = [];
  readonly pages: Page[] = [];
  readonly notifier: Notifier = {
    receivers: async () => {
      const { edge, isAboutSlowLeak, nodeMemory } = this.#world.episode;
      if (isAboutSlowLeak) return PAGER;
      return edge || nodeMemory ? WITH_PAGER : RECEIVERS;
    },
    post: async ({ body }) => {
      const { workload, title, text } = body as Omit<Message, 'workload'> & {
        workload: { name: string };
      };
      if ('dedup_key' in Object(body)) this.#page(body);
      else this.messages.push({ atS: this.#world.nowS, workload: workload.name, title, text });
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
    const revert =
      isWrite &&
      this.#executing().find((each) =>
        objectsOf(each).includes(`${resource}/${name || Object(request.body).metadata?.name}`),
      );
    if (revert) return this.#sendRevert(request, revert);
    if (!isWrite || !(resource === 'pods' || isWorkload(resource)))
      return cluster.server.handle('homeostat', request);
    const isRollback = resource !== 'pods';
    const record = this.#executing().findLast(
      ({ spec }) => (isRollback ? spec.workload : spec.target).name === name,
    );
    const isNew =
      record && this.actions.every((each) => each.record.metadata.uid !== record.metadata.uid);
    const before =
      isNew &&
      (isRollback && !record.spec.raisedLimit
        ? this.#world.deployed(name)
        : this.#truthOfPod(record));
    const answer = cluster.server.handle('homeostat', request);
    if (answer.kind !== 'ok') return answer;
    if (isRemoval(request)) this.removed.add(name);
    if (before) this.#add(record, 'ends' in before ? before : this.#truthOfRollback(name, before));
    return answer;
  }

  /** The targets of actions that no longer exist. One that only ran beside a spare, and was given back, still does. */
  get podsGone(): number {
    const uids = new Set(this.actions.map(({ record }) => record.spec.target.uid));
    return [...uids].filter((uid) => !this.#world.cluster.pods.has(uid)).length;
  }

  #page({ dedup_key: key, event_action: action, payload }: Json): void {
    const atS = this.#world.nowS;
    const open = this.pages.find((page) => page.key === key && page.untilS === Infinity);
    if (open && action === 'resolve') open.untilS = atS;
    if (!open && action === 'trigger')
      this.pages.push({
        key,
        namespace: payload.group,
        summary: payload.summary,
        atS,
        untilS: Infinity,
      });
  }

  #executing(): readonly HealingAction[] {
    return (this.#world.cluster.server.peek(ACTIONS) as unknown as readonly HealingAction[]).filter(
      ({ status }) => status?.phase === 'Executing',
    );
  }

  #editsOf(record: HealingAction) {
    return this.#world.edits.filter(
      (each) =>
        each.revertedS === undefined && each.isPresent() && objectsOf(record).includes(each.object),
    );
  }

  #sendRevert(request: ApiRequest, record: HealingAction) {
    const world = this.#world;
    const [edits, program] = [this.#editsOf(record), world.deployed(record.spec.workload.name)];
    const answer = world.cluster.server.handle('homeostat', request);
    if (answer.kind !== 'ok') return answer;
    const undone = edits.filter((each) => !each.isPresent());
    for (const each of undone) Object.assign(each, { revertedS: world.nowS }).onRevert?.();
    const ends = undone.flatMap(({ event, isIntended }) => (isIntended ? [] : event));
    if (program.isBad && program !== world.deployed(record.spec.workload.name))
      ends.push(program.event!);
    const earlier = this.actions.find((each) => each.record.metadata.uid === record.metadata.uid);
    if (earlier) Object.assign(earlier, { ends: [...earlier.ends, ...ends] });
    else this.#add(record, { ends, freesPod: false, growths: [] });
    return answer;
  }

  #wouldHelp(record: HealingAction): boolean {
    if (record.spec.revert) return this.#editsOf(record).some(({ isIntended }) => !isIntended);
    if ('rollback' in record.spec.action)
      return this.#world.deployed(record.spec.workload.name).isBad === true;
    const { ends, freesPod } = this.#truthOfPod(record);
    return freesPod || ends.length > 0;
  }

  #add(record: HealingAction, truth: Truth): void {
    const isAutomatic = this.#world.cluster.server
      .peek(APPROVALS)
      .every(({ spec }) => spec.actionRef.uid !== record.metadata.uid);
    if ('resize' in record.spec.action) {
      const { uid } = record.metadata;
      const resize = { atS: this.#world.nowS, pod: record.spec.target.name, isAutomatic };
      if (!this.resizes.has(uid))
        this.resizes.set(uid, { ...resize, isHealthy: truth.ends.length === 0 });
      return;
    }
    this.actions.push({
      atS: this.#world.nowS,
      type: Object.keys(record.spec.action)[0] as Action['type'],
      isAutomatic,
      record,
      service: record.spec.workload.name,
      pod: record.spec.target.name,
      startS: this.#world.deployed(record.spec.workload.name).startS,
      status: this.#world.cluster.workload(record.spec.workload.name).status,
      ...truth,
    });
  }

  #truthOfPod({ spec }: HealingAction): Truth {
    const world = this.#world;
    const pod = world.cluster.pods.get(spec.target.uid);
    if (pod === undefined) return { ends: [], freesPod: false, growths: [] };
    const growths = world.growthsOf(pod);
    const cured = world.episode.events.flatMap((event, index) =>
      event.service === spec.workload.name && `${cureOf(event)}` in spec.action ? index : [],
    );
    const leaks = growths.filter(({ upTo }) => upTo === Infinity && !spec.raisedLimit);
    return {
      ends: [...cured, ...leaks.map(({ event }) => event)],
      growths: growths.map(({ event }) => event),
      memoryShare: world.memoryShare(pod, world.clock.wallMs()),
      freesPod:
        ((pod.process?.frozenMs ?? Infinity) < Infinity && !world.episode.isAboutTrial) ||
        world.cluster.nodes.isLost(pod.nodeName) ||
        world.condition('node', pod.nodeName) !== undefined,
    };
  }

  /** It ends each bad release that was deployed or still had pods, unless it returns to that one. */
  #truthOfRollback(service: string, before: Program): Truth {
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
    const { uid, namespace } = object.metadata;
    if (
      object.status.phase === 'AwaitingApproval' &&
      namespace === NAMESPACE &&
      !this.requests.has(uid)
    )
      this.requests.set(uid, { ...version, helps: this.#wouldHelp(version.object) });
  }
}
