// SPDX-License-Identifier: Apache-2.0
/**
 * Reads from kube-state-metrics which Secrets have changed, and which revisions Helm has made: it stores each in a
 * Secret. Prometheus compares the versions, so a namespace in which nothing happens costs one row.
 */

import type { ObservedChange } from '../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ApiFailure, halvesOf, type JsonApi } from './http-api.ts';
import { APART, anyOf, asPart, equalTo, MAX_QUERY_BYTES, PART, select, TIME } from './promql.ts';
import { queryAt, type Row } from './query-api.ts';
import type { Selector, SeriesFilter } from './source.ts';

/** A version is compared with those of this time, which bridges a restart of kube-state-metrics. */
const COMPARED_MS = 300_000;
/** A new Secret is reported for this long. The hooks of a revision may delay its other writes for minutes. */
const NEW_MS = 900_000;
/** A namespace with this many rows is left out. */
const MAX_OF_NAMESPACE = 256;
const NAMESPACES_PER_QUERY = 100;

const HELM_PREFIX = 'sh.helm.release.v1.';
const CREATED = 'kube_secret_created';
const VERSION = `kube_secret_metadata_resource_version{secret!~"${HELM_PREFIX}.*"}`;
/** Any pod can expose such a series, and the names end up in commands. */
const NAME = /^[a-z\d][a-z\d.-]{0,252}$/;

/** Only series that have the namespace's own label count, and those that a trusted exporter reports for it. */
const originsOf = (namespaces: readonly string[], filter: SeriesFilter) => {
  const { trustedNamespaces: trusted, matchLabels } = filter;
  // An exporter may set `namespace` itself where Prometheus uses the other label.
  const unforged = `kubernetes_namespace=~${anyOf(['', ...trusted])}`;
  const own = [`namespace=~${anyOf(namespaces)}`, 'exported_namespace=""'];
  const relayed = [`exported_namespace=~${anyOf(namespaces)}`, `namespace=~${anyOf(trusted)}`];
  return [own, ...(trusted.length > 0 ? [relayed] : [])].map((matchers) => [
    ...matchers,
    unforged,
    ...equalTo(matchLabels),
  ]);
};

const queryOf = (namespaces: readonly string[], filter: SeriesFilter, atMs: UnixMs): string => {
  const all = (selector: Selector, wrap = (series: string) => series): string =>
    `(${originsOf(namespaces, filter)
      .map((matchers) => wrap(select(selector, matchers)))
      .join(' or ')})`;
  const place = 'namespace,exported_namespace';
  const secret = `${place},secret,${APART}`;
  const earlier = all(VERSION, (series) => `min_over_time(${series}[${COMPARED_MS / 1_000}s])`);
  const existing = all(CREATED);
  // In whole minutes, so that a store can reuse its plan.
  const sinceS = 60 * Math.floor((atMs - NEW_MS) / 60_000);
  const parts = {
    [TIME]: `max by(${place},${APART})(${all(CREATED, (series) => `timestamp(${series})`)})`,
    Created: `max by(${secret})(${existing}) > ${sinceS}`,
    Updated: `max by(${secret})(${all(VERSION)}) > min by(${secret})(${earlier})`,
    // The series of a target that is down have ended too.
    Deleted: `max by(${secret})(${earlier} and on(instance) ${existing} unless on(${place},secret) ${existing})`,
  };
  const rows = Object.entries(parts).map(([part, expression]) => asPart(part, expression));
  return `topk by(${place})(${MAX_OF_NAMESPACE},${rows.join(' or ')})`;
};

const secretChange = (namespace: string, name: string) =>
  ({
    kind: 'Secret',
    object: { kind: 'Secret', namespace, name },
    fields: [],
    manager: '',
  }) as const;

/** The creation of a Secret, or the revision that it stores. */
const creationOf = (
  namespace: string,
  { labels, value }: Row,
  scrapedMs: UnixMs,
): ObservedChange => {
  const [secret = '', atMs] = [labels['secret'], Math.min(1_000 * value, scrapedMs)];
  const [, name, revision] = /^sh\.helm\.release\.v1\.(.+)\.v([1-9]\d{0,8})$/.exec(secret) ?? [];
  if (name === undefined)
    return { ...secretChange(namespace, secret), operation: 'Created', atMs } as const;
  const origin = { kind: 'Helm', namespace, name } as const;
  const previous = Number(revision) - 1;
  return {
    kind: 'Release',
    object: origin,
    operation: previous === 0 ? 'Created' : 'Updated',
    fields: [{ path: 'revision', ...(previous > 0 && { from: `${previous}` }), to: revision }],
    manager: 'helm',
    origin,
    atMs,
    knownUntilMs: scrapedMs,
  } as const;
};

