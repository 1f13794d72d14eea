// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../../base/domain/telemetry/identity-claim.ts';
import type { Batch } from '../../../base/domain/telemetry/telemetry.ts';
import type { DeclaredOptions } from '../../declared/declaration.ts';
import type { Columns } from '../decode/columns.ts';
import { BatchDraft, type SenderFacts } from './batch-draft.ts';
import { SpanFlags } from './flags.ts';
import type { Authority } from './identity-claim.ts';
import { normaliseMetrics } from './metrics/normalise-metrics.ts';
import { normaliseLogs, normaliseSpanExceptions } from './normalise-logs.ts';
import { createNormaliserCounters, type NormaliserCounters } from './normaliser-counters.ts';
import { NormaliserState } from './normaliser-state.ts';
import { presenceOf } from './presence.ts';
import { normaliseSpans } from './spans/normalise-traces.ts';
import { SpanBatch } from './spans/span-batch.ts';

const DEFAULTS = {
  /** A timestamp later than the receive time by more than this is rejected. */
  maxFutureMs: 300_000,
  /** A timestamp older than this at the receive time is rejected. */
  maxAgeMs: 86_400_000,
  /** Series remembered, of about a kilobyte each. */
  maxSeries: 22_000,
  /** Resources (processes) remembered. Half as many can report by turns without any being forgotten. */
  maxResources: 22_000,
};

export interface NormaliserOptions extends Partial<typeof DEFAULTS>, DeclaredOptions {
  /**
   * Says whether a claim names a container that there is. A container's own figures take the place of
   * the sum over its pod only then; missing: always.
   */
  readonly isContainer?: (claim: IdentityClaim) => boolean;
}

/** A sender is warned about an old metric name at most this often. */
const OLD_NAME_WARNING_MS = 3_600_000;
/** Old names remembered as told; the names come from a closed table but for one pattern. */
const MAX_TOLD = 64;

/**
 * Turns columns into the canonical {@link Batch}: names, units, identity claims, increments. Holds
 * the state of series, so one analysis worker owns one of it. Not for concurrent use.
 *
 * After {@link Normaliser.normalise} the caller offers the batch and then calls `commit` or, when it
 * was not accepted, `rollback`: the same request will come again.
 */
export class Normaliser {
  readonly trustedNamespaces: readonly string[];
  readonly #options: typeof DEFAULTS & NormaliserOptions;
  readonly #state: NormaliserState;
  readonly #told = new Map<string, UnixMs>();
  readonly #spans = new SpanBatch();
  readonly #flags = new SpanFlags();
  #counters = createNormaliserCounters();
  #countersBefore = createNormaliserCounters();

  constructor(options: NormaliserOptions = {}) {
    this.#options = { ...DEFAULTS, ...options };
    this.trustedNamespaces = options.trustedNamespaces ?? [];
    this.#state = new NormaliserState(this.#options);
  }

  /** Totals since the start. */
  get counters(): NormaliserCounters {
    return { ...this.#counters, evicted: this.#state.evicted };
  }

  /**
   * Makes the batch and moves the series state on. The batch holds plain objects, but for its
   * spans: those are columns, valid until the next call.
   */
  normalise(columns: Columns, receivedAtMs: UnixMs, authority?: Authority): Batch {
    this.commit();
    this.#state.begin(receivedAtMs);
    const draft = new BatchDraft(columns, receivedAtMs, {
      ...this.#options,
      authority,
      sources: this.#state.sources,
    });
    const context = { draft, state: this.#state, counters: this.#counters };
    if (columns.signal === 'metrics') normaliseMetrics(context);
    else if (columns.signal === 'logs') normaliseLogs(context);
    else {
      normaliseSpans({ ...context, spans: this.#spans });
      normaliseSpanExceptions(context);
      this.#flags.normalise(draft);
    }
    const presence = presenceOf(draft, this.#spans);
    this.#count(draft);
    const evicted = this.#state.takeCrowded();
    return {
      signal: columns.signal,
      receivedAtMs,
      gauges: draft.gauges,
      ...(draft.rivals.length > 0 && { rivals: draft.rivals }),
      ...(columns.signal === 'traces' && { spans: this.#spans }),
      ...(draft.metrics.length > 0 && { metrics: draft.metrics }),
      ...(draft.changes.length > 0 && { changes: draft.changes }),
      ...(draft.lines.length > 0 && { lines: draft.lines }),
      ...(presence.length > 0 && { presence }),
      ...(evicted.length > 0 && { evicted }),
      items: columns.items,
      rejected: draft.tally.total,
      rejectionMessage: draft.tally.message(),
    };
  }

  /**
   * Gives a warning for a request that was accepted in full, at most once per hour and name; empty
   * when there is none. Call it only if the answer will carry it.
   */
  warning(columns: Columns, receivedAtMs: UnixMs): string {
    const lines: string[] = [];
    for (const [old, renamedTo] of this.#lastOldNames) {
      const toldMs = this.#told.get(old) ?? Number.NEGATIVE_INFINITY;
      if (receivedAtMs - toldMs < OLD_NAME_WARNING_MS || this.#told.size >= MAX_TOLD) {
        continue;
      }
      this.#told.set(old, receivedAtMs);
      lines.push(`the metric ${old} is now called ${renamedTo}`);
    }
    if (this.#lastCutOff > 0) {
      lines.push(
        `the k8s.* attributes of ${this.#lastCutOff} resources were dropped: this sender is not authorized for their namespaces or nodes`,
      );
    }
    if (columns.stringIndexes > 0) lines.push('string table indexes belong to profiles only');
    return lines.join('; ');
  }

  /** What the last batch shows about its sender. */
  get senderFacts(): SenderFacts {
    return this.#senderFacts;
  }

  /** Makes the last batch final: it was accepted. */
  commit(): void {
    this.#state.commit();
    this.#countersBefore = { ...this.#counters, rejected: { ...this.#counters.rejected } };
  }

  /** Takes back what the last {@link normalise} did: its batch was not accepted. */
  rollback(): void {
    this.#state.rollback();
    this.#counters = { ...this.#countersBefore, rejected: { ...this.#countersBefore.rejected } };
  }

  #lastOldNames: ReadonlyMap<string, string> = new Map();
  #lastCutOff = 0;
  #senderFacts: SenderFacts = { unheard: new Set(), hasUnattributed: false };

  #count(draft: BatchDraft): void {
    const counters = this.#counters;
    const { columns } = draft;
    this.#lastOldNames = draft.oldNames;
    this.#lastCutOff = draft.cutOff;
    this.#senderFacts = { unheard: draft.unheard, hasUnattributed: draft.hasUnattributed };
    counters.cutOff += draft.cutOff;
    counters.dataPoints += columns.points.rows;
    counters.spans += columns.spans.rows;
    counters.logRecords += columns.logs.rows;
    counters.gauges += draft.gauges.length;
    counters.metricPoints += draft.metrics.length;
    counters.stringIndexes += columns.stringIndexes;
    counters.symbolOverflows = columns.symbols.overflows;
    for (const [reason, count] of draft.tally.entries()) counters.rejected[reason] += count;
  }
}
