// SPDX-License-Identifier: Apache-2.0
/**
 * After an action has changed a pod template, a second write returns the ownership of those fields to the tool that
 * deployed them. Otherwise that tool's next server-side apply would conflict with Homeostat.
 */
import type { ApiRequest } from '../../../../../base/domain/cluster/cluster.ts';
import {
  handBackPatch,
  type PreviousManager,
  previousManagers,
} from '../../../../../kubernetes/objects/field-managers.ts';
import { listAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../../gather/reads.ts';
import { CHANGE_CAUSE } from '../../../diagnose/release/revisions.ts';
import type { Intent, ObjectPreconditions, ProbeResult } from '../../action.ts';

const TEMPLATE = ['spec', 'template'];
/** Fields other than the template that a rollback may write. */
const OTHER_PATHS = [
  ['spec', 'updateStrategy'],
  ['metadata', 'annotations', CHANGE_CAUSE],
];
/** The longest request body that a record stores. */
const MAX_BODY = 8192;

/** An entry of the intent's body: a path in the object, and the managers that get our fields below it. */
interface Part {
  readonly path: readonly string[];
  readonly managers: readonly PreviousManager[];
}

/** Keeps only the first manager, and drops its list of fields. */
const firstWithoutFields = (managers: readonly PreviousManager[]): readonly PreviousManager[] =>
  managers.slice(0, 1).map(({ fields: _, ...manager }) => manager);

/**
 * Builds the second write, whose body records the field managers as they are before the first write; `null` if the
 * object has no managed fields. If one of `OTHER_PATHS` has no manager, it goes to the manager of the template, whose
 * next apply then removes it.
 */
export const handBack = (firstWrite: Intent, workload: unknown): Intent | null => {
  if (listAt(workload, 'metadata', 'managedFields').length === 0) return null;
  const ofTemplate = previousManagers(workload, TEMPLATE);
  const others = OTHER_PATHS.map((path) => ({
    path,
    managers: firstWithoutFields([...previousManagers(workload, path), ...ofTemplate]),
  }));
  const bodyWith = (managers: Part['managers']): string =>
    JSON.stringify([{ path: TEMPLATE, managers }, ...others] satisfies Part[]);
  const exact = bodyWith(ofTemplate);
  // If the list is too long to store, the fields are left unmanaged, which conflicts with no applier.
  return {
    ...firstWrite,
    seq: 1,
    verb: 'handBack',
    body: exact.length > MAX_BODY ? bodyWith([]) : exact,
  };
};

/** Combines the hand-back of each recorded path into one patch; `null` if nothing is left to hand back. */
const patchFor = ({ body = '[]' }: Intent, workload: unknown): ReturnType<typeof handBackPatch> =>
  (JSON.parse(body) as readonly Part[]).reduce<ReturnType<typeof handBackPatch>>(
    // A patch contains all managed fields, so it can stand in for the workload when the next path is handed back.
    (patch, { path, managers }) => handBackPatch(patch ?? workload, path, managers) ?? patch,
    null,
  );

/** Builds the patch from the workload as it is now; without one, as in a dry run, the patch changes nothing. */
export const handBackRequest = (
  place: Place,
  intent: Intent,
  sending: {
    readonly preconditions: ObjectPreconditions;
    readonly dryRun: boolean;
    readonly object?: unknown;
  },
): ApiRequest => ({
  ...place,
  verb: 'patch',
  patchType: 'merge',
  dryRun: sending.dryRun,
  body: { metadata: { ...patchFor(intent, sending.object)?.metadata, ...sending.preconditions } },
});

/**
 * The write is done when nothing is left to hand back, also if a forced apply has taken the fields or the workload is
 * gone.
 */
export const probeHandBack = (intent: Intent, workload: unknown): ProbeResult =>
  patchFor(intent, workload) === null ? 'done' : 'notDone';
