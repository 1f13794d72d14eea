// SPDX-License-Identifier: Apache-2.0
/** Counts the requests of one pod, and passes each one on to the detectors once. */

import { DEMAND_STEP_MS } from '../../base/domain/actions/scaling.ts';
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SPAN_KIND } from '../../base/domain/telemetry/telemetry.ts';
import { isRequest, type RequestKind, type Span } from '../core/span.ts';
import { Tally } from '../histograms/tally.ts';
import { BatchLoad } from './batch-load.ts';
import { isOnProbePath, kindOfSpan, learnRoute, type ServingPod } from './definition.ts';
import { type Counts, KEPT_MS } from './request-counts.ts';
import { Responses } from './responses/responses.ts';
import { Routes } from './routes.ts';
import { SenderClock } from './sender-clock.ts';
import { type CountedExport, RequestSources } from './sources.ts';
import { SpanCompleteness } from './span-completeness.ts';
import { callOf, type Traffic } from './traffic/traffic.ts';

/** Spans that arrive later are useless to a forecast, so nothing waits for them. */
export const MAX_DELAY_MS = 120_000;
/** For this long after a demand query, a workload keeps durations in steps of {@link DEMAND_STEP_MS}. */
const SCALED_MS = 300_000;
const MINUTE_MS = 60_000;
/** Spans, and the metrics of an application and of its sidecar, each under two names. */
const MAX_WITNESSES = 5;
const REPORT: Readonly<Counts> = { requests: 0, samples: 0, errors: 0, streams: 0, reports: 1 };

/** A pod can serve requests and consume messages, and have a metric of only one of them. */
export type RequestFamily = 'requests' | 'messages';

/** Consumers that receive each request as it is counted, rather than querying later. */
export interface RequestConsumers {
  /** Input of the detectors of a pod's workload; `null`: there are none. */
  trafficOf(podUid: string): Traffic | null;
  /** Input of a pod's leak detector; `null`: none. Times are by the sender's clock, like those of memory samples. */
  loadOf(podUid: string, nowMs: UnixMs): ((timeMs: UnixMs, requests: number) => void) | null;
  /** Makes the leak detector discard a pod's load so far, which turned out to be sampled. */
  forgetLoad(podUid: string): void;
}

/** State shared by the pods of a workload. */
export class AccountGroup {
  readonly routes = new Routes();
  /** Includes deleted pods while their requests still matter. */
  readonly accounts = new Set<Account>();
  readonly precedents: Readonly<Record<RequestFamily, SpanCompleteness>> = {
    requests: new SpanCompleteness(),
    messages: new SpanCompleteness(),
  };
  /** Present if the workload may be a proxy. The errors and durations in its metrics are then those of its backends. */
  proxy?: {
    readonly isOnlyWitness: boolean;
    readonly isSuspect: boolean;
    readonly isTrusted: boolean;
    readonly passedOnMs: UnixMs;
  };
  /** Time of the last query that needs durations in short steps. */
  scaledMs: UnixMs = Number.NEGATIVE_INFINITY;

  /** The responses that the pods report themselves: by their spans, or by the program that measures them. */
  readonly responses = new Map<string, Responses>();

  /** Finds or creates the responses of one source; `undefined`: the workload has too many. */
  responsesOf(source: string, nowMs: UnixMs): Responses | undefined {
    const known = this.responses.get(source);
    if (known !== undefined) return known;
    for (const [name, { untilMs }] of this.responses)
      if (nowMs - untilMs > KEPT_MS) this.responses.delete(name);
    if (this.responses.size < MAX_WITNESSES) this.responses.set(source, new Responses());
    return this.responses.get(source);
  }

  /** Length of the intervals in which durations are summed. */
  durationsMs(nowMs: UnixMs): number {
    return nowMs - this.scaledMs < SCALED_MS ? DEMAND_STEP_MS : MINUTE_MS;
  }
}

export const readyMsOf = ({ podCreatedAtMs, readyAfterMs }: ContainerFacts): UnixMs | undefined =>
  readyAfterMs === undefined ? undefined : podCreatedAtMs + readyAfterMs;

