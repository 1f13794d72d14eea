// SPDX-License-Identifier: Apache-2.0
/**
 * Writes the query of a source. It asks for totals as they were scraped, added up by Prometheus, and for the time of
 * that scrape. `rate` would extrapolate, miss the first requests of a new status code, and hide a silent target.
 */

import {
  CLUSTER_NAMES,
  ENVIRONMENTS,
  LOCATIONS,
  SCRAPER,
} from '../../base/domain/telemetry/cluster-labels.ts';
import type { Matcher } from '../declared/declaration.ts';
import { backendLabels } from '../declared/labels.ts';
import {
  isProxySource,
  type Labels,
  type Place,
  type Selector,
  type SeriesFilter,
  type Source,
} from './source.ts';

/** The label that says which of a source's series a row is. */
export const PART = 'homeostat_part';
/** The part whose value is the time of the scrape, in seconds. */
export const TIME = 'time';
/** The same for the series of a target that was scraped longest ago. */
export const OLDEST = 'oldest';
/** The part whose rows name the pods of other rows. */
export const INFO = 'info';
/** The part whose rows name only an origin whose series were left out. */
export const FOREIGN = 'foreign';
const MAX_FOREIGN = 10;
/** Rows of one response, at most. */
export const MAX_ROWS = 30_000;
/** VictoriaMetrics takes 16 KiB by default. */
export const MAX_QUERY_BYTES = 16_384;
/** The labels with which Prometheus itself says in which namespace it scraped a series. */
export const ORIGINS = ['namespace', 'kubernetes_namespace'] as const;

/** Series that differ in these may be of different clusters, and are never added up. */
export const APART = [...CLUSTER_NAMES, ...ENVIRONMENTS, ...LOCATIONS];

/** Series that differ in these alone are copies: of one target behind two Services, or of two Prometheus replicas. */
const COPIES = [
  'service',
  'endpoint',
  'container',
  'kubernetes_name',
  'kubernetes_service_name',
  'prometheus',
  'prometheus_replica',
  'replica',
];

/** Writes a string literal. PromQL reads every escape that JSON writes. */
export const quoted = (text: string): string => JSON.stringify(text.toWellFormed());

/** Writes a regular expression that matches only this text. */
export const literally = (text: string): string => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&');

/** Writes the literal of a regular expression that matches only these texts. */
export const anyOf = (names: readonly string[]): string => quoted(names.map(literally).join('|'));

/** Writes matchers for labels with exactly these values. The names must be valid. */
export const equalTo = (labels: Labels): readonly string[] =>
  Object.entries(labels).map(([name, value]) => `${name}=${quoted(value)}`);

/** Writes the matchers of a declaration. */
export const matching = (matchers: readonly Matcher[]): string =>
  matchers.map(([label, operator, pattern]) => label + operator + quoted(pattern)).join();

const absentOrAnyOf = (names: readonly string[]): string => anyOf(['', ...names]);

/** Writes matchers for the series that were scraped in one of some namespaces, or in none. */
export const scrapedIn = (namespaces: readonly string[]): readonly string[] =>
  ORIGINS.map((label) => `${label}=~${absentOrAnyOf(namespaces)}`);

/** Adds matchers to a selector. */
export const select = (selector: Selector, matchers: readonly (string | undefined)[]): string => {
  const [name, own] = selector.split(/[{}]/);
  return `${name}{${[own, ...matchers].filter(Boolean).join(',')}}`;
};

/** Marks the rows of an expression as one part. */
export const asPart = (part: string, expression: string): string =>
  `label_replace(${expression},"${PART}",${quoted(part)},"","")`;

const labelsOf = (places: readonly Place[]): readonly string[] =>
  places.flatMap(({ namespace, name }) => (namespace === undefined ? [name] : [namespace, name]));

const unique = (labels: readonly string[]): readonly string[] => [...new Set(labels)];

/** Returns whether all series of a target come with one timestamp. cAdvisor has one for each container. */
export const isScrapedTogether = ({ kind, declaration }: Source): boolean =>
  kind === 'requests' || kind === 'calls' || declaration?.type === 'counter';

