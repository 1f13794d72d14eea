// SPDX-License-Identifier: Apache-2.0
/** Reads the past of one workload's requests. Its earlier pods are found by their names. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  CLUSTER_NAMES,
  differingLabel,
  ENVIRONMENTS,
} from '../../base/domain/telemetry/cluster-labels.ts';
import type {
  Course,
  HistoryRequest,
  WorkloadHistory,
} from '../../base/domain/telemetry/polled.ts';
import { NGINX_CANARIES } from '../../base/domain/telemetry/proxy-exporters.ts';
import type { JsonApi } from './http-api.ts';
import {
  APART,
  asPart,
  equalTo,
  literally,
  PART,
  quoted,
  scrapedIn,
  select,
  withoutCopies,
} from './promql.ts';
import { queryAt, queryRange, type Range } from './query-api.ts';
import type { Labels, Requests, Selector, SeriesFilter } from './source.ts';
import { SOURCES } from './sources.ts';

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
/** Baselines look back this far, and Prometheus keeps 15 days by default. */
const DAYS = 14;
const STEP_MS = 5 * MINUTE_MS;
/** A rate needs two samples, and a scrape may be a minute apart. Whole minutes: VictoriaMetrics does not extrapolate. */
const LEAST_WINDOW_MS = 180_000;
const CLUSTER_SAMPLES = 100;
/** With its backoff, a container that keeps crashing restarts no more often than this. */
const FALLS = { seconds: 3_600, most: 16 } as const;
/** Kubernetes leaves vowels out of the parts that it adds to a name, so `web` does not match the pods of `web-api`. */
const GENERATED = '[bcdfghjklmnpqrstvwxz2456789]';
const POD_SUFFIX: Readonly<Record<string, string>> = {
  StatefulSet: '[0-9]+',
  DaemonSet: `${GENERATED}{5}`,
};

/** Whose requests are read. */
export interface Subject extends SeriesFilter {
  readonly workload: Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>;
}

/** The sources that count requests. */
export const REQUEST_SOURCES = SOURCES.filter((each) => 'history' in each).filter(
  ({ exporter }) => exporter !== NGINX_CANARIES,
);

const windowMsOf = (stepMs: number): number => Math.max(LEAST_WINDOW_MS, stepMs);

/** Selects some series of a workload, once for each way to name it. A Service is taken to have the workload's name. */
const selectors = (
  source: Requests,
  { workload, matchLabels, trustedNamespaces }: Subject,
  selector: Selector,
  more: readonly string[],
): readonly string[] => {
  const suffix = POD_SUFFIX[workload.kind] ?? `${GENERATED}{1,10}-${GENERATED}{5}`;
  const pods = quoted(`${literally(workload.name)}-${suffix}`);
  return source.subject.map(({ kind, namespace = 'namespace', name }) =>
    select(selector, [
      source.where,
      source.history.work,
      ...equalTo({ [namespace]: workload.namespace, ...matchLabels }),
      ...scrapedIn([workload.namespace, ...trustedNamespaces]),
      kind === 'pod' ? `${name}=~${pods}` : `${name}=${quoted(workload.name)}`,
      ...more,
    ]),
  );
};

/** The rates of some series of a workload. */
const rates = (source: Requests, subject: Subject, stepMs: number) => {
  // VictoriaMetrics' `rate` counts a pod in full that ran for a part of the window, which doubles the load in a rollout.
  const seconds = windowMsOf(stepMs) / 1_000;
  return (selector: Selector, ...more: readonly string[]): string =>
    selectors(source, subject, selector, more)
      .map((series) => `increase(${series}[${seconds}s])/${seconds}`)
      .join(' or ');
};

/** Two jobs that scrape one pod count the same requests. */
const total = (source: Requests, series: string): string =>
  `max(sum by(job)(${withoutCopies(source, series)}))`;

const partsOf = (source: Requests, subject: Subject, stepMs: number): Labels => {
  const of = rates(source, subject, stepMs);
  const { count, bucket, marked } = source.series;
  const failed = [...source.history.failed.map((each) => of(count, each)), marked && of(marked)];
  const ms = source.unit === 's' ? 1_000 : 1;
  const quantile = (share: number, series: Selector): string =>
    `${ms}*histogram_quantile(${share},sum by(le)(${of(series)}))`;
  return {
    requests: total(source, of(count)),
    failed: total(source, failed.filter(Boolean).join(' or ')),
    ...(bucket !== undefined && { p50: quantile(0.5, bucket), p95: quantile(0.95, bucket) }),
  };
};

/**
 * Evaluates expressions a day at a time, newest first. Each value gets the time in the middle of its window.
 * @param mayEnd a day without any value ends the search, as at the start of Prometheus' retention
 */
const readCourses = async (api: JsonApi, parts: Labels, range: Range, mayEnd: boolean) => {
  const query = Object.entries(parts)
    .map(([part, expression]) => asPart(part, expression))
    .join(' or ');
  const { stepMs } = range;
  const courses = new Map<string | undefined, Course>();
  const lastMs = Math.floor(range.toMs / stepMs) * stepMs;
  for (let toMs = lastMs; toMs >= range.fromMs; toMs -= DAY_MS) {
    const fromMs = Math.max(toMs - DAY_MS + stepMs, Math.ceil(range.fromMs / stepMs) * stepMs);
    const rows = fromMs > toMs ? [] : await queryRange(api, query, { fromMs, toMs, stepMs });
    if (mayEnd && rows.length === 0) break;
    for (const { labels, values } of rows) {
      const centered = values.map(([ms, value]) => [ms - windowMsOf(stepMs) / 2, value] as const);
      courses.set(labels[PART], [...centered, ...(courses.get(labels[PART]) ?? [])]);
    }
  }
  return (part: string): Course => courses.get(part) ?? [];
};

