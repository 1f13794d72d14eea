// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import type { ContainerFacts } from '../../domain/entity.ts';
import type { MetricPoint } from '../../domain/metrics.ts';
import { isError, tellsErrors } from '../metrics/service-red.ts';
import { isProbe } from '../requests/probe.ts';
import { fingerprint } from './fingerprint.ts';
import { type CountedStep, RequestCounts } from './request-counts.ts';
import { type Slice, Slices } from './slices.ts';
import type { Call } from './tally.ts';
import { WarmUps } from './warm-ups.ts';

/** What is told later, or of a longer time, says nothing of now. */
const MAX_AGE_MS = 150_000;
/** Statements that a slice tells apart; as many again for slow ones, which the frequent must not crowd out. */
const STATEMENTS = 16;
const SLOW_NS = 50e6;
/** Traces of a slice in which the runs of a statement are counted. */
const TRACES = 16;
/** Stands for the statements that found no room. */
const OTHERS = 'other statements';

/** A span of a pod. */
export interface PodCall extends Call {
  readonly endMs: UnixMs;
  /** Equal for the spans of one trace. */
  readonly traceHash: number;
}

/** What a histogram counted since its last export. */
export type Measured = MetricPoint & { readonly kind: 'distribution' };

/** What spans tell, or what metrics do. */
class Source {
  readonly served: Slices;
  readonly statements: Slices;
  readonly counts = new RequestCounts();

  constructor(members: { readonly size: number }) {
    this.served = new Slices(members);
    this.statements = new Slices(members);
  }
}

const noteCall = (slice: Slice, pod: ContainerFacts, call: PodCall): void => {
  const { endMs, weight, durationNs } = call;
  const errors = call.isError ? weight : 0;
  const share = { calls: weight, errors, totalMs: (weight * durationNs) / 1e6 };
  slice.note(pod.ref.pod.uid, endMs, endMs, share);
};

const roomFor = (slice: Slice, statement: string, durationNs: number): string => {
  const room = durationNs >= SLOW_NS ? 2 * STATEMENTS : STATEMENTS;
  return slice.parts.size < room || slice.parts.has(statement) ? statement : OTHERS;
};

const statementOf = (attributes: ReadonlyMap<string, string>): string => {
  const named = ['db.operation.name', 'db.collection.name'].map((key) => attributes.get(key));
  const summary = attributes.get('db.query.summary') ?? named.join(' ');
  return fingerprint(summary, summary) || OTHERS;
};

const isOfProbes = (attributes: ReadonlyMap<string, string>): boolean =>
  isProbe(attributes.get('http.route') ?? attributes.get('rpc.method') ?? '');

/** The requests that the pods of one workload serve, and the statements that they send. */
export class Traffic {
  readonly #spans: Source;
  readonly #metrics: Source;
  readonly warmUps: WarmUps;

  /** @param members its pods, by uid */
  constructor(members: ReadonlyMap<string, unknown>, nowMs: UnixMs) {
    this.warmUps = new WarmUps(members, nowMs);
    this.#spans = new Source(members);
    this.#metrics = new Source(members);
  }

  /** A probe is only counted: it shows that spans still come when nothing else does. */
  addProbe({ endMs, weight }: PodCall, nowMs: UnixMs): void {
    if (nowMs - endMs > MAX_AGE_MS) return;
    this.#spans.counts.add(endMs, endMs, { requests: weight, samples: 1 }, nowMs);
  }

  addRequest(pod: ContainerFacts, call: PodCall, nowMs: UnixMs): void {
    if (nowMs - call.endMs > MAX_AGE_MS) return;
    const slice = this.#spans.served.open(nowMs);
    noteCall(slice, pod, call);
    slice.part(pod.templateHash).add(call);
    if (this.warmUps.note(pod, call.endMs)) slice.part(pod.templateHash, 'warming').add(call);
    this.#spans.counts.add(call.endMs, call.endMs, { requests: call.weight, samples: 1 }, nowMs);
  }

