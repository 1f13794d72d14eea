// SPDX-License-Identifier: Apache-2.0
import type { RecordedFault } from '../../../domain/open-fault.ts';
import { hasOutlived } from '../../symptoms/crashes.ts';
import { WORSE } from '../../symptoms/excess.ts';
import { shareFalls } from '../../symptoms/rechecks.ts';
import { MEAN, P95 } from '../../symptoms/statistics.ts';
import type { Recheck, WorkloadView } from '../../triggers/symptom.ts';

/**
 * A new process has not seen the previous template at work, and compares nothing. So the recorded template is checked
 * against the recorded values; once it has no pods, the one that replaced it is.
 */
export const recheckOf = (fault: RecordedFault): Recheck | null => {
  const { classification, key, measures } = fault;
  const podsOf = ({ containers }: WorkloadView) =>
    containers.filter(({ templateHash }) => key === undefined || templateHash === key);
  if (classification === 'crashes' || classification === 'never-ready') {
    return ({ view }, nowMs) => {
      const own = podsOf(view);
      if (own.length === 0) return view.containers.some(({ podReady }) => podReady);
      if (classification === 'crashes') return hasOutlived(fault, own, nowMs);
      return own[key === undefined ? 'every' : 'some'](({ podReady }) => podReady);
    };
  }
  const { boundMs, errorShare, slowShare, formerErrorShare = 0 } = measures;
  // Earlier versions recorded no limit.
  const usualLimit =
    boundMs === undefined ? 2 * formerErrorShare + WORSE.errorPercent / 100 : P95.limit;
  return shareFalls({
    boundMs,
    share: errorShare ?? slowShare,
    limit: measures['limitShare'] ?? usualLimit,
    statistic: 'meanMs' in measures ? MEAN : P95,
    // The pods of the previous template must not dilute a canary.
    calls: ({ parts, whole }, view) =>
      key !== undefined && podsOf(view).length > 0 ? parts.get(key) : whole,
  });
};
