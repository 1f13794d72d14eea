// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the evidence against undoing a revision, whoever writes. The preconditions check the restored objects more
 * exactly, so this covers what they do not see: the workloads that stay, and those that only Helm would take back.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { ChangedObject } from '../../../../base/domain/actions/revert.ts';
import { isMarked, NO_ROLLBACK, protectingMark } from '../../../../base/domain/cluster/marks.ts';
import { imagesIn, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { migrationAmong } from '../../../../base/domain/diagnosis/migration.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import {
  blamedIn,
  dependentsOf,
  dependentsText,
  isCreatedBy,
  sharedEdits,
} from '../../diagnose/changes/dependents.ts';
import { nameOf } from './revert/changed-objects.ts';
import { changesWorkload, hasNewImage, isTarget, needsUndo, type Scope } from './revert/scope.ts';
import { isMaintenanceSwitch } from './settings/maintenance.ts';
import { ROUNDING_MS } from './timestamps.ts';

/** The workloads that the diagnosis blames, as `Kind/name`. */
export const failingIn = ({ suspect, context }: Scope) => blamedIn(context.weighed, suspect);

/** The refusal for the workloads that would stay, and have come to depend on one of `changes`. */
export const refusalForDependents = (
  scope: Scope,
  changes: readonly ObservedChange[],
  nowMs: UnixMs,
) => {
  const { state, versions } = scope.context;
  const goingBack = changes
    .filter((each) => each.kind === 'Template' && needsUndo(each))
    .map(({ object }) => keyOf(object));
  const dependents = dependentsOf(sharedEdits(changes), [...failingIn(scope), ...goingBack], {
    changes: state.changes,
    incidents: state.incidents(scope.first.ref.namespace),
    versions,
    nowMs,
  });
  // Whether the dependents came with the undone deploys, so that the deploy tool's own undo covers them.
  const ownsDependents = dependents.every((dependent) => {
    const last = scope.log.findLast(
      (each) => each.kind === 'Template' && keyOf(each.object) === keyOf(dependent.workload),
    );
    return last
      ? scope.isDeployed(last)
      : scope.deploys.some((each) => isCreatedBy(dependent, each));
  });
  const refusal = dependentsText(dependents);
  return refusal && { refusal, dependents, ownsDependents };
};

/** Refuses to downgrade a workload whose new image has run on a writable volume. */
const convertedData = (scope: Scope, workloads: readonly WorkloadFacts[]): string | undefined => {
  const database = workloads.find(
    (workload) =>
      [...scope.changes, ...scope.deployed].some(
        (each) => changesWorkload(each, workload) && hasNewImage(each),
      ) &&
      scope
        .podsOf(workload)
        .some(
          ({ facts }) =>
            facts.writableVolume &&
            facts.phase !== 'Pending' &&
            facts.createdAtMs > scope.suspected.fromMs - ROUNDING_MS,
        ),
  );
  return (
    database &&
    `${database.ref.name} would have to go back too, and its new image may have converted the data on its volume`
  );
};

/** A maintenance mode rejects requests, but crashes no pod. So after a crash, its switch is a setting like any other. */
const maintenanceMode = (scope: Scope): string | undefined => {
  const field = scope.changes
    .flatMap(({ fields }) => fields)
    .find(({ path, how }) => how !== 'removed' && isMaintenanceSwitch(path));
  const hasCrashed = scope
    .podsOf(scope.first)
    .flatMap(({ facts }) => facts.containers)
    .some(({ lastTermination }) => (lastTermination?.finishedAtMs ?? 0) > scope.suspected.fromMs);
  return field && !hasCrashed
    ? `${field.path} looks like the switch of a maintenance mode, so the failures are taken as intended`
    : undefined;
};

/** Says why no writer may undo the revision for these workloads. */
export const obstacleIn = (
  scope: Scope,
  workloads: readonly WorkloadFacts[],
): string | undefined => {
  const nonTarget = workloads.find((each) => !isTarget(scope, each));
  if (nonTarget)
    return `${nonTarget.ref.kind} ${nonTarget.ref.name} would have to go back too, and is no target of the policy`;
  // The preconditions judge the data of a workload that has the suspect change itself.
  const others = workloads.filter((each) => each !== scope.first && !scope.isChangedAlike(each));
  return convertedData(scope, others) ?? maintenanceMode(scope);
};

/**
 * Says why the whole release may not go back, which is more than the scope.
 * @param checked the objects whose previous versions the preconditions get
 */
export const obstacleForHelm = (
  scope: Scope,
  checked: readonly ChangedObject[],
): string | undefined => {
  const { context, deployed, first, suspected } = scope;
  const policy = deployed.find(({ kind }) => kind === 'NetworkPolicy');
  if (policy) return `${nameOf(policy)} changed with it, which no undo may change`;
  const unchecked = deployed.filter(
    (change) =>
      needsUndo(change) && !checked.some(({ object }) => keyOf(object) === keyOf(change.object)),
  );
  const workloads = context.state
    .workloads(first.ref.namespace)
    .filter((workload) => unchecked.some((each) => changesWorkload(each, workload)));
  const guarded = workloads.find(
    (workload) =>
      protectingMark(workload) !== null ||
      [workload, ...scope.podsOf(workload).map(({ facts }) => facts)].some(({ annotations }) =>
        isMarked(annotations, NO_ROLLBACK),
      ),
  );
  if (guarded) return `${guarded.ref.name} would have to go back too, and is protected from that`;
  const job = migrationAmong(context.state.changes.jobs.in(first.ref.namespace), {
    newImages: imagesIn(unchecked, 'to'),
    oldImages: imagesIn(unchecked, 'from'),
    fromMs: suspected.fromMs,
    release: suspected.origin?.name,
  });
  return job && unchecked.some(hasNewImage)
    ? `Job ${job.name} may have migrated the data`
    : convertedData(scope, workloads);
};