export class Account implements ServingPod {
  /** Identifies the account in the span ring; above 0. */
  readonly id: number;
  /** Facts of one of the pod's containers. */
  facts: ContainerFacts;
  group: AccountGroup;
  isStarting = false;
  firstReadyMs: UnixMs | undefined;
  isProbePathShared = false;
  isProcessing = false;
  /** When the pod was deleted; `null`: it still exists. */
  goneMs: UnixMs | null = null;
  /** The clock of the pod's spans. */
  readonly clock = new SenderClock();
  /** When a span last arrived later than {@link MAX_DELAY_MS}. */
  lateMs: UnixMs = Number.NEGATIVE_INFINITY;
  readonly sources = new Map<RequestFamily, RequestSources>();
  #reached: Set<string> | undefined;
  #confirmed: Set<number> | undefined;
  readonly #readers: RequestConsumers;
  /** State of the current batch. */
  #nowMs: UnixMs = 0;
  #traffic: Traffic | null = null;
  #load: BatchLoad | null = null;
  #requests: RequestSources | undefined;
  #responses: Responses | undefined;
  /** Requests to probe paths beyond what the probes explain, as of `atMs`. */
  #surplus = { requests: 0, atMs: 0 };

  constructor(id: number, facts: ContainerFacts, group: AccountGroup, readers: RequestConsumers) {
    this.id = id;
    this.facts = facts;
    this.firstReadyMs = readyMsOf(facts);
    this.group = group;
    this.#readers = readers;
  }

  /** Uids of the workloads from which the pod has got a response. */
  get reached(): Set<string> {
    this.#reached ??= new Set();
    return this.#reached;
  }

  /** Ids of the operations whose client spans show their response; many that are written by hand never do. */
  get confirmed(): Set<number> {
    this.#confirmed ??= new Set();
    return this.#confirmed;
  }

  /** The most requests that the pod's probes can make in `ms`. The kubelet also probes outside its schedule. */
  mostProbes(ms: number): number {
    return (1.5 * (this.facts.probesPerSecond ?? 1) * ms) / 1_000;
  }

  sourcesOf(family: RequestFamily, nowMs: UnixMs): RequestSources {
    const known = this.sources.get(family);
    if (known !== undefined) return known;
    const made = new RequestSources(this.group.precedents[family], this.#passOn, nowMs);
    this.sources.set(family, made);
    return made;
  }

  /** Begins a batch. @param newestMs the latest end of the pod's server and consumer spans; 0: there are none */
  begin(newestMs: UnixMs, nowMs: UnixMs): void {
    if (newestMs === 0) return;
    const { uid } = this.facts.ref.pod;
    this.#nowMs = nowMs;
    this.clock.noteBatch(newestMs, nowMs);
    this.#traffic = this.#readers.trafficOf(uid);
    const addLoad = this.#readers.loadOf(uid, nowMs);
    this.#load = addLoad && new BatchLoad(addLoad, nowMs);
  }

  /** Updates route statistics with a new server or consumer span, and classifies it. */
  learn(span: Span): RequestKind {
    const route = span.kind === SPAN_KIND.server ? this.group.routes.of(span.name) : null;
    if (route !== null && isOnProbePath(span, this)) this.#noteProbePath(span.endMs);
    const kind = kindOfSpan(span, this, route);
    this.isProcessing ||= route === null && kind === 'work';
    return learnRoute(span, kind, route);
  }

  /** Counts a span. A probe or a wait counts only as a report, which shows that spans arrive while the pod is idle. */
  enter(span: Span): void {
    const nowMs = this.#nowMs;
    const stampMs = Math.round(span.endMs);
    const timeMs = this.clock.correct(stampMs, nowMs);
    if (nowMs - timeMs > MAX_DELAY_MS) this.lateMs = nowMs;
    else this.clock.noteDelay(nowMs - timeMs, nowMs);
    if (nowMs - timeMs >= KEPT_MS) return;
    const isServer = span.kind === SPAN_KIND.server;
    const sources = isServer ? this.#requestSources() : this.sourcesOf('messages', nowMs);
    const store = sources.spans;
    const counts = isRequest(span.requestKind);
    const weight = counts ? span.weight : 0;
    const isStream = span.requestKind === 'stream';
    store.hasStatus = true;
    if (counts) {
      store.addRequest(timeMs, weight, span.isFailed, isStream);
      if (isServer) this.#addResponse(span.responseCode, timeMs);
      const durations = store.durationsAt(timeMs, this.group.durationsMs(nowMs));
      (isStream ? durations.streams : durations.work).addDuration(span.durationNs, weight);
    } else store.add(timeMs, timeMs, REPORT);
    if (!sources.passesSpan(timeMs, nowMs)) return;
    if (counts && this.#traffic !== null) {
      this.#traffic.addRequest(this.facts, callOf(span, timeMs), nowMs);
    }
    if (isUsableAsLoad(sources)) this.#load?.add(stampMs, weight);
  }

  end(): void {
    this.#load?.flush();
    this.#load = null;
    this.#requests = undefined;
    this.#responses = undefined;
  }

  /** Corrects the counts when another span adds information about a request. */
  amend(family: RequestFamily, stampMs: UnixMs, by: Partial<Counts>, nowMs: UnixMs): void {
    const timeMs = this.clock.correct(stampMs, nowMs);
    if (nowMs - timeMs >= KEPT_MS) return;
    const sources = this.sourcesOf(family, nowMs);
    sources.spans.add(timeMs, timeMs, { ...REPORT, reports: 0, ...by });
    if (!sources.passesSpan(timeMs, nowMs)) return;
    this.#readers.trafficOf(this.facts.ref.pod.uid)?.amend(this.facts, timeMs, by, nowMs);
    if (isUsableAsLoad(sources)) this.#load?.add(stampMs, by.requests ?? 0);
  }

  #requestSources(): RequestSources {
    this.#requests ??= this.sourcesOf('requests', this.#nowMs);
    return this.#requests;
  }

