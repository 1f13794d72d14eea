// SPDX-License-Identifier: Apache-2.0
/** Follows the targets of one source from query to query, and finds what each new scrape adds. */

import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  ADDRESS,
  type ClusterLabels,
  SCRAPER,
} from '../../base/domain/telemetry/cluster-labels.ts';
import type { CounterFault } from '../../base/domain/telemetry/ignored-counters.ts';
import { isKnownProxy } from '../../base/domain/telemetry/proxy-exporters.ts';
import { backendOf } from '../declared/labels.ts';
import { Copies, hostOf, jobOf, type Tracked } from './copies.ts';
import { type Counted, Counters } from './counters.ts';
import { boundOf, type Part, type Series } from './growth.ts';
import {
  APART,
  FOREIGN,
  isScrapedTogether,
  OLDEST,
  ORIGINS,
  PART,
  seriesLabels,
  TIME,
  targetLabels,
} from './promql.ts';
import type { Row } from './query-api.ts';
import { type Labels, type Named, namedBy, type Source } from './source.ts';

/** Prometheus repeats the last sample of a silent target for five minutes. One that is older than this is not news. */
const MAX_AGE_MS = 150_000;
/** A target that was not seen for this long starts again. */
const FORGOTTEN_MS = 300_000;
/** A target that first shows this long after others of its namespace was not there before. */
const APPEARED_MS = 90_000;
/** How long before the first query of a namespace its requests are {@link Scrapes.recall recalled}, oldest first. */
export const RECALLED_MS = [180_000, 120_000, 60_000] as const;

/** What one target reported in a scrape. */
export interface Scrape {
  readonly subject: Named;
  readonly labels: Labels;
  readonly cluster: ClusterLabels;
  /** The pod that counted for the subject; missing: not said, or not to be believed. */
  readonly reporter: Named | undefined;
  /** The scrape before; the same as `timeMs` for levels. */
  readonly fromMs: UnixMs;
  readonly timeMs: UnixMs;
  readonly series: readonly Series[];
  /** Why its counters cannot be believed. It then has no series. */
  readonly fault?: CounterFault;
}

/** A series while its rows are collected. */
interface Collected {
  readonly labels: Labels;
  readonly values: Map<Part, number>;
  /** How each bound is written. */
  readonly written: Map<number, string>;
  spellings?: Map<number, Map<string, number>>;
}

interface Target {
  readonly subject: Named;
  readonly labels: Labels;
  /** The first by name of the servers that scrape it. */
  scraper?: string | undefined;
  timeMs: UnixMs;
  oldestMs: UnixMs;
  readonly series: Map<string, Collected>;
}

const keyOf = (names: readonly string[], labels: Labels): string =>
  JSON.stringify(names.map((name) => labels[name] ?? ''));

const clusterOf = ({ labels, scraper }: Target): ClusterLabels =>
  Object.fromEntries([
    ...APART.filter((label) => labels[label]).map((label) => [label, labels[label]]),
    ...(scraper ? [[SCRAPER, scraper]] : []),
  ]);

/** Several agents may report on one pod, but it has one address and one kubelet. */
const hasAddress = ({ subject, labels }: Target, { declaration }: Source): boolean =>
  subject.kind === 'pod' &&
  declaration?.pod === undefined &&
  labels['k8s_pod_name'] === undefined &&
  isIP(hostOf(labels['instance'])) !== 0;

const withBackend = (subject: Named, { declaration }: Source, labels: Labels): Named =>
  declaration?.requests?.backend
    ? { ...subject, backend: backendOf(declaration, labels) }
    : subject;

const addBucket = (series: Collected, le: string, total: number): void => {
  const bound = boundOf(le);
  const other = series.written.get(bound);
  if (other !== undefined) {
    series.spellings ??= new Map();
    const known = series.spellings.get(bound) ?? new Map([[other, series.values.get(bound) ?? 0]]);
    series.spellings.set(bound, known.set(le, total));
  }
  series.written.set(bound, le);
  series.values.set(bound, total);
};

