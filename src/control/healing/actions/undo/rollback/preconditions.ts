// SPDX-License-Identifier: Apache-2.0
/**
 * The checks that only a rollback has, beside those of `undo/checks.ts`. A check returns `null`,
 * or why it refuses as a clause that follows the name of the workload.
 *
 * In a `RollbackPlan`, `from` is the present revision, `to` is the revision to return to, and `holder` is the object
 * that contains the template. The "other half" is what the same deploy changed outside the template.
 */

import {
  because,
  type Clause,
  named,
  note,
  present,
} from '../../../../../base/domain/actions/approval-case.ts';
import { isMarked, NO_ROLLBACK } from '../../../../../base/domain/cluster/marks.ts';
import { isSuspendable } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { UNAVAILABLE } from '../../../../../base/domain/evidence/outage.ts';
import { EARLY_ALARM } from '../../../../../base/domain/evidence/warm-up.ts';
import { templateCommand } from '../../../../../kubernetes/objects/helm-fields.ts';
import { argoNameOf } from '../../../../../kubernetes/objects/origin.ts';
import { controllerOf } from '../../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, marksOf, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf, hasApplications } from '../../../../../kubernetes/objects/replica-owner.ts';
import { trackedText } from '../../../../gitops/source-text.ts';
import { servesSteadily } from '../../../../safety/failing-pods.ts';
import { startingWithData } from '../../../../safety/pod-data.ts';
import { servedInstead } from '../../../diagnose/release/last-healthy.ts';
import { unrelatedWait } from '../../../diagnose/release/not-ready.ts';
import { afterRestart, couldBeCause } from '../../../diagnose/release/relevance.ts';
import {
  planRollback,
  type RollbackPlan,
  undoCommand,
  wasRolledBack,
} from '../../../diagnose/release/revisions.ts';
import { heldVolume, onlyOnNewNodes } from '../../../diagnose/release/surroundings.ts';
import { whyMistimed } from '../../../diagnose/release/timing.ts';
import { verdictOn } from '../../../diagnose/release/verdict.ts';
import type { ActionFacts, Precondition } from '../../../execute/action.ts';
import { aboutWorkload, checksOf, stoppedBy } from '../checks.ts';
import { hasUpgrade, provenMigration } from '../data/changed-data.ts';
import { missingDependencies } from '../dependencies.ts';
import { refusedLogin } from '../refused-login.ts';
import type { Writer } from '../writer.ts';
import { holderBlocked } from './argo.ts';
import { maskedPatch } from './masked-patch.ts';
import { changedChecksums, leftOfDeploy, otherHalf, stepOfOwner } from './other-half.ts';
import type { RollbackParams } from './params.ts';
import { partOf } from './part.ts';
import { dropsChecksum, halfWarning, whyNotHalf } from './partial.ts';
import { cameBack, isMadeByRevert, isReleasedAgain } from './repeated.ts';
import { clearedRelease, mayBeFix, skipWarning } from './skipped.ts';
import { mayYetStart, riskOfWaiting } from './starting.ts';
import { cannotSuspend, fluxChanges, suspendable, unrecognizable } from './suspend.ts';

/** The longest request body that a HealingAction stores. */
const MAX_PATCH = 8192;

type Facts = ActionFacts<RollbackParams>;

/** Wraps a check that needs the rollback plan; it fails with the reason if there is no plan. */
const withPlan = (check: (plan: RollbackPlan, facts: Facts) => string | null) => (facts: Facts) => {
  const plan = planRollback(facts);
  return aboutWorkload(facts, typeof plan === 'string' ? plan : check(plan, facts));
};

const controllerBlocked = ({ workload, read }: Facts): string | null => {
  const { generation, observedGeneration, update } = workload;
  const isReadCurrent = at(read, 'workload', 'metadata', 'generation') === generation;
  if (!isReadCurrent || !(observedGeneration >= generation))
    return 'has a change that its controller has not seen yet';
  return update.mode === 'Paused' ? 'is paused: resume it first' : null;
};

