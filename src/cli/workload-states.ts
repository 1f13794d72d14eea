// SPDX-License-Identifier: Apache-2.0
/** The state of each selected workload, for `status`. */

import { EXHAUSTION } from '../base/domain/evidence/exhaustion.ts';
import type { UnixMs } from '../base/domain/runtime/clock.ts';
import type { WatchedCoverage } from '../base/domain/telemetry/coverage.ts';
import type { WorkloadId } from '../console/model/parts.ts';
import type { StateName, WorkloadState } from '../console/model/workload-state.ts';
import { isUnresolved, PARSERS } from '../console/views/objects.ts';
import { worstStateFirst } from '../console/views/workload-state.ts';
import { isWatched, statesFrom } from '../console/views/workloads.ts';
import { isFailure } from '../control/incidents/text/facts.ts';
import { spanText } from '../control/incidents/text/time.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import { countAt, listAt, textAt } from '../kubernetes/objects/raw-json.ts';
import type { Cluster, Reading } from './cluster.ts';
import { KINDS } from './kinds.ts';
import { askOneReplica, type PodReply } from './operator-pages.ts';
import type { Page } from './page.ts';

const MAX_WORKLOADS = 5_000;

interface States {
  /** Worst first. */
  readonly workloads: readonly (WorkloadId & WorkloadState)[];
  /** Why some workloads are not listed; empty: all are. */
  readonly workloadsMissing: string;
}

interface Known {
  readonly scope: { readonly namespace?: string };
  readonly incidents: Reading;
  readonly actions?: Reading;
  /** Namespace of the operator, and the holder of its Lease; empty: there is none, or that is not known. */
  readonly place: string;
  readonly leader: string;
  /** The shards without a leader. */
  readonly leaderless?: readonly string[];
  readonly nowMs: UnixMs;
}

/** Reads the rest of what states are inferred from. Without the operator, it lists the workloads that objects name. */
export const readStates = async (cluster: Cluster, known: Known): Promise<States> => {
  const { scope, place, leader, nowMs } = known;
  const query = {
    path: `/telemetry/coverage?limit=${MAX_WORKLOADS}`,
    leader: leader.split('_')[0] ?? '',
  };
  const noLeader: PodReply = { problem: 'no leader is known' };
  const [holdList, invariants, { page, problem = '', grant }] = await Promise.all([
    cluster.list({ type: KINDS.holds, ...scope }),
    cluster.list({ type: KINDS.invariants, ...scope }),
    leader === '' ? noLeader : askOneReplica(cluster, place, query, known.leaderless),
  ]);
  const incidents = known.incidents.items.flatMap((each) => PARSERS.incidents(each));
  const holds = holdList.items.flatMap((each) => PARSERS.holds(each));
  const isCertain =
    [known.incidents, holdList, invariants].every(({ missing }) => missing === '') &&
    incidents.length + holds.length === known.incidents.items.length + holdList.items.length;
  const actions = known.actions?.items.flatMap((each) => PARSERS.actions(each)) ?? [];
  const infer = statesFrom({
    incidents,
    actions,
    holds,
    invariants: invariants.items,
    isCertain,
    nowMs,
  });
  const covered = (listAt(page, 'workloads') as readonly WatchedCoverage[]).filter(
    ({ workload }) => (scope.namespace ?? workload.namespace) === workload.namespace,
  );
  const byUid = new Map(covered.map((each) => [each.workload.uid, each]));
  const selected = [
    ...covered.filter(isWatched).map(({ workload }) => workload),
    ...holds.map(({ metadata, spec }) => ({ ...spec.workload, namespace: metadata.namespace })),
    ...incidents
      .filter((each) => isFailure(each) && isUnresolved(each) && !('objectRef' in each.spec))
      .map(({ metadata, spec }) => ({ ...spec.subject.workload, namespace: metadata.namespace })),
  ];
  const workloads = [...new Map(selected.map((each) => [each.uid, each])).values()]
    .map(({ namespace, kind, name, uid }) => ({
      namespace,
      kind,
      name,
      ...infer({ namespace, kind, name, uid }, byUid.get(uid) ?? null),
    }))
    .sort(
      (a, b) =>
        worstStateFirst(a.state, b.state) ||
        a.namespace.localeCompare(b.namespace) ||
        a.name.localeCompare(b.name),
    );
  const isCut = countAt(page, 0, 'omitted') > 0;
  const why = isCut
    ? `it lists at most ${MAX_WORKLOADS}`
    : [problem, grant].filter(Boolean).join(': ');
  return { workloads, workloadsMissing: why };
};

const STYLES: Readonly<Record<StateName, string>> = {
  Failing: 'bad',
  Degraded: 'warn',
  Recovering: 'warn',
  AtRisk: 'warn',
  Unknown: 'faint',
  Healthy: 'good',
};

/** Prints the number of workloads in each state, and a row for each that is not Healthy; with `isWide`, for all. */
export const printStates = (
  page: Page,
  { workloads, workloadsMissing }: States,
  isWide: boolean,
): void => {
  if (workloads.length === 0 && workloadsMissing === '') return;
  const counts = [...Map.groupBy(workloads, ({ state }) => state)].map(
    ([state, own]) => `${own.length} ${state}`,
  );
  const shown = workloads.filter(({ state }) => isWide || state !== 'Healthy');
  page.line();
  page.line({ strong: 'Workloads' }, counts.length === 0 ? '' : `: ${counts.join(', ')}`);
  if (shown.length > 0)
    page.table(
      ['NAMESPACE', 'WORKLOAD', 'STATE', 'EXPECTED', 'REASON'],
      shown.map(({ namespace, name, state, reason, worsens, failsRequests }) => [
        namespace,
        name,
        { [STYLES[state]]: state },
        worsens === null ? '-' : `${worsens.what} in ${spanText(1_000 * worsens.inSeconds)}`,
        failsRequests ? `${reason}: requests are failing` : reason,
      ]),
    );
  if (workloadsMissing !== '')
    page.beside(0, [], {
      faint: `Cannot get all workloads from the operator: ${workloadsMissing}`,
    });
};

/** Says where to read about the leaks that have no Incident yet. Of several, it names the first. */
export const printEarlyLeaks = (
  page: Page,
  { workloads }: States,
  open: readonly KubeObject[],
  program: string,
): void => {
  const reported = new Set(
    open.map(
      (each) => `${each.metadata.namespace}/${textAt(each, 'spec', 'subject', 'workload', 'name')}`,
    ),
  );
  const early = workloads.find(
    ({ namespace, name, worsens }) =>
      worsens?.what === EXHAUSTION.get('MemoryLeak')?.what && !reported.has(`${namespace}/${name}`),
  );
  if (early === undefined) return;
  const { kind, name, namespace } = early;
  page.line({
    faint: `To see why a leak has no Incident yet: ${program} why ${kind.toLowerCase()}/${name} -n ${namespace}`,
  });
};