/** The labels that tell apart what has its own scrape time. */
export const targetLabels = (source: Source): readonly string[] =>
  unique([
    ...labelsOf([...source.subject, ...(source.reporter ?? [])]),
    ...(isScrapedTogether(source) ? [] : Object.keys(source.labels)),
    ...(source.declaration ? backendLabels(source.declaration) : []),
    ...ORIGINS,
    'job',
    'instance',
    ...APART,
  ]);

/** The labels that tell the series of one target apart. */
export const seriesLabels = (source: Source): readonly string[] =>
  unique([...Object.keys(source.labels), ...labelsOf('peer' in source ? source.peer : [])]);

/** Removes the copies among some series of a source. */
export const withoutCopies = (source: Source, series: string): string => {
  const used = [...targetLabels(source), ...seriesLabels(source)];
  return `max without(${COPIES.filter((label) => !used.includes(label))})(${series})`;
};

/** One list of matchers for each way to name a namespace. A series matches at most one. */
const inNamespaces = ({ subject }: Source, namespaces: readonly string[]): string[][] => {
  const labels = unique(subject.flatMap(({ namespace }) => namespace ?? []));
  const absent = (some: readonly string[]): string[] => some.map((label) => `${label}=""`);
  const names = namespaces.filter((name) => name !== '');
  const pattern = anyOf(names);
  const named = labels.map((label, at) => [`${label}=~${pattern}`, ...absent(labels.slice(0, at))]);
  return [...(names.length > 0 ? named : []), ...(namespaces.includes('') ? [absent(labels)] : [])];
};

/** Returns whether a source has series that name no namespace. They are read as the namespace `''`. */
export const hasNameless = ({ subject }: Source): boolean =>
  subject.some(({ namespace }) => namespace === undefined);

/** The series of which every target has at least one. */
const leadingSeries = (source: Source): readonly Selector[] => [
  ...Object.values(source.series).slice(0, 1),
  ...('timed' in source.series && source.series.timed ? [source.series.timed] : []),
];

/** The label that names a proxy's pod, in the series that some matchers of {@link inNamespaces} select. */
const podLabelOf = ({ reporter = [] }: Source, [first = '']: readonly string[]): string =>
  (reporter.find(({ namespace }) => first.startsWith(`${namespace}=`)) ?? reporter[0])?.name ?? '';

/** Writes the query whose rows name, in {@link PART}, the pods of a proxy that count in a namespace. */
export const proxyPodsQuery = (
  source: Source,
  namespace: string,
  { matchLabels, trustedNamespaces }: SeriesFilter,
): string =>
  inNamespaces(source, [namespace])
    .map((own) => {
      const matchers = [
        source.where,
        ...own,
        ...equalTo(matchLabels),
        ...scrapedIn([namespace, ...trustedNamespaces]),
      ];
      const label = podLabelOf(source, own);
      const pods = `group by(${label})(${select(leadingSeries(source)[0] ?? '', matchers)})`;
      return `label_replace(${pods},"${PART}","$1","${label}","(.*)")`;
    })
    .join(' or ');

