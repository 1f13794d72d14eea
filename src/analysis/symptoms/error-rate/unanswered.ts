// SPDX-License-Identifier: Apache-2.0
/** Tests the requests that got no response, as the callers of a workload report them. */

import { REFUSED, UNANSWERED } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { percent } from '../../../base/domain/text/format.ts';
import { ShareAlarm } from '../../../theory/series/alarm.ts';
import type { BatchRange, CallerBatch } from '../../requests/callers.ts';
import { RequestLedger } from '../../requests/ledger.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import type { Finding, Recheck, WorkloadView } from '../../triggers/symptom.ts';
import { harmWording } from '../excess.ts';
import { observedFor, TWO_EXPORTS_MS } from '../rechecks.ts';

/** Caps the baseline, so that an outage that began before the operator started does not become normal. */
export const MAX_BASELINE = 0.05;
/**
 * Rollouts refuse a few connections, but nothing ordinary makes requests hang. So the limit for those is this much
 * lower, which finds a rare route that always hangs.
 */
const HANG_FACTOR = 0.1;
/** When more requests than this hang at once, the whole workload stalls, which the ordinary limit is for. */
const STALL = { requests: 3, share: 0.2 } as const;
const MINUTE_MS = 60_000;
const KEPT_MINUTES = 60;
/** Without any request for this long, nothing shows that the fault goes on. */
const SILENCE_MS = 180_000;

const VERBS = {
  unanswered: ['get no response, as its callers report', 'got no response, as its callers report'],
  hung: ['hang until their callers give up', 'hung until their callers gave up'],
  answered: [
    'fail while two releases serve, as the ingress controller reports',
    'failed while two releases served, as the ingress controller reports',
  ],
  contradicted: [
    "fail, as the ingress controller reports, but not the pods' own telemetry",
    "failed, as the ingress controller reports, but not the pods' own telemetry",
  ],
} as const;

/** The test of one kind of failure against its usual share. */
class CallerAlarm {
  readonly kind: 'unanswered' | 'hung';
  alarm = new ShareAlarm();
  /** Error responses have a baseline of their own. */
  leastLimit = 0;
  readonly #increase: number;
  #minutes: readonly number[] = [];
  #open = { minute: 0, requests: 0, bad: 0 };

  constructor(kind: CallerAlarm['kind'], increase: number) {
    this.kind = kind;
    this.#increase = increase;
  }

  /** The baseline is the older half of the history: a rare fault takes minutes to prove, and must not be learned first. */
  get limit(): number {
    const older = this.#minutes.slice(0, Math.floor(this.#minutes.length / 2));
    const usual = older.length === 0 ? 1 : older.reduce((a, b) => a + b) / older.length;
    return Math.max(this.leastLimit, 2 * Math.min(MAX_BASELINE, usual) + this.#increase);
  }

  /** @param batch `null`: nothing to test, but the workload is observed */
  observe(batch: CallerBatch | null, nowMs: UnixMs): void {
    const { minute, requests, bad } = this.#open;
    if (minute !== Math.floor(nowMs / MINUTE_MS)) {
      if (minute > 0 && this.alarm.state !== 'firing')
        this.#minutes = [...this.#minutes, bad && bad / requests].slice(-KEPT_MINUTES);
      this.#open = { minute: Math.floor(nowMs / MINUTE_MS), requests: 0, bad: 0 };
    }
    if (batch === null) return;
    const { fromMs, toMs, samples } = batch;
    const share = Math.min(1, batch[this.kind] / batch.requests);
    const isStall = this.kind === 'hung' && share > STALL.share && batch.hung >= STALL.requests;
    if (isStall) return;
    this.#open.requests += batch.requests;
    this.#open.bad += share * batch.requests;
    this.alarm.observe(share, samples, this.limit, { fromMs, lengthMs: toMs - fromMs });
  }
}

export class UnansweredRequests {
  readonly #alarms: readonly CallerAlarm[];
  #range: BatchRange | null = null;
  /** The last batch with any request. */
  #last: CallerBatch | null = null;
  /** Most of the last failures were timeouts. */
  #hangs = false;
  /** Some of them were error responses. */
  #isAnswered = false;
  #responses: 'answered' | 'contradicted' = 'answered';

