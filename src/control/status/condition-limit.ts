// SPDX-License-Identifier: Apache-2.0
import { type Condition, MAX_CONDITIONS } from '../../api/scalars.ts';
import { SOURCES_UNHEARD } from '../../base/domain/telemetry/unheard.ts';

const ADVICE = ['Suspendable', 'FixRecognizable', 'AlertsIgnored', SOURCES_UNHEARD];

/** The API server refuses a status with too many conditions, so as much advice is dropped as needed, in that order. */
export const withinLimit = (conditions: readonly Condition[]): Condition[] => {
  const present = ADVICE.filter((type) => conditions.some((each) => each.type === type));
  const dropped = present.slice(0, Math.max(0, conditions.length - MAX_CONDITIONS));
  return conditions.filter(({ type }) => !dropped.includes(type));
};
