// SPDX-License-Identifier: Apache-2.0
/** Gathers what is known about the last release of a workload, and about the workloads around it. */

import type { ContainerFacts, WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { type Party, workloadBehind } from '../../../base/domain/diagnosis/fault.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { EARLY_ALARM } from '../../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { PodDirectory } from '../../core/pod-directory.ts';
import type { Use } from '../../core/stores.ts';
import type { Totals } from '../../requests/caller-counts.ts';
import { RequestLedger } from '../../requests/ledger.ts';
import type { CountedStep } from '../../requests/read-ledger.ts';
import type { RolloutRequests } from '../../requests/traffic/rollout-requests.ts';
import { TrafficStore } from '../../requests/traffic/traffic-store.ts';
import type { Change } from '../../signals/changes.ts';
import type { SignalStore } from '../../signals/signal-store.ts';
import { PodHistory } from '../../workloads/pod-history.ts';
import type { Rollout } from '../../workloads/templates.ts';
import { WorkloadStore } from '../../workloads/workload-store.ts';
import { fromLog } from '../logged-changes.ts';
import { reachedFrom } from '../reachable.ts';

/** Their pods end by design, and nothing calls them. */
const BATCH_KINDS = ['Job', 'CronJob'];

export interface WorkloadState {
  readonly workload: WorkloadRef;
  /** Excludes pods that are being deleted. */
  readonly containers: readonly ContainerFacts[];
  readonly history: Omit<PodHistory, 'apply'>;
  readonly rollout: Rollout | null;
  /** The requests around that rollout; `null` if they were not seen. */
  readonly requests: ReturnType<RolloutRequests['of']>;
  /** Changes of its flags and ConfigMaps. */
  readonly settings: readonly Change[];
}

/** Another workload of the namespace. */
export interface Neighbor extends WorkloadState {
  /** `unknown`: no traces show what the released workload calls. */
  readonly isCalled: boolean | 'unknown';
  /** It is known to call the released workload. */
  readonly isCaller: boolean;
}

/** A release, and everything that is needed to decide whether it caused a fault. */
export interface ReleaseFacts extends WorkloadState {
  readonly nowMs: UnixMs;
  readonly rollout: Rollout;
  /** The `rolloutRegression` trigger has found a fault that grows inside each new pod. */
  readonly buildsUp: boolean;
  /** An alarm on failed requests fires only because a release is new. */
  readonly hasEarlyAlarm: boolean;
  /** Its requests are known only as equal shares of what an ingress controller counted. */
  readonly isCountedByIngress: boolean;
  readonly isTraced: boolean;
  /** These are read only for the few releases that are suspects. */
  load(): readonly CountedStep[];
  /** The calls in a time range, and their failures that count for no pod; `undefined`: no caller has reported. */
  uncounted(fromMs: UnixMs, toMs: UnixMs): Totals | undefined;
  neighbors(): readonly Neighbor[];
}

interface Sources {
  readonly flows: SignalStore;
  readonly use: Use;
  readonly calls: ReadonlyMap<Party, ReadonlySet<Party>>;
  readonly firing: readonly Evidence[];
}

const stateOf = (workload: WorkloadRef, { use, flows }: Sources): WorkloadState => {
  const party = flows.parties.ofWorkload(workload);
  const rollout = use(WorkloadStore).rolloutOf(workload.uid);
  return {
    workload,
    containers: use(PodDirectory)
      .podsOf(workload)
      .flatMap((uid) => use(PodDirectory).containersOf(uid))
      .filter(({ podLeaving }) => podLeaving !== true),
    history: use(WorkloadStore).historyOf(workload.uid) ?? new PodHistory(),
    rollout,
    requests: (rollout && use(TrafficStore).aroundRolloutOf(workload.uid)?.of(rollout)) ?? null,
    settings: [
      ...(party ? flows.changes.of(party) : []),
      ...use(WorkloadStore).editsOf(workload.uid).map(fromLog),
    ].filter(({ kind }) => kind === 'Configuration'),
  };
};

const neighborsOf = (workload: WorkloadRef, sources: Sources): readonly Neighbor[] => {
  const { flows, use, calls } = sources;
  const party = flows.parties.ofWorkload(workload);
  const reach = (from: Party | undefined): readonly Party[] =>
    from === undefined ? [] : [...reachedFrom(from, (each) => calls.get(each))];
  const callees = reach(party).flatMap((each) => workloadBehind(each) ?? []);
  // A callee that has lost all its pods is no longer listed in its namespace.
  const all = [...use(WorkloadStore).inNamespace(workload.namespace), ...callees];
  return [...new Map(all.map((each) => [each.uid, each])).values()]
    .filter(({ uid, kind }) => uid !== workload.uid && !BATCH_KINDS.includes(kind))
    .map((other) => {
      const isCaller = reach(flows.parties.ofWorkload(other)).some((each) => each === party);
      const isKnown = callees.some(({ uid }) => uid === other.uid);
      const isCalled = isKnown || (party?.isTraced === true || isCaller ? false : 'unknown');
      return { ...stateOf(other, sources), isCalled, isCaller };
    });
};

/** Without an alarm of its own, those of its namespace count: a caller may have been released with it. */
const hasEarlyAlarm = (workload: WorkloadRef, firing: readonly Evidence[]): boolean => {
  const inNamespace = firing.filter(
    ({ subject, measures }) =>
      subject.workload?.namespace === workload.namespace && 'errorShare' in measures,
  );
  const own = inNamespace.filter(({ subject }) => subject.workload?.uid === workload.uid);
  const alarms = own.length > 0 ? own : inNamespace;
  return alarms.some(({ measures }) => EARLY_ALARM in measures);
};

/** Returns `null` if the workload has had no rollout, or has returned to an earlier template, which is a fix. */
export const releaseFactsOf = (
  workload: WorkloadRef,
  sources: Sources,
  nowMs: UnixMs,
): ReleaseFacts | null => {
  const { use, firing } = sources;
  const rollout = use(WorkloadStore).rolloutOf(workload.uid);
  if (rollout === null || rollout.isReturn) return null;
  return {
    ...stateOf(workload, sources),
    rollout,
    nowMs,
    buildsUp: firing.some(
      ({ subject, measures }) =>
        subject.workload?.uid === workload.uid && measures['buildsUp'] === 1,
    ),
    hasEarlyAlarm: hasEarlyAlarm(workload, firing),
    isTraced: sources.flows.parties.ofWorkload(workload)?.isTraced === true,
    isCountedByIngress: use(PodDirectory)
      .podsOf(workload)
      .some((uid) => use(RequestLedger).find(uid)?.sources.get('requests')?.metric(nowMs)?.isShare),
    load: () => use(RequestLedger).counts(workload.uid, nowMs),
    uncounted: (fromMs, toMs) =>
      use(RequestLedger).callers.find(workload.uid)?.uncounted(fromMs, toMs),
    neighbors: () => neighborsOf(workload, sources),
  };
};
