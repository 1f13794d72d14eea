// SPDX-License-Identifier: Apache-2.0
/** Builds `status.manualFixes`: what somebody other than Homeostat did to end a fault. */

import type { Incident } from '../../../../api/incident.ts';
import { COURSE_LIMITS, type ManualFix } from '../../../../api/incident-course.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { isRestartOnly, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';

/** Matches a path such as `….resources.limits.memory` or `….resources.requests.cpu`. */
const RESOURCE_FIELD = /\.resources\.(requests|limits)\./;

const MAX_NAME_LENGTH = 253;

const typeOf = (change: ObservedChange): string => {
  const { kind, fields } = change;
  if (isRestartOnly(change)) return 'Restart';
  const changesOnlyResources =
    fields.length > 0 && fields.every(({ path }) => RESOURCE_FIELD.test(path));
  return kind === 'Template' && changesOnlyResources ? 'Resources' : kind;
};

/**
 * Returns `undefined` if it was not observed what exactly was done.
 * @param changes the changes of the fixed workload before it recovered. Empty if its pods were only replaced.
 */
export const manualFixesOf = (
  { status }: Incident,
  changes: readonly ObservedChange[],
  pods: readonly Pick<PodFacts, 'templateHash'>[],
): ManualFix[] | undefined => {
  if (changes.length === 0) {
    // New pods of the same template mean a restart. With another template, the change itself was missed.
    const template = status?.occurrences?.template;
    const hasSameTemplate = template && pods.every(({ templateHash }) => templateHash === template);
    return hasSameTemplate ? [{ type: 'Restart' }] : undefined;
  }
  const hasUnknownFields = changes.some(
    ({ operation, fields }) => operation === 'Updated' && fields.length === 0,
  );
  if (hasUnknownFields) return undefined;
  return changes.slice(-COURSE_LIMITS.fixes).map((change) => ({
    type: typeOf(change),
    name: change.object.name.slice(0, MAX_NAME_LENGTH),
    time: timeText(change.atMs),
    isUndo: change.isUndo,
  }));
};