/** Words the refusal for a template that is back after an undo. If it came from Git, a bot may have committed it. */
const reusedTemplateText = ({ holder, from, to }: RollbackPlan): string => {
  const gitTool = gitToolOf(holder, 'template');
  return gitTool !== null && from.isReused && from.createdAtMs > to.createdAtMs
    ? `has the template of revision ${from.number} again from ${gitTool}, after it had been undone, so it is not rolled back automatically. If image automation committed it, exclude the tag there, and revert that commit`
    : `was already rolled back, or returned to the template of revision ${from.number}: the operator does not override that decision`;
};

/** Refuses a rollback that would override an earlier decision or fix, only restart pods, or be too large to record. */
const ineffective = (plan: RollbackPlan, facts: Facts): string | null => {
  const { from, to, changes } = plan;
  const isDeployedAgain = isReleasedAgain(plan, facts) || cameBack(plan, facts) !== null;
  // An earlier template that is back was somebody's decision, unless Git or a pipeline merely deployed it again.
  if ((from.isReused || wasRolledBack(from, facts)) && !isDeployedAgain)
    return reusedTemplateText(plan);
  if (!from.isReused && isMadeByRevert(plan, facts))
    return `got revision ${from.number} from a fix by Homeostat, so a rollback would bring the earlier fault back`;
  if (!plan.isAbort && !couldBeCause(from.template, to.template)) {
    return `had the same containers before, so a rollback would only restart them: ${afterRestart(from.template)}`;
  }
  const recordedPatch = JSON.stringify(maskedPatch([...changes, ...fluxChanges(facts)], to));
  if (recordedPatch.length <= MAX_PATCH) return null;
  return (
    otherHalf(plan, facts) ??
    `has a template change that is too large to record in a HealingAction: use ${templateCommand('kubectl rollout undo', plan.holder)}`
  );
};

/** Refuses to return to a revision whose rollout never finished, since its pods may never start. */
const neverRolledOut = (plan: RollbackPlan, facts: Facts): string | null => {
  const { to } = plan;
  const { workload } = facts;
  // A canary or a partition keeps older pods on purpose, so these do not show that a rollout has failed.
  if (workload.argo || workload.update.partition > 0) return null;
  const older = servedInstead(plan, facts);
  if (older === undefined) return null;
  const next =
    otherHalf({ ...plan, to: older }, facts) === null
      ? `To return to an older one: ${templateCommand(undoCommand(workload.ref, older), plan.holder)}`
      : `Deploy the whole version that had revision ${older.number}, with its configuration`;
  return `never finished the rollout of revision ${to.number}, so that revision is not known to work. ${next}`;
};

const optedOut = ({ raw, holder, from, to, revisions }: RollbackPlan): string | null => {
  const undone = [from, ...revisions.filter(({ number }) => number > to.number)];
  const objects = [raw, holder, ...undone.map(({ template }) => template)];
  const isOptedOut = objects.some((each) => isMarked(marksOf(each).annotations, NO_ROLLBACK));
  return isOptedOut ? `has the annotation \`${NO_ROLLBACK}\`` : null;
};

/** Warns of a changed checksum whose configuration a rollback does not restore. */
const notRestored = (plan: RollbackPlan, facts: Facts): Clause | null => {
  // `halfWarning` already reports what stays, so a changed checksum needs no second warning.
  if (plan.isAbort || leftOfDeploy(plan, facts) !== undefined) return null;
  const checksum = changedChecksums(plan).find(([name]) => /checksum/i.test(name));
  return because(
    'PartialUndo',
    checksum &&
      `also has a changed configuration (\`${checksum[0]}\`), which would not be reverted`,
  );
};

/** Says in one sentence what an approver has to weigh about what a rollback undoes and leaves. */
export const leftBehind = (facts: Facts): readonly Clause[] => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return [];
  const clauses = present([
    because('ChangeRepeated', cameBack(plan, facts)),
    because('PartialUndo', skipWarning(plan, facts)),
    notRestored(plan, facts),
    because('PartialUndo', halfWarning(plan, facts)),
  ]);
  return present([
    // The texts are joined into one note, and the reasons are passed on without a text of their own.
    note(aboutWorkload(facts, clauses.map(({ text }) => text).join(', and ') || null)),
    ...clauses.map(({ reason }) => reason && named(reason)),
  ]);
};