/** Reads the requests a second of a workload in some time. @throws ApiFailure */
export const readDemand = async (
  api: JsonApi,
  source: Requests,
  subject: Subject,
  range: Range,
): Promise<Course> => {
  const { requests = '' } = partsOf(source, subject, range.stepMs);
  return (await readCourses(api, { requests }, range, false))('requests');
};

/** Finds a label that shows that several clusters had a workload of this name at once. @throws ApiFailure */
export const readClusterLabel = async (
  api: JsonApi,
  source: Requests,
  subject: Subject,
  { fromMs, toMs }: Range,
): Promise<string | undefined> => {
  const stepMs = Math.ceil((toMs - fromMs) / CLUSTER_SAMPLES);
  const query = `group by(job,${APART})(${rates(source, subject, 0)(source.series.count)})`;
  const rows = await queryRange(api, query, { fromMs, toMs, stepMs });
  const differences = rows.flatMap((a, at) => {
    const timesMs = new Set(a.values.map(([ms]) => ms));
    return rows.slice(at + 1).flatMap((b) => {
      // Two jobs of one cluster may copy different labels of a pod, and a changed label overlaps for one window.
      const among = a.labels['job'] === b.labels['job'] ? APART : CLUSTER_NAMES;
      const togetherMs = stepMs * (b.values.filter(([ms]) => timesMs.has(ms)).length - 1);
      return togetherMs > LEAST_WINDOW_MS ? differingLabel(a.labels, b.labels, among) : [];
    });
  });
  return APART.find((label) => differences.includes(label));
};

/** Prometheus' `increase` counts a worker's total again after each fall, and a pod once for each port that is scraped. */
const isMiscounted = async (api: JsonApi, source: Requests, subject: Subject, atMs: UnixMs) => {
  const all = (wrap: (series: string) => string, ...more: readonly string[]): string =>
    selectors(source, subject, source.series.count, more).map(wrap).join(' or ');
  const pod = ['job', ...source.subject.map(({ name }) => name)];
  const ports = `group by(${pod},instance)(${all(String, 'instance=~".+:[0-9]+"', 'k8s_pod_name=""')})`;
  const falls = all((series) => `resets(${series}[${FALLS.seconds}s])`);
  const query = `${asPart('falls', `max(${falls})`)} or ${asPart('ports', `max(count by(${pod})(${ports}))`)}`;
  const rows = await queryAt(api, query, atMs);
  return rows.some(({ labels, value }) => value > (labels[PART] === 'falls' ? FALLS.most : 1));
};

const NO_HISTORY: WorkloadHistory = {
  perSecond: [],
  errorShare: [],
  p50Ms: [],
  p95Ms: [],
  lastDay: [],
};

/** Reads up to two weeks, from the exporter that counts the workload's requests now. @throws ApiFailure */
export const readHistory = async (
  api: JsonApi,
  { workload, exporter, hasDurations, cluster = {}, queuedMs }: HistoryRequest,
  { nowMs: toMs, ...filter }: SeriesFilter & { readonly nowMs: UnixMs },
): Promise<WorkloadHistory> => {
  // Earlier pods cannot be looked up, so they count if they had the labels of the present ones.
  const same = [...CLUSTER_NAMES, ...ENVIRONMENTS].map((label) => [label, cluster[label] ?? '']);
  const matchLabels = { ...Object.fromEntries(same), ...filter.matchLabels };
  const subject = { workload, ...filter, matchLabels };
  const found: (readonly [Requests, Course])[] = [];
  for (const source of REQUEST_SOURCES.filter((each) => each.exporter === exporter)) {
    const day = { fromMs: toMs - DAY_MS + MINUTE_MS, toMs, stepMs: MINUTE_MS };
    const lastDay = await readDemand(api, source, subject, day);
    if (lastDay.length > 0) found.push([source, lastDay]);
  }
  const [only, other] = found;
  // Of HTTP and gRPC side by side, each is only a part, and their quantiles do not add up.
  if (only === undefined || other !== undefined) return NO_HISTORY;
  const [source, lastDay] = only;
  if (await isMiscounted(api, source, subject, toMs)) return NO_HISTORY;
  const { p50, p95, ...counts } = partsOf(source, subject, STEP_MS);
  const parts = { ...counts, ...(hasDurations && p50 && p95 && { p50, p95 }) };
  // The wait depends on other namespaces, and a fault may have begun during it.
  const endMs = Math.min(toMs, queuedMs ?? toMs);
  const range = { fromMs: endMs - DAYS * DAY_MS - 12 * STEP_MS, toMs: endMs, stepMs: STEP_MS };
  const course = await readCourses(api, parts, range, true);
  const failed = new Map(course('failed'));
  return {
    perSecond: course('requests'),
    p50Ms: course('p50'),
    p95Ms: course('p95'),
    lastDay,
    errorShare: course('requests')
      .filter(([, perSecond]) => perSecond > 0)
      .map(([ms, perSecond]) => [ms, Math.min(1, (failed.get(ms) ?? 0) / perSecond)]),
  };
};
