// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../api/healing-action.ts';
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import { counted } from '../../base/domain/text/format.ts';
import { isFailure } from '../../control/incidents/text/facts.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import type { ApprovalRow } from '../model/approvals.ts';
import type { OverviewView, WorkloadRow } from '../model/overview.ts';
import type { Badge, IncidentRow, Missing, Part, Rows, ViewBase } from '../model/parts.ts';
import { faultRows, listedIncident, selectedRows } from './incident-list.ts';
import { byUrgency, incidentRow, newestFirst } from './incident-row.ts';
import { type AnyIncident, isUnresolved } from './objects.ts';
import { firstRows, mapPart } from './parts.ts';
import { problemOf } from './policy-state.ts';
import { isSeenByClients, worstStateFirst } from './workload-state.ts';
import {
  type FleetFacts,
  isWatched,
  lacksData,
  statesFrom,
  withPodless,
  workloadRow,
} from './workloads.ts';

const LIMITS = {
  waiting: 20,
  broken: 50,
  healed: 10,
  unhealthy: 10,
  unobserved: 20,
  workloads: 100,
} as const;

/** What the overview is made of. */
export interface OverviewFacts extends ViewBase, Pick<OverviewView, 'pause' | 'otherPauses'> {
  readonly incidents: Part<readonly AnyIncident[]>;
  readonly actionsOf: (incident: AnyIncident) => readonly HealingAction[];
  readonly waiting: Part<readonly ApprovalRow[]>;
  readonly coverage: Part<Rows<WatchedCoverage> & { readonly gap?: Missing }>;
  readonly policies: readonly KubeObject[];
  readonly fleet: FleetFacts;
  readonly reading: Reading;
  readonly search: string;
  readonly sort?: string | undefined;
  /** Installs the Collector that sends the metrics of every container. */
  readonly collectorCommand: string;
}

type Ranked = Part<readonly { readonly coverage: WatchedCoverage; readonly row: WorkloadRow }[]>;

const isUnhealthy = ({ state }: WorkloadRow): boolean => state !== 'Healthy' && state !== 'Unknown';

const headlineOf = (
  facts: OverviewFacts,
  broken: readonly IncidentRow[],
  ranked: Ranked,
): Badge => {
  const { waiting, pause, fleet } = facts;
  const requests = waiting.value?.length ?? 0;
  const news = [
    broken.length > 0 && counted(broken.length, 'open Incident'),
    requests > 0 && `${counted(requests, 'request')} waiting for approval`,
    pause.value?.by.length && 'Homeostat is paused',
  ].filter(Boolean);
  const isCritical = broken.some(({ state }) => state.health === 'critical');
  if (news.length > 0)
    return { health: isCritical ? 'critical' : 'warning', text: news.join(', ') };
  if (
    !fleet.isCertain ||
    facts.coverage.value?.gap ||
    waiting.missing ||
    ranked.value === undefined
  )
    return { health: 'unknown', text: 'The state is unknown, because data is missing' };
  const unhealthy = ranked.value.filter(({ row }) => isUnhealthy(row)).length;
  if (unhealthy > 0)
    return {
      health: 'warning',
      text: `No open Incidents, but ${counted(unhealthy, 'workload')} to check`,
    };
  const watched = ranked.value.filter(({ coverage }) => isWatched(coverage));
  const unknown = watched.filter(
    ({ coverage, row }) => row.state === 'Unknown' && !isSeenByClients(coverage),
  ).length;
  const all = counted(watched.length, 'watched workload');
  if (watched.length === 0) return { health: 'unknown', text: 'No trigger watches a workload' };
  return unknown > 0
    ? {
        health: 'unknown',
        text: `No open Incidents, but the state of ${unknown} of ${all} is unknown`,
      }
    : { health: 'ok', text: `No open Incidents in ${all}` };
};

const totalsOf = (rows: readonly WorkloadRow[]) => {
  const totals = {
    Failing: 0,
    Degraded: 0,
    Recovering: 0,
    AtRisk: 0,
    Unknown: 0,
    Healthy: 0,
    pods: 0,
  };
  for (const { state, pods } of rows) {
    totals[state] += 1;
    totals.pods += pods;
  }
  return totals;
};

/** Worst first. Among equals, those that a policy watches matter more. */
const rankWorkloads = ({ coverage, fleet }: OverviewFacts): Ranked => {
  const infer = statesFrom(fleet);
  return mapPart(coverage, ({ rows }) =>
    withPodless(rows, fleet)
      .map((each) => ({ coverage: each, row: workloadRow(each, infer) }))
      .sort(
        (a, b) =>
          worstStateFirst(a.row.state, b.row.state) ||
          Number(isWatched(b.coverage)) - Number(isWatched(a.coverage)) ||
          a.row.namespace.localeCompare(b.row.namespace) ||
          a.row.name.localeCompare(b.row.name),
      ),
  );
};

/** Builds the first screen. */
export const overviewView = (facts: OverviewFacts): OverviewView => {
  const { nowMs, missing, pause, otherPauses, incidents, waiting, policies } = facts;
  const where = (isOpen: boolean) =>
    mapPart(incidents, (all) =>
      all.filter((each) => isFailure(each) && isUnresolved(each) === isOpen),
    );
  const broken = mapPart(where(true), (all) =>
    all.map((each) => incidentRow(each, facts.actionsOf(each), facts.reading)),
  );
  const ranked = rankWorkloads(facts);
  const rows = mapPart(ranked, (all) => all.map(({ row }) => row));
  // Pods that do not run send nothing, and a collector would not change that.
  const down = new Set(
    incidents.value
      ?.filter((each) => isUnresolved(each) && each.status?.outage?.ready === 0)
      .map(({ metadata, status }) => `${metadata.namespace}/${status?.outage?.workload}`),
  );
  const search = facts.search.trim().toLowerCase();
  return {
    nowMs,
    missing,
    headline: headlineOf(facts, broken.value ?? [], ranked),
    pause,
    otherPauses,
    waiting: mapPart(waiting, (all) => firstRows(all, LIMITS.waiting)),
    broken: mapPart(broken, (all) => firstRows(all.sort(byUrgency), LIMITS.broken)),
    faults: mapPart(where(true), (all) =>
      firstRows(selectedRows(faultRows(all, facts), facts), LIMITS.broken),
    ),
    healed: mapPart(where(false), (all) =>
      firstRows(all.map((each) => listedIncident(each, facts)).sort(newestFirst), LIMITS.healed),
    ),
    unhealthy: mapPart(rows, (all) => firstRows(all.filter(isUnhealthy), LIMITS.unhealthy)),
    unobserved: mapPart(ranked, (all) => {
      const blind = all
        .filter(
          ({ coverage, row }) => lacksData(coverage) && !down.has(`${row.namespace}/${row.name}`),
        )
        .map(({ row }) => row);
      return { ...firstRows(blind, LIMITS.unobserved), command: facts.collectorCommand };
    }),
    workloads: mapPart(rows, (all) =>
      firstRows(
        all.filter(({ namespace, name }) => `${namespace}/${name}`.includes(search)),
        LIMITS.workloads,
      ),
    ),
    totals: mapPart(rows, totalsOf),
    policyProblems: policies
      .map((policy) => ({
        namespace: policy.metadata.namespace ?? null,
        name: policy.metadata.name,
        problem: problemOf(policy),
      }))
      .filter(({ problem }) => problem !== '')
      .slice(0, LIMITS.waiting),
  };
};
