// SPDX-License-Identifier: Apache-2.0
/**
 * Answers "what changed before this fault?" from the change log. To *weigh* a change is to give it a verdict, from
 * `Certain` to `Cleared`, with the checks in base/domain/diagnosis/changes/verdict.ts. The changes with the strongest
 * verdict are the suspects. incident-changes.ts calls `weighingOf`.
 */

import type { Incident, IncidentStatus } from '../../../../api/incident.ts';
import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { Dependent } from '../../../../base/domain/actions/revert.ts';
import { isPlainRestart } from '../../../../base/domain/diagnosis/change.ts';
import { competes } from '../../../../base/domain/diagnosis/changes/call-fit.ts';
import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import {
  AFTER_MS,
  BEFORE_MS,
  cameWith,
  isAfterOnset,
  isJustBefore,
} from '../../../../base/domain/diagnosis/changes/timing.ts';
import {
  isVague,
  suspectsAmong,
  verdictsOn,
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import {
  belongsToRelease,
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
import { mergeRows, recentRows, secretRows, suspectRowOf, unloggedReleaseRow } from './rows.ts';
import { type SecretsToCheck, secretsToCheck } from './secrets.ts';

export interface Weighing {
  readonly fault: FaultFacts;
  /** The name of the first suspect of the analysis. */
  readonly place: string | undefined;
  /** Every change of an involved workload, with its verdict. */
  readonly weighed: readonly WeighedChange[];
  readonly suspects: readonly WeighedChange[];
  readonly conclusion: Conclusion;
  /** The analysis blames a rollout that only restarted the pods, and a backend may be at fault instead. */
  readonly isOnlyRestarted?: boolean;
  readonly deployed?: Deployed;
  /** The workloads that undoing the suspects would break. */
  readonly dependents?: readonly Dependent[];
  /** What the Incident lists first: the suspects, and the Secrets to check. */
  readonly leads: readonly ChangeLead[];
  /** The rows of the leads, and then those of the other recent changes. */
  readonly rows: readonly IncidentChange[];
  /** The kinds of changes that may be missing. */
  readonly unknown: readonly string[];
}

/**
 * Gives each change a verdict. Of two suspect deploys, the first is cleared if it has served well and the fault came
 * with the second.
 */
const weighCandidates = (
  candidates: ReturnType<typeof candidatesOf>,
  fault: FaultFacts,
  history: ServingHistory | undefined,
): readonly WeighedChange[] => {
  const weighed = verdictsOn(candidates, fault);
  // Nothing shows what has changed in a Secret, so it would never outrank an earlier template.
  const secrets = weighed.filter(({ change }) => change.kind === 'Secret');
  const suspectsAtOnset = [weighed, secrets]
    .flatMap((some) => suspectsAmong(some, fault))
    .filter(({ change }) => cameWith(change, fault) && !change.mayBeUnchanged);
  // True for an earlier suspect that served well until the same deployer made a change with which the fault came.
  const hasServed = ({ change, verdict }: WeighedChange): boolean =>
    (verdict === 'Likely' || verdict === 'Possible') &&
    suspectsAtOnset.some(
      ({ change: later }) =>
        (isSameDeployer(later, change) ||
          (later.kind === 'Secret' && belongsToRelease(later, change))) &&
        history?.hasServed(change, later.atMs),
    );
  if (!weighed.some(hasServed)) return weighed;
  // The verdicts depend on each other, so all changes are weighed again with this new fact.
  return verdictsOn(
    weighed.map(
      (each): WeighedChange => (hasServed(each) ? { ...each, pods: 'ServedWell' } : each),
    ),
    fault,
  );
};

/**
 * Lists what the Incident shows first: the suspect changes, and the Secrets to check.
 * @param unloggedRelease the cause, if it has a suspect release that the change log lacks
 */
const changeLeadsOf = (
  { fault, suspects }: Pick<Weighing, 'fault' | 'suspects'>,
  unloggedRelease: Involved | undefined,
  secrets: SecretsToCheck | undefined,
): readonly ChangeLead[] => {
  const leads: ChangeLead[] = [];
  if (unloggedRelease) leads.push(unloggedLead(unloggedReleaseRow(unloggedRelease)));
  for (const suspect of suspects)
    leads.push({ change: suspect.change, row: suspectRowOf(suspect, fault.untilMs) });
  const isNoSuspect = ({ kind, name }: IncidentChange): boolean =>
    suspects.every(({ change: { object } }) => object.kind !== kind || object.name !== name);
  if (secrets) leads.push(...secretRows(secrets).filter(isNoSuspect).map(unloggedLead));
  return leads;
};

/**
 * Weighs the changes against one description of the fault, and builds the conclusion and the rows from the verdicts.
 */
const weighOnce = (
  state: LoggedState,
  observed: Observed,
  involved: readonly Involved[],
  fault: FaultFacts,
): Weighing => {
  const { namespace, history } = observed;
  const cause = observed.disturbance?.suspects[0];
  const place = cause?.party.name;
  const weighed = weighCandidates(candidatesOf(state, involved, fault, cause), fault, history);
  const suspects = suspectsAmong(weighed, fault);

  const template = weighed.findLast(
    ({ role, change }) =>
      role === 'cause' && change.kind === 'Template' && !isAfterOnset(change, fault),
  );
  // The analysis sees a release in the pods, even one from before this process started. The change log then has no
  // template for it, so it gets a row of its own, and no conclusion is drawn that could take the blame off it.
  const unloggedRelease =
    fault.kind === 'Rollout' && template === undefined
      ? involved.find(({ role }) => role === 'cause')
      : undefined;
  const secrets = secretsToCheck(state, involved, fault, {
    server: place,
    template: suspects.every(isVague) ? template : undefined,
  });

  const leads = changeLeadsOf({ fault, suspects }, unloggedRelease, secrets);
  const leadRows = leads.map(({ row }) => row);
  const rows = mergeRows(leadRows, recentRows(weighed, fault));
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
    conclusion: unloggedRelease
      ? {}
      : conclusionOf({ observed, fault, weighed, suspects, secrets }),
    deployed: {
      namespace,
      deploys: deploysIn(state.changes.in(namespace, 0), history),
      jobs: state.changes.jobs.in(namespace),
    },
    // `mergeRows` drops duplicates and limits the rows. A lead whose row was dropped goes too.
    leads: leads.filter(({ row }) => rows.includes(row)),
    rows,
    unknown: [...new Set(unknown)].sort(),
  };
};

/**
 * Weighs the changes against the fault as the analysis has ranked it. The analysis knows neither the fields of a change
 * nor untraced backends, so it may blame a mere restart, or a setting that has served well. In that case the changes
 * are weighed a second time, against the fault as it would be without that blame.
 */
export const weighingOf = (
  state: LoggedState,
  observed: Observed,
  involved: readonly Involved[],
  fault: FaultFacts,
): Weighing => {
  const asRanked = weighOnce(state, observed, involved, fault);
  const mayBeMisblamed = isCausedByChange(fault.kind) && !fault.flag && fault.release !== 'Cause';
  if (!mayBeMisblamed || !hasBackend(involved)) return asRanked;
  // The changes that the analysis can have blamed.
  const blamed = asRanked.weighed
    .filter(({ role, change }) => role === 'cause' && change.kind !== 'Replicas')
    .filter(({ change }) => !isAfterOnset(change, fault))
    .filter(({ change, pods }) => isJustBefore(change, fault) || pods === 'ServedWell');
  const [firstBlamed] = blamed;
  // If one of them is a real change that the pods have not cleared, the blame of the analysis stands.
  if (!firstBlamed || blamed.some(competes)) return asRanked;

  const wasRestarted = blamed.some(
    ({ change, pods }) => isPlainRestart(change) && pods !== 'ServedWell',
  );
  const kind = observed.disturbance?.suspects[0].ownKind ?? 'Code';
  const withoutBlame = weighOnce(state, observed, involved, {
    ...fault,
    kind,
    release: undefined,
    isConfirmed: false,
    // After a restart, a fault of a backend may show only in the new pod, which has to connect again.
    affectsOnePod: fault.affectsOnePod === true && !wasRestarted,
  });

  // Choose between the two results. A change of another workload that explains the fault wins.
  const { cause, suspect } = withoutBlame.conclusion;
  const blamesOtherWorkload = cause && suspect?.role === 'other';
  if (blamesOtherWorkload) return withoutBlame;
  // A restart may also have brought a Secret or an image tag that had changed.
  if (wasRestarted) return { ...asRanked, isOnlyRestarted: true };
  // The second weighing still points to a change or a Secret, so it is no reason to withdraw the blame.
  if (cause || (suspect && !isVague(suspect))) return asRanked;
  // No change explains the fault. The workload stays the cause, with the kind of fault that it shows by itself.
  return { ...withoutBlame, conclusion: { cause: { workload: firstBlamed.workload, kind } } };
};

/**
 * Lists the recent changes for the first report on a leak or a deadlock, which needs no diagnosis. Both build up over
 * time, so no change is a suspect.
 */
export const changesBefore = (
  state: LoggedState,
  { metadata, spec, status }: Incident,
): Pick<IncidentStatus, 'changes'> => {
  // An Incident with a status has had its first report.
  if (status !== undefined) return {};
  const onsetMs = Date.parse(spec.since ?? metadata.creationTimestamp);
  const times = { onsetMs, untilMs: onsetMs };
  const workload = { ...spec.subject.workload, namespace: metadata.namespace };
  const changes = mergeRows(
    [],
    recentRows(candidatesOf(state, [{ workload, role: 'cause' }], times), times),
  );
  return changes.length === 0 ? {} : { changes };
};

/**
 * Returns whether a weighing still has the onset of a diagnosis. The analysis looks at a sliding window, so its onset
 * moves forward as the first evidence drops out. A fix that came after the real onset would then seem to precede the
 * fault, and become a suspect.
 */
export const hasSameOnset = ({ fault }: Weighing, { since }: { readonly since: string }): boolean =>
  fault.onsetMs <= Date.parse(since) + AFTER_MS.reported;
