// SPDX-License-Identifier: Apache-2.0
/** Finds what else could explain a fault of a release's pods: other faults, and changes that their verdict does not clear. */

import { hasOrdinals } from '../../../base/domain/cluster/workload-kinds.ts';
import type { FaultFacts } from '../../../base/domain/diagnosis/changes/facts.ts';
import { AFTER_MS, BEFORE_MS } from '../../../base/domain/diagnosis/changes/timing.ts';
import { WARM_UP } from '../../../base/domain/evidence/warm-up.ts';
import type { CountedStep } from '../../requests/read-ledger.ts';
import type { Loss } from '../../workloads/pod-history.ts';
import {
  type Finding,
  isCause,
  isEstablished,
  LONG_STANDING_MS,
  natureOf,
  SIGNIFICANT_PART,
  TIMEOUT_MS,
} from '../finding.ts';
import { mayHaveCaused } from '../logged-changes.ts';
import { type Comparison, servesWell } from './comparison.ts';
import type { Neighbor, ReleaseFacts, WorkloadState } from './facts.ts';

/** Load has risen if it is `times` the earlier load and `deviations` above it. Callers try up to `attempts` times. */
const JUMP = { times: 1.5, deviations: 3.5, attempts: 3 } as const;
/** Steps of 5 s over which a load is measured. */
const LOAD_STEPS = { before: 12, now: 6 } as const;

/** A release under suspicion. */
export interface SuspectedRelease {
  readonly facts: ReleaseFacts;
  readonly comparison: Comparison;
  readonly neighbors: readonly Neighbor[];
  /** Of all workloads. */
  readonly findings: readonly Finding[];
}

/** Another explanation, as a clause. A `change` may have been deployed with the release, and a `fault` cannot. */
interface Alternative {
  readonly kind: 'change' | 'fault';
  readonly text: string;
  /** Of an edit to a ConfigMap of the workload itself. */
  readonly configMap?: string | undefined;
}

type Check = (suspected: SuspectedRelease) => readonly Alternative[];

const otherChange = (text: string): Alternative => ({ kind: 'change', text });
const otherFault = (text: string): Alternative => ({ kind: 'fault', text });

const faultOf = ({ fromMs, toMs }: Comparison): FaultFacts => ({
  onsetMs: fromMs,
  untilMs: toMs + AFTER_MS.steps,
  isOnsetExact: true,
});

/** Probes show a failure later than the API server shows a deletion. */
const lossesNear = ({ history }: WorkloadState, { fromMs, toMs }: Comparison): readonly Loss[] =>
  history.losses.filter(
    ({ atMs, how }) =>
      atMs >= fromMs - BEFORE_MS.exact &&
      atMs <= toMs + (how === 'Removed' ? AFTER_MS.steps : AFTER_MS.reported),
  );

/** A dependency's failure can explain any fault. Its delay explains only a delay of similar size, or a timeout. */
const canExplain = ({ fault, toMs, slowMs = 0 }: Comparison, finding: Finding): boolean => {
  const { family, excessMs, onsetMs } = finding;
  if (onsetMs > toMs + AFTER_MS.reported) return false;
  if (excessMs !== undefined)
    return excessMs >= (fault === 'latency' ? SIGNIFICANT_PART * slowMs : TIMEOUT_MS);
  const isSlow = family === 'slow' && fault === 'latency';
  return (
    isSlow || family === 'failing' || ['failure', 'state', 'release'].includes(natureOf(finding))
  );
};

/** Pods keep the ConfigMaps that they read at their start, so an edit since the previous pods started is new too. */
const ownSettings: Check = ({ facts: { settings, history, rollout }, comparison }) => {
  const startedMs = history.arrivals.get(rollout.former)?.lastStartedMs ?? Infinity;
  return settings
    .filter((each) => {
      const isUnread =
        each.lagMs !== undefined && each.atMs > startedMs && each.atMs <= comparison.toMs;
      const pods = isUnread ? 'OnlyFailingHaveIt' : undefined;
      return mayHaveCaused(faultOf(comparison), each, { role: 'cause', pods });
    })
    .map(({ text, configMap }) => ({ ...otherChange(text), configMap }));
};

