// SPDX-License-Identifier: Apache-2.0
/**
 * The spans that one pod sent for one trace. A span is sent when it ends, so steps usually arrive before the request
 * that encloses them, and a trace can pass through one pod several times.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ObservedRequest, Step } from './observed.ts';
import type { RequestHead } from './span-reader.ts';

/** A request waits this long for steps that arrive after its own span. */
export const SETTLE_MS = 2_000;
/** Memory is accounted in units of about 150 bytes. */
export const UNITS = { trace: 4, request: 3, step: 1, key: 2, parent: 0.5 } as const;
const MAX_UNITS = 2_048;
const MAX_DEPTH = 64;
/** Up to this many spans, a linear search is faster than building an index. */
const MAX_SCANNED = 16;

/** The parts of a span that are kept. */
export interface ReadSpan {
  readonly spanId: number;
  readonly parentId: number;
  readonly head: RequestHead | null;
  readonly step: Step | null;
  readonly weight: number;
}

/** A node of a trace's linked list. There are many traces of a few spans each, so maps would dominate the memory. */
interface HeldSpan {
  readonly spanId: number;
  readonly parentId: number;
  readonly head: RequestHead | null;
  /** Also `null` once the step is no longer needed. */
  step: Step | null;
  readonly arrivedMs: UnixMs;
  isDelivered: boolean;
  next: HeldSpan | null;
}

type Root = HeldSpan & { readonly head: RequestHead };

const isRoot = (span: HeldSpan): span is Root => span.head !== null;

const UNKNOWN: Omit<RequestHead, 'startMs'> = {
  kind: 'unknown',
  route: '',
  method: '',
  path: null,
  pathIds: [],
  parentId: 0,
  links: [],
  endMs: null,
  status: 0,
  failed: false,
  hasErrorStatus: false,
  isProbe: false,
  message: null,
};

const unitsOfStep = (step: Step): number =>
  UNITS.step + (step.kind === 'database' && step.keys.size > 0 ? UNITS.key : 0);

export const unitsOf = (steps: readonly Step[]): number =>
  steps.reduce((sum, step) => sum + unitsOfStep(step), 0);

/** An ORM flushes its changes during its commit span, so such a commit is ordered by its end. */
const orderMs = (step: Step): UnixMs =>
  step.kind === 'database' && step.form.effect === 'commit' && step.system === ''
    ? step.endMs
    : step.startMs;

const isInTransaction = (steps: readonly Step[]): boolean => {
  let open = 0;
  for (const step of steps) {
    if (step.kind !== 'database') continue;
    const { effect } = step.form;
    if (effect === 'begin' && !step.failed) open += 1;
    else if (effect === 'commit' || effect === 'rollback') open = Math.max(0, open - 1);
  }
  return open > 0;
};

const beginsTransaction = ({ step }: HeldSpan): boolean =>
  step?.kind === 'database' && step.form.effect === 'begin';

const rootAbove = (from: HeldSpan, find: (id: number) => HeldSpan | undefined): Root | null => {
  let span = find(from.spanId);
  for (let depth = 0; depth < MAX_DEPTH && span !== undefined; depth += 1) {
    if (isRoot(span)) return span;
    span = find(span.parentId);
  }
  return null;
};

/** Fallback for a step whose parent is missing: the request that encloses it in time, if there is exactly one. */
const rootAround = ({ startMs }: Step, spans: readonly HeldSpan[]): Root | null => {
  const around = spans
    .filter(isRoot)
    .filter(({ head }) => head.startMs <= startMs && startMs <= (head.endMs ?? 0));
  return around.length === 1 ? around[0]! : null;
};

/** A lookup by span id. Among duplicates, the newest that encloses a request wins, or else the newest. */
const finderOf = (spans: readonly HeldSpan[]): ((id: number) => HeldSpan | undefined) => {
  const ranked = [...spans.filter((span) => !isRoot(span)), ...spans.filter(isRoot)];
  if (ranked.length <= MAX_SCANNED) return (id) => ranked.findLast(({ spanId }) => spanId === id);
  const byId = new Map(ranked.map((span) => [span.spanId, span]));
  return (id) => byId.get(id);
};

export class PodTrace {
  readonly podUid: string;
  /** When its newest span arrived. */
  arrivedMs: UnixMs = 0;
  units: number = UNITS.trace;
  /** Hash of the trace id, which decides whether the trace is sampled. */
  readonly samplingHash: number;
  readonly #traceId: string;
  #first: HeldSpan | null = null;
  #last: HeldSpan | null = null;
  #requests = 0;
  #pending = 0;
  #steps = 0;
  #gapMs: UnixMs;
  #weight = 1;

