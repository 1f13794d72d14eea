// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which source an Incident names, when a recorded source may be replaced, and when its pull request is due.
 *
 * A source has one of two forms. A release is a change of the workload's pod template, which `rollback` undoes. A
 * deploy (`source.deploy`) is a set of objects that changed together, which `revert` undoes.
 */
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
  /** What is recorded now. */
  readonly source: IncidentSource | undefined;
  readonly actions: readonly HealingAction[];
  /** The step of the policy that was last refused for this Incident. */
  readonly refused: PlanStep | undefined;
  readonly planned: PlannedRevert | undefined;
  /** The planner has decided whether a revert is possible. If it is not, `planned` is undefined. */
  readonly isRevertDecided: boolean;
}

const suspectOf = ({ status }: Incident) => status?.changes?.find(({ suspect }) => suspect);

/**
 * True if a rollback was refused for a missing fact. A rollback that suspends reconciliation is refused in that way
 * until its release is recorded, so the release has to be searched for although no HealingAction exists yet.
 */
const isRollbackWaiting = ({ incident, refused }: SourceFacts): boolean =>
  incident.status?.reason === 'FactMissing' && restoresTemplate(refused?.action ?? '');

const hasRollback = (facts: SourceFacts): boolean =>
  facts.actions.some(isLiveRollback) || isRollbackWaiting(facts);

/**
 * Returns the deploy to search for, if there is one. An Incident with a rollback names the release of that rollback
 * instead, unless a revert follows.
 */
export const deployOf = (facts: SourceFacts): DeployQuery | undefined => {
  const { incident, planned, actions } = facts;
  // A revert may follow a rollback that has not helped. It counts if it is planned to run in the cluster, and no
  // suspension still depends on the recorded release.
  const doesRevertFollow = planned?.isLeftToGit === false && !actions.some(isSuspending);
  return hasRollback(facts) && !doesRevertFollow ? undefined : deployQuery(incident, planned);
};

/** Returns whether an Incident needs a source at all. */
export const isAboutRelease = (facts: SourceFacts): boolean => {
  const { incident, refused } = facts;
  const { spec, status } = incident;
  // Without the time at which the failure began, no release can be matched with it.
  if (spec.since === undefined) return false;
  if (status?.cause?.type === 'Rollout') return true;
  const diagnosis = status?.diagnosis;
  if (diagnosis?.cause?.kind === 'Rollout' && diagnosis.release !== undefined) return true;
  // A refusal because Git owns the objects points to a release. The exception is a revert with no suspect change: it
  // gets a source only if the last line finds a deploy for it.
  const isRevertWithoutSuspect =
    restoresObjects(refused?.action ?? '') && suspectOf(incident) === undefined;
  if (status?.reason === 'OwnedByGit' && !isRevertWithoutSuspect) return true;
  // A rollback may also be proposed for another cause, such as an outage or a deadlock.
  return hasRollback(facts) || deployOf(facts) !== undefined;
};

/**
 * Returns the suspect change if it is not the workload's own template. A release is then named only if it made that
 * change too. This no longer applies once the release has a rollback or an opened pull request.
 */
export const otherSuspect = (facts: SourceFacts) => {
  const { incident, source } = facts;
  const suspect = suspectOf(incident);
  const isOwnTemplate =
    suspect?.type === 'Template' && suspect.workload === incident.spec.subject.workload.name;
  const isReleaseInUse = hasRollback(facts) || source?.pullRequest?.url !== undefined;
  return isOwnTemplate || isReleaseInUse ? undefined : suspect;
};

/**
 * Returns whether the recorded deploy must stay. It always stays while a suspension depends on it. If a pull request or
 * a revert uses it, only a new plan may replace it. Plans are kept in memory, so a new leader has none at first, and
 * that alone must not drop the deploy.
 */
export const keepsDeploy = (facts: SourceFacts): boolean => {
  const { source, actions } = facts;
  if (source?.deploy === undefined) return false;
  const isInUse = source.pullRequest !== undefined || isBeingUndone(source, actions);
  const hasPlan = deployOf(facts)?.isPlanned || isRollbackWaiting(facts);
  return actions.some(isSuspending) || (isInUse && !hasPlan);
};

/** Returns whether to skip the search for a release: none is needed, or a complete one is in use. */
export const keepsRelease = (facts: SourceFacts): boolean => {
  const { source, actions } = facts;
  if (!isAboutRelease(facts)) return true;
  // Nothing is recorded, or `missing` says that the record is incomplete.
  if (source === undefined || source.missing !== undefined) return false;
  // The source is a deploy, or is about to become one, so there is no release to keep.
  if (source.deploy || deployOf(facts)?.isPlanned) return false;
  return source.pullRequest !== undefined || actions.some(isLiveRollback);
};

