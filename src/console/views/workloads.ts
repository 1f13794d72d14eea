// SPDX-License-Identifier: Apache-2.0
/** Sorts objects and telemetry by workload, and lists each workload with its state. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { WorkloadRow } from '../model/overview.ts';
import type { WorkloadId } from '../model/parts.ts';
import type { WorkloadState } from '../model/workload-state.ts';
import { involvementsOf } from './involvement.ts';
import { type AnyIncident, isUnresolved } from './objects.ts';
import { hasTelemetry, isSeenByClients, type StateFacts, stateOf } from './workload-state.ts';

/** The objects that states are inferred from. */
export interface FleetFacts extends Pick<StateFacts, 'isCertain' | 'nowMs'> {
  readonly incidents: readonly AnyIncident[];
  readonly actions?: readonly HealingAction[];
  readonly holds: readonly ReplicaHold[];
  readonly invariants: readonly KubeObject[];
}

/** Returns whether a trigger watches a workload. */
export const isWatched = ({ triggers }: WatchedCoverage): boolean => triggers.total > 0;

/** Returns whether nothing would detect a failure for lack of data. */
export const lacksData = (coverage: WatchedCoverage): boolean =>
  !isSeenByClients(coverage) &&
  (!hasTelemetry(coverage) || (isWatched(coverage) && coverage.triggers.evaluated === 0));

/** Triggers still fire for about this long after a fix that has worked. */
const FADING_MS = 120_000;

/** Lists the Incidents with an action that has been verified for longer than symptoms take to fade. */
const overdueIn = ({ incidents, actions = [], nowMs }: FleetFacts): readonly AnyIncident[] => {
  const keys = new Set(
    actions
      .filter(({ status }) => status?.phase === 'Verifying')
      .filter(
        ({ status }) => nowMs - Date.parse(status?.verification?.startedAt ?? '') >= FADING_MS,
      )
      .map(({ metadata, spec }) => `${metadata.namespace}/${spec.incidentRef.name}`),
  );
  return incidents.filter(({ metadata }) => keys.has(`${metadata.namespace}/${metadata.name}`));
};

/** Returns a function that infers the state of a workload. */
export const statesFrom = (fleet: FleetFacts) => {
  const { incidents, holds, invariants, isCertain, nowMs } = fleet;
  const overdue = overdueIn(fleet);
  const involvements = involvementsOf(incidents);
  const holdsByUid = Map.groupBy(holds, ({ spec }) => spec.workload.uid);
  const verdicts = Map.groupBy(
    invariants.flatMap((each) =>
      listAt(each, 'status', 'workloads').map((row) => ({
        key: `${each.metadata.namespace}/${textAt(row, 'workload')}`,
        name: each.metadata.name,
        verdict: textAt(row, 'verdict'),
      })),
    ),
    ({ key }) => key,
  );
  return (
    { namespace, kind, name, uid }: WorkloadId & { readonly uid: string },
    coverage: WatchedCoverage | null,
  ): WorkloadState =>
    stateOf({
      coverage,
      involvements: involvements.get(uid) ?? [],
      unfixed: overdue.filter(({ status }) =>
        status?.problems?.some((each) => each.workloadUid === uid && each.state === 'Firing'),
      ),
      invariants: verdicts.get(`${namespace}/${kind}/${name}`) ?? [],
      actions: fleet.actions ?? [],
      holds: holdsByUid.get(uid) ?? [],
      isCertain,
      nowMs,
    });
};

const NO_SIGNAL = { state: 'Unknown', pods: 0, newestMs: null } as const;

/** Adds the unavailable workloads that the operator does not list, because they have no pod. */
export const withPodless = (
  rows: readonly WatchedCoverage[],
  { incidents }: Pick<FleetFacts, 'incidents'>,
): readonly WatchedCoverage[] => {
  const listed = new Set(rows.map(({ workload }) => workload.uid));
  const podless = incidents
    .filter((each) => isUnresolved(each) && each.status?.outage !== undefined)
    .map(({ metadata, spec }) => ({ ...spec.subject.workload, namespace: metadata.namespace }))
    .filter(({ uid }) => !listed.has(uid) && listed.add(uid));
  const signals = { traces: NO_SIGNAL, red: NO_SIGNAL, resources: NO_SIGNAL, logs: NO_SIGNAL };
  const triggers = { total: 0, evaluated: 0, findings: [] };
  return [...rows, ...podless.map((workload) => ({ workload, pods: 0, signals, triggers }))];
};

/** Describes a workload for a list. */
export const workloadRow = (
  coverage: WatchedCoverage,
  infer: ReturnType<typeof statesFrom>,
): WorkloadRow => {
  const { workload, pods, signals } = coverage;
  return {
    namespace: workload.namespace,
    kind: workload.kind,
    name: workload.name,
    ...infer(workload, coverage),
    pods,
    signals: {
      traces: signals.traces.state,
      red: signals.red.state,
      resources: signals.resources.state,
      logs: signals.logs.state,
    },
  };
};
