// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import { WARM_UP } from '../../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Span } from '../../core/span.ts';
import { fingerprint } from '../../core/statement-fingerprint.ts';
import type { Call, Tally } from '../../histograms/tally.ts';
import type { Workload } from '../../workloads/workload-store.ts';
import { type Measured, outcomeOf } from '../definition.ts';
import type { Counts } from '../request-counts.ts';
import type { CountedExport } from '../sources.ts';
import { ofNewRelease } from './new-release.ts';
import { RolloutRequests } from './rollout-requests.ts';
import { type PodShare, type Slice, Slices } from './slices.ts';

/** Data that arrives later, or covers a longer interval, does not describe the present. */
export const MAX_AGE_MS = 150_000;
/** Distinct statements in a slice. Slow ones get twice the limit, so that frequent ones cannot crowd them out. */
const STATEMENTS = 16;
const SLOW_NS = 50e6;
/** Traces per slice in which the runs of a statement are counted. */
const TRACES = 16;
/** Stands for all statements beyond the limit. */
const OTHERS = 'other statements';

/** A span as a call. Like the span, one object serves for all. */
class PodCall implements Call {
  endMs: UnixMs = 0;
  durationNs = 0;
  weight = 0;
  isError = false;
  isStream = false;
  traceId = (): string => '';
}

const CALL = new PodCall();

/** Valid until the next call. @param endMs the span's end by our clock */
export const callOf = (span: Span, endMs: UnixMs): Readonly<PodCall> => {
  const { relayed } = span;
  CALL.endMs = endMs;
  CALL.durationNs = relayed === undefined ? span.durationNs : relayed.ownNs;
  CALL.weight = span.weight;
  CALL.isError = span.isFailed && relayed?.isAtFault !== false;
  CALL.isStream = span.requestKind === 'stream';
  CALL.traceId = span.traceId;
  return CALL;
};

/** The sums of one pod in one slice. A pod's spans arrive in a row, so these are looked up once for all of them. */
interface PodSums {
  readonly pod: ContainerFacts;
  readonly slice: Slice;
  readonly share: PodShare;
  requests: Tally | undefined;
}

const noteCall = ({ slice, share }: PodSums, call: PodCall): void => {
  const { endMs, weight } = call;
  if (endMs < slice.fromMs) slice.fromMs = endMs;
  if (endMs > slice.toMs) slice.toMs = endMs;
  share.calls += weight;
  if (call.isError) share.errors += weight;
  if (!call.isStream) share.totalMs += (weight * call.durationNs) / 1e6;
};

const partNameOf = (slice: Slice, statement: string, durationNs: number): string => {
  const limit = durationNs >= SLOW_NS ? 2 * STATEMENTS : STATEMENTS;
  return slice.parts.size < limit || slice.parts.has(statement) ? statement : OTHERS;
};

const statementOf = (attributes: ReadonlyMap<string, string>): string => {
  const named = ['db.operation.name', 'db.collection.name'].map((key) => attributes.get(key));
  const summary = attributes.get('db.query.summary') ?? named.join(' ');
  return fingerprint(summary, summary) || OTHERS;
};

/** One restart may be due to a late dependency; a pod that keeps crashing is not warming up. */
const CRASHES = 2;

/**
 * Tracks when each pod of a workload is warm. This is per pod because a rollout can take much longer than a warm-up.
 */
class WarmUps {
  readonly #pods: ReadonlyMap<string, unknown>;
  readonly #sinceMs: UnixMs;
  readonly #warmAtMs = new Map<string, UnixMs>();
  /** When all pods that have begun to work are warm; 0: none has begun. */
  lastMs: UnixMs = 0;

  /**
   * @param pods the workload's pods by UID, kept current by the caller
   * @param sinceMs an older pod's first request may have been missed, so its warm-up counts from when it became Ready
   */
  constructor(pods: ReadonlyMap<string, unknown>, sinceMs: UnixMs) {
    this.#pods = pods;
    this.#sinceMs = sinceMs;
  }

  /** Records that a pod worked at a time, and returns whether it was warming up then. */
  note(pod: ContainerFacts, atMs: UnixMs): boolean {
    const warmAtMs = this.#warmAtMs.get(pod.ref.pod.uid) ?? this.#begin(pod, atMs);
    return atMs < warmAtMs && pod.restartCount < CRASHES;
  }

  #begin({ ref, podCreatedAtMs, readyAfterMs = 0 }: ContainerFacts, atMs: UnixMs): UnixMs {
    if (this.#warmAtMs.size >= 2 * this.#pods.size) {
      for (const uid of this.#warmAtMs.keys()) if (!this.#pods.has(uid)) this.#warmAtMs.delete(uid);
    }
    const readyMs = podCreatedAtMs + readyAfterMs;
    const warmAtMs = WARM_UP.ms + (readyMs < this.#sinceMs ? readyMs : Math.max(readyMs, atMs));
    this.#warmAtMs.set(ref.pod.uid, warmAtMs);
    this.lastMs = Math.max(this.lastMs, warmAtMs);
    return warmAtMs;
  }
}

/** Input of one workload's detectors: the requests that the ledger passes on, and the statements of its pods. */
export class Traffic {
  readonly #served: Slices;
  readonly #statements: Readonly<Record<'spans' | 'metrics', Slices>>;
  readonly warmUps: WarmUps;
  readonly aroundRollout = new RolloutRequests();
  readonly #workload: Workload;
  #last: PodSums | undefined;
  /** The newest slice that has an export. */
  #exported: Slice | undefined;