/**
 * Returns whether a new result replaces the recorded source. Flux and Argo CD drop old entries of their history, so a
 * later search may know less. A complete source is therefore replaced only by another deploy or another template.
 */
export const replaces = (
  latest: IncidentSource,
  before: IncidentSource | undefined,
  isRolledBack: boolean,
) => {
  if (before === undefined) return true;
  if (deployHashOf(latest.deploy) !== deployHashOf(before.deploy)) return true;
  // Another template is a newer release, unless our own rollback has changed the template.
  if (!latest.deploy && latest.templateHash !== before.templateHash) return !isRolledBack;
  // It is the same release or deploy. An incomplete record gives way to a result that lacks something else, or nothing.
  return before.missing !== undefined && latest.missing !== before.missing;
};

export const isUnfinished = (status: PullRequestStatus | undefined): status is PullRequestStatus =>
  status?.state === 'Pending' || status?.state === 'Open';

/**
 * Carries the pull requests of the recorded source over to the one that replaces it. With the same bad commit, an
 * opened pull request, which has a `url`, stays the current one. Otherwise an unfinished one joins
 * `earlierPullRequests`.
 */
export const withPullRequest = (
  latest: IncidentSource,
  before: IncidentSource | undefined,
): IncidentSource => {
  const { pullRequest, goodRevision, badRevision, earlierPullRequests = [] } = before ?? {};
  const isSameCommit = pullRequest?.url !== undefined && badRevision === latest.badRevision;
  // A Pending pull request counts too, because the host may have opened it before we could record that. This cannot
  // have happened if its repository was unknown.
  const replaced =
    !isSameCommit && before?.repository && isUnfinished(pullRequest)
      ? [
          {
            state: pullRequest.state,
            branch: pullRequest.branch,
            url: pullRequest.url,
            goodRevision,
          },
        ]
      : [];
  const earlier = [...earlierPullRequests, ...replaced].slice(-MAX_LISTED);
  return {
    ...latest,
    ...(isSameCommit && { pullRequest }),
    ...(earlier.length > 0 && { earlierPullRequests: earlier }),
  };
};

/** Returns whether a step gets a pull request. A rule must ask for one itself; the other steps share the setting. */
const wantsPullRequest = (policy: HealingPolicy, action: string, step: string | undefined) => {
  const rule = policy.spec.actions.find((each) => each.name === step && isRule(each));
  return pullRequestSteps(policy, action).some((each) => (rule ? each === rule : !isRule(each)));
};

/**
 * Returns whether a rollback was refused only because Git owns the workload, and no revert may still take its place.
 */
const isRollbackLeftToGit = (facts: SourceFacts, policy: HealingPolicy): boolean => {
  const { status } = facts.incident;
  // A manual step shows that the rollback would undo only half of a deploy, whereas the pull request of a revert would
  // undo all of it. So if a `revert` step that is no rule asks for pull requests, the planner's decision on that revert
  // is awaited.
  const awaitsRevert =
    status?.manualStep &&
    !facts.isRevertDecided &&
    !pullRequestSteps(policy, UNDO_OF.Objects).every(isRule);
  return status?.reason === 'OwnedByGit' && !awaitsRevert;
};

/**
 * Returns whether the guards have agreed that the source should be undone, for a step that asks for a pull request. They
 * have if the step has an action that nothing has stopped, or was refused only because Git owns the objects.
 */
export const isRevertDue = (facts: SourceFacts, policy: HealingPolicy): boolean => {
  const { source, planned, actions } = facts;
  const wanted = deployOf(facts);
  if (source === undefined) return false;
  // The planned revert is about another deploy than the recorded one, so the source has to be recorded again first.
  const isSourceOutdated =
    wanted?.isPlanned && deployHashOf(wanted.deploy) !== deployHashOf(source.deploy);
  if (isSourceOutdated) return false;
  const agreedSteps: (string | undefined)[] = actionsAbout(source, actions)
    .filter(isLive)
    .map(({ spec }) => spec.step.name);
  // A step that was refused has no HealingAction. It is added by name: the revert for a deploy, the rollback for a
  // release.
  if (source.deploy && planned?.isLeftToGit) agreedSteps.push(planned.step);
  if (!source.deploy && isRollbackLeftToGit(facts, policy)) agreedSteps.push(facts.refused?.name);
  return agreedSteps.some((step) => wantsPullRequest(policy, actionFor(source), step));
};
