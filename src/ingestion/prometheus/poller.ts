// SPDX-License-Identifier: Apache-2.0
/** Polls all sources, each at its own pace, so that a slow query of histograms delays no memory sample. */

import type { ObservedChange } from '../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { PrometheusStatus, SourceReading } from '../../base/domain/telemetry/polled.ts';
import { proxyExporter } from '../../base/domain/telemetry/proxy-exporters.ts';
import type { QueueReading, WatchedQueue } from '../../base/domain/telemetry/queue.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { bucketsPart, PART, surveysOf } from './promql.ts';
import { queryAt, type Row } from './query-api.ts';
import { QueueReader } from './queue-reader.ts';
import { RowMeter } from './row-meter.ts';
import { SecretReader } from './secret-reader.ts';
import { isProxySource, type SeriesFilter, type Source } from './source.ts';
import { SourceReader } from './source-reader.ts';
import { sourcesWith } from './sources.ts';

/** Queries are evaluated this far back, so that a scrape has been stored whole, also through remote write. */
const SETTLE_MS = 3_000;
/** How often Prometheus is asked which sources it still has. The others are not queried. */
const SURVEY_MS = 60_000;
const NOT_READ: SourceReading = {
  series: 0,
  problem: null,
  oversized: [],
  withoutBuckets: [],
  untrusted: [],
};

type Task = SourceReader | 'survey' | 'queues' | 'secrets';

export class PrometheusPoller {
  readonly #api: RowMeter;
  readonly #filter: SeriesFilter;
  readonly #send: (request: string) => Promise<unknown>;
  readonly #sources: readonly Source[];
  readonly #readers: readonly SourceReader[];
  readonly #queues: QueueReader;
  readonly #secrets: SecretReader;
  readonly #readings = new Map<string, SourceReading>();
  readonly #running = new Set<Task>();
  readonly #between = new Map<SourceReader, Promise<void>>();
  #found: ReadonlySet<string | undefined> | null = null;
  #surveyedMs: UnixMs = Number.NEGATIVE_INFINITY;
  #problem: string | null = null;
  #sending: Promise<unknown> = Promise.resolve();

  /** @param send takes one OTLP request in JSON; the next waits until it has ended */
  constructor(api: JsonApi, filter: SeriesFilter, send: (request: string) => Promise<unknown>) {
    this.#api = new RowMeter(api);
    this.#filter = filter;
    this.#send = send;
    this.#sources = sourcesWith(filter.declaredMetrics);
    this.#readers = this.#sources.map((source) => new SourceReader(source, this.#api, filter));
    this.#queues = new QueueReader(this.#api, filter);
    this.#secrets = new SecretReader(this.#api, filter);
  }

