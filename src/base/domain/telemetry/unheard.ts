// SPDX-License-Identifier: Apache-2.0
/**
 * Sources whose reports on other namespaces are dropped. Each is a Collector, proxy or exporter that an administrator
 * has yet to admit, or a forger. Only the administrator can tell which, so nothing else follows from this list.
 */
import type { UnixMs } from '../runtime/clock.ts';

export interface UnheardSource {
  /** `NAMESPACE/SERVICEACCOUNT` of an OTLP sender, or the namespace of an exporter or proxy. */
  readonly name: string;
  /** OTLP resources that were dropped; 0 where they cannot be counted. */
  readonly dropped: number;
}

/** The part of `/telemetry/sources` about who is heard. */
export interface SendersStatus<Source = UnheardSource & { readonly entries: readonly string[] }> {
  /** `entries` are those that the admitting chart value has now. */
  readonly unheard: readonly Source[];
  /** Telemetry keeps arriving from senders that cannot be identified. */
  readonly hasUnattributed: boolean;
}

export const SOURCES_UNHEARD = 'SourcesUnheard';
/** The shards' Collector cannot read the ServiceAccount of its sender. No real one has capitals. */
export const UNKNOWN_ACCOUNT = 'SERVICEACCOUNT';

/** Longer than the usual export and scrape intervals, so that a source does not come and go. */
const SILENCE_MS = 600_000;
/** Each namespace has places of its own, so that no tenant can crowd out another's source. */
const MAX = { namespaces: 1_024, ofNamespace: 4 } as const;
const MAX_NAMED = 6;
const NAME = /^[a-z0-9-]{1,63}(?:\/[a-z0-9.-]{1,253})?$/i;

export const namespaceOfSource = ({ name }: UnheardSource): string => name.replace(/\/.*/, '');

/** Returns the chart value that admits a source. */
export const admittingValue = ({ name }: UnheardSource) =>
  name.includes('/') ? 'otlp.trustedSenders' : 'prometheus.trustedNamespaces';

/** The sources that were recently dropped. */
export class UnheardTable {
  readonly #byNamespace = new Map<string, Map<string, { dropped: number; seenMs: UnixMs }>>();

  note(source: UnheardSource, nowMs: UnixMs): void {
    const { name, dropped } = source;
    const namespace = namespaceOfSource(source);
    const isFull = !this.#byNamespace.has(namespace) && this.#byNamespace.size >= MAX.namespaces;
    if (isFull || !NAME.test(name)) return;
    const own = this.#byNamespace.getOrInsertComputed(namespace, () => new Map());
    if (own.has(name) || own.size < MAX.ofNamespace)
      own.set(name, { dropped: (own.get(name)?.dropped ?? 0) + dropped, seenMs: nowMs });
  }

  /** Forgets the sources that have gone, and lists the others. */
  list(nowMs: UnixMs): readonly UnheardSource[] {
    for (const [namespace, own] of this.#byNamespace) {
      for (const [name, { seenMs }] of own) if (nowMs - seenMs > SILENCE_MS) own.delete(name);
      if (own.size === 0) this.#byNamespace.delete(namespace);
    }
    return [...this.#byNamespace.values()].flatMap((own) =>
      [...own].map(([name, { dropped }]) => ({ name, dropped })),
    );
  }
}

/** A forger chooses the name of its ServiceAccount, so one that could be a host name or a long text is left out. */
const shown = (source: UnheardSource): string =>
  `${source.name.replace(/\/(?![a-z0-9-]{1,40}$).*/i, '/…')} (${admittingValue(source)})`;

/** Names one source of each namespace before a second of any. */
export const unheardText = (sources: readonly UnheardSource[]): string => {
  const sorted = sources.toSorted((a, b) => a.name.localeCompare(b.name));
  const ranked = [...Map.groupBy(sorted, namespaceOfSource).values()]
    .flatMap((own) => own.map((source, rank) => ({ source, rank })))
    .toSorted((a, b) => a.rank - b.rank);
  const names = [...new Set(ranked.map(({ source }) => shown(source)))];
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  return `Telemetry about other namespaces is dropped from ${names.slice(0, MAX_NAMED).join(', ')}${more}.`;
};

export const UNHEARD_ADVICE =
  'Any pod can cause this, so add a source to that chart value only if it is yours and cannot be made to forge. `kubectl homeostat doctor` prints the whole value.';
