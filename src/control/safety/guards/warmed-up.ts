// SPDX-License-Identifier: Apache-2.0
import { humanDuration } from '../../../base/domain/duration.ts';
import { PASS } from '../../../base/domain/verdict.ts';
import { isWarmingUp, WARM_UP } from '../../../base/domain/warm-up.ts';
import type { Guard } from '../guard.ts';
import { workloadText } from '../object-names.ts';

/** Refuses to replace pods that are slow only because they are new: their replacements would be just as slow. */
export const warmedUp: Guard<'warmedUp'> = {
  id: 'warmedUp',
  title: 'Is the evidence more than the slowness of new pods that are warming up?',
  check: ({ plan: { diagnosis, step, target } }) =>
    isWarmingUp(diagnosis.evidence)
      ? {
          kind: 'Refuse',
          reason: 'WarmingUp',
          message: `${workloadText(target.workload)} has new pods, which may be slow for ${humanDuration(WARM_UP.ms)} each while they warm up; the ${step.action} follows if they stay slow`,
        }
      : PASS,
};
