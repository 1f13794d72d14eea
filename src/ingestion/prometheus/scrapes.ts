// SPDX-License-Identifier: Apache-2.0
/** Follows the targets of one source from query to query, and finds what each new scrape adds. */
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { UnixMs } from '../../base/domain/clock.ts';
import { ADDRESS, type ClusterLabels, SCRAPER } from '../../base/domain/cluster-labels.ts';
import { APART, FOREIGN, ORIGINS, PART, seriesLabels, TIME, targetLabels } from './promql.ts';
import type { Row } from './query-api.ts';
import { type Labels, type Named, namedBy, type Source } from './source.ts';

/** Prometheus repeats the last sample of a silent target for five minutes. One that is older than this is not news. */
const MAX_AGE_MS = 150_000;
/** A target that was not seen for this long starts again. */
const FORGOTTEN_MS = 300_000;

/** One series of a target. */
export interface Series {
  readonly labels: Labels;
  /** By part, and buckets by their upper bound: the level, or what the counter grew by. */
  readonly values: ReadonlyMap<string | number, number>;
}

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
}

interface Target {
  readonly subject: Named;
  readonly labels: Labels;
  /** The first by name of the servers that scrape it. */
  scraper?: string | undefined;
  timeMs: UnixMs;
  readonly series: Map<string, { labels: Labels; values: Map<string | number, number> }>;
}

type Totals = ReadonlyMap<string, Series['values']>;

const keyOf = (names: readonly string[], labels: Labels): string =>
  JSON.stringify(names.map((name) => labels[name] ?? ''));

/** The kubelet's job may scrape memory twice: with the control group, which sorts first, and without. */
const jobOf = ({ id, job = '' }: Labels): string => `${id === undefined} ${job}`;

const hostOf = ({ instance = '' }: Labels): string => instance.replace(/^\[|\]?(:\d+)?$/g, '');

const clusterOf = ({ labels, scraper }: Target): ClusterLabels =>
  Object.fromEntries([
    ...APART.filter((label) => labels[label]).map((label) => [label, labels[label]]),
    ...(scraper ? [[SCRAPER, scraper]] : []),
  ]);

/** Two jobs that scrape one object count the same things, if they are in one cluster or have one address. */
const ofFirstJobs = (targets: readonly Target[]): ReadonlySet<Target> => {
  const keyed = targets.map((target) => ({
    target,
    job: jobOf(target.labels),
    keys: [clusterOf(target), hostOf(target.labels)].map((each) =>
      JSON.stringify([target.subject, each]),
    ),
  }));
  const first = new Map<string, string>();
  for (const { job, keys } of keyed)
    for (const key of keys) if (job <= (first.get(key) ?? job)) first.set(key, job);
  const kept = keyed.filter(({ job, keys }) => keys.every((key) => first.get(key) === job));
  return new Set(kept.map(({ target }) => target));
};

/** Prometheus 3 writes `1.0` where Prometheus 2 writes `1`. */
const partOf = ({ [PART]: part = '', le }: Labels): string | number =>
  part === 'bucket' ? Number(le === '+Inf' ? Number.POSITIVE_INFINITY : le) : part;

/**
 * What the counters grew by. A series that is new in a known target counts whole.
 * @returns `null`: one fell. That is a restart or an expired series, and in neither case is the growth known
 */
const growthOf = ({ series }: Target, before: Totals): Series[] | null => {
  // Buckets that were not read last time have no known growth, and those of the other series are no fair sample.
  const areBucketsNew = [...series].some(
    ([key, { values }]) => values.has(Infinity) && before.get(key)?.has(Infinity) === false,
  );
  const grown = [...series].map(([key, { labels, values }]) => ({
    labels,
    values: new Map(
      [...values]
        .filter(([part]) => !areBucketsNew || typeof part === 'string')
        .map(([part, value]) => [part, value - (before.get(key)?.get(part) ?? 0)]),
    ),
  }));
  const hasFallen = ({ values }: Series): boolean =>
    [...values].some(([part, value]) => part !== 'sum' && value < 0);
  return grown.some(hasFallen) ? null : grown;
};

/** A series that is missing once must not count whole when it is back. */
const totalsOf = ({ series }: Target, before: Totals = new Map()): Totals => {
  const missing = [...before].filter(([key]) => !series.has(key)).slice(-2 * series.size - 16);
  return new Map([...missing, ...[...series].map(([key, { values }]) => [key, values] as const)]);
};

