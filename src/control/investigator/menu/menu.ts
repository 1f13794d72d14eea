// SPDX-License-Identifier: Apache-2.0
/**
 * The menu: the fixes among which a model may choose. It follows from API objects alone, so whoever makes a case file
 * and the operator get the same one. An entry promises nothing: the remedies and the guards still decide.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import { actionOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import { stepsInUse } from '../../../api/step-mode.ts';
import { isTrialRestart, isUndo, traitsOf } from '../../../base/domain/actions/action-traits.ts';
import type { PodFacts, WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { isOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import { hashName } from '../../../base/domain/runtime/hash-name.ts';
import { actionIdOf } from '../../../kubernetes/objects/healing-action.ts';
import { revisionIn } from '../../../kubernetes/objects/revision.ts';
import { isLiving } from '../../gather/population.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';

export interface MenuWorkload {
  readonly workload: WorkloadFacts;
  readonly pods: readonly PodFacts[];
}

/** The objects of one namespace. */
export interface MenuFacts {
  readonly incident: Incident | undefined;
  readonly workloads: readonly MenuWorkload[];
  readonly actions: readonly HealingAction[];
  /** The policy of the Incident. If it cannot be read, every fix is taken to have a step. */
  readonly policy?: Pick<HealingPolicy, 'spec'> | undefined;
}

/** A fix with its target. */
export type MenuFix = { readonly workload: WorkloadRef } & (
  | { readonly type: 'undo' | 'restart-workload' }
  | { readonly type: 'restart-pod'; readonly podUid: string }
  | {
      readonly type: 'raise-limit';
      readonly container: string;
      readonly resource: 'memory' | 'cpu';
    }
);

export interface MenuEntry {
  readonly id: string;
  /** What it does, in one line. */
  readonly text: string;
  /** Missing for `person` and `nothing`, as is `version`. */
  readonly fix?: MenuFix;
  /** Changes when the target is deployed again or replaced. */
  readonly version?: string;
}

const WITHOUT_FIX: readonly MenuEntry[] = [
  { id: 'person', text: 'Manual intervention is needed: no other entry ends the fault.' },
  { id: 'nothing', text: 'Nothing is needed: this is no fault, or it ends by itself.' },
];

const MAX = { workloads: 8, pods: 3, containers: 2 } as const;
/** A rollout this long before the fault may still be its cause. */
const RECENT_MS = 3_600_000;
const RELEASE_LABEL = 'app.kubernetes.io/instance';

/** Whether a policy step's action carries out a type of fix. */
export const CARRIES_OUT: Readonly<Record<MenuFix['type'], (action: string) => boolean>> = {
  undo: isUndo,
  'restart-pod': isTrialRestart,
  'restart-workload': isTrialRestart,
  'raise-limit': (action) =>
    traitsOf(action).role === 'Trial' && traitsOf(action).effect === 'LimitRaised',
};

/** Unlike the generation, this does not change with the number of replicas. */
const revisionOf = ({ annotations, update, generation, argo }: WorkloadFacts): string =>
  String(argo?.current ?? revisionIn(annotations) ?? (update.revision || generation));

/** The actions that have ended in this occurrence of the fault. */
const endedIn = (incident: Incident, actions: readonly HealingAction[]): readonly HealingAction[] =>
  actions.filter(
    (each) =>
      each.spec.incidentRef.name === incident.metadata.name &&
      Date.parse(each.status?.finishedAt ?? '') >= occurredAtMs(incident),
  );

const hasChanged = (incident: Incident, { workload, pods }: MenuWorkload): boolean =>
  (incident.status?.changes ?? []).some((row) => row.time && row.workload === workload.ref.name) ||
  ((revisionIn(workload.annotations) ?? workload.generation) > 1 &&
    pods.some(({ createdAtMs }) => createdAtMs > occurredAtMs(incident) - RECENT_MS));

/** Lower is nearer to the fault; -1: the workload has no part in it. */
const distanceOf = (incident: Incident, own: WorkloadFacts | undefined, each: MenuWorkload) => {
  const { ref, labels, readyReplicas, desiredReplicas } = each.workload;
  const { diagnosis, investigation } = incident.status ?? {};
  const suspects = [diagnosis?.cause, ...(diagnosis?.others ?? []), ...(diagnosis?.chain ?? [])];
  const backends = [
    ...(investigation?.dependencies ?? []).map(({ server }) => server),
    ...(investigation?.workers ?? []).map(({ workload }) => workload),
  ];
  return [
    ref.uid === incident.spec.subject.workload.uid,
    suspects.some((suspect) => suspect?.workloadUid === ref.uid),
    backends.includes(`${ref.kind}/${ref.name}`),
    hasChanged(incident, each) || readyReplicas < desiredReplicas,
    labels[RELEASE_LABEL] !== undefined && labels[RELEASE_LABEL] === own?.labels[RELEASE_LABEL],
  ].indexOf(true);
};