const addRow = (target: Target, seriesKey: string, { labels, value }: Row): void => {
  const { [PART]: part = '', le = '' } = labels;
  if (part === OLDEST) target.oldestMs = Math.round(1_000 * value);
  else if (part === TIME) {
    target.timeMs = Math.max(target.timeMs, Math.round(1_000 * value));
    [target.scraper] = [target.scraper, labels[SCRAPER]].sort();
  } else {
    const series = target.series.getOrInsert(seriesKey, {
      labels,
      values: new Map(),
      written: new Map(),
    });
    if (part === 'bucket') addBucket(series, le, value);
    else series.values.set(part, value);
  }
};

export class Scrapes {
  readonly #source: Source;
  readonly #trusted: readonly string[];
  readonly #tracked = new Map<string, Tracked>();
  readonly #copies = new Copies();
  /** Targets that are known only from the past. */
  readonly #recalled = new WeakSet<Tracked>();
  /** Since when each namespace has had targets. */
  readonly #sinceMs = new Map<string, UnixMs>();
  /** Namespaces whose series spoke for another one in the last calls, and were left out. Its reader clears it. */
  readonly untrusted = new Set<string>();

  /** @param trusted namespaces whose exporters may speak for any other */
  constructor(source: Source, trusted: readonly string[]) {
    this.#source = source;
    this.#trusted = trusted;
  }

  /** Takes rows from before the first query, without counting them. With them, the first growth need not be held back. */
  recall(rows: readonly Row[], atMs: UnixMs): void {
    const all = this.#advanceAll(rows, atMs).map(({ tracked }) => tracked);
    this.#copies.pick(all);
    for (const tracked of all) this.#recalled.add(tracked);
  }

