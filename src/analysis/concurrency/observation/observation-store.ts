// SPDX-License-Identifier: Apache-2.0
/**
 * Assembles requests from spans, only for the workloads that a concurrency detector reads. The span ring cannot serve
 * for this: it holds no attributes, and forgets the oldest spans first, which here matter most.
 */
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { ContainerRef, ObjectDelta, WorkloadRef } from '../../../base/domain/entity.ts';
import { SPAN_KIND, SPAN_TRAIT } from '../../../base/domain/telemetry.ts';
import { valueHasher } from '../../core/hash-value.ts';
import { OnDemand } from '../../core/on-demand.ts';
import type { Sender, Span } from '../../core/span.ts';
import type { RequestLedger } from '../../requests/ledger.ts';
import { ClockOffsets } from './clock-offsets.ts';
import type { DatabaseStep, ObservedRequest } from './observed.ts';
import { SharedMemory } from './shared-memory.ts';
import { type CalleeOf, SpanReader } from './span-reader.ts';
import { type PodState, WorkloadRequests } from './workload-requests.ts';

/** About 36 MiB of heap. */
const DEFAULT_UNITS = 250_000;
/** A workload that no detector has read for so long is no longer observed. */
export const UNREAD_MS = 120_000;
const MAX_LANGUAGES = 4;
const STABLE_NAME = ['db.system.name'];

/** How a {@link ConcurrencyBook} is set up. */
export interface ConcurrencyOptions {
  /** Seed of hashes that senders must not be able to guess. */
  readonly seed?: number;
  /** The receiver refuses senders that do not prove who they are. */
  readonly authenticatesSenders?: boolean;
  /** Knows when metrics count more requests than spans. Most samplers do not say that they sample. */
  readonly requests?: Pick<RequestLedger, 'find'>;
  /** Memory for all workloads together; see `UNITS`. */
  readonly units?: number;
}

interface ObservedPod {
  readonly workload: WorkloadRequests;
  readonly pod: PodState;
  readonly probePaths: readonly string[];
  readonly isAuthenticated: boolean;
}

/** Returns the kind of request that a span encloses; `null`: none. */
const requestKind = (span: Span): ObservedRequest['kind'] | null => {
  if (span.kind === SPAN_KIND.server) return 'server';
  if (span.kind === SPAN_KIND.consumer && !span.has(SPAN_TRAIT.receives)) return 'consumer';
  return !span.hasParent || span.isParentRemote ? 'background' : null;
};

export class ConcurrencyBook {
  readonly clocks = new ClockOffsets();
  readonly #options: ConcurrencyOptions;
  readonly #memory: SharedMemory;
  readonly #reader: SpanReader;
  readonly #workloads = new OnDemand<string, WorkloadRequests>(UNREAD_MS);
  /** The senders of the current batch; `null` for one that is not observed. */
  #senders: readonly (ObservedPod | null)[] = [];
  #nowMs: UnixMs = 0;

  constructor(options: ConcurrencyOptions, calleeOf: CalleeOf) {
    this.#options = options;
    this.#memory = new SharedMemory(options.units ?? DEFAULT_UNITS);
    this.#reader = new SpanReader(valueHasher(options.seed ?? 0), calleeOf);
  }

  /** Returns the requests of a workload. They are observed from the first call on. */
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

  /** Applies a change of a pod. */
  apply(delta: ObjectDelta): void {
    if (delta.kind !== 'delete') return;
    this.clocks.forget(delta.podUid);
    for (const workload of this.#workloads.values()) workload.forget(delta.podUid, this.#nowMs);
  }

  /** Lists the workloads that are observed. */
  observed(): readonly WorkloadRequests[] {
    return this.#workloads.values();
  }

  /** True while some workload is observed. */
  get isActive(): boolean {
    return this.#workloads.size > 0;
  }

  /** Notes how long after the caller's span that of the callee began. Another namespace's clock does not count. */
  noteCall(caller: ContainerRef, { pod, workload }: ContainerRef, gapMs: number): void {
    if (caller.pod.namespace !== pod.namespace || caller.pod.uid === pod.uid) return;
    if (this.#workloads.peek(workload?.uid ?? '')) this.clocks.note(pod.uid, gapMs, this.#nowMs);
  }

  takeSenders(senders: readonly Sender[], nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#senders = senders.map(({ claim, language, pod: facts }) => {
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
        isAuthenticated:
          this.#options.authenticatesSenders === true || claim.speaksFor !== undefined,
      };
    });
  }

  takeSpan(span: Span): void {
    const sender = this.#senders[span.sender.index];
    if (!sender) return;
    const { workload, pod, probePaths, isAuthenticated } = sender;
    const nowMs = this.#nowMs;
    const trace = workload.open(pod, span, nowMs);
    if (trace === null) return;
    const kind = requestKind(span);
    const head = kind === null ? null : this.#reader.head(span, kind, probePaths);
    const step = this.#reader.step(span);
    if (step?.kind === 'database') this.#noteStatement(pod, step, span);
    const { id: spanId, parentId, weight } = span;
    workload.add(trace, { spanId, parentId, head, step, weight, isAuthenticated }, nowMs);
  }

  /** Delivers what has settled, and stops observing workloads that nobody reads. */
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