/** Refuses a rollback that the next sync from Git would overwrite, unless the option `git` provides for that. */
const ownedByGit = ({ holder, from, to, isAbort }: RollbackPlan, facts: Facts): string | null => {
  const tool = gitToolOf(holder, 'template');
  if (tool === null || facts.params.git === 'Override' || isAbort) return null;
  if (facts.params.git === 'Suspend' && hasApplications(tool))
    return cannotSuspend(facts) ?? unrecognizable(facts, from, to);
  const [presentImages, previousImages] = [from, to].map(({ template }) =>
    listAt(template, 'spec', 'containers')
      .map((each) => textAt(each, 'image'))
      .join(', '),
  );
  const images =
    presentImages === previousImages ? '' : ` (${presentImages}, previously ${previousImages})`;
  const maySuspend = isSuspendable(facts.workload.ref.kind) && hasApplications(tool);
  return `gets its template from ${tool}: revert the Git commit that created revision ${from.number}${images}, or set \`rollback.git\` to ${maySuspend ? 'Suspend or ' : ''}Override${trackedText(argoNameOf(holder), '. ')}`;
};

/** Delays an automatic rollback until the evidence against the release is complete. */
const awaitedEvidence = (facts: Facts): string | null => {
  if (facts.rule && facts.evidence?.measures[EARLY_ALARM] && facts.needsApproval !== true)
    return 'is not rolled back yet: its new pods have failed only for as long as a warm-up may take';
  // A step with its own triggers (`rule`) waits for the verdict only while some pod is not Ready.
  if (facts.rule && facts.peers.every(({ ready, deleting }) => ready || deleting)) return null;
  const { verdict, text } = verdictOn(facts);
  return verdict === 'Pending' && facts.needsApproval !== true && !riskOfWaiting(facts)
    ? `is not rolled back yet: ${text}`
    : null;
};

/** No telemetry says when an outage has ended, so the pods must. */
const endedOutage = ({ from }: RollbackPlan, facts: Facts): string | null => {
  const { evidence, peers, workload, nowMs, rule } = facts;
  if (rule || evidence?.detector !== UNAVAILABLE) return null;
  const serving = peers.filter((pod) => servesSteadily(pod, nowMs));
  return serving.length >= workload.desiredReplicas &&
    serving.some(({ templateHash }) => templateHash === from.hash)
    ? `needs no rollback: its pods of revision ${from.number} have become Ready`
    : null;
};

/** An owning operator would rewrite the template at once, and knows what else belongs to a release. */
const controllerObjection = ({ read }: Facts): string | null => {
  const owner = controllerOf(at(read, 'workload'));
  return owner === null
    ? null
    : `is controlled by ${owner.kind} ${owner.name} (${owner.apiVersion}), which would overwrite a rollback: revert the release there`;
};

/**
 * Returns the deploy tool's undo where the template alone is not enough. That command stops the same pods and undoes
 * the same release, so it is not offered where either is unsafe.
 */
const wholeDeployStep = (facts: Facts) => {
  const plan = planRollback(facts);
  const part = partOf(facts);
  if (typeof plan === 'string' || part === undefined) return undefined;
  const isUnsafe =
    optedOut(plan) ||
    provenMigration(part, facts) ||
    hasUpgrade(part) ||
    startingWithData(stoppedBy(part), facts.nowMs);
  if (isUnsafe) return undefined;
  // The tool may have just rolled back, and a second rollback would bring the bad release again.
  if (plan.from.isReused) return undefined;
  const needsWholeDeploy =
    otherHalf(plan, facts) ??
    refusedLogin(part.undo, facts) ??
    missingDependencies(part.needs, facts);
  return needsWholeDeploy ? stepOfOwner(facts) : undefined;
};

export const writer: Writer<RollbackParams> = {
  workloadsOf: (facts) => [facts],
  partOf,
  suspendable,
  outsideCause: (facts) => {
    const plan = planRollback(facts);
    const wait = typeof plan === 'string' ? null : unrelatedWait(plan, facts);
    return heldVolume(facts) ?? onlyOnNewNodes(facts) ?? wait;
  },
  stepOfOwner,
  wholeDeployStep,
};

