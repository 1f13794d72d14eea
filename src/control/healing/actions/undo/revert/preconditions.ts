// SPDX-License-Identifier: Apache-2.0
/**
 * The checks that only a revert has, beside those of `undo/checks.ts`. An `objection` returns why the revert is
 * refused, or `null`. The checks on whether it can restore all that it has to are in `way-back.ts`.
 */

import { isDeepStrictEqual } from 'node:util';
import { MAX_FIELDS } from '../../../../../api/revert.ts';
import { DOWNSCALER_SAVED } from '../../../../../base/domain/cluster/marks.ts';
import { isHomeostatChange, isRestartOnly } from '../../../../../base/domain/diagnosis/change.ts';
import { isSameDeploy } from '../../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { ARGO_HASH } from '../../../../../kubernetes/objects/argo-rollout.ts';
import { controllerOf } from '../../../../../kubernetes/objects/pod-facts.ts';
import { listAt, marksOf, textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { GIT_MANAGERS } from '../../../../../kubernetes/objects/replica-owner.ts';
import { writeOf } from '../../../diagnose/release/undo.ts';
import type { Intent, Precondition } from '../../../execute/action.ts';
import { waitStep } from '../../../execute/shared/data-safety.ts';
import { checksOf } from '../checks.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { onEveryWorkload } from '../writer.ts';
import { autoscalerOf, isHeld, protectionOf } from './adapters.ts';
import { earlierReverts } from './approval.ts';
import { hasValues, isDeleted, type ObjectEdit } from './edits.ts';
import { pathsIn } from './fields.ts';
import { ownedByGit, withSuspendIntent } from './git.ts';
import { moreThanRestart } from './only-restart.ts';
import type { RevertParams } from './params.ts';
import {
  editsOf,
  liveOf,
  type RevertInput,
  restoresTemplate,
  scalingOf,
  workloadsOf,
} from './pods.ts';
import { intents, writtenObjects } from './requests.ts';
import { reach, stepOfOwner, writer } from './way-back.ts';

/**
 * Matches the field managers of programs that would write their change again: generic names, the database manager
 * Patroni, autoscalers and tools for progressive delivery. `manager` is the default name of an operator built with
 * kubebuilder.
 */
const CONTROLLERS =
  /controller|operator|^manager$|patroni|keda|flagger|scaler|kube-green|rollouts/i;

/** Matches the labels by which a selector picks a single pod, such as `statefulset.kubernetes.io/pod-name`. */
const ONE_POD = /(?:^|\/)pod-(?:name|index)$/;

/** Returns the first objection to any edited object, as the object is now or, if it was deleted, as it was. */
const onEveryObject =
  (objectionTo: (edit: ObjectEdit, raw: unknown) => string | null) =>
  (facts: RevertInput): string | null =>
    editsOf(facts).flatMap((edit) => {
      const { kind, namespace, name } = edit.object;
      const clause = objectionTo(edit, liveOf(facts, edit) ?? edit.manifest);
      return clause === null ? [] : `${kind} ${namespace}/${name} ${clause}`;
    })[0] ?? null;

const protectedBy = ({ kinds, checksums }: ObjectEdit, raw: unknown): string | null => {
  // Restoring only checksums keeps the release.
  const mark = protectionOf(raw, !checksums && kinds.includes('Template'));
  return mark && `has ${mark}`;
};

/** Refuses an object that a controller owns or steers, where a revert would be overwritten or misdirect traffic. */
const controllerObjection = (
  { manager, kinds, fields }: ObjectEdit,
  raw: unknown,
): string | null => {
  const owner = controllerOf(raw);
  if (owner !== null)
    return `is controlled by ${owner.kind} ${owner.name}, which would overwrite a revert: correct it there`;
  if (kinds.includes('Service') && fields.some(({ path }) => ONE_POD.test(path.at(-1) ?? '')))
    return 'selects one pod by name, as a failover does, and the previous pod may no longer be the primary: check which one is';
  const hasArgoSelector =
    kinds.includes('Service') &&
    (ARGO_HASH in textsAt(raw, 'spec', 'selector') ||
      fields.some(({ path }) => path.includes(ARGO_HASH)));
  if (hasArgoSelector)
    return 'has a selector that Argo Rollouts sets, and a revert could select a previous release: correct it yourself';
  const isDownscaled = kinds.includes('Replicas') && DOWNSCALER_SAVED in marksOf(raw).annotations;
  const isByController = CONTROLLERS.test(manager) && !GIT_MANAGERS.has(manager);
  return isDownscaled || isByController
    ? 'was changed by a controller, which would change it again: check the settings of that controller'
    : null;
};

/**
 * Refuses to restore replicas that an autoscaler manages, except to add pods to running ones, which it can remove again.
 * A scaling to zero leaves no field manager that would show who made it, so this looks for a HorizontalPodAutoscaler
 * instead. That finds KEDA too, which keeps one for each target.
 */
const autoscalerObjection = (facts: RevertInput): string | null => {
  const { kind, namespace, name } = facts.workload.ref;
  const scaler = autoscalerOf(facts.workload.ref, listAt(facts.read, 'autoscalers'));
  const scaling = scalingOf(facts);
  const addsPods = scaling?.changed !== 0 && Number(scaling?.healthy) > Number(scaling?.changed);
  return scaler !== undefined && scaling !== undefined && !addsPods
    ? `the replicas of ${kind} ${namespace}/${name} belong to HorizontalPodAutoscaler ${textAt(scaler, 'metadata', 'name')}: check it, or scale the workload yourself`
    : null;
};

/** Refuses if an object has been edited again, or if the recorded plan no longer matches what is needed. */
const changedSince = (facts: RevertInput): string | null => {
  const { revert, record } = facts;
  const stale = editsOf(facts).find(
    (edit) => !hasValues(edit, 'changed', liveOf(facts, edit)) || isHeld(liveOf(facts, edit)),
  );
  if (stale !== undefined)
    return `${stale.object.kind} ${stale.object.name} was changed again, so it is left as it is`;
  // Before the HealingAction exists, there is no plan to compare with.
  if (record.spec === undefined) return null;
  const requests = (all: readonly Intent[]) => all.map(({ verb, path }) => [verb, path]);
  const planned = {
    requests: requests(record.spec.intents),
    objects: record.spec.revert?.objects,
    digest: record.spec.revert?.digest,
  };
  const needed = {
    requests: requests(withSuspendIntent(facts, intents(facts))),
    objects: writtenObjects(facts),
    digest: revert?.digest,
  };
  return isDeepStrictEqual(planned, needed)
    ? null
    : 'the revert now needs other requests than those that were planned, so it is planned again';
};

/** Refuses after a newer release, whose image may need the changed values. */
const releasedSince = (facts: RevertInput): string | null => {
  // Before the HealingAction exists, `Infinity` makes no release count as newer.
  const plannedMs =
    facts.history.find(({ name }) => name === facts.record.name)?.createdAtMs ?? Infinity;
  const released = workloadsOf(facts).find(({ deploy }) =>
    deploy?.changes.some(
      (each) =>
        each.kind === 'Template' &&
        each.atMs > plannedMs + ROUNDING_MS &&
        !isHomeostatChange(each) &&
        !isRestartOnly(each),
    ),
  );
  return released
    ? `${released.workload.ref.name} has got a new pod template since the revert was planned`
    : null;
};

/** Refuses if another object of the same deploy has become a suspect since the revert was planned. */
const newSuspect = ({ revert, deploy }: RevertInput): string | null => {
  const row = deploy?.suspects.find(
    (each) =>
      each.operation !== 'Created' &&
      !revert?.suspects?.includes(keyOf(each)) &&
      revert?.edits.every(({ object }) => keyOf(object) !== keyOf(each)) &&
      revert.edits.some((edit) => isSameDeploy(edit, writeOf(each))),
  );
  return row
    ? `${row.kind} ${row.name} of the same deploy has become a suspect too, so the revert is planned again`
    : null;
};

/**
 * Refuses a new revert while another awaits approval or is writing. One deploy may cause an Incident for each of its
 * workloads, and should get only one request.
 */
const alreadyRequested = ({ history, record, workload }: RevertInput): string | null => {
  const other = history.find(
    ({ digest, phase, open }) =>
      // Only a revert has a digest.
      digest !== undefined && (phase === 'AwaitingApproval' || (open && phase !== 'Verifying')),
  );
  const isNewRequest = record.spec === undefined;
  return other && isNewRequest
    ? `HealingAction ${other.name} already undoes a change to ${workload.ref.name}`
    : null;
};

/**
 * Refuses a change whose revert was rejected or taken back. A change that merely came back after a revert is not
 * refused: deploy tools write their stored values again, so that need not be anybody's decision.
 */
const earlierRevertObjection = (facts: RevertInput): string | null => {
  const earlier = earlierReverts(facts).find(
    ({ phase }) => phase === 'Rejected' || phase === 'Undone',
  );
  if (earlier === undefined) return null;
  return earlier.phase === 'Rejected'
    ? `the same change was already kept by an approver, so it is taken as intended; see HealingAction ${earlier.name}`
    : `a revert of the same change had to be taken back; see HealingAction ${earlier.name}`;
};

/** A workload is often scaled to zero so that a Job can restore its volume. It must not start on a partial restore. */
const halfWrittenClaim = (facts: RevertInput): string | null => {
  // `Infinity` if the workload was not scaled to zero, so that no Job counts.
  const stoppedMs =
    editsOf(facts).find(
      ({ object }) =>
        keyOf(object) === keyOf(facts.workload.ref) && scalingOf(facts)?.changed === 0,
    )?.atMs ?? Infinity;
  const writers =
    facts.claimUsers?.filter(({ writes, endMs }) => writes && endMs >= stoppedMs) ?? [];
  // A Job that has failed or is suspended matters only if no later Job has written to the same claim.
  const unfinished = writers.find(
    (job) =>
      job.isStopped &&
      !writers.some(({ claim, endMs }) => claim === job.claim && endMs > job.endMs),
  );
  return unfinished === undefined
    ? null
    : `${unfinished.user} has failed or is suspended, and may have left PersistentVolumeClaim ${unfinished.claim} half written: check the data, then scale ${facts.workload.ref.name} up yourself`;
};

const hasProblem = ({ revert }: RevertInput, state: string): boolean =>
  revert?.problems.some((each) => each.state === state) === true;

/**
 * Refuses if there are no edits, or only checksums, which would change nothing but restart the pods. A refused proposal
 * has no edits either, but passes here, so that a later check reports its more exact reason.
 */
const nothingToRestore = (facts: RevertInput): string | null => {
  if (facts.revert?.refusal || facts.revert?.helm) return null;
  const restoresMoreThanChecksums = editsOf(facts).some(
    (edit) => isDeleted(edit) || !edit.checksums || edit.kinds.includes('Replicas'),
  );
  if (restoresMoreThanChecksums) return null;
  return `no other version is known with which ${facts.workload.ref.name} was healthy: undo the change from your own manifests`;
};

const plan: readonly Precondition<RevertParams>[] = [
  {
    title: 'Does an object differ from a version with which the workload was healthy?',
    reason: 'NoWayBack',
    objection: nothingToRestore,
  },
  {
    title: 'Has the failure not ended?',
    reason: 'SignalCleared',
    objection: (facts) =>
      hasProblem(facts, 'Clear') && !hasProblem(facts, 'Firing')
        ? 'the revert is no longer needed: the symptoms have ended'
        : null,
  },
  {
    title: 'Are the fields, and the requests that restore them, as they were when it was planned?',
    reason: 'TargetChanged',
    objection: (facts) => changedSince(facts) ?? releasedSince(facts) ?? newSuspect(facts),
  },
  onEveryWorkload(writer, {
    title: 'Is no other revert of these workloads open?',
    reason: 'TargetBusy',
    objection: alreadyRequested,
  }),
  {
    title: 'Is every object free of a protecting label or annotation?',
    reason: 'Protected',
    objection: onEveryObject(protectedBy),
  },
  onEveryWorkload(writer, {
    title: 'After a scaling to zero: has the last Job that wrote to each volume claim succeeded?',
    reason: 'NoWayBack',
    objection: halfWrittenClaim,
    manualStep: (facts) => waitStep('you have checked its data', facts),
  }),
  moreThanRestart,
];

const last: readonly Precondition<RevertParams>[] = [
  {
    title: 'Is every object free of a controller that owns it or has made the change?',
    reason: 'OwnedByController',
    objection: (facts) =>
      onEveryObject(controllerObjection)(facts) ??
      workloadsOf(facts).map(autoscalerObjection).find(Boolean) ??
      null,
  },
  {
    title: 'Can the HealingAction name every field that is written?',
    reason: 'NoWayBack',
    objection: (facts) =>
      editsOf(facts).flatMap(pathsIn).length > MAX_FIELDS.count
        ? `${facts.revert?.summary}, but more than ${MAX_FIELDS.count} fields differ: undo the change from your own manifests`
        : null,
    manualStep: stepOfOwner,
  },
  {
    title: 'Has no revert of the same change been rejected or taken back?',
    reason: 'Recurrence',
    objection: earlierRevertObjection,
  },
  // After the reasons not to go back at all, because this refusal leads to a pull request.
  {
    title:
      'Would Argo CD or Flux keep the revert, or may they be suspended, and would a fix in Git be recognized?',
    reason: 'OwnedByGit',
    objection: ownedByGit,
    manualStep: stepOfOwner,
  },
  onEveryWorkload(writer, {
    title: "Would the workload's controller roll out a restored template?",
    reason: 'TargetBusy',
    objection: (facts) =>
      restoresTemplate(facts) && facts.workload.update.mode === 'Paused'
        ? `${facts.workload.ref.name} is paused: resume it first`
        : null,
    manualStep: stepOfOwner,
  }),
  {
    // Unlike the check that the failure has not ended, this also refuses if its state is unknown.
    title: 'Does a problem of the Incident fire now?',
    reason: 'StaleData',
    objection: (facts) =>
      hasProblem(facts, 'Firing') ? null : 'it is not known at the moment that the failure goes on',
  },
];

export const preconditions = checksOf(writer, { plan, reach, last });