/** The new pods may all be on nodes that are bad for every pod. */
const ownNodes: Check = ({ facts, comparison, neighbors, findings }) => {
  const { containers, rollout, history, workload } = facts;
  const nodes = new Set(
    containers
      .filter(({ templateHash }) => templateHash === rollout.template)
      .flatMap(({ ref }) => history.nodeOf(ref.pod.uid) ?? []),
  );
  const [node] = nodes;
  if (node === undefined || nodes.size > 1) return [];
  const local = neighbors.filter((each) => each.workload.namespace === workload.namespace);
  const isLost = [facts, ...local].some((each) =>
    lossesNear(each, comparison).some(
      ({ how, nodeName }) => how === 'NodeLost' && nodeName === node,
    ),
  );
  if (isLost) return [otherFault(`its node ${node} was lost`)];
  const nodesOf = ({ history: own }: WorkloadState, uids: readonly string[]) =>
    new Set(uids.flatMap((uid) => own.nodeOf(uid) ?? []));
  const servingOn = (state: WorkloadState) =>
    nodesOf(
      state,
      state.containers.filter(({ podReady }) => podReady).map(({ ref }) => ref.pod.uid),
    );
  // Where everything runs on one node, every fault is on it.
  if ([facts, ...local].every((each) => [...servingOn(each)].every((name) => name === node)))
    return [];
  const affected = local.find((other) => {
    const own = findings
      .filter((each) => each.at.workload?.uid === other.workload.uid && isEstablished(each))
      .filter((each) => (isCause(each) || each.isCounted) && canExplain(comparison, each));
    const [faulty, serving] = [
      nodesOf(
        other,
        own.flatMap(({ podUids }) => podUids),
      ),
      servingOn(other),
    ];
    // A caller may fail because of the release, but then on all its nodes.
    const isOwn =
      !other.isCaller && own.some(({ family }) => family === 'ownErrors' || family === 'selfTime');
    return (
      faulty.size === 1 && faulty.has(node) && serving.has(node) && (serving.size > 1 || isOwn)
    );
  });
  return affected === undefined
    ? []
    : [otherFault(`${affected.workload.name} also has a fault on its node ${node}`)];
};

/** The strategy `Recreate` removes pods too. */
const ofLoss = ({ how, nodeName }: Loss, owner: string): Alternative =>
  ({
    NodeLost: otherFault(`node ${nodeName} was lost with a pod of ${owner}`),
    Removed: otherChange(`a pod of ${owner} was evicted or deleted`),
    NotReady: otherFault(`a pod of ${owner} stopped being Ready`),
  })[how];

/** A rollout that stops its pods first does so before any pod shows that there is a new template. */
export const stoppedByRollout = ({
  facts,
  comparison,
}: Pick<SuspectedRelease, 'facts' | 'comparison'>): readonly Loss[] => {
  const { history, rollout } = facts;
  if (history.recoveredMs < rollout.sinceMs || !showsInRequests(comparison)) return [];
  return lossesNear(facts, comparison).filter(
    ({ how, template }) => how === 'Removed' && template !== rollout.template,
  );
};

const showsInRequests = ({ fault }: Comparison): boolean =>
  fault === 'errors' || fault === 'latency';

/** The same release has run before, and was rolled back. */
const wasRolledBackBefore = ({ how, template, atMs }: Loss, { rollout }: ReleaseFacts): boolean =>
  how === 'Removed' && template === rollout.template && atMs < rollout.sinceMs;

/** Fewer pods get more load each. Unready pods do not count, because the release may be the reason. */
const ownCapacity: Check = ({ facts, comparison }) =>
  !showsInRequests(comparison)
    ? []
    : [
        ...lossesNear(facts, comparison)
          .filter(
            (loss) =>
              loss.how !== 'NotReady' && !stoppedByRollout({ facts, comparison }).includes(loss),
          )
          .filter((loss) => !wasRolledBackBefore(loss, facts))
          .map((loss) => ofLoss(loss, facts.workload.name)),
        ...facts.containers
          .filter(({ podTrouble }) => podTrouble?.state === 'Unschedulable')
          .map(({ ref }) => otherChange(`its pod ${ref.pod.name} is waiting for a node`)),
      ];

const sumOf = (steps: readonly CountedStep[], field: 'requests' | 'samples'): number =>
  steps.reduce((sum, each) => sum + each[field], 0);

/** Callers retry what fails, so failed requests count only where the workload is slow too, as in an overload. */
const load: Check = ({ facts, comparison: { fault, kind, share, slowMs } }) => {
  if (fault === 'readiness' || (fault === 'crashes' && kind === 'fromStart')) return [];
  const steps = facts.load();
  if (steps.length < LOAD_STEPS.before + LOAD_STEPS.now) return [];
  const [before, now] = [steps.slice(0, LOAD_STEPS.before), steps.slice(-LOAD_STEPS.now)];
  const times = sumOf(now, 'requests') / now.length / (sumOf(before, 'requests') / before.length);
  const deviation = Math.sqrt(1 / sumOf(before, 'samples') + 1 / sumOf(now, 'samples'));
  const counted =
    fault === 'errors' ? Math.max(1 - share, slowMs === undefined ? 0 : 1 / JUMP.attempts) : 1;
  const rise = times * counted;
  const hasJumped = rise >= JUMP.times && Math.log(rise) >= JUMP.deviations * deviation;
  return hasJumped
    ? [otherFault(`it gets ${Number(times.toPrecision(2))} times as many requests`)]
    : [];
};