const onPlan: readonly Precondition<RollbackParams>[] = [
  {
    title:
      'If the diagnosis has cleared the last release: does the rollback go past an earlier one?',
    reason: 'NotConfident',
    objection: (facts) => aboutWorkload(facts, clearedRelease(facts)),
  },
  {
    title: 'Is the workload free of an owning controller?',
    reason: 'OwnedByController',
    objection: (facts) => aboutWorkload(facts, controllerObjection(facts)),
  },
  {
    title: "Would the workload's controller carry out the rollback?",
    reason: 'TargetBusy',
    objection: (facts) => aboutWorkload(facts, controllerBlocked(facts)),
  },
  {
    title:
      'Is there a previous, rolled-out template with different containers, and is the current template in use for the first time, or deployed again after an undo?',
    reason: 'NoWayBack',
    objection: withPlan((plan, facts) => ineffective(plan, facts) ?? neverRolledOut(plan, facts)),
    manualStep: wholeDeployStep,
  },
  {
    title: 'Is the current revision still the one that was to be rolled back?',
    reason: 'TargetChanged',
    objection: withPlan(({ from }, { history, record }) =>
      history.some(
        ({ name, createdAtMs }) => name === record.name && createdAtMs < from.createdAtMs,
      )
        ? `has been updated to revision ${from.number} since the rollback was planned`
        : null,
    ),
  },
  {
    title: 'For an outage: are replicas still missing, or does no new pod serve?',
    reason: 'SignalCleared',
    objection: withPlan(endedOutage),
  },
  {
    title: 'For an abort: is the update still in progress?',
    reason: 'TargetChanged',
    objection: withPlan(({ isAbort }, { record }) =>
      record.spec?.intents[0]?.verb === 'abort' && !isAbort
        ? 'has been promoted since the abort was planned'
        : null,
    ),
  },
  {
    title: 'Is the Deployment of a `workloadRef` only a template, and free to be changed?',
    reason: 'TargetBusy',
    objection: withPlan(holderBlocked),
  },
  {
    title:
      'Does the API server show a rollout shortly before the failure? For deadlocks in the database: was the previous release free of them?',
    reason: 'NotCorroborated',
    objection: withPlan(whyMistimed),
  },
  {
    title: 'Before several releases are undone: does the last one have the fault too?',
    reason: 'NotCorroborated',
    objection: withPlan(mayBeFix),
  },
];

const reach: readonly Precondition<RollbackParams>[] = [
  // This comes before the check on Git, whose refusal leads to a pull request.
  {
    title:
      'Is there no sign that the new pods will still start, such as a running Job? Without approval: is `startupGrace` over?',
    reason: 'NotCorroborated',
    objection: withPlan(mayYetStart),
  },
  {
    title:
      'Would Argo CD or Flux keep the rollback, or may they be suspended, and would a revert or a fix be recognized?',
    reason: 'OwnedByGit',
    objection: withPlan(
      (plan, facts) =>
        ownedByGit(plan, facts) ?? (gitToolOf(plan.holder, 'template') && otherHalf(plan, facts)),
    ),
    manualStep: wholeDeployStep,
  },
];

const last: readonly Precondition<RollbackParams>[] = [
  {
    title: `Is the release free of the annotation \`${NO_ROLLBACK}\`?`,
    reason: 'NoWayBack',
    objection: withPlan(optedOut),
  },
  {
    title:
      'Without approval: is the evidence complete, and has a new pod had the time that its manifest gives it?',
    reason: 'NotCorroborated',
    objection: (facts) => aboutWorkload(facts, awaitedEvidence(facts)),
  },
  {
    title:
      'Is the template the only part of its deploy that may be the cause, or would the undo of the deploy tool still replace the pods?',
    reason: 'NoWayBack',
    objection: withPlan(whyNotHalf),
    manualStep: wholeDeployStep,
  },
  {
    title:
      'If pods would start with the new configuration: does the planned patch keep its checksum?',
    reason: 'TargetChanged',
    objection: withPlan(dropsChecksum),
  },
];

export const preconditions = checksOf(writer, { plan: onPlan, reach, last });
