// SPDX-License-Identifier: Apache-2.0
import type { Incident } from '../../../../api/incident.ts';
import { COURSE_LIMITS, type ManualFix } from '../../../../api/incident-course.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { isRestartOnly, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';

const RESOURCE_FIELD = /\.resources\.(requests|limits)\./;

const typeOf = (change: ObservedChange): string => {
  const { kind, fields } = change;
  if (isRestartOnly(change)) return 'Restart';
  return kind === 'Template' &&
    fields.length > 0 &&
    fields.every(({ path }) => RESOURCE_FIELD.test(path))
    ? 'Resources'
    : kind;
};

/**
 * Describes what someone did to end a problem; `undefined`: that was not observed.
 * @param changes those of the fixed workload before it recovered; without any, its pods were replaced
 */
export const manualFixesOf = (
  { status }: Incident,
  changes: readonly ObservedChange[],
  pods: readonly Pick<PodFacts, 'templateHash'>[],
): ManualFix[] | undefined => {
  if (changes.length === 0) {
    const template = status?.occurrences?.template;
    const isSame = template && pods.every(({ templateHash }) => templateHash === template);
    return isSame ? [{ type: 'Restart' }] : undefined;
  }
  if (changes.some(({ operation, fields }) => operation === 'Updated' && fields.length === 0))
    return undefined;
  return changes.slice(-COURSE_LIMITS.fixes).map((change) => ({
    type: typeOf(change),
    name: change.object.name.slice(0, 253),
    time: timeText(change.atMs),
    isUndo: change.isUndo,
  }));
};