const restartsOf = (incident: Incident, { workload, pods }: MenuWorkload): readonly MenuEntry[] => {
  const named = [incident.status?.diagnosis?.cause?.pod, incident.status?.current?.pod.name];
  const standsOut = ({ name, ready }: PodFacts): number => Number(!ready || named.includes(name));
  return pods
    .toSorted((a, b) => standsOut(b) - standsOut(a) || a.name.localeCompare(b.name))
    .slice(0, MAX.pods)
    .map(({ name, uid }) => ({
      id: `restart:pod/${name}`,
      text: `Replace this ${pods.length > 1 ? 'one' : 'only'} pod of ${workload.ref.name}.`,
      fix: { type: 'restart-pod', workload: workload.ref, podUid: uid },
      version: uid,
    }));
};

const entriesOf = (incident: Incident, each: MenuWorkload): readonly MenuEntry[] => {
  const { workload, pods } = each;
  const { ref } = workload;
  const entry = (fix: MenuFix, text: string, ...rest: readonly string[]): MenuEntry => ({
    id: `${fix.type}:${[ref.kind.toLowerCase(), ref.name, ...rest].join('/')}`,
    text,
    fix,
    version: revisionOf(workload),
  });
  const undo = entry(
    { type: 'undo', workload: ref },
    'Undo the last deploy or edit of this workload, or of the objects that it uses.',
  );
  const restartAll = entry(
    { type: 'restart-workload', workload: ref },
    'Replace one pod, and the others if that helps.',
  );
  const [newest] = pods.toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  const limits = (newest?.containers ?? [])
    .slice(0, MAX.containers)
    .flatMap(({ name: container, memoryLimitBytes, cpuLimitCores }) =>
      (['memory', 'cpu'] as const)
        .filter((resource) => (resource === 'cpu' ? cpuLimitCores : memoryLimitBytes))
        .map((resource) =>
          entry(
            { type: 'raise-limit', workload: ref, container, resource },
            `Raise this ${resource} limit.`,
            container,
            resource,
          ),
        ),
    );
  return [
    ...(hasChanged(incident, each) ? [undo] : []),
    ...(pods.length > 1 ? [restartAll] : []),
    ...restartsOf(incident, each),
    ...limits,
  ];
};

/** Returns whether a HealingAction does what a fix would do. Replacing all pods includes replacing one. */
export const doesTheSame = (record: HealingAction, fix: MenuFix): boolean => {
  const { workload, target, together = [], raisedLimit } = record.spec;
  const action = actionIdOf(record);
  if (
    ![workload, ...together.map((each) => each.workload)].some(
      ({ uid }) => uid === fix.workload.uid,
    )
  )
    return false;
  if (fix.type === 'restart-pod')
    return traitsOf(action).effect === 'Replaced' && target.uid === fix.podUid;
  if (!CARRIES_OUT[fix.type](action)) return false;
  if (fix.type === 'restart-workload') return record.spec.trial?.suspicion !== 'OneReplica';
  return (
    fix.type !== 'raise-limit' ||
    (target.container === fix.container && raisedLimit?.type.toLowerCase() === fix.resource)
  );
};

/** Lists the fixes, those nearest to the fault first, and then `person` and `nothing`. */
export const menuOf = ({
  incident,
  workloads,
  actions,
  policy,
}: MenuFacts): readonly MenuEntry[] => {
  // An Incident without `since` is about a leak, whose fixes are timed by its forecast.
  if (!incident?.spec.since || incident.status?.state === 'Resolved') return WITHOUT_FIX;
  const { uid } = incident.spec.subject.workload;
  const own = workloads.find(({ workload }) => workload.ref.uid === uid)?.workload;
  const steps = policy && stepsInUse(policy).filter(({ triggers }) => !triggers);
  const tried = endedIn(incident, actions).filter(
    ({ status }) => status?.actedAt || status?.phase === 'Rejected',
  );
  const isPossible = ({ fix }: MenuEntry): boolean =>
    fix !== undefined &&
    steps?.some((step) => CARRIES_OUT[fix.type](actionOf(step).type)) !== false &&
    !tried.some((record) => doesTheSame(record, fix));
  const fixes = workloads
    .filter(({ workload }) => !isOnlyWatched(workload.ref))
    .map(({ workload, pods }) => ({ workload, pods: pods.filter(isLiving) }))
    .map((each) => ({ ...each, distance: distanceOf(incident, own, each) }))
    .filter(({ distance }) => distance >= 0)
    .sort(
      (a, b) => a.distance - b.distance || a.workload.ref.name.localeCompare(b.workload.ref.name),
    )
    .slice(0, MAX.workloads)
    .flatMap((each) => entriesOf(incident, each))
    .filter(isPossible);
  return [...fixes, ...WITHOUT_FIX];
};

/**
 * A digest of what makes a whole case file stale: another occurrence of the fault, a deploy of its workload, or a fix
 * that has ended. A deploy of another workload makes only the entries of that one stale, through their `version`.
 */
export const basisOf = ({ incident, workloads, actions }: MenuFacts): string => {
  if (incident === undefined) return 'no-incident';
  const own = workloads.find(
    ({ workload }) => workload.ref.uid === incident.spec.subject.workload.uid,
  );
  const tried = endedIn(incident, actions).flatMap(({ metadata, status }) =>
    status?.actedAt ? metadata.name : [],
  );
  const revision = own && !isOnlyWatched(own.workload.ref) ? revisionOf(own.workload) : '';
  return hashName('case', [
    incident.metadata.uid,
    occurredAtMs(incident),
    revision,
    ...tried.sort(),
  ]);
};