interface Reading {
  readonly scrapedMs: UnixMs;
  /** Identifies each row of an update or a deletion, which Prometheus repeats for {@link COMPARED_MS}. */
  readonly reported: ReadonlySet<string>;
}

const idOf = ({ labels, value }: Row): string =>
  `${labels['secret']} ${labels[PART] === 'Updated' ? value : ''}`;

export class SecretReader {
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  /** By namespace. */
  readonly #last = new Map<string, Reading>();

  constructor(api: JsonApi, filter: SeriesFilter) {
    this.#api = api;
    this.#filter = filter;
  }

  /** Returns each update and deletion once, and each recent creation and revision every time. A failure returns none. */
  async read(namespaces: readonly string[], atMs: UnixMs): Promise<readonly ObservedChange[]> {
    for (const [namespace, { scrapedMs }] of this.#last)
      if (Math.abs(atMs - scrapedMs) >= COMPARED_MS) this.#last.delete(namespace);
    const byNamespace = Map.groupBy(
      await this.#rowsOf(namespaces, atMs),
      ({ labels }) => labels['exported_namespace'] ?? labels['namespace'],
    );
    return namespaces.flatMap((each) => this.#changesIn(each, byNamespace.get(each) ?? []));
  }

  async #rowsOf(namespaces: readonly string[], atMs: UnixMs): Promise<readonly Row[]> {
    if (namespaces.length === 0) return [];
    const query =
      namespaces.length <= NAMESPACES_PER_QUERY && queryOf(namespaces, this.#filter, atMs);
    try {
      if (query && Buffer.byteLength(query) <= MAX_QUERY_BYTES)
        return await queryAt(this.#api, query, atMs);
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      // The other sources report a Prometheus that fails. But the series of one namespace must not hide the others'.
      if (!error.isTooLarge) return [];
    }
    const rows: Row[] = [];
    for (const half of halvesOf(namespaces)) rows.push(...(await this.#rowsOf(half, atMs)));
    return rows;
  }

  #changesIn(namespace: string, rows: readonly Row[]): readonly ObservedChange[] {
    const times = rows.filter(({ labels }) => labels[PART] === TIME);
    const clusters = new Set(times.map(({ labels }) => APART.map((each) => labels[each]).join()));
    // A Secret has the same name in staging as in production.
    if (clusters.size !== 1 || rows.length >= MAX_OF_NAMESPACE) return [];
    const scrapedMs = Math.round(1_000 * Math.max(...times.map(({ value }) => value)));
    const { created = [], changed = [] } = Object.groupBy(
      rows.filter(({ labels }) => NAME.test(labels['secret'] ?? '')),
      ({ labels }) => (labels[PART] === 'Created' ? 'created' : 'changed'),
    );
    const last = this.#last.get(namespace);
    this.#last.set(namespace, { scrapedMs, reported: new Set(changed.map(idOf)) });
    // Nothing dates the updates that the first reading finds.
    const updates = changed
      .filter((row) => last?.reported.has(idOf(row)) === false)
      .map(({ labels }) => ({
        ...secretChange(namespace, labels['secret'] ?? ''),
        operation: labels[PART] === 'Deleted' ? ('Deleted' as const) : ('Updated' as const),
        atMs: scrapedMs,
        earliestMs: Math.min(last?.scrapedMs ?? scrapedMs, scrapedMs),
      }));
    const creations = created
      .map((row) => creationOf(namespace, row, scrapedMs))
      .sort((a, b) => a.atMs - b.atMs || Number(a.fields[0]?.to) - Number(b.fields[0]?.to) || 0);
    // Revisions come first, so that a Secret finds the one that it belongs to.
    const isRelease = ({ kind }: ObservedChange): boolean => kind === 'Release';
    return [
      ...creations.filter(isRelease),
      ...updates,
      ...creations.filter((each) => !isRelease(each)),
    ];
  }
}
