// SPDX-License-Identifier: Apache-2.0
import type { GatheredFacts } from './gathered-facts.ts';
import { workloadText } from './object-names.ts';

/** No change of a workload ends a symptom that a fault of the platform explains. */
export const platformRefusal = ({
  plan,
  platformCause,
}: Pick<GatheredFacts, 'plan' | 'platformCause'>) => {
  if (platformCause === undefined || plan.diagnosis.evidence.symptom === undefined) return null;
  const message = `${platformCause}, so ${workloadText(plan.target.workload)} is left alone while that lasts`;
  return { reason: 'Inhibited', message } as const;
};
