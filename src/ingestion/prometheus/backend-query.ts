// SPDX-License-Identifier: Apache-2.0
/** The queries for some backends of a proxy. They leave out buckets and other backends, so each has few rows. */
import {
  anyOf,
  asPart,
  equalTo,
  MAX_QUERY_BYTES,
  OLDEST,
  quoted,
  scrapedIn,
  select,
  seriesLabels,
  TIME,
  targetLabels,
  withoutCopies,
} from './promql.ts';
import type { DeclaredRequests, Requests, SeriesFilter } from './source.ts';

/** Rows of one response, at most. A backend has two for each status, and two more, from each pod of its proxy. */
export const MAX_BACKEND_ROWS = 2_000;

/** Backends whose series have the same subject's namespace. */
export interface Backends {
  readonly source: Requests | DeclaredRequests;
  readonly namespace: string;
  readonly names: readonly string[];
}

/** One list of matchers for each label that may name a backend. */
const waysOf = ({ source, namespace, names }: Backends, filter: SeriesFilter): string[][] => {
  const { declaration, subject, where = '' } = source;
  // A declaration with a label for the namespace puts that in front of the name.
  const values = names.map((name) =>
    declaration?.namespace ? name.slice(name.indexOf('/') + 1) : name,
  );
  const named = (label: string): string => `${label}=~${anyOf(values)}`;
  const own = declaration?.requests?.backend
    ? declaration.requests.backend.map((label) => [named(label)])
    : subject.map((place) => [`${place.namespace}=${quoted(namespace)}`, named(place.name)]);
  const origins = scrapedIn([namespace, ...filter.trustedNamespaces]);
  return own.map((matchers) => [where, ...matchers, ...origins, ...equalTo(filter.matchLabels)]);
};

const timesOf = (backends: Backends, filter: SeriesFilter): string =>
  waysOf(backends, filter)
    .map((matchers) => `timestamp(${select(backends.source.series.count, matchers)})`)
    .join(' or ');

/** Writes the query for the totals. Its rows have the parts of `queryOf`. */
export const backendsQuery = (backends: Backends, filter: SeriesFilter): string => {
  const { source } = backends;
  const target = targetLabels(source);
  const labels = [...new Set([...target, ...seriesLabels(source)])];
  const totals = Object.entries(source.series)
    .filter(([part]) => part !== 'bucket')
    .map(([part, selector]) => {
      const series = waysOf(backends, filter).map((matchers) => select(selector, matchers));
      return asPart(part, `sum by(${labels})(${withoutCopies(source, series.join(' or '))})`);
    });
  const times = timesOf(backends, filter);
  const parts = [
    ...totals,
    asPart(OLDEST, `min by(${target})(${withoutCopies(source, times)})`),
    asPart(TIME, `max by(${target})(${times})`),
  ];
  return `topk(${MAX_BACKEND_ROWS + 1},${parts.join(' or ')})`;
};

/** Writes the query whose only row is the series that was scraped last, with that time. */
export const newestScrapeQuery = (backends: Backends, filter: SeriesFilter): string =>
  `topk(1,${timesOf(backends, filter)})`;

/** Splits backends until their queries are short enough. */
export const inShortQueries = (backends: Backends, filter: SeriesFilter): readonly Backends[] => {
  const { names } = backends;
  if (names.length < 2 || Buffer.byteLength(backendsQuery(backends, filter)) <= MAX_QUERY_BYTES)
    return [backends];
  const half = names.length >> 1;
  return [names.slice(0, half), names.slice(half)].flatMap((some) =>
    inShortQueries({ ...backends, names: some }, filter),
  );
};
