// SPDX-License-Identifier: Apache-2.0

import { type Evidence, isReportedByCallers } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import { KEPT_MS } from '../requests/request-counts.ts';

/** The classes of a regression that only requests show. */
export const showsInRequests = (classification = ''): boolean =>
  ['errors', 'slow'].includes(classification);

const isAdvisory = (evidence: Evidence, ledger: RequestLedger, nowMs: UnixMs): boolean => {
  const { quantity, classification, subject } = evidence;
  const uid = subject.workload?.uid ?? '';
  // After a new log pattern, it is the requests that prove a release bad.
  if (ledger.isAdvisory(uid))
    return (
      quantity.startsWith('request.') ||
      quantity === 'log.records' ||
      showsInRequests(classification)
    );
  const failures = (withAdvisory: boolean): number => {
    const totals = ledger.callers.totalsOf(
      uid,
      { fromMs: nowMs - KEPT_MS, toMs: nowMs, withAdvisory },
      nowMs,
    );
    return totals === null ? 0 : totals.unanswered + totals.hung;
  };
  return isReportedByCallers(evidence) && failures(true) > 2 * failures(false);
};

/** Sets `Symptom.isAdvisory`. */
export const withAdvisoryMark = (
  evidence: Evidence,
  ledger: RequestLedger,
  nowMs: UnixMs,
): Evidence =>
  evidence.firing && evidence.symptom && isAdvisory(evidence, ledger, nowMs)
    ? { ...evidence, symptom: { ...evidence.symptom, isAdvisory: true } }
    : evidence;