  /** @param increase the share of requests that may fail above twice the usual one */
  constructor(increase: number) {
    this.#alarms = [
      new CallerAlarm('unanswered', increase),
      new CallerAlarm('hung', HANG_FACTOR * increase),
    ];
  }

  /** Forgets the present fault, and ignores the requests up to now. */
  restart(nowMs: UnixMs): void {
    const sinceMs = Math.floor(nowMs / SLICE_MS) * SLICE_MS;
    this.#range = { sinceMs, fromMs: sinceMs - SLICE_MS, toMs: sinceMs };
    for (const each of this.#alarms) each.alarm = new ShareAlarm();
  }

  #note(batch: CallerBatch, { use, workload }: WorkloadView, errorLimit: number): void {
    this.#last = batch;
    if (batch.unanswered + batch.hung === 0) return;
    this.#hangs = 2 * batch.hung >= batch.unanswered;
    const { errorResponsesMs = 0, contradictedMs = 0 } =
      use(RequestLedger).callers.find(workload.uid) ?? {};
    this.#isAnswered = errorResponsesMs > batch.fromMs;
    this.#responses = contradictedMs > batch.fromMs ? 'contradicted' : 'answered';
    for (const each of this.#alarms)
      each.leastLimit = this.#isAnswered && each.kind !== 'hung' ? errorLimit : 0;
  }

  /** @returns `null`: no alarm is raised */
  look(view: WorkloadView, isObserved: boolean, errorLimit: number, nowMs: UnixMs): Finding | null {
    if (this.#range === null || nowMs < this.#range.toMs) this.restart(nowMs);
    const range = this.#range as BatchRange;
    const next = view.use(RequestLedger).callers.batchAfter(view.workload.uid, range, nowMs);
    if (next !== null) this.#range = { ...range, fromMs: next.fromMs, toMs: next.toMs };
    const batch = next !== null && next.requests > 0 ? next : null;
    if (batch !== null) this.#note(batch, view, errorLimit);
    if (isObserved || batch !== null) for (const each of this.#alarms) each.observe(batch, nowMs);
    const raised = this.#alarms.find(({ alarm }) => alarm.state === 'firing');
    if (raised === undefined || this.#last === null) return null;
    const { fromMs, toMs } = this.#last;
    if (nowMs - toMs > SILENCE_MS + toMs - fromMs) {
      this.restart(nowMs);
      return null;
    }
    return this.#findingOf(raised, this.#last);
  }

  #findingOf({ kind, alarm, limit }: CallerAlarm, { fromMs, toMs, samples }: CallerBatch): Finding {
    const wording = harmWording(
      alarm.share,
      VERBS[this.#isAnswered && kind !== 'hung' ? this.#responses : kind],
    );
    return {
      state: 'firing',
      classification: UNANSWERED,
      wording,
      summary: `${wording.brief}; up to ${percent(limit)} would be normal`,
      sinceMs: alarm.sinceMs,
      failingMs: alarm.confirmedMs,
      lastBadMs: alarm.lastBadMs,
      key: kind,
      seen: { fromMs, toMs, samples, intervalMs: toMs - fromMs },
      measures: {
        errorShare: alarm.share,
        limitShare: limit,
        ...(!this.#hangs && !this.#isAnswered && REFUSED),
      },
    };
  }
}

/** A new process would learn a lasting fault as the baseline, so it checks the recorded limit. */
export const respondsAgain = (kind: string | undefined, limit: number): Recheck => {
  const isObserved = observedFor(TWO_EXPORTS_MS);
  return (seen, nowMs) => {
    const { use, workload } = seen.view;
    const fromMs = nowMs - 2 * TWO_EXPORTS_MS;
    const totals = use(RequestLedger).callers.totals(workload.uid, fromMs, nowMs, nowMs);
    const bad = totals?.[kind === 'hung' ? kind : 'unanswered'] ?? 0;
    return isObserved(seen, nowMs) && bad <= limit * (totals?.requests ?? 0);
  };
};
