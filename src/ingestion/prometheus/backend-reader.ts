// SPDX-License-Identifier: Apache-2.0
/** Polls the backends of one exporter in one namespace, and measures how often they are scraped. */
import { CLIENT_CLOSED, isServerError } from '../../analysis/requests/status-codes.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  type BackendCounts,
  type PolledProxy,
  SLOWEST_SCRAPE_SECONDS,
} from '../../base/domain/telemetry/proxy-counters.ts';
import { backendOf, declaredAttributes } from '../declared/labels.ts';
import {
  type Backends,
  backendsQuery,
  MAX_BACKEND_ROWS,
  newestScrapeQuery,
} from './backend-query.ts';
import type { Series } from './growth.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { APART, equalTo, select } from './promql.ts';
import { queryAt, type Row } from './query-api.ts';
import { type Scrape, Scrapes } from './scrapes.ts';
import { type Labels, namedBy, type SeriesFilter } from './source.ts';

/** The scrape interval is measured this often, and a store that has failed is left alone this long. */
const RETRY_MS = 30_000;
/** The duration of such a request is that of its WebSocket. */
const SWITCHING_PROTOCOLS = 101;
const LABEL_NAME = /^[a-zA-Z_]\w*$/;

type RequestSource = Backends['source'];

const nameOf = ({ declaration, subject }: RequestSource, labels: Labels): string =>
  declaration ? backendOf(declaration, labels) : (namedBy(subject, labels)?.name ?? '');

/** `NaN`: the series has none, like the durations of Envoy. */
const httpStatusOf = ({ declaration }: RequestSource, { labels }: Series): number => {
  const text = declaration
    ? declaredAttributes(declaration, labels)?.get('http.response.status_code')
    : labels['status'];
  return Number(text?.replace('xx', '00'));
};

const totalOf = (series: readonly Series[], part: string): number =>
  series.reduce((sum, { values }) => sum + (values.get(part) ?? 0), 0);

/** `null`: requests were served, but their durations are not known. */
const endedIn = (source: RequestSource, { series }: Scrape) => {
  const { sound = [], failing = [] } = Object.groupBy(series, (each) => {
    const status = httpStatusOf(source, each);
    if (status === SWITCHING_PROTOCOLS) return 'streams';
    return isServerError(status) || status === CLIENT_CLOSED ? 'failing' : 'sound';
  });
  const served = totalOf(sound, 'count');
  const timed = 'timed' in source.series ? totalOf(sound, 'timed') : served;
  if (served > 0 && timed === 0) return null;
  const unit = 'unit' in source ? source.unit : source.declaration.unit;
  const mean = timed > 0 ? totalOf(sound, 'sum') / timed / (unit === 'ms' ? 1_000 : 1) : 0;
  return { served, failed: totalOf(failing, 'count'), seconds: served * mean };
};

export class BackendReader {
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  readonly #scrapes: Scrapes;
  /** One entry for each query of a poll; never empty. */
  queries: readonly [Backends, ...Backends[]];
  #scrapeSeconds: number | null = null;
  #problem: string | null = null;
  #measuredMs: UnixMs = Number.NEGATIVE_INFINITY;
  #failedMs: UnixMs = Number.NEGATIVE_INFINITY;
  #isReading = false;

  constructor(api: JsonApi, filter: SeriesFilter, queries: BackendReader['queries']) {
    this.#api = api;
    this.#filter = filter;
    this.queries = queries;
    this.#scrapes = new Scrapes(queries[0].source, filter.trustedNamespaces);
  }

  get status(): PolledProxy {
    const [{ source, namespace }] = this.queries;
    return {
      exporter: source.exporter,
      namespace,
      backends: this.queries.reduce((sum, { names }) => sum + names.length, 0),
      hasDurations: source.series.sum !== undefined,
      scrapeSeconds: this.#scrapeSeconds,
      problem: this.#problem,
    };
  }

  /** Returns what has been scraped since the last call; nothing while that one is still reading. */
  async read(nowMs: UnixMs): Promise<readonly BackendCounts[]> {
    const isPaused = this.#isReading || Math.abs(nowMs - this.#failedMs) < RETRY_MS;
    if (isPaused || !this.status.hasDurations) return [];
    this.#isReading = true;
    try {
      const counts: BackendCounts[] = [];
      this.#scrapes.expire(nowMs);
      this.#scrapes.untrusted.clear();
      if (Math.abs(nowMs - this.#measuredMs) >= RETRY_MS) await this.#measure(nowMs);
      const isTooSlow = (this.#scrapeSeconds ?? 0) > SLOWEST_SCRAPE_SECONDS;
      for (const each of isTooSlow ? [] : this.queries)
        counts.push(...(await this.#counts(each, nowMs)));
      this.#problem = null;
      return counts;
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      [this.#problem, this.#failedMs] = [error.message, nowMs];
      return [];
    } finally {
      this.#isReading = false;
    }
  }

  /** Takes the time of a series' last sample, and that of its last sample before then. */
  async #measure(nowMs: UnixMs): Promise<void> {
    const [backends] = this.queries;
    this.#measuredMs = nowMs;
    const [last] = await queryAt(this.#api, newestScrapeQuery(backends, this.#filter), nowMs);
    if (last === undefined) return;
    const labels = Object.entries(last.labels).filter(([name]) => LABEL_NAME.test(name));
    const series = select(backends.source.series.count, equalTo(Object.fromEntries(labels)));
    const justBeforeMs = Math.round(1_000 * last.value) - 1;
    const [previous] = await queryAt(this.#api, `max(timestamp(${series}))`, justBeforeMs);
    if (previous) this.#scrapeSeconds = Math.round(last.value - previous.value);
  }

  /** The query is evaluated at the present time: a scrape that is not stored yet is read by the next poll. */
  async #counts(backends: Backends, nowMs: UnixMs): Promise<readonly BackendCounts[]> {
    const { source, namespace } = backends;
    const rows = await queryAt(this.#api, backendsQuery(backends, this.#filter), nowMs);
    if (rows.length > MAX_BACKEND_ROWS)
      throw new ApiFailure(`more than ${MAX_BACKEND_ROWS} series`, true);
    return this.#scrapes.next(wantedOf(backends, rows), nowMs).flatMap((scrape) => {
      const { subject, reporter, labels, fromMs, timeMs: toMs } = scrape;
      const ended = fromMs < toMs && endedIn(source, scrape);
      if (!ended) return [];
      return {
        backend: { exporter: source.exporter, namespace, name: nameOf(source, labels) },
        sender: [source.id, (reporter ?? subject).name, labels['instance']].join(),
        fromMs,
        toMs,
        ...ended,
      };
    });
  }
}

/** Leaves out other backends, and those that may be of several clusters: only the usual poll can tell these apart. */
const wantedOf = ({ source, namespace, names }: Backends, rows: readonly Row[]): readonly Row[] => {
  const own = rows.filter(({ labels }) => namedBy(source.subject, labels)?.namespace === namespace);
  const byName = Map.groupBy(own, ({ labels }) => nameOf(source, labels));
  return names.flatMap((name) => {
    const all = byName.get(name) ?? [];
    const clusters = new Set(all.map(({ labels }) => APART.map((each) => labels[each]).join()));
    return clusters.size > 1 ? [] : all;
  });
};
