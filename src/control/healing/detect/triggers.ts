// SPDX-License-Identifier: Apache-2.0
import { detectorOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';

/** Returns whether the policy still has the trigger that produced the evidence: it may have been edited since. */
export const hasTriggerFor = ({ spec }: HealingPolicy, { trigger, detector }: Evidence): boolean =>
  spec.triggers.some((each) => each.name === trigger.trigger && detectorOf(each).type === detector);