  /** @param gapMs spans that arrived until then may be missing */
  constructor(podUid: string, traceId: string, samplingHash: number, gapMs: UnixMs) {
    this.samplingHash = samplingHash;
    this.podUid = podUid;
    this.#traceId = traceId;
    this.#gapMs = gapMs;
  }

  /** True while a request waits to be delivered. */
  get isPending(): boolean {
    return this.#pending > 0;
  }

  get hasRequests(): boolean {
    return this.#requests > 0;
  }

  get hasSteps(): boolean {
    return this.#steps > 0;
  }

  /** Adds a span that represents `weight` spans. Returns false if it was dropped for lack of capacity. */
  add(span: ReadSpan, weight: number, hasCapacity: boolean, nowMs: UnixMs): boolean {
    const { spanId, parentId, head, step } = span;
    // A request's enclosing span may exceed the limit: without it, the steps would look unfinished.
    if (
      (!hasCapacity || this.units >= MAX_UNITS) &&
      (head === null || this.units >= 2 * MAX_UNITS)
    ) {
      this.#gapMs = Number.POSITIVE_INFINITY;
      return false;
    }
    this.arrivedMs = nowMs;
    this.#weight = Math.max(this.#weight, weight);
    const held = { spanId, parentId, head, step, arrivedMs: nowMs, isDelivered: false, next: null };
    if (this.#last === null) this.#first = held;
    else this.#last.next = held;
    this.#last = held;
    if (head !== null) {
      this.#requests += 1;
      this.#pending += 1;
    }
    if (step !== null) this.#steps += 1;
    this.units +=
      (head === null ? UNITS.parent : UNITS.request) + (step === null ? 0 : unitsOfStep(step));
    return true;
  }

  /** Returns the requests that have waited long enough, and drops the steps that are no longer needed. */
  settle(nowMs: UnixMs): ObservedRequest[] {
    const settled: ObservedRequest[] = [];
    for (const [root, held] of this.#byRoot()) {
      if (root === null || nowMs - root.arrivedMs < SETTLE_MS) continue;
      if (root.isDelivered && held.length === 0) continue;
      const request = this.#request(root.head, held);
      if (!root.isDelivered) {
        settled.push(request);
        this.#pending -= 1;
      }
      root.isDelivered = true;
      if (request.isInTransaction) continue;
      for (const span of held) span.step = null;
      this.#steps -= held.length;
      this.units -= unitsOf(request.steps);
    }
    return settled;
  }

  /** Returns the steps that no request encloses, and the requests that ended inside a transaction. */
  unfinished(): ObservedRequest[] {
    const requests: ObservedRequest[] = [];
    if (this.#steps === 0) return requests;
    for (const [root, held] of this.#byRoot()) {
      if (root === null ? held.length === 0 : !held.some(beginsTransaction)) continue;
      const request = this.#request(root?.head ?? null, held);
      if (root === null || request.isInTransaction) requests.push(request);
    }
    return requests;
  }

  /** The spans with steps, by the span that encloses their request; `null` for those without one. */
  #byRoot(): Map<Root | null, HeldSpan[]> {
    const spans: HeldSpan[] = [];
    const byRoot = new Map<Root | null, HeldSpan[]>().set(null, []);
    for (let span = this.#first; span !== null; span = span.next) {
      spans.push(span);
      if (isRoot(span)) byRoot.set(span, []);
    }
    const find = finderOf(spans);
    for (const span of spans) {
      if (span.step === null) continue;
      byRoot.get(rootAbove(span, find) ?? rootAround(span.step, spans))?.push(span);
    }
    return byRoot;
  }

  /** Lists every field, because a spread takes several times as long and more memory. */
  #request(head: RequestHead | null, held: readonly HeldSpan[]): ObservedRequest {
    const steps = held.map(({ step }) => step!);
    if (steps.length > 1) steps.sort((a, b) => orderMs(a) - orderMs(b) || a.endMs - b.endMs);
    const known = head ?? UNKNOWN;
    const startMs = head?.startMs ?? steps[0]?.startMs ?? 0;
    return {
      kind: known.kind,
      route: known.route,
      method: known.method,
      path: known.path,
      pathIds: known.pathIds,
      parentId: known.parentId,
      links: known.links,
      startMs,
      endMs: known.endMs,
      status: known.status,
      failed: known.failed,
      hasErrorStatus: known.hasErrorStatus,
      isProbe: known.isProbe,
      message: known.message,
      podUid: this.podUid,
      traceId: this.#traceId,
      steps,
      isInTransaction: isInTransaction(steps),
      isComplete: startMs > this.#gapMs,
      weight: this.#weight,
      arrivedMs: this.arrivedMs,
    };
  }
}
