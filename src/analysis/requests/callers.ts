// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which failed calls count as failed requests of the workload that was called, and keeps their counts. Only
 * workloads that report requests have any, so the table is bounded by the cluster.
 */

import type { ContainerFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { WAITED_MS } from '../core/span.ts';
import type { Account, AccountGroup } from './account.ts';
import { CallerCounts, type CallerTotals, type CountedCalls, EXPORT_MS } from './caller-counts.ts';
import { isDeclined, type Measured, noResponseOf, outcomeOf } from './definition.ts';
import { countersOf, countingStores, reportedUntilMs } from './read-ledger.ts';
import { KEPT_MS, noCounts } from './request-counts.ts';
import { LONG_MS } from './routes.ts';
import { SLICE_MS } from './traffic/slices.ts';
import { MAX_AGE_MS } from './traffic/traffic.ts';

/** Workloads that one pod is known to reach. */
const MAX_REACHED = 256;
/** A proxy contradicts the pods if, in this time, it has counted this many error responses more than twice theirs. */
const CONTRADICTION = { ms: 120_000, errors: 4, settleMs: 15_000 } as const;

type Pods = Pick<PodDirectory, 'podsOf' | 'containersOf'>;

/** The calling pod; `ingress`: a controller that the operator trusts to report on every namespace. */
export type Caller = Account | 'ingress';

/** A workload that is called, as of `atMs`. */
interface Callee {
  readonly counts: CallerCounts;
  readonly atMs: UnixMs;
  /** None of its pods is Ready. */
  readonly isDown: boolean;
  readonly hasStreams: boolean;
  readonly isTraced: boolean;
}

/** Consecutive requests of a workload, for a sequential test. */
export interface CallerBatch extends CallerTotals {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** The observations that its shares rest on. */
  readonly samples: number;
}

export interface PointOrigin {
  readonly caller: Caller;
  readonly workload: WorkloadRef;
  /** The same for all points that can be summed. */
  readonly source: string;
  /** Whether no pod counts these requests, so that only the caller shows their error responses. */
  readonly isUncounted?: () => boolean;
}

const floorToStep = (ms: UnixMs): UnixMs => Math.floor(ms / SLICE_MS) * SLICE_MS;

/** Returns the time that a point covers; `null`: it is too old. */
const periodOf = (point: Measured, nowMs: UnixMs) => {
  const toMs = Math.min(point.timeMs, nowMs);
  // Many senders of deltas put their process's start time into every point.
  const isOld = nowMs - (point.fromMs ?? toMs) > MAX_AGE_MS;
  if (nowMs - toMs > MAX_AGE_MS || (isOld && point.isDelta !== true)) return null;
  return { fromMs: isOld ? toMs - EXPORT_MS : Math.min(point.fromMs ?? toMs, toMs), toMs };
};

export class Callers {
  /** Gets each point whose caller may report on the workload. */
  onPoint: ((origin: PointOrigin, point: Measured, nowMs: UnixMs) => void) | null = null;
  /** Hears of each report of a caller that may count for a workload. */
  witness: {
    noteReport(claim: IdentityClaim, workload: WorkloadRef, nowMs: UnixMs): void;
    noteTracedCall(caller: ContainerFacts, workload: WorkloadRef): void;
  } | null = null;
  readonly #pods: Pods;
  readonly #groups: ReadonlyMap<string, AccountGroup>;
  readonly #callees = new Map<string, Callee>();

  /** @param groups by workload uid, kept current by the ledger */
  constructor(pods: Pods, groups: ReadonlyMap<string, AccountGroup>) {
    this.#pods = pods;
    this.#groups = groups;
  }

  /** Records that a pod got a response from a workload. */
  noteResponse({ reached }: Account, { uid }: WorkloadRef): void {
    reached.add(uid);
    dropOldest(reached, MAX_REACHED);
  }

  /** `undefined`: no caller has reported on the workload. */
  find(workloadUid: string): CallerCounts | undefined {
    return this.#callees.get(workloadUid)?.counts;
  }

  /** Opens the counts for a caller's span. `null`: the caller is of another tenant, or the workload has never reported a request. */
  open(caller: Account, workload: WorkloadRef, nowMs: UnixMs): Callee | null {
    const callee = this.#open(caller, workload, nowMs);
    if (callee !== null) this.witness?.noteTracedCall(caller.facts, workload);
    return callee;
  }

  #open(caller: Caller, workload: WorkloadRef, nowMs: UnixMs): Callee | null {
    if (caller !== 'ingress' && caller.facts.ref.pod.namespace !== workload.namespace) return null;
    const known = this.#callees.get(workload.uid);
    if (known !== undefined && Math.abs(nowMs - known.atMs) < 1_000) return known;
    const accounts = this.#accountsOf(workload.uid);
    const sources = accounts.flatMap(({ sources }) => sources.get('requests') ?? []);
    if (known === undefined && sources.length === 0) return null;
    const callee = {
      counts: known?.counts ?? new CallerCounts(),
      atMs: nowMs,
      isDown: !this.#pods.podsOf(workload).some((uid) => this.#pods.containersOf(uid)[0]?.podReady),
      hasStreams: sources.some((each) => each.counting(nowMs).sum(0, nowMs + 1).streams > 0),
      isTraced: sources.some(({ spans }) => !spans.isEmpty),
    };
    this.#callees.set(workload.uid, callee);
    return callee;
  }

  /** Whether a call without a response is a failed request, when no span of the callee says what became of it. */
  counts(caller: Caller, workload: WorkloadRef, callee: Callee, waitedMs: number): boolean {
    if (callee.isDown) return true;
    // A pod that never got a response may have a wrong port, or may not be allowed to call.
    if (caller !== 'ingress' && !caller.reached.has(workload.uid)) return false;
    return !callee.hasStreams || waitedMs < LONG_MS.read;
  }

  /** Counts a point of a histogram of calls. */
  takePoint(origin: PointOrigin, point: Measured, nowMs: UnixMs): void {
    const { caller, workload, source, isUncounted } = origin;
    const { count, sum } = point.distribution;
    const period = periodOf(point, nowMs);
    if (count === 0 || period === null) return;
    const { fromMs, toMs } = period;
    const callee = this.#open(caller, workload, nowMs);
    if (callee === null) return;
    this.witness?.noteReport(point.series.claim, workload, nowMs);
    const { isOfProxy } = point.series;
    this.onPoint?.({ caller, workload, source }, point, nowMs);
    const attributes = new Map(point.series.attributes);
    const end = noResponseOf(attributes);
    if (end === null && caller !== 'ingress') this.noteResponse(caller, workload);
    const meanMs = (1_000 * (sum ?? 0)) / count;
    const hasHung = meanMs >= WAITED_MS;
    // A metric cannot tell a refused call from one that was canceled at once, such as the loser of a hedge.
    const isFailed =
      end !== null &&
      (end === 'proxy' || hasHung || callee.isDown) &&
      this.counts(caller, workload, callee, meanMs);
    const isError = end === null && outcomeOf(attributes) === 'failure';
    const responses = { ...period, requests: count, errors: count * Number(isError) };
    const isErrorResponse =
      (isError && isUncounted?.()) ||
      this.#contradictsPods(origin, callee.counts, responses, nowMs);
    const [errors, hung] = [
      count * Number(isFailed || isErrorResponse),
      count * Number(isFailed && hasHung),
    ];
    if (isOfProxy && end === 'caller' && hung > 0) callee.counts.abandonedMs = toMs;
    callee.counts.addCounted(source, {
      fromMs,
      toMs,
      requests: count,
      errors,
      hung,
      declined: count * Number(isDeclined(attributes)),
      isErrorResponse,
      isOfProxy,
    });
  }

  /** What a workload's pods and callers counted in a time range; `null`: no caller has reported. */
  totals(workloadUid: string, fromMs: UnixMs, toMs: UnixMs, nowMs: UnixMs): CallerTotals | null {
    const counts = this.find(workloadUid);
    if (counts === undefined) return null;
    const stores = countingStores(this.#accountsOf(workloadUid), nowMs);
    return counts.totals(fromMs, toMs, (from, to) =>
      stores.reduce((sum, store) => store.sum(from, to, sum), noCounts()),
    );
  }

  /**
   * The requests that pods and callers have both reported since the previous batch; `null`: too few steps yet, or no
   * caller has reported.
   */
  batchAfter(workloadUid: string, previous: BatchRange, nowMs: UnixMs): CallerBatch | null {
    const pace = this.find(workloadUid)?.pace(nowMs);
    if (pace === undefined) return null;
    const accounts = this.#accountsOf(workloadUid);
    // Failures must not be compared with successes that are still to be exported.
    const toMs = floorToStep(
      accounts
        .flatMap(({ sources, goneMs }) => (goneMs === null ? [...sources.values()] : []))
        .flatMap((each) => (each.counting(nowMs) === each.spans ? [] : (each.metric(nowMs) ?? [])))
        .reduce((ms, { completeMs }) => Math.min(ms, completeMs), pace.untilMs),
    );
    const lengthMs = floorToStep(pace.lengthMs);
    // A metric that has just taken over reports on steps that were read already.
    const hasSlowed = lengthMs > 2 * (previous.toMs - previous.fromMs);
    const fromMs = hasSlowed
      ? toMs - lengthMs
      : Math.max(floorToStep(previous.toMs), toMs - MAX_AGE_MS);
    if (toMs - fromMs < lengthMs || fromMs < previous.sinceMs) return null;
    const totals = this.totals(workloadUid, fromMs, toMs, nowMs) as CallerTotals;
    const own = totals.served;
    const weight = Math.max(totals.weight, own.samples > 0 ? own.requests / own.samples : 1);
    return { ...totals, fromMs, toMs, samples: totals.requests / weight };
  }

  expire(nowMs: UnixMs): void {
    for (const [uid, { atMs }] of this.#callees)
      if (Math.abs(nowMs - atMs) > KEPT_MS) this.#callees.delete(uid);
  }

  /** Some libraries count an unhandled exception as a success, or not at all. The proxy has what the client got. */
  #contradictsPods(
    { caller, workload, source }: PointOrigin,
    counts: CallerCounts,
    responses: Omit<CountedCalls, 'hung'>,
    nowMs: UnixMs,
  ): boolean {
    const totalsOf = caller === 'ingress' && counts.addResponses(source, responses);
    if (!totalsOf || responses.errors === 0) return false;
    const accounts = this.#accountsOf(workload.uid);
    const fromMs = nowMs - CONTRADICTION.ms;
    const untilMs = reportedUntilMs(countersOf(accounts, nowMs), nowMs) - CONTRADICTION.settleMs;
    const [settled, all] = [totalsOf(fromMs, untilMs), totalsOf(fromMs, nowMs)];
    const own = countingStores(accounts, nowMs).reduce(
      (sum, store) => store.sum(fromMs, nowMs + 1, sum),
      noCounts(),
    );
    // Sampled spans have fewer errors, but the same share of them.
    const isContradicted =
      settled.errors >= 2 * own.errors + CONTRADICTION.errors &&
      all.errors * own.requests >= 2 * own.errors * all.requests;
    if (isContradicted) counts.contradictedMs = responses.toMs;
    return isContradicted;
  }

  #accountsOf(workloadUid: string): readonly Account[] {
    return [...(this.#groups.get(workloadUid)?.accounts ?? [])];
  }
}

/** The time range of a batch, and the earliest time that any batch may cover. */
export interface BatchRange {
  readonly sinceMs: UnixMs;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}
