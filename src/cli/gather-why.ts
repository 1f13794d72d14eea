// SPDX-License-Identifier: Apache-2.0
/** Reads everything that may say who did something to a workload, with the rights of whoever asks. */

import { selectorText } from '../base/domain/cluster/label-selector.ts';
import type { KubernetesEvent } from '../base/domain/cluster/told-event.ts';
import { isHealable, workloadKind } from '../base/domain/cluster/workload-kinds.ts';
import { JOBS } from '../base/domain/cluster/workloads/batch.ts';
import type { WhyFacts } from '../console/timeline/activity.ts';
import { holders } from '../console/views/policy-state.ts';
import { BUILT_IN, type KubeObject, type ResourceType } from '../kubernetes/client/resource.ts';
import { parseReleaseVerdict, parseReplicaHold } from '../kubernetes/objects/parse-kinds.ts';
import { controllerOf } from '../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../kubernetes/objects/raw-json.ts';
import { selectorAt } from '../kubernetes/objects/selecting-facts.ts';
import { TELLING_EVENTS, toldEvent } from '../kubernetes/objects/told-event.ts';
import type { Cluster } from './cluster.ts';
import { KINDS } from './kinds.ts';
import type { FoundWorkload } from './only-watched.ts';
import type { OperatorReply } from './operator-pages.ts';

type Lists = Pick<Cluster, 'list' | 'namespace'>;

interface WhyOptions {
  /** Namespace of the operator, whose pause applies everywhere. */
  readonly operator: string;
  readonly nowMs: number;
  /** Queries the operator's history of Events. */
  readonly history: (path: string) => Promise<OperatorReply>;
}

/** The facts, and what could not be read, each as a sentence. */
export interface Gathered {
  readonly facts: WhyFacts;
  readonly missing: readonly string[];
}

/** Events as a replica of the operator remembers them; anything else is left out. */
const remembered = (page: unknown): readonly KubernetesEvent[] =>
  listAt(page, 'events').filter(
    (event): event is KubernetesEvent =>
      textAt(event, 'id') !== '' &&
      ['firstMs', 'lastMs', 'count'].every((field) => typeof at(event, field) === 'number') &&
      ['namespace', 'kind', 'name', 'by', 'reason', 'message'].every(
        (field) => typeof at(event, field) === 'string',
      ),
  );

/** Each Event once, as who has heard of it last knows it. */
const united = (events: readonly KubernetesEvent[]): readonly KubernetesEvent[] => {
  const newest = new Map<string, KubernetesEvent>();
  for (const event of events) {
    const known = newest.get(event.id);
    if (known === undefined || known.lastMs < event.lastMs) newest.set(event.id, event);
  }
  return [...newest.values()];
};

/** How pods of a workload are called, also when they are long gone. */
const podNames = (type: ResourceType, name: string): RegExp => {
  const random = '[bcdfghjklmnpqrstvwxz2456789]';
  const escaped = name.replaceAll('.', '\\.');
  const ends: Readonly<Record<string, string>> = {
    Deployment: `${random}{1,10}-${random}{5}`,
    Rollout: `${random}{1,10}-${random}{5}`,
    StatefulSet: '\\d+',
    DaemonSet: `${random}{5}`,
  };
  return new RegExp(`^${escaped}-${ends[type.kind] ?? `(?:\\d+|(?:\\d+-)?${random}{5})`}$`);
};

/** An Incident is about a workload, or names it as a victim. */
const concerns = (incident: KubeObject, { metadata }: KubeObject): boolean =>
  textAt(incident, 'spec', 'subject', 'workload', 'name') === metadata.name ||
  listAt(incident, 'status', 'diagnosis', 'chain').some(
    (each) => textAt(each, 'workloadUid') === metadata.uid,
  );

/** Who holds Homeostat back here, or everywhere. Whoever may not read a namespace reads it in the Incidents. */
const pausesOf = async (cluster: Lists, operator: string): Promise<readonly string[]> => {
  const found = await Promise.all(
    [cluster.namespace, operator].map(async (name) => {
      const fieldSelector = `metadata.name=${name}`;
      const { items } = await cluster.list({ type: BUILT_IN.namespaces, fieldSelector });
      return items.flatMap((object) => holders({ type: BUILT_IN.namespaces, object }));
    }),
  );
  return [...new Set(found.flat())];
};

const jobsOf = async (
  { type, object }: FoundWorkload,
  read: (type: ResourceType) => Promise<readonly KubeObject[]>,
) => {
  if (type.group !== JOBS.group) return undefined;
  return type.kind === JOBS.kind
    ? [object]
    : (await read(JOBS)).filter((each) => controllerOf(each)?.uid === object.metadata.uid);
};

