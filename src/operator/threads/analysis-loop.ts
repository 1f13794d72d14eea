// SPDX-License-Identifier: Apache-2.0
/**
 * The work of the analysis worker. One loop takes turns: a slice of waiting OTLP requests, then one
 * of the detectors that are due, workload by workload. So detectors never starve ingestion, and
 * ingestion never starves detectors. A request is answered only after its rows are in the windows;
 * what finds no room in the queue is told when to come back.
 *
 * Telemetry and detectors share a thread because a detector looks at a day of every container: to
 * copy that to another thread would cost more than the analysis.
 */
import { randomInt } from 'node:crypto';
import type { MessagePort } from 'node:worker_threads';
import type { Detector } from '../../analysis/core/detector.ts';
import { type AnalysisEngine, createEngine, engineSink } from '../../analysis/engine.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { IngestQueue } from '../../ingestion/ingest-queue.ts';
import { Ingest } from '../../ingestion/otlp/ingest.ts';
import { Normaliser } from '../../ingestion/otlp/semantics/normalise.ts';
import { serveExports } from '../../ingestion/otlp/server/analysis-link.ts';
import type { ExportJob, ReceiverAnswer } from '../../ingestion/otlp/server/port-messages.ts';
import type {
  AnalysisCommand,
  AnalysisCounters,
  AnalysisReport,
  AnalysisWorkerData,
} from './analysis-messages.ts';

/** Time that waiting requests get before the detectors have their turn. */
const DRAIN_SLICE_MS = 20;
/** Time after which the detectors begin no further workload in one turn. */
const DETECT_SLICE_MS = 10;
/** Longest nap when nothing waits: the wall clock, by which rounds are due, may be set meanwhile. */
const MAX_NAP_MS = 1_000;
const BEAT_MS = 1_000;
/** Without a reason of its own every wake-up would make an error with a stack. */
const WOKEN = 'woken';

/** What a loop works with. */
export interface AnalysisLoopParts {
  readonly port: MessagePort;
  readonly data: AnalysisWorkerData;
  readonly detectors: readonly Detector[];
  readonly clock: Clock;
}

interface QueuedExport {
  readonly job: ExportJob;
  readonly ingest: Ingest;
  readonly body: ExportJob['body'];
  readonly answer: (answer: ReceiverAnswer) => void;
}

/** The analysis worker's loop over its engine, its queue and its two ports. */
export class AnalysisLoop {
  readonly #port: MessagePort;
  readonly #clock: Clock;
  readonly #engine: AnalysisEngine;
  readonly #normaliser: Normaliser;
  readonly #ingest: Ingest;
  readonly #queue: IngestQueue<QueuedExport>;
  readonly #acknowledged: BigUint64Array;
  readonly #answers: Record<string, number> = {};
  #receiver: MessagePort | null = null;
  #poller: MessagePort | null = null;
  readonly #declared: AnalysisWorkerData['declared'];
  readonly #limitBytes: number;
  #isStopping: boolean = false;
  /** Set only while the loop sleeps: an abort is too slow to make one for each request. */
  #wake: AbortController | null = null;
  /** When the last beat was, by the monotonic clock. */
  #beatMs = Number.POSITIVE_INFINITY;

