// SPDX-License-Identifier: Apache-2.0
/** What is remembered of a revert that only Git may keep from going ahead, so that its commits can be found. No values. */

import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { ChangedObject } from '../../../base/domain/actions/revert.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

export interface PlannedRevert {
  /** Name of its step. */
  readonly step: string;
  readonly workload: Plan['target']['workload'];
  readonly objects: readonly Pick<ChangedObject, 'object' | 'kinds' | 'manager' | 'atMs'>[];
  /** When the last deploy that it undoes ended; missing for an edit or a deletion alone. */
  readonly lastMs: UnixMs | undefined;
  /** It was refused with `OwnedByGit`. */
  readonly isLeftToGit: boolean;
}

/** Returns `undefined` unless the step suspends, or opens pull requests. */
export const plannedRevert = (
  { revert, target, step }: Plan,
  params: unknown,
  isLeftToGit: boolean,
): PlannedRevert | undefined => {
  const { git, pullRequest } = Object(params);
  if (revert === undefined || (git !== 'Suspend' && pullRequest !== true)) return undefined;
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
