// SPDX-License-Identifier: Apache-2.0
/** Which release or deploy an Incident names, and when that gets its pull request. Pure. */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { HealingPolicy } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import {
  type IncidentSource,
  MAX_LISTED,
  type PullRequestStatus,
} from '../../../api/incident-source.ts';
import { isRule } from '../../../api/remediation-rule.ts';
import {
  restoresObjects,
  restoresTemplate,
  UNDO_OF,
} from '../../../base/domain/actions/action-traits.ts';
import type { PlanStep } from '../../../base/domain/actions/healing.ts';
import { isSuspending } from '../../../kubernetes/objects/healing-action.ts';
import { deployHashOf } from '../../gitops/suspension.ts';
import type { PlannedRevert } from '../plan/planned-revert.ts';
import { type DeployQuery, deployQuery } from './find-deploy.ts';
import {
  actionFor,
  actionsAbout,
  isBeingUndone,
  isLive,
  isLiveRollback,
  pullRequestSteps,
} from './pull-request-checks.ts';

export interface SourceFacts {
  readonly incident: Incident;
  readonly source: IncidentSource | undefined;
  readonly actions: readonly HealingAction[];
  readonly refused: PlanStep | undefined;
  readonly planned: PlannedRevert | undefined;
  /** It is known whether a revert is possible. */
  readonly isRevertDecided: boolean;
}

const suspectOf = ({ status }: Incident) => status?.changes?.find(({ suspect }) => suspect);

/** A rollback that suspends reconciliation waits for its release to be recorded. */
const isAwaited = ({ incident, refused }: SourceFacts): boolean =>
  incident.status?.reason === 'FactMissing' && restoresTemplate(refused?.action ?? '');

const isForRollback = (facts: SourceFacts): boolean =>
  facts.actions.some(isLiveRollback) || isAwaited(facts);

export const deployOf = (facts: SourceFacts): DeployQuery | undefined => {
  const { incident, planned, actions } = facts;
  // A revert may follow a rollback that has not helped.
  const follows = planned?.isLeftToGit === false && !actions.some(isSuspending);
  return isForRollback(facts) && !follows ? undefined : deployQuery(incident, planned);
};

/** A rollback may also be proposed for another cause, such as an outage or a deadlock, and then waits for the release. */
export const isAboutRelease = (facts: SourceFacts): boolean => {
  const { incident, refused } = facts;
  const { spec, status } = incident;
  return (
    spec.since !== undefined &&
    (status?.cause?.type === 'Rollout' ||
      (status?.diagnosis?.cause?.kind === 'Rollout' && status.diagnosis.release !== undefined) ||
      (status?.reason === 'OwnedByGit' &&
        (!restoresObjects(refused?.action ?? '') || suspectOf(incident) !== undefined)) ||
      isForRollback(facts) ||
      deployOf(facts) !== undefined)
  );
};

/** The change that a release must have made to be named. A rollback or an opened pull request keeps its release. */
export const otherSuspect = (facts: SourceFacts) => {
  const { incident, source } = facts;
  const suspect = suspectOf(incident);
  const isRelease =
    suspect?.type === 'Template' && suspect.workload === incident.spec.subject.workload.name;
  return isRelease || isForRollback(facts) || source?.pullRequest?.url !== undefined
    ? undefined
    : suspect;
};

/** A suspension depends on its deploy. Otherwise only another plan replaces one that is in use: a new leader has none. */
export const keepsDeploy = (facts: SourceFacts): boolean => {
  const { source, actions } = facts;
  if (source?.deploy === undefined) return false;
  const isInUse = source.pullRequest !== undefined || isBeingUndone(source, actions);
  const hasPlan = deployOf(facts)?.isPlanned || isAwaited(facts);
  return actions.some(isSuspending) || (isInUse && !hasPlan);
};

export const keepsRelease = (facts: SourceFacts): boolean => {
  const { source, actions } = facts;
  if (!isAboutRelease(facts)) return true;
  if (
    source === undefined ||
    source.missing !== undefined ||
    source.deploy ||
    deployOf(facts)?.isPlanned
  )
    return false;
  return source.pullRequest !== undefined || actions.some(isLiveRollback);
};

/** An application's history moves on, so what is complete stays, unless a second step of the release follows it. */
export const replaces = (
  found: IncidentSource,
  before: IncidentSource | undefined,
  isRolledBack: boolean,
) => {
  if (before === undefined) return true;
  if (deployHashOf(found.deploy) !== deployHashOf(before.deploy)) return true;
  if (!found.deploy && found.templateHash !== before.templateHash) return !isRolledBack;
  return before.missing !== undefined && found.missing !== before.missing;
};

export const isUnfinished = (status: PullRequestStatus | undefined): status is PullRequestStatus =>
  status?.state === 'Pending' || status?.state === 'Open';

/** The same commits get no second pull request when more of their objects turn out to be affected. */
export const withPullRequest = (
  found: IncidentSource,
  before: IncidentSource | undefined,
): IncidentSource => {
  const { pullRequest, goodRevision, badRevision, earlierPullRequests = [] } = before ?? {};
  const isSame = pullRequest?.url !== undefined && badRevision === found.badRevision;
  // One that is Pending may just have been opened, if its repository was known.
  const replaced = (isSame || !before?.repository ? [] : [pullRequest].filter(isUnfinished)).map(
    ({ state, branch, url }) => ({ state, branch, url, goodRevision }),
  );
  const earlier = [...earlierPullRequests, ...replaced].slice(-MAX_LISTED);
  return {
    ...found,
    ...(isSame && { pullRequest }),
    ...(earlier.length > 0 && { earlierPullRequests: earlier }),
  };
};

/** The settings of a rule count for that rule alone, and no others count for it. */
const wantsPullRequest = (policy: HealingPolicy, action: string, step: string | undefined) => {
  const rule = policy.spec.actions.find((each) => each.name === step && isRule(each));
  return pullRequestSteps(policy, action).some((each) => (rule ? each === rule : !isRule(each)));
};

/** Returns whether the guards have agreed that the release should be undone. */
export const isRevertDue = (facts: SourceFacts, policy: HealingPolicy): boolean => {
  const {
    incident: { status },
    source,
    planned,
    actions,
  } = facts;
  const changed = deployOf(facts);
  if (
    source === undefined ||
    (changed?.isPlanned && deployHashOf(changed.deploy) !== deployHashOf(source.deploy))
  )
    return false;
  // A rollback that would undo half of a deploy has the owner's command. The pull request of the revert undoes all of it.
  const awaitsRevert =
    status?.manualStep &&
    !facts.isRevertDecided &&
    !pullRequestSteps(policy, UNDO_OF.Objects).every(isRule);
  const isLeftToGit = source.deploy
    ? planned?.isLeftToGit
    : status?.reason === 'OwnedByGit' && !awaitsRevert;
  const refused = source.deploy ? planned?.step : facts.refused?.name;
  return [
    ...(isLeftToGit ? [refused] : []),
    ...actionsAbout(source, actions)
      .filter(isLive)
      .map(({ spec }) => spec.step.name),
  ].some((step) => wantsPullRequest(policy, actionFor(source), step));
};
