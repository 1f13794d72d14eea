// SPDX-License-Identifier: Apache-2.0
/** Answers "what changed before this?" for one fault, from the change log. No I/O. */

import type { Incident, IncidentStatus } from '../../../../api/incident.ts';
import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { Dependent } from '../../../../base/domain/actions/revert.ts';
import { isPlainRestart } from '../../../../base/domain/diagnosis/change.ts';
import { competes } from '../../../../base/domain/diagnosis/changes/call-fit.ts';
import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { touches } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import {
  AFTER_MS,
  BEFORE_MS,
  cameWith,
  isAfterOnset,
  isJustBefore,
} from '../../../../base/domain/diagnosis/changes/timing.ts';
import {
  suspectsAmong,
  verdictsOn,
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import {
  DEPLOY_MS,
  deploysIn,
  isSameDeployer,
  type ServingHistory,
} from '../../../../base/domain/diagnosis/deploy.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import { candidatesOf, type LoggedState } from './candidates.ts';
import { type Conclusion, conclusionOf } from './conclusion.ts';
import type { Deployed } from './deploy.ts';
import type { Observed } from './fault.ts';
import { hasBackend, type Involved } from './involved.ts';
import { type ChangeLead, unloggedLead } from './leads.ts';
import {
  isNewConfigMap,
  listed,
  recentRows,
  secretRows,
  suspectRowOf,
  unloggedReleaseRow,
} from './rows.ts';
import { secretsToCheck } from './secrets.ts';

export interface Weighing {
  readonly fault: FaultFacts;
  /** The name of what the analysis has found as the cause. */
  readonly place: string | undefined;
  readonly weighed: readonly WeighedChange[];
  readonly suspects: readonly WeighedChange[];
  readonly conclusion: Conclusion;
  /** The analysis blames a rollout that only restarted the pods, and a backend may be at fault instead. */
  readonly isOnlyRestarted?: boolean;
  readonly deployed?: Deployed;
  /** The workloads that undoing the suspects would break. */
  readonly dependents?: readonly Dependent[];
  readonly leads: readonly ChangeLead[];
  readonly rows: readonly IncidentChange[];
  /** The kinds of changes that may be missing. */
  readonly unknown: readonly string[];
}

/** Of two suspect deploys, the first is cleared if it has served, and the fault came with the second. */
const verdictsWith = (
  candidates: ReturnType<typeof candidatesOf>,
  fault: FaultFacts,
  history: ServingHistory | undefined,
): readonly WeighedChange[] => {
  const weighed = verdictsOn(candidates, fault);
  const later = suspectsAmong(weighed, fault).filter((each) => cameWith(each.change, fault));
  const hasServed = ({ change, verdict }: WeighedChange): boolean =>
    (verdict === 'Likely' || verdict === 'Possible') &&
    later.some(
      (each) => isSameDeployer(each.change, change) && history?.hasServed(change, each.change.atMs),
    );
  if (!weighed.some(hasServed)) return weighed;
  return verdictsOn(
    weighed.map(
      (each): WeighedChange => (hasServed(each) ? { ...each, pods: 'ServedWell' } : each),
    ),
    fault,
  );
};

/** With a hash in its name, a changed ConfigMap is a new object, and the template only refers to it. */
const newConfigMapsOf = ({ change, workload }: WeighedChange, weighed: readonly WeighedChange[]) =>
  change.kind === 'Template' && touches(change, /\.env|volumes/)
    ? weighed.filter(
        (each) =>
          isNewConfigMap(each) &&
          each.check === 'OnlyTime' &&
          each.workload.name === workload.name &&
          Math.abs(each.change.atMs - change.atMs) <= DEPLOY_MS.slow,
      )
    : [];

const weighingWith = (
  state: LoggedState,
  observed: Observed,
  involved: readonly Involved[],
  fault: FaultFacts,
): Weighing => {
  const cause = observed.disturbance?.suspects[0];
  const [{ namespace, history }, place] = [observed, cause?.party.name];
  const weighed = verdictsWith(candidatesOf(state, involved, fault, cause), fault, history);
  const suspects = suspectsAmong(weighed, fault);
  const template = weighed.findLast(
    ({ role, change }) =>
      role === 'cause' && change.kind === 'Template' && !isAfterOnset(change, fault),
  );
  // The analysis sees a release in the pods, also one from before this process started.
  const unlogged =
    fault.kind === 'Rollout' && template === undefined
      ? involved.find(({ role }) => role === 'cause')
      : undefined;
  const secrets = secretsToCheck(state, involved, fault, {
    server: place,
    template: suspects.length === 0 ? template : undefined,
  });
  const leads = [
    ...(unlogged ? [unloggedLead(unloggedReleaseRow(unlogged))] : []),
    ...[...suspects, ...suspects.flatMap((each) => newConfigMapsOf(each, weighed))].map((each) => ({
      change: each.change,
      row: suspectRowOf(each, fault.untilMs),
    })),
    ...(secrets ? secretRows(secrets).map(unloggedLead) : []),
  ];
  const rows = listed(
    leads.map(({ row }) => row),
    recentRows(weighed, fault),
  );
  const unknown = involved
    .filter(({ role }) => role === 'cause' || role === 'caller')
    .flatMap(({ workload }) =>
      state.changes.unknown(workload, fault.onsetMs - BEFORE_MS.usual, fault.onsetMs),
    );
  return {
    fault,
    place,
    weighed,
    suspects,
    conclusion: unlogged ? {} : conclusionOf({ observed, fault, weighed, suspects, secrets }),
    deployed: {
      namespace,
      deploys: deploysIn(state.changes.in(namespace, 0), history),
      jobs: state.changes.jobs.in(namespace),
    },
    leads: leads.filter(({ row }) => rows.includes(row)),
    rows,
    unknown: [...new Set(unknown)].sort(),
  };
};

/**
 * The analysis knows neither the fields of a change nor untraced backends. If all that it can have blamed is a restart or
 * a setting that has served, the changes are weighed against the fault as it would be without that blame.
 */
export const weighingOf = (
  state: LoggedState,
  observed: Observed,
  involved: readonly Involved[],
  fault: FaultFacts,
): Weighing => {
  const first = weighingWith(state, observed, involved, fault);
  const { ownKind: kind = 'Code' } = observed.disturbance?.suspects[0] ?? {};
  const own = first.weighed.filter(
    ({ role, change, pods }) =>
      role === 'cause' &&
      change.kind !== 'Replicas' &&
      !isAfterOnset(change, fault) &&
      (isJustBefore(change, fault) || pods === 'ServedWell'),
  );
  const mayBeMisblamed = isCausedByChange(fault.kind) && !fault.flag && fault.release !== 'Cause';
  const [one] = own;
  if (!one || !mayBeMisblamed || !hasBackend(involved) || own.some(competes)) return first;
  const isRestarted = own.some(
    ({ change, pods }) => isPlainRestart(change) && pods !== 'ServedWell',
  );
  const second = weighingWith(state, observed, involved, {
    ...fault,
    kind,
    release: undefined,
    isConfirmed: false,
    // Only the new pod has to connect again.
    affectsOnePod: fault.affectsOnePod === true && !isRestarted,
  });
  const { cause, suspect } = second.conclusion;
  if (cause && suspect?.role === 'other') return second;
  // A restart may also have brought a Secret or an image tag that had changed.
  if (isRestarted) return { ...first, isOnlyRestarted: true };
  if (cause || suspect) return first;
  return { ...second, conclusion: { cause: { workload: one.workload, kind } } };
};

/** For the first report on a leak or a deadlock, which needs no diagnosis. Either builds up, so no change is a suspect. */
export const changesBefore = (
  state: LoggedState,
  { metadata, spec, status }: Incident,
): Pick<IncidentStatus, 'changes'> => {
  if (status !== undefined) return {};
  const onsetMs = Date.parse(spec.since ?? metadata.creationTimestamp);
  const times = { onsetMs, untilMs: onsetMs };
  const workload = { ...spec.subject.workload, namespace: metadata.namespace };
  const changes = listed(
    [],
    recentRows(candidatesOf(state, [{ workload, role: 'cause' }], times), times),
  );
  return changes.length === 0 ? {} : { changes };
};

/** The onset moves as evidence fades, and would then make the fix a suspect. */
export const hasSameOnset = ({ fault }: Weighing, { since }: { readonly since: string }): boolean =>
  fault.onsetMs <= Date.parse(since) + AFTER_MS.reported;
