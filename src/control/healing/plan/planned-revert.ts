// SPDX-License-Identifier: Apache-2.0
/**
 * A summary of a planned revert whose objects a GitOps tool may own. It is kept so that the commits behind the change
 * can be found, for a pull request or a suspended sync. It names the objects, and holds none of their values.
 */

import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { ChangedObject } from '../../../base/domain/actions/revert.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

export interface PlannedRevert {
  /** The name of the policy's step. */
  readonly step: string;
  readonly workload: Plan['target']['workload'];
  readonly objects: readonly Pick<ChangedObject, 'object' | 'kinds' | 'manager' | 'atMs'>[];
  /** When the last deploy that the revert undoes ended. Missing if it only undoes an edit or a deletion. */
  readonly lastMs: UnixMs | undefined;
  /** The revert was refused with `OwnedByGit`. */
  readonly isLeftToGit: boolean;
}

/** Returns `undefined` unless the plan is a revert, and its step suspends the sync or opens pull requests. */
export const plannedRevert = (
  { revert, target, step }: Plan,
  params: unknown,
  isLeftToGit: boolean,
): PlannedRevert | undefined => {
  // `Object` makes missing parameters an empty object.
  const { git, pullRequest } = Object(params);
  const usesGit = git === 'Suspend' || pullRequest === true;
  if (revert === undefined || !usesGit) return undefined;
  const objects = revert.objects.map(({ object, kinds, manager, atMs }) => ({
    object,
    kinds,
    manager,
    atMs,
  }));
  return {
    step: step.name,
    workload: target.workload,
    objects,
    lastMs: revert.deploy?.toMs,
    isLeftToGit,
  };
};