/** Writes the query of a source for some namespaces. What untrusted others say of them takes none of their rows. */
export const queryOf = (
  source: Source,
  namespaces: readonly string[],
  { matchLabels, trustedNamespaces }: SeriesFilter,
  /** A regular expression: only the series of these pods of a proxy. */
  pods?: string,
): string => {
  const origins = [...namespaces, ...trustedNamespaces];
  // A join loses the origin, so a series that may have set `namespace` itself is not read.
  const unforged = 'join' in source ? `${ORIGINS[1]}=~${absentOrAnyOf(trustedNamespaces)}` : '';
  // Each list of namespaces makes the query longer, and a label that names the subject's needs no second one.
  const ways = inNamespaces(source, namespaces).map((own) => ({
    matchers: [
      source.where,
      ...own,
      ...equalTo(matchLabels),
      pods && `${podLabelOf(source, own)}=~${quoted(pods)}`,
    ],
    open: ORIGINS.filter((label) => !own.some((matcher) => matcher.startsWith(`${label}=`))),
  }));
  const all = (selector: Selector, wrap = (series: string) => series): string =>
    ways
      .map(({ matchers, open }) => {
        const scraped = open.map((label) => `${label}=~${absentOrAnyOf(origins)}`);
        return wrap(select(selector, [...matchers, ...scraped, unforged]));
      })
      .join(' or ');
  const target = targetLabels(source);
  const join = 'join' in source ? source.join : undefined;
  const by = (aggregation: string, labels: readonly string[], series: string): string =>
    `${aggregation} by(${join ? [...join.on, ...APART] : labels})(${series})`;
  const parts = Object.entries(source.series).map(([part, selector]) => {
    const labels = unique([...target, ...seriesLabels(source), 'le']);
    if (source.kind === 'levels' && !source.declaration)
      return asPart(part, by('max', labels, all(selector)));
    return asPart(part, by('sum', labels, withoutCopies(source, all(selector))));
  });
  if ('derived' in source && source.derived) {
    const { name, plus, minus } = source.derived;
    const terms = (each: readonly Selector[]) => each.map((one) => by('max', target, all(one)));
    parts.push(asPart(name, [terms(plus).join('+'), ...terms(minus)].join('-')));
  }
  if (join) parts.push(asPart(INFO, `group by(${join.on},${APART},pod)(${all(join.info)})`));
  const [first = ''] = Object.values(source.series);
  const times = leadingSeries(source)
    .map((each) => all(each, (series) => `timestamp(${series})`))
    .join(' or ');
  // Known copies are scraped at times of their own, and must not look like unknown ones.
  if (isScrapedTogether(source))
    parts.push(asPart(OLDEST, by('min', target, withoutCopies(source, times))));
  // A proxy in any namespace may count for these.
  const anywhere = { matchers: [source.where, ...equalTo(matchLabels)], open: [...ORIGINS] };
  const foreign = ORIGINS.flatMap((label) => {
    const series = (isProxySource(source) ? [anywhere] : ways)
      .filter(({ open }) => open.includes(label))
      .map(({ matchers }) => select(first, [...matchers, `${label}!~${absentOrAnyOf(origins)}`]))
      .join(' or ');
    if (series === '') return [];
    return asPart(FOREIGN, `topk(${MAX_FOREIGN},group by(${label})(${series}))`);
  });
  return `topk(${MAX_ROWS + 1},${[...parts, ...foreign, asPart(TIME, by('max', [...target, SCRAPER], times))].join(' or ')})`;
};

/** How many characters the names of the namespaces in one query may have, each with a separator. */
export const roomForNames = (source: Source, filter: SeriesFilter): number => {
  const [short = 0, long = 0] = ['a', 'aa'].map((name) =>
    Buffer.byteLength(queryOf(source, hasNameless(source) ? ['', name] : [name], filter)),
  );
  return (MAX_QUERY_BYTES - short) / (long - short);
};

/** The part of the survey that says that a source's histogram has buckets. */
export const bucketsPart = ({ id }: Source): string => `${id} buckets`;

/** Writes the query whose rows say which sources Prometheus has, in any namespace. */
const surveyOf = (sources: readonly Source[], matchLabels: Labels): string =>
  sources
    .flatMap((source) => {
      const has = (selector: Selector, ...more: readonly string[]): string =>
        `group(${select(selector, [source.where, ...more, ...equalTo(matchLabels)])})`;
      const [status, other] = source.declaration?.requests?.status ?? [];
      const coded = status !== undefined && other === undefined ? `${status}!=""` : '';
      const any = leadingSeries(source).map((each) => has(each, coded));
      const info = 'join' in source && source.join ? ` and ${has(source.join.info)}` : '';
      const bucket = source.kind === 'requests' ? source.series.bucket : undefined;
      const le = 'mayLackBounds' in source ? 'le!="+Inf"' : 'le="+Inf"';
      return [
        asPart(source.id, any.join(' or ') + info),
        ...(bucket === undefined ? [] : [asPart(bucketsPart(source), has(bucket, le))]),
      ];
    })
    .join(' or ');

/** Splits the survey into queries that are short enough. */
export const surveysOf = (sources: readonly Source[], matchLabels: Labels): readonly string[] => {
  const query = surveyOf(sources, matchLabels);
  if (sources.length === 1 || Buffer.byteLength(query) <= MAX_QUERY_BYTES) return [query];
  const half = sources.length >> 1;
  return [sources.slice(0, half), sources.slice(half)].flatMap((each) =>
    surveysOf(each, matchLabels),
  );
};
