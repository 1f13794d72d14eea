// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../../base/domain/telemetry/identity-claim.ts';
import type { DeclaredOptions } from '../../declared/declaration.ts';
import type { BatchDraft } from './batch-draft.ts';
import { SourceCache } from './identity-claim.ts';
import { Journal } from './journal.ts';
import { JournaledLru } from './journaled-lru.ts';
import type { ContainerLives } from './metrics/container-lives.ts';
import { declaredNames } from './metrics/declared-names.ts';
import type { GaugeOwner } from './metrics/gauge-owner.ts';
import { SeriesCache, type SeriesState } from './metrics/known-series.ts';
import type { MetricName } from './metrics/metric-names.ts';
import type { NormaliserCounters } from './normaliser-counters.ts';

export interface Context {
  readonly draft: BatchDraft;
  readonly state: NormaliserState;
  readonly counters: NormaliserCounters;
}

/** Caps of the tables. */
export interface StateBounds extends DeclaredOptions {
  readonly maxSeries: number;
  readonly maxResources: number;
  /** Says whether a claim names a container that there is; missing: all do. */
  readonly isContainer?: ((claim: IdentityClaim) => boolean) | undefined;
}

/** Exceptions remembered to count each once, whether a span or a log record tells of it. */
const MAX_EXCEPTIONS = 32_768;
/** Resources with their log records remembered to count each once, of about 150 bytes each. */
const MAX_LOG_BLOCKS = 32_768;

/** Everything a normaliser remembers between batches; changes are final or taken back together. */
export class NormaliserState {
  /** Resources by their attributes. */
  readonly sources: SourceCache;
  /** Series of wanted metrics. */
  readonly known: SeriesCache;
  /** Series of declared metrics. A Collector may forward very many, which must not displace the others. */
  readonly #declared: SeriesCache;
  readonly declaredNames: ReadonlyMap<string, MetricName>;
  /** What the last batch changed in {@link known}. */
  readonly journal = new Journal<SeriesState | undefined>();
  readonly gaugeOwners: JournaledLru<GaugeOwner>;
  /** By sender, quantity and container. */
  readonly lives: JournaledLru<ContainerLives>;
  /** Receive time of the last sample of a container's own series, by quantity and pod. */
  readonly containerScope: JournaledLru<UnixMs>;
  readonly exceptions: JournaledLru<true, number>;
  /** Digests of resources with their log records. */
  readonly logBlocks = new JournaledLru<true>(MAX_LOG_BLOCKS);
  readonly isContainer: (claim: IdentityClaim) => boolean;

  constructor(bounds: StateBounds) {
    this.sources = new SourceCache(bounds.maxResources);
    this.known = new SeriesCache(bounds.maxSeries);
    this.#declared = new SeriesCache(bounds.maxSeries);
    this.declaredNames = declaredNames(
      bounds.declaredMetrics ?? [],
      bounds.trustedNamespaces ?? [],
    );
    this.isContainer = bounds.isContainer ?? (() => true);
    this.exceptions = new JournaledLru(MAX_EXCEPTIONS);
    this.gaugeOwners = new JournaledLru(bounds.maxSeries);
    this.lives = new JournaledLru(bounds.maxSeries);
    // A pod is there by its uid and by its name.
    this.containerScope = new JournaledLru(2 * bounds.maxResources);
  }

  /**
   * Entries forgotten because a table was full; ids of exceptions and log records do not count,
   * they are meant to go.
   */
  get evicted(): number {
    const tables = [...this.#tables(), this.sources.table, this.known.table, this.#declared.table];
    return tables.reduce((sum, table) => sum + table.evicted, 0);
  }

  seriesOf({ declared }: MetricName): SeriesCache {
    return declared === undefined ? this.known : this.#declared;
  }

  /** Sets the time at which the next batch was received. */
  begin(nowMs: UnixMs): void {
    this.sources.table.nowMs = nowMs;
    this.known.table.nowMs = nowMs;
    this.#declared.table.nowMs = nowMs;
  }

  /** The tenants that have lost current resources or series since the last call. */
  takeCrowded(): readonly string[] {
    const sets = [this.sources, this.known, this.#declared].map(({ table }) => table.crowded);
    const tenants = sets.flatMap((each) => [...each]);
    for (const each of sets) if (each.size > 0) each.clear();
    return tenants;
  }

  /** Makes the changes of the last batch final. */
  commit(): void {
    for (const table of this.#tables()) table.commit();
    this.exceptions.commit();
    this.logBlocks.commit();
    this.journal.commit();
  }

  /** Takes the changes of the last batch back. */
  rollback(): void {
    for (const table of this.#tables()) table.rollback();
    this.exceptions.rollback();
    this.logBlocks.rollback();
    this.journal.rollback();
  }

  #tables() {
    return [this.gaugeOwners, this.lives, this.containerScope];
  }
}