  constructor(workload: Workload, nowMs: UnixMs) {
    const { pods: members, templates } = workload;
    this.#workload = workload;
    this.warmUps = new WarmUps(members, nowMs);
    this.#served = new Slices(members, (slice) => {
      slice.ofNewRelease = ofNewRelease(workload, slice);
      this.aroundRollout.add(slice, templates.rollout, members);
    });
    this.#statements = { spans: new Slices(members), metrics: new Slices(members) };
  }

  addRequest(pod: ContainerFacts, call: PodCall, nowMs: UnixMs): void {
    if (nowMs - call.endMs > MAX_AGE_MS) return;
    const slice = this.#served.open(nowMs);
    const sums = this.#sumsOf(pod, slice);
    noteCall(sums, call);
    sums.requests ??= slice.part(pod.templateHash);
    sums.requests.add(call);
    if (this.warmUps.note(pod, call.endMs)) slice.part(pod.templateHash, 'warming').add(call);
  }

  /** Corrects recently added requests. If their slice has closed, the correction goes into the next. */
  amend(pod: ContainerFacts, endMs: UnixMs, by: Partial<Counts>, nowMs: UnixMs): void {
    if (nowMs - endMs > MAX_AGE_MS) return;
    const slice = this.#served.open(nowMs);
    const part = slice.part(pod.templateHash);
    const { requests = 0, samples = 0 } = by;
    const errors = Math.max(by.errors ?? 0, -part.errors);
    const calls = Math.max(requests, -part.calls);
    slice.note(pod.ref.pod.uid, endMs, endMs, { calls, errors, totalMs: 0 });
    part.errors += errors;
    part.calls += calls;
    part.samples = Math.max(0, part.samples + samples);
  }

  addExport(pod: ContainerFacts, { fromMs, toMs, tally }: CountedExport, nowMs: UnixMs): void {
    if (nowMs - fromMs > MAX_AGE_MS) return;
    const slice = this.#served.open(nowMs);
    this.#exported = slice;
    const { calls, errors, sumMs: totalMs } = tally;
    slice.note(pod.ref.pod.uid, fromMs, toMs, { calls, errors, totalMs });
    if (calls === 0) return;
    slice.part(pod.templateHash).merge(tally);
    if (pod.podReady && this.warmUps.note(pod, fromMs))
      slice.part(pod.templateHash, 'warming').merge(tally);
  }

  addStatement(pod: ContainerFacts, span: Span, nowMs: UnixMs): void {
    const call = callOf(span, Math.min(nowMs, Math.round(span.endMs)));
    if (nowMs - call.endMs > MAX_AGE_MS) return;
    const slice = this.#statements.spans.open(nowMs);
    const name = partNameOf(slice, span.fingerprint, call.durationNs);
    noteCall(this.#sumsOf(pod, slice), call);
    slice.part(name).add(call);
    // Pods that serve no requests warm up too. Statements during startup do not begin the warm-up.
    if (pod.podReady) this.warmUps.note(pod, call.endMs);
    if (name === OTHERS) return;
    const runs = slice.runs.get(name) ?? new Map<number, number>();
    if (runs.size === 0) slice.runs.set(name, runs);
    const traceHash = span.traceWord(0) ^ Math.imul(31, span.traceWord(3));
    const before = runs.get(traceHash) ?? 0;
    if (before > 0 || runs.size < TRACES) runs.set(traceHash, before + 1);
  }

  addMeasuredStatements(pod: ContainerFacts, point: Measured, nowMs: UnixMs): void {
    const { distribution, series } = point;
    const toMs = Math.min(point.timeMs, nowMs);
    const fromMs = Math.min(point.fromMs ?? toMs, toMs);
    const isRecent = nowMs - fromMs <= MAX_AGE_MS;
    // Many senders of deltas put their process's start time into every point.
    if (!isRecent && !(point.isDelta === true && nowMs - toMs <= MAX_AGE_MS)) return;
    const attributes = new Map(series.attributes);
    const hasFailed = outcomeOf(attributes) === 'failure' || null;
    const calls = distribution.count;
    const totalMs = 1_000 * (distribution.sum ?? 0);
    const slice = this.#statements.metrics.open(nowMs);
    const sinceMs = isRecent ? fromMs : toMs;
    slice.note(pod.ref.pod.uid, sinceMs, toMs, { calls, errors: hasFailed ? calls : 0, totalMs });
    if (calls === 0) return;
    const name = partNameOf(slice, statementOf(attributes), (1e6 * totalMs) / calls);
    slice.part(name).addMeasured(distribution, hasFailed);
    if (pod.podReady) this.warmUps.note(pod, sinceMs);
  }

  #sumsOf(pod: ContainerFacts, slice: Slice): PodSums {
    if (this.#last?.pod !== pod || this.#last.slice !== slice)
      this.#last = { pod, slice, share: slice.shareOf(pod.ref.pod.uid), requests: undefined };
    return this.#last;
  }

  served(nowMs: UnixMs): readonly Slice[] {
    return this.#served.closed(nowMs, this.#isComplete);
  }

  /** A rollout has pods that start or terminate, whose exports would be awaited for a whole interval. */
  readonly #isComplete = (open: Slice): boolean =>
    open === this.#exported &&
    ofNewRelease(this.#workload, open) !== undefined &&
    [...this.#workload.pods].every(
      ([uid, { podReady, podLeaving }]) => open.pods.has(uid) || !podReady || podLeaving === true,
    );

  /** Prefers spans, which have the statement itself; a metric has at best a summary. */
  statements(nowMs: UnixMs): readonly Slice[] {
    const traced = this.#statements.spans.closed(nowMs);
    const isTraced = nowMs - (traced.at(-1)?.toMs ?? 0) <= MAX_AGE_MS;
    return isTraced ? traced : this.#statements.metrics.closed(nowMs);
  }
}