  /** Takes the rows of a query, and returns the scrapes that are new. */
  next(rows: readonly Row[], nowMs: UnixMs): readonly Scrape[] {
    for (const { labels } of rows.filter((row) => row.labels[PART] === FOREIGN))
      for (const origin of ORIGINS.flatMap((label) => labels[label] ?? []))
        this.untrusted.add(origin);
    const all = this.#advanceAll(rows, nowMs).map((each) =>
      this.#recalled.delete(each.tracked) ? { ...each, isNew: true, news: [] } : each,
    );
    const picked = this.#copies.pick(all.map(({ tracked }) => tracked));
    const read = all.filter(({ tracked }) => picked.has(tracked));
    const bySubject = Map.groupBy(
      read.map(({ target }) => target),
      ({ subject }) => JSON.stringify(subject),
    );
    return read.flatMap(({ target, tracked, news, isNew }): readonly Scrape[] => {
      if (news === null) return [];
      const [own, fault] = [this.#describe(target), tracked.counters?.fault];
      if (fault) return [{ ...own, fromMs: own.timeMs, series: [], fault }];
      if (isNew && news.length === 0)
        return this.#announce(target, bySubject.get(JSON.stringify(target.subject)));
      return news
        .filter((each) => tracked.counters === null || this.#copies.admit(tracked, each))
        .map((each) => ({ ...own, ...each }));
    });
  }

  /** Forgets the targets that have gone. */
  expire(nowMs: UnixMs): void {
    const namespaces = new Set<string>();
    for (const [key, { timeMs, subject }] of this.#tracked)
      if (Math.abs(nowMs - timeMs) > FORGOTTEN_MS) this.#tracked.delete(key);
      else namespaces.add(subject.namespace);
    for (const name of this.#sinceMs.keys()) if (!namespaces.has(name)) this.#sinceMs.delete(name);
    this.#copies.expire(nowMs - 2 * FORGOTTEN_MS);
  }

  /**
   * The first scrape of a counter adds nothing. Beside a target that may be of another cluster it is still passed on,
   * so that the analysis knows of both before it counts the requests of either.
   */
  #announce(target: Target, ofSubject: readonly Target[] = []): Scrape[] {
    const own = this.#describe(target);
    const differs = (other: Target) =>
      !isDeepStrictEqual(this.#describe(other).cluster, own.cluster);
    if (this.#source.kind !== 'requests' || !ofSubject.some(differs)) return [];
    const series = [...target.series.values()].map(({ labels }) => ({ labels, values: new Map() }));
    return [{ ...own, fromMs: own.timeMs, series }];
  }

  #describe(target: Target): Omit<Scrape, 'fromMs' | 'series'> {
    const { subject, labels, timeMs } = target;
    const reporter = namedBy(this.#source.reporter ?? [], labels);
    const mayReport =
      reporter?.namespace === subject.namespace || this.#isTrusted(reporter?.namespace);
    return {
      subject,
      labels,
      timeMs,
      cluster: {
        ...clusterOf(target),
        ...(hasAddress(target, this.#source) && { [ADDRESS]: hostOf(labels['instance']) }),
      },
      reporter: mayReport ? reporter : undefined,
    };
  }

  #advanceAll(rows: readonly Row[], nowMs: UnixMs) {
    return [...this.#targets(rows)]
      .filter(([, { timeMs }]) => nowMs - timeMs <= MAX_AGE_MS && timeMs <= nowMs)
      .map(([key, target]) => ({ target, ...this.#advance(key, target, nowMs) }));
  }

  /** `news` is `null` if the target has not been scraped again. */
  #advance(
    key: string,
    target: Target,
    nowMs: UnixMs,
  ): { tracked: Tracked; isNew: boolean; news: readonly Counted[] | null } {
    const { timeMs, series } = target;
    const last = this.#tracked.get(key);
    if (last !== undefined && timeMs <= last.timeMs)
      return { tracked: last, isNew: false, news: null };
    const isNew = last === undefined || timeMs - last.timeMs > FORGOTTEN_MS;
    const tracked = isNew ? this.#track(target, nowMs) : last;
    this.#tracked.set(key, Object.assign(tracked, { timeMs, cluster: clusterOf(target) }));
    if (tracked.counters === null)
      return { tracked, isNew, news: [{ fromMs: timeMs, timeMs, series: [...series.values()] }] };
    return { tracked, isNew, news: isNew ? [] : tracked.counters.advance(target) };
  }

  #track(target: Target, nowMs: UnixMs): Tracked {
    const { subject, labels, timeMs } = target;
    const sinceMs = this.#sinceMs.getOrInsert(subject.namespace, nowMs);
    const countsRequests = isScrapedTogether(this.#source);
    const found = {
      countsRequests,
      isScrapedPod: countsRequests && hasAddress(target, this.#source),
      isProxyPod:
        isKnownProxy(this.#source.exporter) &&
        (namedBy(this.#source.reporter ?? [], labels) ?? labels['pod']) !== undefined,
      hasJustAppeared: nowMs - sinceMs >= APPEARED_MS,
    };
    return {
      subject,
      timeMs,
      job: jobOf(labels),
      instance: labels['instance'] ?? '',
      cluster: clusterOf(target),
      counters: this.#source.kind === 'levels' ? null : new Counters(target, found),
    };
  }

  #targets(rows: readonly Row[]): ReadonlyMap<string, Target> {
    const source = this.#source;
    const [ofTarget, ofSeries] = [targetLabels(source), seriesLabels(source)];
    const targets = new Map<string, Target>();
    for (const row of rows) {
      const { labels } = row;
      const subject = namedBy(source.subject, labels);
      if (subject === undefined || !this.#maySpeak(labels, subject)) continue;
      const key = keyOf(ofTarget, labels);
      const target = targets.getOrInsertComputed(key, () => ({
        subject: withBackend(subject, source, labels),
        labels,
        timeMs: 0,
        oldestMs: 0,
        series: new Map(),
      }));
      addRow(target, keyOf(ofSeries, labels), row);
    }
    for (const target of targets.values()) target.oldestMs ||= target.timeMs;
    return targets;
  }

  /** Any pod can expose a series that names another namespace, but Prometheus says where it was scraped. */
  #maySpeak(labels: Labels, subject: Named): boolean {
    const source = this.#source;
    const caller = 'isIncoming' in source ? namedBy(source.peer, labels) : undefined;
    const spokenFor = [subject.namespace, caller?.namespace ?? subject.namespace];
    const foreign = ORIGINS.flatMap((label) => labels[label] ?? []).find(
      (origin) =>
        !this.#trusted.includes(origin) &&
        // With `honor_labels`, the subject's namespace takes the place of the origin.
        (origin !== spokenFor[0] || !(origin === spokenFor[1] || this.#isTrusted(spokenFor[1]))),
    );
    if (foreign !== undefined) this.untrusted.add(foreign);
    return foreign === undefined;
  }

  #isTrusted(namespace: string | undefined): boolean {
    return this.#trusted.includes(namespace ?? '');
  }
}