  /** Reads what is new in some namespaces. What an earlier call is still reading is skipped. */
  async poll(namespaces: readonly string[], nowMs: UnixMs): Promise<void> {
    const atMs = nowMs - SETTLE_MS;
    this.#api.notePoll(nowMs);
    const isLost = !this.#isReading && (this.#problem !== null || !this.#found?.size);
    const isDue = isLost || Math.abs(nowMs - this.#surveyedMs) >= SURVEY_MS;
    const survey = this.#once('survey', () =>
      isDue ? this.#survey(atMs) : this.#surveyMissing(atMs),
    );
    if (isLost) await survey;
    const unread = new Set(this.#readers);
    const readFound = () =>
      Promise.all(
        this.#readers
          .filter((reader) => this.#mayHave(reader.source.id) && unread.delete(reader))
          .map((reader) =>
            this.#once(reader, async () => {
              // Skipping instead would let the deploy of one namespace delay all others.
              if (this.#between.has(reader)) await this.#between.get(reader);
              this.#readings.set(
                reader.source.id,
                await reader.read(namespaces, atMs, this.#deliver),
              );
            }),
          ),
      );
    await Promise.all([readFound(), survey.then(readFound)]);
  }

  /** Reads only proxies, between two polls. @param deployed the namespaces that have just had a deploy */
  async pollRequests(deployed: readonly string[], nowMs: UnixMs): Promise<void> {
    if (deployed.length === 0) return;
    const reads = this.#readers
      .filter(({ source }) => isProxySource(source) && this.#readings.get(source.id)?.series)
      .filter((reader) => !this.#running.has(reader) && !this.#between.has(reader))
      .map((reader) => {
        const read = reader
          .readBetween(nowMs - SETTLE_MS, this.#deliver)
          .finally(() => this.#between.delete(reader));
        this.#between.set(reader, read);
        return read;
      });
    await Promise.all(reads);
  }

  /** Reads the queues that workloads name. Returns none while an earlier call is still reading. */
  async pollQueues(
    queues: readonly WatchedQueue[],
    nowMs: UnixMs,
  ): Promise<readonly QueueReading[]> {
    return (await this.#once('queues', () => this.#queues.read(queues, nowMs - SETTLE_MS))) ?? [];
  }

  /** Reads Helm's revisions and the changes of Secrets. Returns none while an earlier call is still reading. */
  async pollSecrets(
    namespaces: readonly string[],
    nowMs: UnixMs,
  ): Promise<readonly ObservedChange[]> {
    const read = () => this.#secrets.read(namespaces, nowMs - SETTLE_MS);
    return (await this.#once('secrets', read)) ?? [];
  }

  /** What was found, and what went wrong. */
  status(): PrometheusStatus {
    const found = this.#sources.filter(
      ({ id }) => this.#found?.has(id) ?? this.#readings.get(id)?.series,
    );
    const unmatched = (this.#filter.declaredMetrics ?? [])
      .map(({ name }) => name)
      .filter((id) => this.#found?.has(id) === false || this.#readings.get(id)?.series === 0);
    const { rowsPerHour } = this.#api;
    return {
      ...(rowsPerHour !== undefined && { rowsPerHour }),
      ...(unmatched.length > 0 && { unmatched }),
      isSurveyed: this.#found !== null || this.#isReading,
      problem: this.#isReading ? this.#readProblem : (this.#problem ?? this.#limitProblem),
      sources: found.map((source) => ({
        id: source.id,
        exporter: source.exporter,
        provides:
          (source.kind === 'requests' && proxyExporter(source.exporter).counts !== 'totals') ||
          source.kind === 'calls'
            ? source.kind
            : source.id,
        hasBuckets: this.#mayHave(bucketsPart(source)),
        ...(this.#readings.get(source.id) ?? NOT_READ),
      })),
    };
  }

  /** Without a survey, a source whose queries fail is not among those that were found. */
  get #readProblem(): string | null {
    const readings = this.#found === null ? [...this.#readings.values()] : [];
    return readings.find(({ problem }) => problem !== null)?.problem ?? null;
  }

  /** A store that refuses every namespace as too large is not up. If the others fail for another reason, that counts. */
  get #limitProblem(): string | null {
    const limited = [...this.#readings].flatMap(([id, reading]) =>
      reading.oversized.length > 0 && this.#mayHave(id) ? reading : [],
    );
    if (limited.length === 0) return null;
    return (
      limited.find(({ problem }) => problem !== null)?.problem ??
      'nothing is read: each namespace with series exceeds a limit of the store or of Homeostat'
    );
  }

  get #isReading(): boolean {
    return [...this.#readings].some(([id, { series }]) => series > 0 && this.#mayHave(id));
  }

  /** The survey reads all namespaces, which may be too much for Prometheus. Until one succeeds, every source is tried. */
  #mayHave(part: string): boolean {
    return this.#found?.has(part) ?? this.#problem !== null;
  }

  async #once<T>(key: Task, work: () => Promise<T>): Promise<T | undefined> {
    if (this.#running.has(key)) return undefined;
    this.#running.add(key);
    try {
      return await work();
    } finally {
      this.#running.delete(key);
    }
  }

  async #partsOf(
    sources: readonly Source[],
    atMs: UnixMs,
  ): Promise<ReadonlySet<string | undefined>> {
    const rows: Row[] = [];
    for (const query of surveysOf(sources, this.#filter.matchLabels))
      rows.push(...(await queryAt(this.#api, query, atMs)));
    return new Set(rows.map(({ labels }) => labels[PART]));
  }

  async #survey(atMs: UnixMs): Promise<void> {
    this.#surveyedMs = atMs;
    try {
      this.#found = await this.#partsOf(this.#sources, atMs);
      this.#problem = null;
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      this.#problem = error.message;
    }
  }

  /**
   * Otherwise a namespace's first series would be read sooner if another namespace had the same source. This is cheap,
   * since it nearly always matches nothing.
   */
  async #surveyMissing(atMs: UnixMs): Promise<void> {
    const found = this.#found;
    const missing = this.#sources.filter(({ id }) => found?.has(id) === false);
    if (found === null || missing.length === 0 || this.#problem !== null) return;
    try {
      this.#found = found.union(await this.#partsOf(missing, atMs));
    } catch (error) {
      // The next whole survey reports it.
      if (!(error instanceof ApiFailure)) throw error;
    }
  }

  /** One request at a time for all sources together: the analysis has OTLP to serve. */
  readonly #deliver = async (requests: Iterable<string>): Promise<void> => {
    for (const request of requests) {
      this.#sending = this.#sending.then(() => this.#send(request));
      await this.#sending;
    }
  };
}
