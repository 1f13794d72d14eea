// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../../base/domain/telemetry/metrics.ts';
import type {
  GaugePoint,
  LogLine,
  ReportedChange,
} from '../../../base/domain/telemetry/telemetry.ts';
import type { Columns } from '../decode/columns.ts';
import {
  type Authority,
  compactKey,
  isNameless,
  narrowed,
  readSource,
  type Source,
  type SourceCache,
} from './identity-claim.ts';
import { type Rejection, RejectionTally } from './rejections.ts';

/** What the resources of one request show about their sender. */
export type SenderFacts = Pick<BatchDraft, 'unheard' | 'hasUnattributed'>;

/** The batch while it is made: what was found, and what was refused. */
export class BatchDraft {
  readonly columns: Columns;
  readonly receivedAtMs: UnixMs;
  readonly authority: Authority;
  readonly gauges: GaugePoint[] = [];
  readonly rivals: GaugePoint[] = [];
  /** Points of canonical series. */
  readonly metrics: MetricPoint[] = [];
  readonly lines: LogLine[] = [];
  readonly changes: ReportedChange[] = [];
  readonly tally = new RejectionTally();
  /** Old names that came, with the new ones. */
  readonly oldNames = new Map<string, string>();
  /** Resources whose claims were dropped, because their sender may not make them. */
  cutOff = 0;
  /** Resources that report on a namespace or node for which they may not speak. */
  readonly unheard = new Set<Source>();
  /** A resource that says what it is about has no known sender. */
  hasUnattributed = false;
  readonly #cache: SourceCache | undefined;
  readonly #trustedNamespaces: readonly string[];
  readonly #oldestMs: UnixMs;
  readonly #newestMs: UnixMs;
  readonly #sources: (Source | undefined)[] = [];
  readonly #scopeNames: (string | undefined)[] = [];

  constructor(
    columns: Columns,
    receivedAtMs: UnixMs,
    bounds: {
      readonly maxAgeMs: number;
      readonly maxFutureMs: number;
      readonly authority?: Authority;
      readonly trustedNamespaces?: readonly string[] | undefined;
      /** Sources of former batches. */
      readonly sources?: SourceCache;
    },
  ) {
    this.#cache = bounds.sources;
    this.authority = bounds.authority;
    this.#trustedNamespaces = bounds.trustedNamespaces ?? [];
    this.columns = columns;
    this.receivedAtMs = receivedAtMs;
    this.#oldestMs = receivedAtMs - bounds.maxAgeMs;
    this.#newestMs = receivedAtMs + bounds.maxFutureMs;
  }

  /** Gives the source of a scope row, read once per resource. */
  source(scope: number): Source {
    const resource = this.columns.scopes.resource[scope]!;
    let found = this.#sources[resource];
    if (found === undefined) {
      found = this.#read(resource);
      if (found.isCutOff) this.cutOff += 1;
      const { claim, isCutOff, isRenamed } = found;
      if (claim.namespace === undefined ? isCutOff : isRenamed) this.unheard.add(found);
      if (claim.isUnattributed && (isRenamed || !isNameless(found))) this.hasUnattributed = true;
      this.#sources[resource] = found;
    }
    return found;
  }

  #read(resource: number): Source {
    const authority =
      this.authority === '*'
        ? narrowed(this.columns, resource, this.#trustedNamespaces)
        : this.authority;
    return this.#cache === undefined
      ? readSource(this.columns, resource, authority)
      : this.#cache.read(this.columns, resource, authority);
  }

  /** Gives a text of bounded length that tells a scope row's name from others; made once per scope. */
  scopeName(scope: number): string {
    let found = this.#scopeNames[scope];
    if (found === undefined) {
      const { scopes } = this.columns;
      found = compactKey(this.columns.text(scopes.nameOffset[scope]!, scopes.nameLength[scope]!));
      this.#scopeNames[scope] = found;
    }
    return found;
  }

  /** Says why a time is refused, if it is. Halves of nanoseconds since the epoch. */
  refusedTime(lo: number, hi: number): Rejection | undefined {
    if ((lo | hi) === 0) return 'timeZero';
    const timeMs = nanoToMs(lo, hi);
    if (timeMs > this.#newestMs) return 'future';
    return timeMs < this.#oldestMs ? 'ancient' : undefined;
  }
}

/**
 * Turns halves of nanoseconds into whole milliseconds, rounded down and exact: 2^32 ns are 4,294 ms
 * and 967,296 ns, so no intermediate leaves the integers of a double.
 */
export const nanoToMs = (lo: number, hi: number): UnixMs =>
  hi * 4_294 + Math.floor((hi * 967_296 + lo) / 1_000_000);
