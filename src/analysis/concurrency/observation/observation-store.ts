// SPDX-License-Identifier: Apache-2.0
/**
 * Assembles requests from spans, only for workloads that a concurrency detector reads. The span ring is unsuitable: it
 * has no attributes, and evicts the oldest spans first, which here matter most.
 */

import type {
  ContainerRef,
  ObjectDelta,
  WorkloadRef,
} from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { valueHasher } from '../../../base/domain/runtime/hash-value.ts';
import { SPAN_KIND, SPAN_TRAIT } from '../../../base/domain/telemetry/telemetry.ts';
import { OnDemand } from '../../core/on-demand.ts';
import type { Sender, Span } from '../../core/span.ts';
import type { RequestLedger } from '../../requests/ledger.ts';
import { addCall, ClockOffsets, type Period } from './clock-offsets.ts';
import { MemoryQuota } from './memory-quota.ts';
import type { DatabaseStep, ObservedRequest } from './observed.ts';
import { type CalleeOf, SpanReader } from './span-reader.ts';
import { type PodState, WorkloadRequests } from './workload-requests.ts';

/** About 36 MiB of heap. */
const DEFAULT_UNITS = 250_000;
/** A workload that no detector has read for this long is no longer observed. */
export const UNREAD_MS = 120_000;
const MAX_LANGUAGES = 4;
const STABLE_NAME = ['db.system.name'];

export interface ConcurrencyOptions {
  /** Hash seed; senders must not be able to guess it. */
  readonly seed?: number;
  /** Reveals sampling, when metrics count more requests than spans. Most samplers do not declare it. */
  readonly requests?: Pick<RequestLedger, 'find'>;
  /** Memory for all workloads together; see `UNITS`. */
  readonly units?: number;
}

interface ObservedPod {
  readonly workload: WorkloadRequests;
  readonly pod: PodState;
  readonly probePaths: readonly string[];
}

/** The kind of request that a span encloses, if any. */
const requestKind = (span: Span): ObservedRequest['kind'] | null => {
  if (span.kind === SPAN_KIND.server) return 'server';
  if (span.kind === SPAN_KIND.consumer && !span.has(SPAN_TRAIT.receives)) return 'consumer';
  return !span.hasParent || span.isParentRemote ? 'background' : null;
};

export class ObservationStore {
  readonly clocks = new ClockOffsets();
  readonly #options: ConcurrencyOptions;
  readonly #memory: MemoryQuota;
  readonly #reader: SpanReader;
  readonly #workloads = new OnDemand<string, WorkloadRequests>(UNREAD_MS);
  /** The senders of the current batch; `null` for one that is not observed. */
  #senders: readonly (ObservedPod | null)[] = [];
  /** The periods of the pods that the current batch has called. Looking them up by uid compares texts. */
  #called = new Map<ContainerRef, Period>();
  #nowMs: UnixMs = 0;

  constructor(options: ConcurrencyOptions, calleeOf: CalleeOf) {
    this.#options = options;
    this.#memory = new MemoryQuota(options.units ?? DEFAULT_UNITS);
    this.#reader = new SpanReader(valueHasher(options.seed ?? 0), calleeOf);
  }

  /** The first call starts observing the workload. */
  read(
    { uid, namespace }: Pick<WorkloadRef, 'uid' | 'namespace'>,
    nowMs: UnixMs,
  ): WorkloadRequests {
    const create = () => new WorkloadRequests(namespace, this.#memory, nowMs, this.#options.seed);
    const workload = this.#workloads.read(uid, nowMs, create);
    workload.readMs = nowMs;
    workload.advance(nowMs);
    return workload;
  }

  apply(delta: ObjectDelta): void {
    if (delta.kind !== 'delete') return;
    this.clocks.forget(delta.podUid);
    for (const workload of this.#workloads.values()) workload.forget(delta.podUid, this.#nowMs);
  }

  observed(): readonly WorkloadRequests[] {
    return this.#workloads.values();
  }

  get isActive(): boolean {
    return this.#workloads.size > 0;
  }

  /** Records how long after the caller's span the callee's started. Calls across namespaces are ignored. */
  noteCall(caller: ContainerRef, callee: ContainerRef, gapMs: number): void {
    const { pod, workload } = callee;
    if (caller.pod.namespace !== pod.namespace || caller.pod.uid === pod.uid) return;
    const period = this.#called.get(callee);
    if (period !== undefined) addCall(period, gapMs);
    else if (this.#workloads.peek(workload?.uid ?? ''))
      this.#called.set(callee, this.clocks.note(pod.uid, gapMs, this.#nowMs));
  }

  takeSenders(senders: readonly Sender[], nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#called = new Map();
    this.#senders = senders.map(({ language, pod: facts }) => {
      const workload = this.#workloads.peek(facts?.ref.workload?.uid ?? '');
      if (facts === undefined || workload === undefined) return null;
      const pod = workload.pod(facts.ref.pod.uid);
      const sources = this.#options.requests?.find(pod.podUid)?.sources.get('requests');
      if (sources?.areSpansSampled) workload.noteSampled(nowMs);
      if (/^[a-z]{1,16}$/.test(language) && pod.languages.size < MAX_LANGUAGES)
        pod.languages.add(language);
      return {
        workload,
        pod,
        probePaths: facts.probePaths ?? [],
      };
    });
  }

  takeSpan(span: Span): void {
    const sender = this.#senders[span.sender.index];
    if (!sender) return;
    const { workload, pod, probePaths } = sender;
    const nowMs = this.#nowMs;
    const trace = workload.open(pod, span, nowMs);
    if (trace === null) return;
    const kind = requestKind(span);
    const head = kind === null ? null : this.#reader.head(span, kind, probePaths);
    const step = this.#reader.step(span);
    if (step?.kind === 'database') this.#noteStatement(pod, step, span);
    const { id: spanId, parentId, weight } = span;
    workload.add(trace, { spanId, parentId, head, step, weight }, nowMs);
  }

  /** Delivers settled requests, and stops observing workloads that are no longer read. */
  expire(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#workloads.expire(nowMs, (workload, isDropped) => {
      if (isDropped) workload.close();
      else workload.advance(nowMs);
    });
  }

  #noteStatement({ sent }: PodState, step: DatabaseStep, span: Span): void {
    const { effect, tables } = step.form;
    if (effect === 'acquire') sent.add('acquisitions');
    if (effect === 'commit' && step.system !== 'redis') sent.add('commits');
    if (tables.length === 0) return;
    // Few senders change their conventions while they run.
    if (!sent.has('sql') && span.attribute(STABLE_NAME)) sent.add('stableConventions');
    sent.add('sql');
    if (step.keys.size > 0) sent.add('keys');
  }
}
