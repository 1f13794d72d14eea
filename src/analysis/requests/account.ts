// SPDX-License-Identifier: Apache-2.0
/** Enters the spans of one pod in its books, and passes each request on to the readers once. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { DEMAND_STEP_MS } from '../../base/domain/scaling.ts';
import { SPAN_KIND } from '../../base/domain/telemetry.ts';
import { isRequest, type RequestKind, type Span } from '../core/span.ts';
import { isOnProbePath, kindOfSpan, learnRoute, type Server } from './definition.ts';
import { Precedent } from './precedent.ts';
import { type Counts, KEPT_MS } from './request-counts.ts';
import { type Route, Routes } from './routes.ts';
import { SenderClock } from './sender-clock.ts';
import { type Export, Sources } from './sources.ts';
import { callOf, type Traffic } from './traffic/traffic.ts';

/** Later spans are of no use to a forecast, and nobody waits for them. */
export const MAX_DELAY_MS = 120_000;
/** How long after a question about its demand a workload keeps durations by {@link DEMAND_STEP_MS}. */
const SCALED_MS = 300_000;
const MINUTE_MS = 60_000;
/** Leak load is passed on by seconds. */
const LOAD_MS = 1_000;
const REPORT: Readonly<Counts> = { requests: 0, samples: 0, errors: 0, streams: 0, reports: 1 };

/** A pod can serve requests and consume messages, and have a metric of only one of them. */
export type Family = 'requests' | 'messages';

/** Those who get each request as it is counted, and do not look it up later. */
export interface Readers {
  /** The detectors of a pod's workload; `null`: there are none. */
  trafficOf(podUid: string): Traffic | null;
  /** The leak detector of a pod; `null`: there is none. Its times are by the sender's clock, like those of memory. */
  loadOf(podUid: string, nowMs: UnixMs): ((timeMs: UnixMs, requests: number) => void) | null;
  /** Tells the leak detector that what it got of a pod so far was only a sample. */
  forgetLoad(podUid: string): void;
}

/** What the pods of a workload share. */
export class Group {
  readonly routes = new Routes();
  /** Also those of pods that are gone, while their requests matter. */
  readonly accounts = new Set<Account>();
  readonly precedents: Readonly<Record<Family, Precedent>> = {
    requests: new Precedent(),
    messages: new Precedent(),
  };
  /** When its demand was last asked for. */
  scaledMs: UnixMs = Number.NEGATIVE_INFINITY;

  /** The time over which durations are added up. */
  durationsMs(nowMs: UnixMs): number {
    return nowMs - this.scaledMs < SCALED_MS ? DEMAND_STEP_MS : MINUTE_MS;
  }
}

/** The requests of one pod. */
export class Account implements Server {
  /** Names it where spans are remembered; above 0. */
  readonly id: number;
  /** Of one of its containers. */
  facts: ContainerFacts;
  group: Group;
  isStarting = false;
  isProbePathShared = false;
  isProcessing = false;
  /** When the pod was deleted; `null`: it exists. */
  goneMs: UnixMs | null = null;
  /** Of its spans. */
  readonly clock = new SenderClock();
  /** When a span last came too late to be waited for. */
  lateMs: UnixMs = Number.NEGATIVE_INFINITY;
  readonly sources = new Map<Family, Sources>();
  readonly #readers: Readers;
  /** Of the present batch. */
  #nowMs: UnixMs = 0;
  #traffic: Traffic | null = null;
  #load: Map<number, number> | null = null;
  /** Requests to the probes' paths that the probes do not explain, as of a time. */
  #surplus = { requests: 0, atMs: 0 };

  constructor(id: number, facts: ContainerFacts, group: Group, readers: Readers) {
    this.id = id;
    this.facts = facts;
    this.group = group;
    this.#readers = readers;
  }

  /** The most requests that its probes can make in a time; the kubelet also probes out of turn. */
  mostProbes(ms: number): number {
    return (1.5 * (this.facts.probesPerSecond ?? 1) * ms) / 1_000;
  }

