// SPDX-License-Identifier: Apache-2.0
/** Sums up each of several clusters in one row. */
import { worstImpactFirst } from '../../base/domain/diagnosis/impact-level.ts';
import type { ClusterRow } from '../model/clusters.ts';
import type { OverviewView } from '../model/overview.ts';
import type { Missing, MissingReason, Rows } from '../model/parts.ts';
import { worstFirst } from './parts.ts';

const ROWS_SHOWN = 3;
/** With these, watched objects are those from before the connection was lost. */
const DISCONNECTED: readonly MissingReason[] = ['Unreachable', 'Unauthenticated'];

const shortened = <T>(all: Rows<T> | undefined): Rows<T> | null =>
  all === undefined
    ? null
    : {
        rows: all.rows.slice(0, ROWS_SHOWN),
        omitted: all.omitted + Math.max(0, all.rows.length - ROWS_SHOWN),
      };

/** The row of a cluster of which nothing is known. @param problem `null`: its first response is awaited */
export const unknownCluster = (context: string, problem: Missing | null): ClusterRow => ({
  context,
  scope: null,
  headline: { health: 'unknown', text: problem ? 'State unknown' : 'Waiting for a response' },
  problem,
  waiting: null,
  incidents: null,
  staleSinceMs: null,
});

/** The row of a cluster, from its own overview. */
export const clusterRow = (
  context: string,
  scope: string | null,
  { headline, missing, broken, waiting, totals }: OverviewView,
): ClusterRow => {
  const fatal = broken.missing ?? missing.find(({ reason }) => DISCONNECTED.includes(reason));
  if (fatal !== undefined) return { ...unknownCluster(context, fatal), scope };
  return {
    context,
    scope,
    headline,
    problem: missing[0] ?? waiting.missing ?? totals.missing ?? null,
    waiting: shortened(waiting.value),
    incidents: shortened(broken.value),
    staleSinceMs: null,
  };
};

/** A row that is no longer current. What was wrong is still shown, but health is not claimed. */
export const staleCluster = (row: ClusterRow, readMs: number): ClusterRow => ({
  ...row,
  headline: row.headline.health === 'ok' ? unknownCluster('', null).headline : row.headline,
  staleSinceMs: readMs,
});

const countOf = (all: Rows<unknown> | null): number => (all ? all.rows.length + all.omitted : 0);

const impactIn = ({ incidents }: ClusterRow) => incidents?.rows[0]?.impactLevel ?? 'None';

/** Among equally bad clusters, one that waits for a decision comes first, then one that cannot be read. */
export const worstClusterFirst = (a: ClusterRow, b: ClusterRow): number =>
  worstFirst(a.headline.health, b.headline.health) ||
  worstImpactFirst(impactIn(a), impactIn(b)) ||
  countOf(b.waiting) - countOf(a.waiting) ||
  countOf(b.incidents) - countOf(a.incidents) ||
  Number(b.incidents === null) - Number(a.incidents === null) ||
  a.context.localeCompare(b.context);
