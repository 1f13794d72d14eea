// SPDX-License-Identifier: Apache-2.0
/** Finds the logged changes that compete with a release, beyond those that the analysis has weighed. Pure. */
import {
  type ChangeKind,
  changeText,
  isOwnChange,
  type WorkloadChange,
} from '../../../../base/domain/change.ts';
import type { VerdictFacts } from './facts.ts';

/** An onset in metrics is the start of an export, so the change may seem to come after it. */
const NEAR_MS = { before: 90_000, after: 60_000 } as const;
const MAX_CHANGES = 3;
/** These decide whether a call arrives. */
const OF_CALLS: readonly ChangeKind[] = ['Service', 'NetworkPolicy'];

const ownKinds = ({ release, evidence }: VerdictFacts): readonly ChangeKind[] => {
  if (evidence?.deadlock !== undefined) return ['ConfigMap', 'Flag'];
  if (release?.failsDuringStartup) return [...OF_CALLS, 'Route'];
  if (release?.fault === 'readiness') return ['NetworkPolicy', 'Node'];
  return release?.fault === 'crashes' ? ['NetworkPolicy'] : [...OF_CALLS, 'Route'];
};

/** The analysis does not know a workload that has no pods. */
const isRemoval = ({ kind, operation, fields }: WorkloadChange): boolean =>
  kind === 'Replicas' ? fields[0]?.to === '0' : kind === 'Template' && operation === 'Deleted';

/** A new Service or route takes nothing away, and the weights that Argo Rollouts sets are part of the release. */
const mayHarm = (change: WorkloadChange): boolean =>
  !isOwnChange(change) &&
  change.manager !== 'rollouts-controller' &&
  (change.operation !== 'Created' || change.kind === 'NetworkPolicy');

/** Returns a clause for each. */
export const otherChanges = (facts: VerdictFacts): readonly string[] => {
  const { changes = { own: [], ofDependencies: [] }, sinceMs = Number.NaN } = facts;
  // The failing requests are then the reason to act, and they may have begun long after the first exit.
  const untilMs = facts.release?.failsDuringStartup ? facts.nowMs : sinceMs + NEAR_MS.after;
  const near = [
    ...changes.own.filter(({ kind }) => ownKinds(facts).includes(kind)),
    ...changes.ofDependencies.filter((each) => OF_CALLS.includes(each.kind) || isRemoval(each)),
  ].filter(
    ({ effectiveMs, lagMs = 0 }) =>
      effectiveMs !== null &&
      effectiveMs + lagMs >= sinceMs - NEAR_MS.before &&
      effectiveMs <= untilMs,
  );
  // A release during a stop often comes with a migration, and no previous pod has run since to compare with.
  const starts = changes.own.filter(
    ({ kind, fields, atMs }) =>
      kind === 'Replicas' && fields[0]?.from === '0' && atMs >= sinceMs - NEAR_MS.before,
  );
  return [...new Set([...starts, ...near.filter(mayHarm)].map(changeText))].slice(0, MAX_CHANGES);
};