  /** Finds or makes the sources of a family. */
  sourcesOf(family: Family, nowMs: UnixMs): Sources {
    const known = this.sources.get(family);
    if (known !== undefined) return known;
    const made = new Sources(this.group.precedents[family], this.#passOn, nowMs);
    this.sources.set(family, made);
    return made;
  }

  /** Returns what one of its spans is. */
  kindOf(span: Span, route = this.#routeOf(span)): RequestKind {
    return kindOfSpan(span, this, route);
  }

  /** Begins a batch of spans. @param newestMs the latest end of its server and consumer spans; 0: it has none */
  begin(newestMs: UnixMs, nowMs: UnixMs): void {
    if (newestMs === 0) return;
    const { uid } = this.facts.ref.pod;
    this.#nowMs = nowMs;
    this.clock.hear(newestMs, nowMs);
    this.#traffic = this.#readers.trafficOf(uid);
    this.#load = this.#readers.loadOf(uid, nowMs) === null ? null : new Map();
  }

  /** Learns from a new server or consumer span, and returns what it is. */
  learn(span: Span): RequestKind {
    const route = this.#routeOf(span);
    if (route !== null && isOnProbePath(span, this)) this.#noteProbePath(span.endMs);
    const kind = this.kindOf(span, route);
    this.isProcessing ||= route === null && kind === 'work';
    return learnRoute(span, kind, route);
  }

  /** Enters a span. Of a probe or a wait only that it came: it shows that spans arrive when nothing else does. */
  enter(span: Span): void {
    const nowMs = this.#nowMs;
    const stampMs = Math.round(span.endMs);
    const timeMs = this.clock.correct(stampMs, nowMs);
    if (nowMs - timeMs > MAX_DELAY_MS) this.lateMs = nowMs;
    else this.clock.noteDelay(nowMs - timeMs, nowMs);
    if (nowMs - timeMs >= KEPT_MS) return;
    const sources = this.sourcesOf(familyOf(span.kind), nowMs);
    const book = sources.spans;
    const counts = isRequest(span.requestKind);
    const weight = counts ? span.weight : 0;
    const isStream = span.requestKind === 'stream';
    book.hasStatus = true;
    if (counts) {
      book.addRequest(timeMs, weight, span.isFailed, isStream);
      const durations = book.durationsAt(timeMs, this.group.durationsMs(nowMs));
      (isStream ? durations.streams : durations.work).addDuration(span.durationNs, weight);
    } else book.add(timeMs, timeMs, REPORT);
    if (!sources.passesSpan(timeMs, nowMs)) return;
    if (counts && this.#traffic !== null) {
      this.#traffic.addRequest(this.facts, callOf(span, timeMs), nowMs);
    }
    if (!isLoad(sources)) return;
    const second = Math.floor(stampMs / LOAD_MS) - Math.floor(nowMs / LOAD_MS);
    this.#load?.set(second, (this.#load.get(second) ?? 0) + weight);
  }

  /** Ends a batch of spans. */
  end(): void {
    if (this.#load === null) return;
    const addLoad = this.#readers.loadOf(this.facts.ref.pod.uid, this.#nowMs);
    const first = Math.floor(this.#nowMs / LOAD_MS);
    for (const [second, requests] of [...this.#load].sort(([a], [b]) => a - b)) {
      addLoad?.((first + second + 1) * LOAD_MS - 1, requests);
    }
    this.#load = null;
  }

  /** Corrects what spans have entered, when another span says more about one of their requests. */
  amend(family: Family, stampMs: UnixMs, by: Partial<Counts>, nowMs: UnixMs): void {
    const timeMs = this.clock.correct(stampMs, nowMs);
    if (nowMs - timeMs >= KEPT_MS) return;
    const sources = this.sourcesOf(family, nowMs);
    sources.spans.add(timeMs, timeMs, { ...REPORT, reports: 0, ...by });
    if (!sources.passesSpan(timeMs, nowMs)) return;
    this.#readers.trafficOf(this.facts.ref.pod.uid)?.amend(this.facts, timeMs, by, nowMs);
    if (!isLoad(sources)) return;
    const second = Math.floor(stampMs / LOAD_MS) - Math.floor(nowMs / LOAD_MS);
    this.#load?.set(second, (this.#load.get(second) ?? 0) + (by.requests ?? 0));
  }

  readonly #passOn = (exported: Export, uncounted: number | null, nowMs: UnixMs): void => {
    const { uid } = this.facts.ref.pod;
    this.#readers.trafficOf(uid)?.addExport(this.facts, exported, nowMs);
    const { fromMs, toMs, stampMs, counts } = exported;
    const addLoad = this.#readers.loadOf(uid, nowMs);
    if (uncounted === null) {
      this.#readers.forgetLoad(uid);
      // Load is spread over the time since the previous report.
      addLoad?.(stampMs - (toMs - fromMs), 0);
    }
    addLoad?.(stampMs, uncounted ?? counts.requests);
  };

  #routeOf(span: Span): Route | null {
    return span.kind === SPAN_KIND.server ? this.group.routes.of(span.name) : null;
  }

  /** A leaky bucket: a probe may use a route of the application, such as `/`. */
  #noteProbePath(atMs: UnixMs): void {
    const before = this.#surplus;
    const room = 5 + this.mostProbes(10_000);
    const left = Math.max(0, before.requests - this.mostProbes(Math.max(0, atMs - before.atMs)));
    this.#surplus = { requests: Math.min(2 * room, left + 1), atMs: Math.max(atMs, before.atMs) };
    this.isProbePathShared = this.#surplus.requests > room;
  }
}

/** Sampled spans that take over from a metric would look like less load; unknown load misleads less. */
const isLoad = (sources: Sources): boolean =>
  !sources.areSpansSampled || sources.lastMetric === null;

/** The family of a server or consumer span. */
export const familyOf = (spanKind: number): Family =>
  spanKind === SPAN_KIND.server ? 'requests' : 'messages';