export class Scrapes {
  readonly #source: Source;
  readonly #trusted: readonly string[];
  readonly #last = new Map<string, { readonly timeMs: UnixMs; readonly totals: Totals }>();
  /** Namespaces whose series spoke for another one in the last calls, and were left out. Its reader clears it. */
  readonly untrusted = new Set<string>();

  /** @param trusted namespaces whose exporters may speak for any other */
  constructor(source: Source, trusted: readonly string[]) {
    this.#source = source;
    this.#trusted = trusted;
  }

  /** Takes the rows of a query, and returns the scrapes that are new. */
  next(rows: readonly Row[], nowMs: UnixMs): readonly Scrape[] {
    for (const { labels } of rows.filter((row) => row.labels[PART] === FOREIGN))
      for (const origin of ORIGINS.flatMap((label) => labels[label] ?? []))
        this.untrusted.add(origin);
    const targets = [...this.#targets(rows)].filter(
      ([, { timeMs }]) => nowMs - timeMs <= MAX_AGE_MS && timeMs <= nowMs,
    );
    const read = ofFirstJobs(targets.map(([, target]) => target));
    const bySubject = Map.groupBy(read, ({ subject }) => JSON.stringify(subject));
    return targets.flatMap(([key, target]) => {
      const isNew = !this.#last.has(key);
      const news = this.#advance(key, target);
      if (!read.has(target)) return [];
      if (news !== null) return { ...this.#describe(target), ...news };
      return isNew ? this.#announce(target, bySubject.get(JSON.stringify(target.subject))) : [];
    });
  }

  /** Forgets the targets that have gone. */
  expire(nowMs: UnixMs): void {
    for (const [key, { timeMs }] of this.#last)
      if (Math.abs(nowMs - timeMs) > FORGOTTEN_MS) this.#last.delete(key);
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
    const host = hostOf(labels);
    // Several agents may report on one pod, but it has one address and one kubelet.
    const hasAddress =
      subject.kind === 'pod' && labels['k8s_pod_name'] === undefined && isIP(host) !== 0;
    const reporter = namedBy(this.#source.reporter ?? [], labels);
    const mayReport =
      reporter?.namespace === subject.namespace || this.#isTrusted(reporter?.namespace);
    return {
      subject,
      labels,
      timeMs,
      cluster: { ...clusterOf(target), ...(hasAddress && { [ADDRESS]: host }) },
      reporter: mayReport ? reporter : undefined,
    };
  }

  #advance(key: string, target: Target): Pick<Scrape, 'fromMs' | 'series'> | null {
    const { timeMs } = target;
    const last = this.#last.get(key);
    if (last !== undefined && timeMs <= last.timeMs) return null;
    if (this.#source.kind === 'levels') {
      this.#last.set(key, { timeMs, totals: new Map() });
      return { fromMs: timeMs, series: [...target.series.values()] };
    }
    const isKnown = last !== undefined && timeMs - last.timeMs <= FORGOTTEN_MS;
    const series = isKnown ? growthOf(target, last.totals) : null;
    this.#last.set(key, { timeMs, totals: totalsOf(target, series ? last?.totals : undefined) });
    return last && series ? { fromMs: last.timeMs, series } : null;
  }

  #targets(rows: readonly Row[]): ReadonlyMap<string, Target> {
    const source = this.#source;
    const [ofTarget, ofSeries] = [targetLabels(source), seriesLabels(source)];
    const targets = new Map<string, Target>();
    for (const { labels, value } of rows) {
      const subject = namedBy(source.subject, labels);
      if (subject === undefined || !this.#maySpeak(labels, subject)) continue;
      const key = keyOf(ofTarget, labels);
      const target: Target = targets.get(key) ?? { subject, labels, timeMs: 0, series: new Map() };
      targets.set(key, target);
      if (labels[PART] === TIME) {
        target.timeMs = Math.max(target.timeMs, Math.round(1_000 * value));
        [target.scraper] = [target.scraper, labels[SCRAPER]].sort();
        continue;
      }
      const seriesKey = keyOf(ofSeries, labels);
      const series = target.series.get(seriesKey) ?? { labels, values: new Map() };
      target.series.set(seriesKey, series);
      series.values.set(partOf(labels), value);
    }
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
