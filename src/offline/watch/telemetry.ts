// SPDX-License-Identifier: Apache-2.0
/** The analysis of `watch`, in this thread. It first runs through the recent history of Prometheus, and then follows it. */
import { PodDirectory } from '../../analysis/core/pod-directory.ts';
import { createEngine, engineSink } from '../../analysis/engine.ts';
import { DETECTORS } from '../../analysis/registry.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { Clock, UnixMs } from '../../base/domain/runtime/clock.ts';
import { type PrometheusStatus, problemOf } from '../../base/domain/telemetry/polled.ts';
import { Ingest } from '../../ingestion/otlp/ingest.ts';
import { Normaliser } from '../../ingestion/otlp/semantics/normalise.ts';
import { readAlerts } from '../../ingestion/prometheus/alerts.ts';
import { ApiFailure, type JsonApi } from '../../ingestion/prometheus/http-api.ts';
import { exportJobOf } from '../../ingestion/prometheus/otlp-form.ts';
import { pastSteps } from '../../ingestion/prometheus/past-scrapes.ts';
import { PrometheusPoller } from '../../ingestion/prometheus/poller.ts';
import type { SeriesFilter } from '../../ingestion/prometheus/source.ts';
import { sourcesWith } from '../../ingestion/prometheus/sources.ts';
import { yieldTurn } from '../../kubernetes/client/watch/list.ts';
import { MAX_REQUEST_BYTES } from '../backtest/exporter-file.ts';
import { inProcessAnalysis } from '../simulate/in-process-analysis.ts';

const POLL_MS = 15_000;
/** Enough for a baseline before a fault of some minutes. Other Incidents wait for it, and should come within a minute. */
const HISTORY = { ms: 20 * 60_000, deadlineMs: 45_000 } as const;

/** Time and memory grow with pods times steps, so more pods get longer steps, up to the longest usual scrape interval. */
const stepFor = (pods: number): number => POLL_MS * (pods > 500 ? 4 : pods > 250 ? 2 : 1);

/** Pods are known only as they are now, so these would date a crash back to the start of the history. */
const POD_STATE_DETECTORS = ['CrashLoop', 'RolloutRegression'];

export interface Sources {
  readonly prometheus: JsonApi | undefined;
  readonly alertmanager: JsonApi | undefined;
  readonly filter: SeriesFilter;
}

const messageOf = (error: unknown): string => {
  if (error instanceof ApiFailure) return error.message;
  throw error;
};

const untrustedIn = ({ sources }: PrometheusStatus): string | null => {
  const names = [...new Set(sources.flatMap(({ untrusted }) => untrusted))].sort().join(', ');
  if (names === '') return null;
  return `they are scraped in ${names}, and speak for other namespaces. If only administrators can deploy in one of these, add --trust NAMESPACE`;
};

export class Telemetry {
  /** For the loop, whose queries and readings wait until the present is reached. */
  readonly analysis: Analysis;
  /** For the console, at {@link nowMs}. */
  readonly direct: ReturnType<typeof inProcessAnalysis>;
  /** Why a source cannot be read, by what it is. */
  readonly problems = new Map<string, string>();
  readonly #sources: Sources;
  readonly #clock: Clock;
  readonly #ingest: Ingest;
  readonly #pods: PodDirectory;
  readonly #present = Promise.withResolvers<void>();
  #pastMs: UnixMs | null;

  constructor(sources: Sources, clock: Clock) {
    const { trustedNamespaces, declaredMetrics } = sources.filter;
    const engine = createEngine({
      detectors: DETECTORS,
      trustedNamespaces,
    });
    const own = { wallMs: () => this.nowMs() };
    [this.#sources, this.#clock, this.#pods] = [sources, clock, engine.use(PodDirectory)];
    this.#pastMs = sources.prometheus ? clock.wallMs() - HISTORY.ms : null;
    this.direct = inProcessAnalysis(engine, own);
    this.analysis = {
      ...this.direct,
      bind: (bindings, faults) => {
        const early = bindings.filter(({ detector }) => !POD_STATE_DETECTORS.includes(detector));
        if (this.#pastMs === null) return this.direct.bind(bindings, faults);
        this.direct.bind(early, faults);
        void this.#present.promise.then(() => this.direct.bind(bindings, faults));
      },
      observe: (readings) => void this.#present.promise.then(() => this.direct.observe(readings)),
      query: (query) => this.#present.promise.then(() => this.direct.query(query)),
    };
    this.#ingest = new Ingest({
      normaliser: new Normaliser({
        trustedNamespaces,
        declaredMetrics,
        isContainer: (claim) => engine.isContainer(claim),
      }),
      sink: engineSink(engine, own),
      limitBytes: MAX_REQUEST_BYTES,
    });
  }

