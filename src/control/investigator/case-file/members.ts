// SPDX-License-Identifier: Apache-2.0
/** Groups the pods of the namespace by workload, weighs each workload by how near it is to the fault, and picks the logs to read. */

import { selectorMatches } from '../../../base/domain/cluster/label-selector.ts';
import { forbidsLogQuotes } from '../../../base/domain/cluster/marks.ts';
import { WATCHED_KINDS } from '../../../base/domain/cluster/workload-kinds.ts';
import { JOBS } from '../../../base/domain/cluster/workloads/batch.ts';
import type { KubeObject } from '../../../kubernetes/client/resource.ts';
import { configMapsOf, configurationOf } from '../../../kubernetes/objects/configuration.ts';
import { controllerOf } from '../../../kubernetes/objects/pod-facts.ts';
import { podCondition } from '../../../kubernetes/objects/pod-trouble.ts';
import {
  at,
  countAt,
  listAt,
  marksOf,
  textAt,
  textsAt,
  timeAt,
} from '../../../kubernetes/objects/raw-json.ts';
import { type CaseObjects, keyOf, type Member, ofKind, workloadKey } from './facts.ts';

const WEIGHTS = { subject: 4, suspect: 3, linked: 2, other: 0.5 } as const;
const MAX = { members: 12, pods: 4, logs: 32 } as const;
/** What happened this long before the fault may still be its cause. */
export const LEAD_MS = 900_000;
const RELEASE = 'app.kubernetes.io/instance';
const KINDS: readonly string[] = WATCHED_KINDS.map(({ kind }) => kind);

export const isMarked = (raw: unknown): boolean => forbidsLogQuotes(marksOf(raw));

export const createdMsOf = (raw: unknown): number =>
  timeAt(raw, 'metadata', 'creationTimestamp') ?? 0;

export const statusesOf = (pod: unknown): readonly unknown[] =>
  ['containerStatuses', 'initContainerStatuses'].flatMap((field) => listAt(pod, 'status', field));

export const hasSucceeded = (status: unknown): boolean =>
  at(status, 'state', 'terminated', 'exitCode') === 0;

export const templateOf = ({ raw, pods }: Pick<Member, 'raw' | 'pods'>): unknown =>
  at(raw, 'spec', 'template') ?? at(raw, 'spec', 'jobTemplate', 'spec', 'template') ?? pods[0];

export const configMapsUsedBy = (member: Pick<Member, 'raw' | 'pods'>): readonly string[] =>
  configMapsOf([configurationOf({ spec: at(templateOf(member), 'spec') })]);

/** Returns the members that get items of their own. */
export const nearest = (members: readonly Member[]): readonly Member[] =>
  members.slice(0, MAX.members);

/** Makes the function that follows an object to the workload at the top of its owners, as `Kind/name`. */
export const ownerIn = (facts: CaseObjects): ((key: string) => string) => {
  const owners = new Map(
    ofKind(facts, 'Pod', 'ReplicaSet', JOBS.kind).flatMap((raw) => {
      const owner = controllerOf(raw);
      return owner ? [[keyOf(raw), workloadKey(owner)]] : [];
    }),
  );
  const up = (key: string): string => owners.get(key) ?? key;
  return (key) => up(up(key));
};

const endedRecently = (status: unknown, state: string, { sinceMs }: CaseObjects): boolean =>
  (timeAt(status, state, 'terminated', 'finishedAt') ?? 0) > sinceMs - LEAD_MS;

const isUnwell = (pod: KubeObject, facts: CaseObjects): boolean => {
  const phase = textAt(pod, 'status', 'phase');
  const hasEnded = (state: string): boolean =>
    statusesOf(pod).some((status) => endedRecently(status, state, facts));
  // A pod that has ended stays for days.
  if (phase === 'Succeeded' || phase === 'Failed') return phase === 'Failed' && hasEnded('state');
  return textAt(podCondition(pod, 'Ready'), 'status') !== 'True' || hasEnded('lastState');
};

export const podsSelectedBy = (service: KubeObject, facts: CaseObjects): readonly KubeObject[] => {
  const matchLabels = textsAt(service, 'spec', 'selector');
  return Object.keys(matchLabels).length === 0
    ? []
    : ofKind(facts, 'Pod').filter((pod) =>
        selectorMatches({ matchLabels }, textsAt(pod, 'metadata', 'labels')),
      );
};

/** The pods behind each Service that the settings of a workload name. */
const backendPodsOf = (own: Pick<Member, 'raw' | 'pods'>, facts: CaseObjects) => {
  const used = configMapsUsedBy(own);
  const maps = ofKind(facts, 'ConfigMap').filter(({ metadata }) => used.includes(metadata.name));
  const settings = JSON.stringify([at(templateOf(own), 'spec'), maps.map(({ data }) => data)]);
  const words = new Set(settings.split(/[^a-z\d-]+/));
  return new Set(
    ofKind(facts, 'Service')
      .filter(({ metadata }) => words.has(metadata.name))
      .flatMap((service) => podsSelectedBy(service, facts)),
  );
};

