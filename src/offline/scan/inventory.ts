// SPDX-License-Identifier: Apache-2.0
/** Lists the objects into the operator's cache, and keeps beside it the times that the operator would have observed. */

import type { NodeFacts } from '../../base/domain/actions/healing.ts';
import { isHealable, WATCHED_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import type { ObjectName } from '../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ObjectEvent } from '../../control/healing/detect/availability/finding.ts';
import { eventOf } from '../../control/healing/detect/availability/lookups.ts';
import { DNS_LISTS } from '../../control/healing/detect/platform/dns.ts';
import { ClusterIndex } from '../../kubernetes/cache/cluster-index.ts';
import { LOGGED, WATCHED, type WatchedResource } from '../../kubernetes/cache/cluster-state.ts';
import { BUILT_IN, type ResourceType } from '../../kubernetes/client/resource.ts';
import { messageOf } from '../../kubernetes/objects/message.ts';
import { nodeFacts } from '../../kubernetes/objects/placement.ts';
import { PLATFORM_KINDS, SCAN_ONLY_KINDS } from '../../kubernetes/objects/platform/kinds.ts';
import {
  isTelling,
  type PlatformObject,
  platformObject,
} from '../../kubernetes/objects/platform/platform-object.ts';
import { type ObservedPod, observedPod } from '../../kubernetes/objects/pod-facts.ts';
import { podCondition } from '../../kubernetes/objects/pod-trouble.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { bulkOf, watchedForm } from '../../kubernetes/objects/trimmed.ts';
import { QuoteMarks } from './quote-marks.ts';
import type { Source } from './source.ts';
import { changedAtMs, deletedAtMs } from './timestamps.ts';

const EVENTS = { ...BUILT_IN.events, group: '' };
/** Beyond this many namespaces, one list of all Events is cheaper. */
const MAX_EVENT_LISTS = 20;

const AROUND_PODS: readonly ResourceType[] = [
  ...WATCHED_KINDS,
  ...WATCHED.filter(({ group, kind }) => !group.includes('.') && !isHealable(kind)).filter(
    ({ kind }) => kind !== 'Pod' && kind !== 'Namespace',
  ),
  // The role `view` does not cover them, and a scan reads other projects' kinds only where they are installed.
  ...LOGGED.filter(({ kind }) => kind !== 'IngressRoute').filter(
    // These are read with their status later.
    ({ kind }) => !PLATFORM_KINDS.some((each) => each.kind === kind),
  ),
];

export const SCANNED_PLATFORM_KINDS: readonly ResourceType[] = [
  ...PLATFORM_KINDS,
  ...SCAN_ONLY_KINDS,
];
/** The watches leave out their status. */
const WITH_STATUS = ['Service', 'Ingress', 'HTTPRoute'];
/** Each list has a deadline, which must not pass while it waits for its turn. */
const LISTS_AT_ONCE = 16;

/** All kinds that a scan knows by name. */
export const SCANNED: readonly ResourceType[] = [
  BUILT_IN.pods,
  ...AROUND_PODS,
  ...SCANNED_PLATFORM_KINDS,
  EVENTS,
  BUILT_IN.configMaps,
  { ...BUILT_IN.replicaSets, resource: 'controllerrevisions', kind: 'ControllerRevision' },
];

/** The last run of a container that has ended. */
interface Run {
  readonly exitCode: unknown;
  readonly message: string;
  /** Its log is that of `--previous`. */
  readonly isPrevious: boolean;
}

export const keyOf = ({ kind, namespace, name }: ObjectName): string =>
  `${kind}/${namespace}/${name}`;

export const nameIn = (reference: unknown, kind = textAt(reference, 'kind')): ObjectName => ({
  kind,
  namespace: textAt(reference, 'namespace'),
  name: textAt(reference, 'name'),
});

export class Inventory {
  readonly source: Source;
  readonly nowMs: UnixMs;
  readonly state: ClusterIndex;
  readonly quoteMarks: QuoteMarks;
  readonly namespaces = new Set<string>();
  readonly namespaceLabels = new Map<string, Readonly<Record<string, string>>>();
  readonly nodes: (NodeFacts & { readonly isLost: boolean })[] = [];
  readonly objects: PlatformObject[] = [];
  /** Objects that are neither pods nor workloads. */
  otherCount = 0;
  /** Read apart for a scan of another namespace than theirs. */
  dnsPods: ObservedPod[] | undefined;
  /** Why a resource could not be read. */
  readonly unseen = new Map<string, string>();
  /** By `keyOf`. Of a pod, only its deletion. */
  readonly changedMs = new Map<string, UnixMs>();
  /** By `keyOf`: the conditions of a workload that are False. */
  readonly failedConditions = new Map<string, readonly ObjectEvent[]>();
  /** The ReplicaSets whose pods are refused. */
  readonly refused: object[] = [];
  /** By the pod's uid and the container's name. */
  readonly runs = new Map<string, Run>();
  /** By the uid of their object, or by `keyOf` for a volume claim; newest first. */
  readonly events = new Map<string, (ObjectEvent & { readonly isWarning: boolean })[]>();

  constructor(source: Source, nowMs: UnixMs) {
    this.source = source;
    this.nowMs = nowMs;
    this.state = new ClusterIndex('', {
      nowMs: () => nowMs,
      watchedSince: (resource) => (this.unseen.has(resource) ? null : 0),
    });
    this.quoteMarks = new QuoteMarks(this.unseen);
  }

  /** Pods come first, so that the owner of each is known, and a change in between shows in the owner's timestamps. */
  async read(namespace: string | undefined): Promise<void> {
    const read = (type: ResourceType) => {
      const unread = WITH_STATUS.includes(type.kind) ? {} : watchedForm(type).unread;
      const place = type.namespaced ? { namespace, unread } : { unread: bulkOf(type) };
      return this.list({ type, ...place }, (raw) => this.add(type, raw));
    };
    await read(BUILT_IN.pods);
    // Without the Services, every backend would seem to be missing.
    const isRoute = ({ kind }: ResourceType) => kind === 'Ingress' || kind === 'HTTPRoute';
    await Promise.all(AROUND_PODS.filter((each) => !isRoute(each)).map(read));
    if (!this.unseen.has('services')) await Promise.all(AROUND_PODS.filter(isRoute).map(read));
  }

  /** Kinds without a namespace are read for one namespace too, because they may be the cause of its problems. */
  async readPlatform(namespace: string | undefined): Promise<void> {
    const { kinds = [], unread = [] } = (await this.source.customKinds?.()) ?? {};
    for (const [group, why] of unread) this.unseen.set(group, why);
    const others = kinds.filter(
      ({ group, kind }) => !SCANNED.some((each) => each.group === group && each.kind === kind),
    );
    const queue = [...SCANNED_PLATFORM_KINDS, ...others].values();
    const work = async (): Promise<void> => {
      for (const type of queue) {
        const query = { type, namespace: type.namespaced ? namespace : undefined };
        const why = await this.source.list(query, (raw) => this.#keep(type, raw));
        if (why !== null)
          this.unseen.set(
            SCANNED_PLATFORM_KINDS.includes(type)
              ? type.resource
              : `${type.resource}.${type.group}`,
            why,
          );
      }
    };
    await Promise.all(Array.from({ length: LISTS_AT_ONCE }, work));
    if (namespace && DNS_LISTS.every((each) => each.namespace !== namespace)) await this.#readDns();
    this.objects.sort((a, b) => (keyOf(a.ref) < keyOf(b.ref) ? -1 : 1));
  }

  async #readDns(): Promise<void> {
    const found: object[] = [];
    for (const place of DNS_LISTS) {
      const why = await this.source.list({ type: BUILT_IN.pods, ...place }, (raw) =>
        found.push(raw),
      );
      if (why !== null) this.unseen.set("the cluster's DNS", why);
      if (why !== null || found.length > 0) break;
    }
    this.dnsPods = found.flatMap((raw) => observedPod(raw) ?? []);
  }

  #keep(type: ResourceType, raw: object): void {
    const object = platformObject(type, raw);
    if (isTelling(object)) this.objects.push(object);
    if (type.group === '' && type.kind === 'Namespace') {
      this.namespaceLabels.set(object.ref.name, textsAt(raw, 'metadata', 'labels'));
      this.quoteMarks.addNamespace(raw);
    }
    if (type.kind !== 'Pod' && !WATCHED_KINDS.some(({ kind }) => kind === type.kind))
      this.otherCount += 1;
  }

  isUnread(kind: string): boolean {
    return SCANNED.some((each) => each.kind === kind && this.unseen.has(each.resource));
  }

  /** @param wanted by namespace, the uids of the objects whose Events are needed */
  async readEvents(wanted: ReadonlyMap<string, ReadonlySet<string>>): Promise<void> {
    const take = (raw: object): void => {
      const about = nameIn(at(raw, 'involvedObject'));
      const isClaim = about.kind === 'PersistentVolumeClaim';
      const key = isClaim ? keyOf(about) : textAt(raw, 'involvedObject', 'uid');
      if (!isClaim && !wanted.get(textAt(raw, 'metadata', 'namespace'))?.has(key)) return;
      const known = this.events.getOrInsert(key, []);
      known.push({ ...eventOf(raw), isWarning: at(raw, 'type') === 'Warning' });
    };
    const namespaces = wanted.size > MAX_EVENT_LISTS ? [undefined] : [...wanted.keys()];
    await Promise.all(
      namespaces.map((namespace) =>
        this.list({ type: EVENTS, namespace, unread: bulkOf(EVENTS) }, take),
      ),
    );
    for (const each of this.events.values()) each.sort((a, b) => b.lastMs - a.lastMs);
  }

  async list(...[query, take]: Parameters<Source['list']>): Promise<void> {
    const why = await this.source.list(query, take);
    if (why !== null) this.unseen.set(query.type.resource, why);
  }

  /** Reads whole objects, of which the cache keeps too little. */
  async whole(resource: string, place: Omit<Parameters<Source['list']>[0], 'type'>) {
    const type = SCANNED.find((each) => each.resource === resource);
    const found: object[] = [];
    if (type) await this.list({ ...place, type }, (raw) => found.push(raw));
    return found;
  }

  add(type: ResourceType, raw: object): void {
    const id = nameIn(at(raw, 'metadata'), type.kind);
    const { namespace, name, kind } = id;
    const object = watchedForm(type).trim(raw);
    this.state.apply({ resource: type.resource as WatchedResource, namespace, name, object });
    this.#keep(type, raw);
    if (type.namespaced) this.namespaces.add(namespace);
    const changedMs = kind === 'Pod' ? deletedAtMs(raw) : changedAtMs(raw);
    if (changedMs > 0) this.changedMs.set(keyOf(id), changedMs);
    if (kind === 'ReplicaSet' && at(podCondition(raw, 'ReplicaFailure'), 'status') === 'True')
      this.refused.push(raw);
    if (kind === 'Pod') this.#addRuns(raw);
    else if (kind === 'Node') {
      const isLost = /False|Unknown/.test(textAt(podCondition(raw, 'Ready'), 'status'));
      this.nodes.push({ ...nodeFacts(raw), isLost });
    } else {
      const failed = listAt(raw, 'status', 'conditions').filter(
        (each) => at(each, 'status') === 'False',
      );
      if (failed.length > 0) this.failedConditions.set(keyOf(id), failed.map(eventOf));
    }
  }

  #addRuns(pod: object): void {
    const lists = ['containerStatuses', 'initContainerStatuses'];
    for (const status of lists.flatMap((list) => listAt(pod, 'status', list))) {
      const present = at(status, 'state', 'terminated');
      const end = present ?? at(status, 'lastState', 'terminated');
      if (end === undefined) continue;
      this.runs.set(`${textAt(pod, 'metadata', 'uid')}/${textAt(status, 'name')}`, {
        exitCode: at(end, 'exitCode'),
        message: messageOf(end),
        isPrevious: present === undefined,
      });
    }
  }
}
