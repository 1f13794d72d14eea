// SPDX-License-Identifier: Apache-2.0
/** A cache that fills up looks like a leak, and restarting it early hides the difference forever. */

import { EXPECTED_MEMORY } from '../../../../base/domain/cluster/marks.ts';
import type { ActionFacts } from '../../execute/action.ts';

/** Asks for approval after many restarts in a row, none of which has shown whether the memory would reach its limit. */
export const unprovenLeak = ({ evidence, target }: Pick<ActionFacts, 'evidence' | 'target'>) => {
  const restarts = evidence?.measures['unprovenRestarts'];
  if (restarts === undefined) return null;
  return `${restarts} pods like ${target.name} were restarted in quick succession, and none has reached its memory limit. If it is a cache, reject this and give its full size in the pod annotation ${EXPECTED_MEMORY}. If it leaks, it is killed without the restart`;
};

/** Asks for approval if a pod works worse since its memory leveled off, but nothing rules out another reason for that. */
export const unprovenThrashing = ({ evidence, target }: ActionFacts): string | null =>
  evidence?.measures['unprovenThrashing'] === undefined
    ? null
    : `pod ${target.name} works worse since its memory leveled off, as with a full heap, but a job or a slow backend can look the same. If its memory is a cache, the restart empties it`;
