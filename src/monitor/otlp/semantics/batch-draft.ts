// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../domain/clock.ts';
import type { MetricPoint } from '../../../domain/metrics.ts';
import type { GaugePoint, LogLine, RequestIncrement } from '../../../domain/telemetry.ts';
import type { Columns } from '../decode/columns.ts';
import { compactKey, readSource, type Source, type SourceCache } from './identity-claim.ts';
import { type Rejection, RejectionTally } from './rejections.ts';

/** Requests of spans are added up over this many ms before they become one increment. */
const SPAN_BIN_MS = 1_000;

interface Increment {
  readonly source: Source;
  timeMs: UnixMs;
  count: number;
  /** `null`: not known. */
  fromMs?: UnixMs | null;
}

/** The batch while it is made: what was found, and what was refused. */
export class BatchDraft {
  readonly columns: Columns;
  readonly receivedAtMs: UnixMs;
  /** Namespaces that the sender may speak for; missing: every one. */
  readonly speaksFor: readonly string[] | undefined;
  readonly gauges: GaugePoint[] = [];
  readonly rivals: GaugePoint[] = [];
  /** Points of canonical series. */
  readonly metrics: MetricPoint[] = [];
  readonly lines: LogLine[] = [];
  readonly tally = new RejectionTally();
  /** Old names that came, with the new ones. */
  readonly oldNames = new Map<string, string>();
  /** Resources whose claims were dropped, because their sender may not make them. */
  cutOff = 0;
  readonly #cache: SourceCache | undefined;
  readonly #oldestMs: UnixMs;
  readonly #newestMs: UnixMs;
  readonly #sources: (Source | undefined)[] = [];
  readonly #scopeNames: (string | undefined)[] = [];
  readonly #increments = new Map<string, Increment>();
  /** Requests of spans by the key of their source, and by the second in which they ended. */
  readonly #binsByKey = new Map<string, Map<number, Increment>>();
  #spanSource: Source | null = null;
  #spanBins = new Map<number, Increment>();

  constructor(
    columns: Columns,
    receivedAtMs: UnixMs,
    bounds: {
      readonly maxAgeMs: number;
      readonly maxFutureMs: number;
      /** Namespaces that the sender may speak for; missing: every one. */
      readonly speaksFor?: readonly string[] | undefined;
      /** Sources of former batches. */
      readonly sources?: SourceCache;
    },
  ) {
    this.#cache = bounds.sources;
    this.speaksFor = bounds.speaksFor;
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
      this.#sources[resource] = found;
    }
    return found;
  }

  #read(resource: number): Source {
    return this.#cache === undefined
      ? readSource(this.columns, resource, this.speaksFor)
      : this.#cache.read(this.columns, resource, this.speaksFor);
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

  /** Adds requests that a metric counted in (fromMs, timeMs]; the same source and time adds up. */
  addRequests(
    source: Source,
    { fromMs, timeMs }: { readonly fromMs: UnixMs | null; readonly timeMs: UnixMs },
    count: number,
  ): void {
    this.#add(`${timeMs} ${source.key}`, { source, timeMs, count, fromMs });
  }

  /** Adds the requests that a span stands for; spans that end within the same second add up. */
  addSpanRequest(source: Source, timeMs: UnixMs, count: number): void {
    // Relative to now, bins are small numbers: far cheaper as keys than texts.
    const bin = Math.floor(timeMs / SPAN_BIN_MS) - Math.floor(this.receivedAtMs / SPAN_BIN_MS);
    if (source !== this.#spanSource) {
      this.#spanSource = source;
      this.#spanBins = this.#binsOf(source);
    }
    const found = this.#spanBins.get(bin);
    if (found === undefined) this.#spanBins.set(bin, { source, timeMs, count });
    else {
      found.count += count;
      found.timeMs = Math.max(found.timeMs, timeMs);
    }
  }

  #binsOf(source: Source): Map<number, Increment> {
    const known = this.#binsByKey.get(source.key);
    if (known !== undefined) return known;
    const bins = new Map<number, Increment>();
    this.#binsByKey.set(source.key, bins);
    return bins;
  }

  /** The increments, one for each source and time. */
  requests(): RequestIncrement[] {
    const ofMetrics = [...this.#increments.values()].map(({ source, timeMs, count, fromMs }) => ({
      ...{ claim: source.claim, timeMs, count, sender: source.digest },
      ...(typeof fromMs === 'number' && { fromMs }),
    }));
    const bins = [...this.#binsByKey.values()].flatMap((ofKey) => [...ofKey.values()]);
    const ofSpans = bins.map(
      ({ source, timeMs, count }) =>
        ({ claim: source.claim, timeMs, count, isOfSpans: true }) as const,
    );
    return [...ofMetrics, ...ofSpans];
  }

  #add(key: string, more: Increment): void {
    const found = this.#increments.get(key);
    if (found === undefined) {
      this.#increments.set(key, more);
      return;
    }
    found.count += more.count;
    found.timeMs = Math.max(found.timeMs, more.timeMs);
    // A route that is new counts since the process began; the others tell when the last export was.
    if (typeof more.fromMs === 'number') {
      found.fromMs = Math.max(found.fromMs ?? Number.NEGATIVE_INFINITY, more.fromMs);
    }
  }
}

/**
 * Turns halves of nanoseconds into whole milliseconds, rounded down and exact: 2^32 ns are 4,294 ms
 * and 967,296 ns, so no intermediate leaves the integers of a double.
 */
export const nanoToMs = (lo: number, hi: number): UnixMs =>
  hi * 4_294 + Math.floor((hi * 967_296 + lo) / 1_000_000);