  nowMs(): UnixMs {
    return this.#pastMs ?? this.#clock.wallMs();
  }

  /** Runs the detectors through the history. The pods and the triggers must be known by then. */
  async catchUp(namespaces: readonly string[], signal: AbortSignal): Promise<void> {
    const { prometheus } = this.#sources;
    try {
      if (prometheus) await this.#replay(prometheus, namespaces, signal);
    } finally {
      this.#pastMs = null;
      this.#present.resolve();
    }
  }

  /** Polls until the signal aborts. */
  async follow(namespaces: () => readonly string[], signal: AbortSignal): Promise<void> {
    const { prometheus, alertmanager, filter } = this.#sources;
    const poller =
      prometheus && new PrometheusPoller(prometheus, filter, (each) => this.#take(each));
    const pollMetrics = async (from: PrometheusPoller) => {
      await from.poll(namespaces(), this.nowMs());
      const { queues } = await this.direct.query({ kind: 'wanted-queues' });
      const readings = await from.pollQueues(queues, this.nowMs());
      await this.direct.query({ kind: 'queue-readings', readings });
      const status = from.status();
      this.#note('Prometheus', problemOf(status));
      this.#note('some series of Prometheus', untrustedIn(status));
    };
    while (!signal.aborted)
      await Promise.all([
        poller && pollMetrics(poller),
        alertmanager && this.#pollAlerts(alertmanager, namespaces()),
        this.#clock.sleep(POLL_MS, signal),
      ]);
  }

  async #pollAlerts(api: JsonApi, namespaces: readonly string[]): Promise<void> {
    const { matchLabels, trustedNamespaces } = this.#sources.filter;
    try {
      const byNamespace = await readAlerts(api, namespaces, matchLabels, trustedNamespaces);
      const reading = { byNamespace, intervalMs: POLL_MS, mayLackAlerts: false };
      await this.direct.query({ kind: 'alerts', reading, nowMs: this.nowMs() });
      this.#note('Alertmanager', null);
    } catch (error) {
      this.#note('Alertmanager', messageOf(error));
    }
  }

  #note(source: string, problem: string | null): void {
    if (problem === null) this.problems.delete(source);
    else this.problems.set(source, problem);
  }

  #take(request: string): Promise<unknown> {
    return this.#ingest.accept(exportJobOf(request, this.nowMs()));
  }

  /** The sources advance together, since the analysis takes no sample from before its present. */
  async #replay(api: JsonApi, namespaces: readonly string[], signal: AbortSignal): Promise<void> {
    const { filter } = this.#sources;
    const [stepMs, toMs] = [stepFor(this.#pods.size), this.#clock.wallMs() - POLL_MS];
    // The last step is the newest, so that no gap remains before the first poll.
    const range = {
      fromMs: toMs - stepMs * Math.floor((toMs - this.nowMs()) / stepMs),
      toMs,
      stepMs,
    };
    const omissions = { untrusted: new Set<string>(), bucketless: new Set<string>() };
    const over = new AbortController();
    const late = this.#clock.sleep(HISTORY.deadlineMs, AbortSignal.any([signal, over.signal]));
    const next = (steps: ReturnType<typeof pastSteps>) =>
      Promise.race([
        steps.next(),
        late.then(() => Promise.reject(new ApiFailure('it is too slow'))),
      ])
        .then(({ done, value }) => (done ? undefined : value))
        .catch((error: unknown) => void this.#note('the history of Prometheus', messageOf(error)));
    const heads = await Promise.all(
      sourcesWith(filter.declaredMetrics).map(async (source) => {
        const steps = pastSteps(api, source, { ...filter, namespaces, omissions }, range);
        return { steps, step: await next(steps) };
      }),
    );
    for (let atMs = range.fromMs; atMs <= range.toMs && !signal.aborted; atMs += stepMs) {
      this.#pastMs = atMs;
      // Prometheus rounds the times of its steps.
      for (const head of heads.filter(({ step }) => step && step.atMs < atMs + stepMs / 2)) {
        for (const request of head.step?.requests ?? []) await this.#take(request);
        head.step = await next(head.steps);
      }
      this.direct.tick();
      await yieldTurn();
    }
    over.abort();
  }
}