/** The neighbour's new pods began to take requests, or were taking over more of them, when the fault began. */
const wasReleased = (
  { rollout, history, containers }: Neighbor,
  comparison: Comparison,
): boolean => {
  const arrival = history.arrivals.get(rollout?.template ?? '');
  if (rollout === null || arrival === undefined) return false;
  const firstMs = Math.max(rollout.sinceMs, arrival.firstReadyMs);
  const isRolling = containers.some(
    ({ templateHash, podReady }) => podReady && templateHash !== rollout.template,
  );
  const lastMs = isRolling ? Infinity : Math.max(firstMs, arrival.lastStartedMs);
  const release = { kind: 'Rollout', atMs: firstMs, lagMs: lastMs - firstMs } as const;
  return mayHaveCaused(faultOf(comparison), release, { role: 'other' });
};

/** A workload that has long been down, or never ran, does not count. */
const wasDown = ({ containers, history }: Neighbor, { fromMs, toMs }: Comparison): boolean =>
  (containers.every(({ podReady }) => !podReady) || history.recoveredMs > fromMs) &&
  history.losses.some(
    ({ atMs }) => atMs > fromMs - LONG_STANDING_MS && atMs <= toMs + AFTER_MS.reported,
  );

/**
 * Whether a neighbor lost its pods only after the first crash of a StatefulSet that has no Ready pod. Unless the
 * StatefulSet is known to call it, that is the outage of a client.
 */
const followedOutage = (other: Neighbor, { facts, comparison }: SuspectedRelease): boolean =>
  other.isCalled !== true &&
  comparison.fault === 'crashes' &&
  hasOrdinals(facts.workload.kind) &&
  facts.containers.every(({ podReady }) => !podReady) &&
  other.history.losses.every(
    ({ atMs }) => atMs >= comparison.fromMs || atMs <= comparison.fromMs - LONG_STANDING_MS,
  );

/** A caller cannot fail because of pods that do not serve yet. An onset in metrics is the start of an export. */
const cameFirst = (
  { onsetMs }: Finding,
  { facts, comparison: { fromMs, toMs } }: SuspectedRelease,
): boolean =>
  onsetMs >= fromMs - BEFORE_MS.exact &&
  onsetMs + (toMs - fromMs) <=
    (facts.history.arrivals.get(facts.rollout.template)?.firstReadyMs ?? 0);

/**
 * Without traces, any workload of the namespace may be a dependency, or a caller that fails because of the release. So
 * only these count: API server facts, its own evidence, a fault that preceded the new pods, and its release unless that
 * serves well. It can keep other pods from running only by being down.
 */
const ofDependency = (other: Neighbor, suspected: SuspectedRelease): readonly Alternative[] => {
  const { facts, comparison, findings } = suspected;
  const { workload, settings } = other;
  const isKnown = other.isCalled === true;
  const name = isKnown ? `its dependency ${workload.name}` : workload.name;
  if (wasDown(other, comparison) && !followedOutage(other, suspected))
    return [otherFault(`${name} had no Ready pod`)];
  if (!isKnown && (comparison.fault === 'crashes' || comparison.fault === 'readiness')) return [];
  // The released workload's findings about its own calls are the fault to be explained, not an alternative.
  const faults = findings
    .filter((each) => each.at.workload?.uid === workload.uid && isEstablished(each))
    .filter(
      (each) =>
        each.call?.caller.workload?.uid !== facts.workload.uid && canExplain(comparison, each),
    );
  const isSuspect = isKnown || faults.length > 0;
  // An ingress does not count by pod, so nothing shows whether the previous pods failed too during the rollout.
  const isAnyFaultEnough = isKnown || facts.isCountedByIngress;
  const isReleased = wasReleased(other, comparison) && (isSuspect || !servesWell(other));
  return [
    ...lossesNear(other, comparison)
      .filter(({ how }) => isKnown || how !== 'Removed')
      .map((loss) => ofLoss(loss, name)),
    ...(isReleased ? [otherChange(`${name} was released at the same time`)] : []),
    ...settings
      .filter((each) => isSuspect && mayHaveCaused(faultOf(comparison), each, { role: 'callee' }))
      .map(({ text }) => otherChange(`at ${name}, ${text}`)),
    ...(faults.some((each) => isAnyFaultEnough || isCause(each) || cameFirst(each, suspected))
      ? [otherFault(`${name} has a fault too`)]
      : []),
  ];
};