  addStatement(pod: ContainerFacts, statement: string, call: PodCall, nowMs: UnixMs): void {
    if (nowMs - call.endMs > MAX_AGE_MS) return;
    const slice = this.#spans.statements.open(nowMs);
    const name = roomFor(slice, statement, call.durationNs);
    noteCall(slice, pod, call);
    slice.part(name).add(call);
    // Pods that serve nothing warm up too; the statements of one that is starting up come before its work.
    if (pod.podReady) this.warmUps.note(pod, call.endMs);
    if (name === OTHERS) return;
    const runs = slice.runs.get(name) ?? new Map<number, number>();
    slice.runs.set(name, runs);
    const before = runs.get(call.traceHash) ?? 0;
    if (before > 0 || runs.size < TRACES) runs.set(call.traceHash, before + 1);
  }

  addMeasured(pod: ContainerFacts, of: 'served' | 'statements', point: Measured, nowMs: UnixMs) {
    const { distribution, series } = point;
    const toMs = Math.min(point.timeMs, nowMs);
    const fromMs = Math.min(point.fromMs ?? toMs, toMs);
    const isRecent = nowMs - fromMs <= MAX_AGE_MS;
    // Many senders of deltas leave the start of their process in each.
    if (!isRecent && !(point.isDelta === true && nowMs - toMs <= MAX_AGE_MS)) return;
    const attributes = new Map(series.attributes);
    const hasFailed = tellsErrors(attributes) ? isError(attributes) : null;
    const calls = distribution.count;
    const totalMs = 1_000 * (distribution.sum ?? 0);
    if (of === 'served' && isRecent && fromMs < toMs) {
      this.#metrics.counts.add(fromMs, toMs, { requests: calls, samples: calls }, nowMs);
    }
    if (isOfProbes(attributes)) return;
    const slice = this.#metrics[of].open(nowMs);
    const share = { calls, errors: hasFailed === true ? calls : 0, totalMs };
    const sinceMs = isRecent ? fromMs : toMs;
    slice.note(pod.ref.pod.uid, sinceMs, toMs, share);
    if (calls === 0) return;
    const name =
      of === 'served'
        ? pod.templateHash
        : roomFor(slice, statementOf(attributes), (1e6 * totalMs) / calls);
    slice.part(name).addMeasured(distribution, hasFailed);
    if (pod.podReady && this.warmUps.note(pod, sinceMs) && of === 'served')
      slice.part(name, 'warming').addMeasured(distribution, hasFailed);
  }

  served(nowMs: UnixMs): readonly Slice[] {
    return this.#teller(nowMs).served.closed(nowMs);
  }

  counts(nowMs: UnixMs): readonly CountedStep[] {
    const counted = this.#metrics.counts.complete(nowMs);
    // That no request came, only a metric can tell.
    const told = this.#teller(nowMs).counts.complete(nowMs);
    return (counted.at(-1)?.fromMs ?? 0) > (told.at(-1)?.fromMs ?? 0) ? counted : told;
  }

  statements(nowMs: UnixMs): readonly Slice[] {
    const told = this.#spans.statements.closed(nowMs);
    const isTraced = nowMs - (told.at(-1)?.toMs ?? 0) <= MAX_AGE_MS;
    return isTraced ? told : this.#metrics.statements.closed(nowMs);
  }

  /** Spans come sooner and name traces; but where most are sampled away, the failed and slow ones often stay. */
  #teller(nowMs: UnixMs): Source {
    const newestMs = ({ served }: Source): UnixMs => served.closed(nowMs).at(-1)?.toMs ?? 0;
    if (nowMs - newestMs(this.#metrics) > MAX_AGE_MS) return this.#spans;
    if (nowMs - newestMs(this.#spans) > MAX_AGE_MS) return this.#metrics;
    const counted = this.#metrics.counts.complete(nowMs);
    const times = new Set(counted.map(({ fromMs }) => fromMs));
    const traced = this.#spans.counts.complete(nowMs).filter(({ fromMs }) => times.has(fromMs));
    const sum = (steps: readonly CountedStep[]): number =>
      steps.reduce((all, { requests }) => all + requests, 0);
    // Not twice: a proxy beside the program counts the same requests.
    return sum(counted) > 3 * sum(traced) ? this.#metrics : this.#spans;
  }
}