/** The workloads that the Incident names, by name or as `Kind/name`. */
const namedByIncident = ({ incident }: CaseObjects): ReadonlySet<string | undefined> => {
  const { diagnosis, investigation, problems = [], changes = [] } = incident?.status ?? {};
  return new Set([
    diagnosis?.cause?.name,
    ...(investigation?.dependencies ?? []).map(({ server }) => server),
    ...[...problems, ...changes, ...(investigation?.workers ?? [])].map(({ workload }) => workload),
  ]);
};

/** Lists every workload and every other owner of pods, the nearest first. The subject is there even if it is gone. */
export const membersOf = (facts: CaseObjects): readonly Member[] => {
  const ownerOf = ownerIn(facts);
  const raws = new Map(ofKind(facts, ...KINDS).map((raw) => [keyOf(raw), raw]));
  const named = facts.incident?.status?.diagnosis?.cause?.pod;
  const standsOut = (pod: KubeObject) =>
    Number(isUnwell(pod, facts) || pod.metadata.name === named);
  const podsByOwner = Map.groupBy(
    ofKind(facts, 'Pod').sort(
      (a, b) => standsOut(b) - standsOut(a) || createdMsOf(b) - createdMsOf(a),
    ),
    (pod) => ownerOf(keyOf(pod)),
  );
  const partsOf = (key: string) => {
    const [kind = '', name = ''] = key.split('/');
    const [raw, pods] = [raws.get(key), podsByOwner.get(key) ?? []];
    // The mark may be on an object that could not be read.
    const isUnknown = ['Pod', kind].some(
      (each) => ['Pod', 'ReplicaSet', ...KINDS].includes(each) && !facts.objects.has(each),
    );
    return { key, kind, name, raw, pods, isWithheld: isUnknown || [raw, ...pods].some(isMarked) };
  };
  const subject = partsOf(workloadKey(facts.workload));
  const [suspects, backends] = [namedByIncident(facts), backendPodsOf(subject, facts)];
  const release = textAt(subject.raw, 'metadata', 'labels', RELEASE);
  const weightOf = ({ key, name, raw, pods }: typeof subject): number => {
    if (key === subject.key) return WEIGHTS.subject;
    const lacksPods =
      countAt(raw, 0, 'status', 'readyReplicas') < countAt(raw, 0, 'spec', 'replicas');
    if (suspects.has(key) || suspects.has(name) || lacksPods || pods.some(standsOut))
      return WEIGHTS.suspect;
    const isLinked =
      (release !== '' && textAt(raw, 'metadata', 'labels', RELEASE) === release) ||
      pods.some((pod) => backends.has(pod) || createdMsOf(pod) > facts.sinceMs - LEAD_MS);
    return isLinked ? WEIGHTS.linked : WEIGHTS.other;
  };
  return [...new Set([subject.key, ...raws.keys().map(ownerOf), ...podsByOwner.keys()])]
    .map(partsOf)
    .map((each) => ({
      ...each,
      weight: weightOf(each),
      // A backend's log may repeat what the subject has sent.
      isWithheld: !facts.mayQuote || subject.isWithheld || each.isWithheld,
    }))
    .sort((a, b) => b.weight - a.weight || a.key.localeCompare(b.key));
};

/** The runs of a container whose logs say something about the fault. */
const runsOf = (status: unknown, facts: CaseObjects, isInit: boolean) => {
  const is = (state: string): boolean => at(status, 'state', state) !== undefined;
  if (is('terminated'))
    return hasSucceeded(status) && !endedRecently(status, 'state', facts)
      ? []
      : [{ previous: false, hasEnded: true, share: hasSucceeded(status) && isInit ? 0.2 : 1 }];
  const hasPrevious = is('running')
    ? endedRecently(status, 'lastState', facts)
    : at(status, 'lastState', 'terminated') !== undefined;
  return [
    ...(is('running') ? [{ previous: false, hasEnded: false, share: 1 }] : []),
    ...(hasPrevious ? [{ previous: true, hasEnded: true, share: 1 }] : []),
  ];
};

/** Picks the logs to read, and counts those left out. Many containers do not multiply a workload's share. */
export const logsToRead = (members: readonly Member[], facts: CaseObjects) => {
  const all = nearest(members).flatMap((member) => {
    const runs = member.pods.slice(0, MAX.pods).flatMap((pod, index) =>
      statusesOf(pod).flatMap((status) =>
        runsOf(status, facts, listAt(pod, 'status', 'initContainerStatuses').includes(status)).map(
          ({ share, ...run }) => ({
            ...run,
            member,
            pod: pod.metadata.name,
            container: textAt(status, 'name'),
            weight: share * member.weight * (isUnwell(pod, facts) ? 1.5 : 1),
            index,
          }),
        ),
      ),
    );
    return runs.map((run) => ({ ...run, weight: run.weight / Math.sqrt(runs.length) }));
  });
  const chosen = new Set(
    all.toSorted((a, b) => b.weight / (1 + b.index) - a.weight / (1 + a.index)).slice(0, MAX.logs),
  );
  const furtherPods = nearest(members).map(({ pods }) => Math.max(0, pods.length - MAX.pods));
  return {
    wanted: all.filter((each) => chosen.has(each)),
    leftOut: furtherPods.reduce((sum, count) => sum + count, all.length - chosen.size),
  };
};