/** For a workload in another namespace, only the name is revealed. */
const dependencies: Check = (suspected) =>
  suspected.neighbors
    .filter(({ isCalled }) => isCalled !== false)
    .flatMap((other) => {
      const { name, namespace } = other.workload;
      const [first] = ofDependency(other, suspected);
      if (first === undefined || namespace === suspected.facts.workload.namespace)
        return first ?? [];
      return otherFault(
        `its dependency ${name} in namespace ${namespace} has changed or has a fault`,
      );
    });

/** Finds a database or an API outside the cluster that also fails for another caller. */
const outside: Check = ({ facts: { workload }, comparison, findings }) => {
  const ofCalls = findings.filter(
    (each) =>
      each.call?.callee.workload === null &&
      each.namespace === workload.namespace &&
      canExplain(comparison, each),
  );
  const { true: own = [], false: others = [] } = Object.groupBy(ofCalls, ({ call }) =>
    String(call?.caller.workload?.uid === workload.uid),
  );
  return others
    .filter((each) => own.some(({ call }) => call?.callee === each.call?.callee))
    .map(({ call }) => otherFault(`${call?.callee.name} fails ${call?.caller.name} too`));
};

/**
 * A rollback of a release that has not served keeps the pods that fail. If they failed first, the release may be their
 * fix. If they began minutes after its pods did, nothing links the two.
 */
const failingPreviousPods: Check = ({ facts, comparison, findings }) => {
  const { history, rollout, containers, workload } = facts;
  if (history.arrivals.has(rollout.template) || !containers.some(({ podReady }) => podReady))
    return [];
  const onsets = findings
    .filter(
      ({ at, family, isFading }) =>
        at.workload?.uid === workload.uid && family === 'failing' && isFading !== true,
    )
    .map(({ onsetMs }) => onsetMs);
  if (onsets.some((ms) => ms < rollout.sinceMs - AFTER_MS.steps))
    return [otherFault('requests to the previous pods were already failing before this release')];
  return onsets.length > 0 && Math.min(...onsets) > comparison.toMs + BEFORE_MS.exact
    ? [otherChange('requests to the previous pods began to fail only well after this release')]
    : [];
};

/** Calls that no new pod can have received may fail because of the caller's own release. */
const releasedCallers: Check = ({ facts, comparison, neighbors, findings }) => {
  const { history, rollout, containers, workload, nowMs } = facts;
  if (history.arrivals.has(rollout.template) || !containers.some(({ podReady }) => podReady))
    return [];
  const callers = findings
    .filter(({ call }) => call?.callee.workload?.uid === workload.uid)
    .map(({ call }) => call?.caller.workload?.uid);
  return neighbors
    .filter((each) => each.workload.namespace === workload.namespace)
    .filter((each) => callers.includes(each.workload.uid))
    .filter((each) => wasReleased(each, { ...comparison, toMs: nowMs }))
    .map((each) => otherChange(`its caller ${each.workload.name} was released at the same time`));
};

/** Causes that affect only the new pods. */
const NEW_POD_CHECKS: readonly Check[] = [ownSettings, ownNodes];
/** Causes that also affect the previous pods, whose health therefore rules them out. */
const ALL_POD_CHECKS: readonly Check[] = [
  ownCapacity,
  load,
  dependencies,
  outside,
  failingPreviousPods,
  releasedCallers,
];

/** Lists the changes that explain the fault as well as the release does. */
export const alternativesTo = (suspected: SuspectedRelease): readonly Alternative[] => {
  const { kind, fault } = suspected.comparison;
  // A cold pod can be slow under a load that a warm one handles.
  const ofLoad = fault === 'latency' ? [load] : [];
  const checks = [...NEW_POD_CHECKS, ...(kind === 'sideBySide' ? ofLoad : ALL_POD_CHECKS)];
  // Slow new pods may at first only be cold, so the fault may also have begun at any time until they were warm.
  const { facts, comparison } = suspected;
  const warmMs =
    (facts.history.arrivals.get(facts.rollout.template)?.firstReadyMs ?? 0) + WARM_UP.ms;
  const cases =
    fault === 'latency' && warmMs > comparison.toMs
      ? [suspected, { ...suspected, comparison: { ...comparison, toMs: warmMs } }]
      : [suspected];
  const all = checks.flatMap((check) => cases.flatMap((each) => check(each)));
  return [...new Map(all.map((each) => [each.text, each])).values()];
};