/** Reads the facts. */
export const gatherWhy = async (
  cluster: Lists,
  { type, object: workload }: FoundWorkload,
  { operator, nowMs, history: readHistory }: WhyOptions,
): Promise<Gathered> => {
  const { namespace } = cluster;
  const { name, uid } = workload.metadata;
  const missing: string[] = [];
  const read = async (listed: ResourceType, query: object = {}): Promise<readonly KubeObject[]> => {
    const reading = await cluster.list({ type: listed, namespace, ...query });
    if (reading.missing !== '') missing.push(`${listed.resource}: ${reading.missing}`);
    return reading.items;
  };
  const labelSelector = selectorText(selectorAt(workload, 'selector'));
  const [replicaSets, pods, autoscalers, scaled, vertical, actions, incidents, events] =
    await Promise.all([
      workloadKind(type.kind)?.revisions === 'replicasets'
        ? read(BUILT_IN.replicaSets, { labelSelector })
        : [],
      read(BUILT_IN.pods, { labelSelector }),
      read(KINDS.autoscalers),
      read(KINDS.scaledObjects),
      read(KINDS.verticalAutoscalers),
      read(KINDS.actions),
      read(KINDS.incidents).then((all) => all.filter((each) => concerns(each, workload))),
      read(KINDS.events, { fieldSelector: TELLING_EVENTS }),
    ]);
  const aims = (field: string, kindByDefault: string) => (scaler: KubeObject) =>
    textAt(scaler, 'spec', field, 'name') === name &&
    (textAt(scaler, 'spec', field, 'kind') || kindByDefault) === type.kind;
  const ownScalers = {
    autoscalers: autoscalers.filter(aims('scaleTargetRef', '')),
    scaledObjects: scaled.filter(aims('scaleTargetRef', 'Deployment')),
    verticalAutoscalers: vertical.filter(aims('targetRef', '')),
  };
  const names = [
    name,
    ...Object.values(ownScalers)
      .flat()
      .map(({ metadata }) => metadata.name),
  ];
  const path = `/history?limit=5000&namespace=${namespace}&names=${names.slice(0, 32).join(',')}`;
  const history = await readHistory(path);
  if (history.problem !== '') {
    missing.push(
      `the operator's Event history: ${history.problem}. Without the operator, Events older than an hour and leaks that have no Incident yet are not shown`,
    );
  }
  const pod = podNames(type, name);
  const isAbout = (event: KubernetesEvent): boolean => {
    if (event.kind === 'Pod') return pod.test(event.name);
    const isWorkload = event.name === name && event.kind === type.kind;
    return isWorkload || (names.includes(event.name) && !isHealable(event.kind));
  };
  const isOwn = ({ metadata }: KubeObject): boolean =>
    metadata.ownerReferences?.some((owner) => owner.uid === uid) === true;
  const ownSets = replicaSets.filter(isOwn);
  const jobs = await jobsOf({ type, object: workload }, read);
  const owners = new Set([
    uid,
    ...[...ownSets, ...(jobs ?? [])].map(({ metadata }) => metadata.uid),
  ]);
  const facts: WhyFacts = {
    holds: (await read(KINDS.holds, { fieldSelector: `spec.workload.name=${name}` }))
      .flatMap((raw) => parseReplicaHold(raw) ?? [])
      .filter(({ spec }) => spec.workload.uid === uid),
    releases: (await read(KINDS.verdicts, { fieldSelector: `spec.workload.name=${name}` }))
      .flatMap((raw) => parseReleaseVerdict(raw) ?? [])
      .flatMap(({ spec, status }) => (spec.workload.uid === uid ? (status.releases ?? []) : [])),
    pauses: await pausesOf(cluster, operator),
    nowMs,
    workload,
    kind: type.kind,
    replicaSets: ownSets,
    jobs,
    ...ownScalers,
    incidents,
    pods: pods.filter(({ metadata }) => metadata.ownerReferences?.some((o) => owners.has(o.uid))),
    actions: actions.filter(
      (record) =>
        textAt(record, 'spec', 'workload', 'name') === name &&
        textAt(record, 'spec', 'workload', 'kind') === type.kind,
    ),
    events: united([
      ...events.map(toldEvent).filter((event) => event !== null),
      ...history.pages.flatMap(remembered),
    ]).filter(isAbout),
  };
  return { facts, missing };
};
