// SPDX-License-Identifier: Apache-2.0
/** A controller that retries resets its condition at each attempt. The failure lasts until an attempt succeeds. */
import { durationMs, isDuration } from '../../../base/domain/text/duration.ts';
import { listAt, textAt, timeAt } from '../raw-json.ts';
import type { Trouble } from './health.ts';

const hasFailed = ({ state }: Trouble): boolean => state !== 'Progressing';

/** Continues an earlier failure of the same condition. A retry gets some time, because it may succeed. */
export const afterFailure = (now: Trouble, before: Trouble | undefined): Trouble => {
  if (before?.type !== now.type || !hasFailed(before) || before.sinceMs === null) return now;
  if (hasFailed(now)) return { ...now, sinceMs: Math.min(before.sinceMs, now.sinceMs ?? Infinity) };
  return now.isUndecided ? { ...before, state: 'Unclear' } : now;
};

const resultOf = (entry: unknown): string => textAt(entry, 'lastReconciledStatus');

/** Reads the failed attempts in `status.history` of a Flux Kustomization, whose newest entry comes first. */
export const withHistory = (now: Trouble, raw: object): Trouble => {
  const history = listAt(raw, 'status', 'history');
  const [last] = history;
  const lastMs = timeAt(last, 'lastReconciled');
  if (lastMs === null || !/^\w{1,90}Failed$/.test(resultOf(last))) return now;
  const firstMs = timeAt(last, 'firstReconciled') ?? lastMs;
  const success = history.find((each) => resultOf(each).endsWith('Succeeded'));
  const successMs = timeAt(success, 'lastReconciled') ?? 0;
  const interval = textAt(raw, 'spec', 'interval');
  // A failure that comes back reuses its entry. It then began with the attempt that followed the success.
  const nextMs = successMs + (isDuration(interval) ? durationMs(interval) : Infinity);
  return afterFailure(now, {
    state: 'Failed',
    type: 'Ready',
    text: `its last attempt ended with ${resultOf(last)}; now ${now.text}`,
    sinceMs: firstMs >= successMs ? firstMs : Math.min(lastMs, nextMs),
  });
};