  /** Sampling weights are ignored, since the number of spans decides what may be chance. */
  #addResponse(status: number, atMs: UnixMs): void {
    if (status < 100) return;
    this.#responses ??= this.group.responsesOf('spans', this.#nowMs);
    this.#responses?.add({ status, count: 1, fromMs: atMs, toMs: atMs });
  }

  readonly #passOn = (exported: CountedExport, uncounted: number | null, nowMs: UnixMs): void => {
    const { uid } = this.facts.ref.pod;
    const own = this.group.proxy?.isOnlyWitness ? asSuccesses(exported) : exported;
    this.#readers.trafficOf(uid)?.addExport(this.facts, own, nowMs);
    // One proxy counts for every pod of a cluster, and days of their load would take the room of their memory samples.
    if (exported.isOfProxy) return;
    const { fromMs, toMs, stampMs, counts } = exported;
    const addLoad = this.#readers.loadOf(uid, nowMs);
    if (uncounted === null) {
      this.#readers.forgetLoad(uid);
      // Load is spread over the time since the previous report.
      addLoad?.(stampMs - (toMs - fromMs), 0);
    }
    addLoad?.(stampMs, uncounted ?? counts.requests);
  };

  /** A leaky bucket that detects real traffic on a probe's path, since a probe may use a route such as `/`. */
  #noteProbePath(atMs: UnixMs): void {
    const before = this.#surplus;
    const capacity = 5 + this.mostProbes(10_000);
    const left = Math.max(0, before.requests - this.mostProbes(Math.max(0, atMs - before.atMs)));
    this.#surplus = {
      requests: Math.min(2 * capacity, left + 1),
      atMs: Math.max(atMs, before.atMs),
    };
    this.isProbePathShared = this.#surplus.requests > capacity;
  }
}

const asSuccesses = (exported: CountedExport): CountedExport => {
  const tally = new Tally();
  tally.addCounted(exported.counts.requests, false);
  return { ...exported, tally, counts: { ...exported.counts, errors: 0 } };
};

/** Sampled spans that take over from a metric would look like less load; unknown load is less misleading. */
const isUsableAsLoad = (sources: RequestSources): boolean =>
  !sources.areSpansSampled || sources.lastMetric === null;

export const familyOf = (spanKind: number): RequestFamily =>
  spanKind === SPAN_KIND.server ? 'requests' : 'messages';
