// SPDX-License-Identifier: Apache-2.0
/**
 * Counts the server spans of workloads that are scaled, by the pods that sent them. RED by service does not
 * do: staging and production, or a canary and its stable, have one `service.name`.
 */
import type { UnixMs } from '../../domain/clock.ts';
import { DEMAND_STEP_MS, type DemandQuestion } from '../../domain/scaling.ts';

/** Spans that come later are of no use to a forecast. */
const MAX_DELAY_MS = 120_000;
/** A delay is expected again for so long. */
const DELAY_MEMORY_MS = 60_000;
/** SDKs export every five seconds. */
const LEAST_DELAY_MS = 6_000;
/** What lasts a minute, and twenty times what is promised, is a stream: one of them would outweigh all requests. */
const STREAM = { seconds: 60, goals: 20 } as const;
/** A tally that nobody reads for so long is dropped. */
const UNREAD_MS = 300_000;

/** Sums of one step; a sampled span counts for those that it stands for. */
interface Sums {
  spans: number;
  requests: number;
  errors: number;
  slow: number;
  seconds: number;
}

/** One server span. */
export interface ServedSpan {
  readonly endMs: UnixMs;
  readonly seconds: number;
  readonly weight: number;
  readonly isError: boolean;
}

const noSums = (): Sums => ({ spans: 0, requests: 0, errors: 0, slow: 0, seconds: 0 });
const stepOf = (timeMs: UnixMs): number => Math.floor(timeMs / DEMAND_STEP_MS);

/** The server spans of one workload. */
export class SpanTally {
  /** End of the newest span of each pod; of one that has sent none, when it was first asked about. */
  readonly heardMs = new Map<string, UnixMs>();
  /** When a span last came in time, when one came too late, and when a pod last went. */
  newestMs: UnixMs = Number.NEGATIVE_INFINITY;
  lateMs: UnixMs = Number.NEGATIVE_INFINITY;
  shrunkMs: UnixMs = Number.NEGATIVE_INFINITY;
  readMs: UnixMs;
  readonly #sinceMs: UnixMs;
  readonly #steps = new Map<number, Sums>();
  /** The longest delay by step of arrival. */
  readonly #delays = new Map<number, number>();
  #slowSeconds = Number.POSITIVE_INFINITY;

  constructor(nowMs: UnixMs) {
    this.#sinceMs = nowMs;
    this.readMs = nowMs;
  }

  /** Takes the pods and the goal of a question, and forgets old steps. @returns whether the pods are others */
  follow({ podUids, goal, nowMs }: DemandQuestion): boolean {
    this.readMs = nowMs;
    this.#slowSeconds = goal.seconds;
    const present = new Set(podUids);
    const gone = [...this.heardMs.keys()].filter((uid) => !present.has(uid));
    const come = podUids.filter((uid) => !this.heardMs.has(uid));
    for (const uid of gone) this.heardMs.delete(uid);
    for (const uid of come) this.heardMs.set(uid, nowMs);
    if (gone.length > 0) this.shrunkMs = nowMs;
    for (const step of this.#steps.keys()) {
      if (step < stepOf(nowMs - MAX_DELAY_MS) - 1) this.#steps.delete(step);
    }
    for (const step of this.#delays.keys()) {
      if (step < stepOf(nowMs - DELAY_MEMORY_MS)) this.#delays.delete(step);
    }
    return gone.length + come.length > 0;
  }

  /** Counts a span; one from a clock that is ahead counts as of now. */
  add(podUid: string, span: ServedSpan, nowMs: UnixMs): void {
    const { seconds, weight, isError } = span;
    if (seconds > Math.max(STREAM.seconds, STREAM.goals * this.#slowSeconds)) return;
    const endMs = Math.min(span.endMs, nowMs);
    if (nowMs - endMs > MAX_DELAY_MS) {
      this.lateMs = nowMs;
      return;
    }
    this.newestMs = nowMs;
    this.heardMs.set(podUid, Math.max(endMs, this.heardMs.get(podUid) ?? endMs));
    this.#delays.set(stepOf(nowMs), Math.max(nowMs - endMs, this.#delays.get(stepOf(nowMs)) ?? 0));
    const sums = this.#steps.get(stepOf(endMs)) ?? noSums();
    this.#steps.set(stepOf(endMs), sums);
    sums.spans += 1;
    sums.requests += weight;
    sums.seconds += weight * seconds;
    if (isError) sums.errors += weight;
    if (seconds > this.#slowSeconds) sums.slow += weight;
  }

  /** Gives the newest step whose spans have all come, by the delays of late; `null`: none was counted whole. */
  newest(nowMs: UnixMs): (Readonly<Sums> & { readonly atMs: UnixMs }) | null {
    const step = stepOf(nowMs - Math.max(LEAST_DELAY_MS, ...this.#delays.values())) - 1;
    if (step * DEMAND_STEP_MS < this.#sinceMs) return null;
    return { ...(this.#steps.get(step) ?? noSums()), atMs: (step + 1) * DEMAND_STEP_MS };
  }
}

/** One tally for each question that is asked again and again; spans of other pods cost nothing. */
export class SpanTallies {
  readonly #byKey = new Map<string, SpanTally>();
  /** `null`: to be made anew. */
  #byPod: Map<string, SpanTally[]> | null = null;

  /** Gives the tally of a question; the first time it begins to count. */
  of(question: DemandQuestion): SpanTally {
    const tally = this.#byKey.get(question.key) ?? new SpanTally(question.nowMs);
    this.#byKey.set(question.key, tally);
    if (tally.follow(question)) this.#byPod = null;
    return tally;
  }

  /** Gives what counts the server spans of a pod; `null`: nobody asks for them. */
  counterOf(podUid: string, nowMs: UnixMs): ((span: ServedSpan) => void) | null {
    this.#byPod ??= this.#index();
    const tallies = this.#byPod.get(podUid);
    if (tallies === undefined) return null;
    return (span) => {
      for (const tally of tallies) tally.add(podUid, span, nowMs);
    };
  }

  /** Drops the tallies that nobody reads. */
  expire(nowMs: UnixMs): void {
    for (const [key, { readMs }] of this.#byKey) {
      if (nowMs - readMs < UNREAD_MS) continue;
      this.#byKey.delete(key);
      this.#byPod = null;
    }
  }

  #index(): Map<string, SpanTally[]> {
    const byPod = new Map<string, SpanTally[]>();
    for (const tally of this.#byKey.values()) {
      for (const uid of tally.heardMs.keys()) byPod.set(uid, [...(byPod.get(uid) ?? []), tally]);
    }
    return byPod;
  }
}