  constructor({ port, data, detectors, clock }: AnalysisLoopParts) {
    this.#port = port;
    this.#clock = clock;
    this.#declared = data.declared;
    this.#limitBytes = data.limitBytes;
    this.#engine = createEngine({
      detectors,
      limits: data.store,
      ...data.sources,
      seed: randomInt(2 ** 32),
    });
    this.#normaliser = new Normaliser({
      ...data.declared,
      isContainer: (claim) => this.#engine.isContainer(claim),
    });
    this.#ingest = new Ingest({
      normaliser: this.#normaliser,
      sink: engineSink(this.#engine, clock),
      limitBytes: data.limitBytes,
    });
    this.#queue = new IngestQueue(data.queue);
    this.#acknowledged = new BigUint64Array(data.acknowledged);
  }

  /** Runs until the main thread says `stop` and nothing waits any more. */
  async run(): Promise<void> {
    this.#port.on('message', (command: AnalysisCommand) => this.#obey(command));
    const beat = setInterval(() => this.#beat(), BEAT_MS);
    try {
      while (!this.#isStopping || this.#queue.length > 0) {
        await this.#drain();
        this.#step();
        // A port that keeps receiving delivers up to a thousand messages before any timer runs.
        if (this.#clock.monoMs() - this.#beatMs >= 2 * BEAT_MS) this.#beat();
        await this.#pause();
      }
    } finally {
      clearInterval(beat);
      this.#receiver?.close();
      this.#poller?.close();
      this.#port.close();
    }
  }

  #obey(command: AnalysisCommand): void {
    switch (command.kind) {
      case 'start':
        this.#engine.apply(command.deltas, command.services);
        this.#bind(command);
        this.#report({ kind: 'ready' });
        this.#beat();
        break;
      case 'objects':
        this.#engine.apply(command.deltas, command.services);
        break;
      case 'observe':
        this.#engine.observe(command.readings, this.#clock.wallMs());
        break;
      case 'bind':
        this.#bind(command);
        break;
      case 'query':
        this.#answerQuery(command.id, command.query);
        break;
      case 'receiver':
        this.#attach(command.port);
        break;
      case 'poller':
        this.#attachPoller(command.port);
        break;
      case 'stop':
        this.#isStopping = true;
        break;
    }
    this.#wake?.abort(WOKEN);
  }

  #bind({ bindings, faults }: Extract<AnalysisCommand, { kind: 'start' | 'bind' }>): void {
    this.#engine.bind(bindings, faults);
    this.#followWantedAttributes();
  }

  /** Statements are decoded for the query of requests only while somebody uses it. */
  #followWantedAttributes(): void {
    this.#ingest.want(this.#engine.wantedAttributes());
  }

  #answerQuery(id: number, query: AnalysisQuery): void {
    try {
      this.#report({ kind: 'answer', id, answer: this.#engine.query(query) });
      this.#followWantedAttributes();
    } catch (error) {
      this.#report({ kind: 'unanswered', id, message: String(error) });
    }
  }

  #attach(port: MessagePort): void {
    this.#receiver?.close();
    this.#receiver = port;
    serveExports(port, (job) => this.#enqueue(job, this.#ingest));
  }

  /** With a normaliser of its own, so that polled series never push out the state of those that are sent. */
  #attachPoller(port: MessagePort): void {
    this.#poller?.close();
    this.#poller = port;
    const ingest = new Ingest({
      normaliser: new Normaliser({
        ...this.#declared,
        isContainer: (claim) => this.#engine.isContainer(claim),
      }),
      sink: engineSink(this.#engine, this.#clock),
      limitBytes: this.#limitBytes,
    });
    serveExports(port, (job) => this.#enqueue(job, ingest));
  }

  #enqueue(job: ExportJob, ingest: Ingest): Promise<ReceiverAnswer> {
    return new Promise((resolve) => {
      const answer = (said: ReceiverAnswer): void => {
        this.#answers[said.kind] = (this.#answers[said.kind] ?? 0) + 1;
        resolve(said);
      };
      // The poller has a turn of its own: unlike a Collector, it cannot send again.
      const sender = ingest === this.#ingest ? String(job.speaksFor ?? '') : '/poller';
      if (this.#queue.offer({ job, ingest, body: job.body, answer }, sender))
        this.#wake?.abort(WOKEN);
      else answer({ kind: 'busy', retryAfterMs: this.#queue.retryAfterMs() });
    });
  }

  /** Works on waiting requests for one slice of time. They are answered together, which wakes the receiver only once. */
  async #drain(): Promise<void> {
    const startMs = this.#clock.monoMs();
    const before = this.#engine.accepted;
    const done: [QueuedExport, ReceiverAnswer][] = [];
    let nowMs = startMs;
    while (nowMs - startMs < DRAIN_SLICE_MS) {
      const queued = this.#queue.take();
      if (queued === undefined) break;
      done.push([queued, await queued.ingest.accept(queued.job)]);
      const endMs = this.#clock.monoMs();
      this.#queue.learn(queued.body.byteLength, endMs - nowMs);
      nowMs = endMs;
    }
    Atomics.add(this.#acknowledged, 0, BigInt(this.#engine.accepted - before));
    for (const [queued, answer] of done) queued.answer(answer);
  }

  /** Runs detectors that are due for one slice of time, and tells at once what they found. */
  #step(): void {
    if (this.#isStopping) return;
    const nowMs = this.#clock.wallMs();
    const endMs = this.#clock.monoMs() + DETECT_SLICE_MS;
    const evidence: Evidence[] = [];
    while (this.#engine.dueInMs(nowMs) === 0 && this.#clock.monoMs() < endMs) {
      evidence.push(...this.#engine.step(nowMs));
    }
    if (evidence.length > 0) this.#report({ kind: 'evidence', evidence });
  }

  /** Lets messages and timers in; sleeps when nothing waits. */
  async #pause(): Promise<void> {
    const dueInMs = this.#engine.dueInMs(this.#clock.wallMs());
    if (this.#queue.length === 0 && dueInMs > 0 && !this.#isStopping) {
      this.#wake = new AbortController();
      await this.#clock.sleep(Math.min(dueInMs, MAX_NAP_MS), this.#wake.signal);
      this.#wake = null;
    } else {
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  #report(report: AnalysisReport): void {
    this.#port.postMessage(report);
  }

  #beat(): void {
    this.#beatMs = this.#clock.monoMs();
    this.#engine.expire(this.#clock.wallMs());
    this.#followWantedAttributes();
    const counters: AnalysisCounters = {
      ...this.#engine.counters(),
      normaliser: this.#normaliser.counters,
      answers: { ...this.#answers },
      queuedJobs: this.#queue.length,
      queuedBytes: this.#queue.bytes,
    };
    const nowMs = this.#clock.wallMs();
    const { unheard, hasUnattributed } = this.#ingest.senders.status(nowMs);
    const { proxies } = this.#engine.query({ kind: 'unheard-proxies', nowMs });
    const senders = { unheard: [...proxies, ...unheard], hasUnattributed };
    this.#report({ kind: 'beat', counters, failures: this.#engine.failures(), senders });
  }
}
