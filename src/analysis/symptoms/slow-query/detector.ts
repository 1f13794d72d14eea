// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { STATEMENT_ATTRIBUTES } from '../../../base/domain/telemetry/telemetry.ts';
import { Alarm } from '../../../theory/series/alarm.ts';
import { amount, text as textSchema } from '../../core/saved-schemas.ts';
import { podLevels } from '../../metrics/pod-levels.ts';
import { TrafficStore } from '../../requests/traffic/traffic-store.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type SampleSummary,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { mostSevere } from '../excess.ts';
import { observedFor, TWO_EXPORTS_MS } from '../rechecks.ts';
import { SliceReader } from '../slice-reader.ts';
import { withWarmUp } from '../warm-up.ts';
import { fastAgain, Statement, type StatementLimits } from './statement.ts';

const DEFAULTS: StatementLimits = { slowMs: 1_000, repeats: 10 };
const MAX_STATEMENTS = 64;
/** A new statement is slow if it takes this long, and twice as long as the slowest known one. */
const NEWCOMER_MS = 250;
/** Causes come before effects: slow or repeated statements exhaust a pool. */
const CLASSES = ['slow-query', 'n-plus-one', 'pool-exhausted'];
/** A new pod must still open connections and prepare statements, but that causes no repeats. */
const WARM_UP_CLASSES = ['slow-query', 'pool-exhausted'];

const NO_STATEMENTS: Finding = {
  state: 'unknown',
  lacks: 'statements',
  summary:
    'no database telemetry is received: its pods must send database client spans or `db.client.operation.duration`, with `k8s.pod.uid`',
};

/** Watches a workload's connection pool metrics. A pool is exhausted if requests keep waiting for it. */
class Pools {
  readonly #alarm = new Alarm();
  #seen: SampleSummary | null = null;
  #waiting = new Map<string, number>();

  /** `null` if no pool is reported and none was exhausted. */
  look(view: WorkloadView, nowMs: UnixMs): Finding | null {
    const pools = podLevels(view, 'db.client.connection.pending_requests', nowMs);
    if (pools.length === 0) {
      if (this.#alarm.state !== 'firing') return null;
      return { state: 'unknown', summary: 'telemetry about its exhausted pool has stopped' };
    }
    const times = pools.map(({ timeMs }) => timeMs);
    const toMs = Math.max(...times);
    // Wait for a new sample of every pool, so that none counts twice.
    if (this.#seen === null || Math.min(...times) > this.#seen.toMs || toMs < this.#seen.toMs) {
      const fromMs = Math.min(toMs, this.#seen?.toMs ?? toMs);
      const full = pools.filter(({ value }) => value > 0);
      // Among many pools, one always has a request waiting briefly, so the same pod must be waiting again.
      const lasts =
        this.#alarm.state !== 'suspect' || full.some(({ podUid }) => this.#waiting.has(podUid));
      this.#alarm.add(full.length > 0 && lasts ? Infinity : -Infinity, {
        fromMs: toMs,
        lengthMs: 0,
      });
      if (full.length > 0)
        this.#waiting = new Map(full.map(({ podUid, value }) => [podUid, value]));
      this.#seen = {
        fromMs,
        toMs,
        samples: (this.#seen?.samples ?? 0) + 1,
        intervalMs: toMs - fromMs,
      };
    }
    const [{ state, sinceMs }, seen] = [this.#alarm, this.#seen];
    if (state === 'fine') return { state, summary: 'no request waits for a connection', seen };
    const waitingRequests = [...this.#waiting.values()].reduce((sum, each) => sum + each, 0);
    return {
      state,
      sinceMs,
      harmSeenMs: this.#alarm.seenMs,
      seen,
      classification: 'pool-exhausted',
      summary: `its connection pool is exhausted, with ${waitingRequests} waiting`,
      measures: { waitingRequests },
      blame: ({ ref }) => this.#waiting.get(ref.pod.uid) ?? 0,
    };
  }
}

const bySeverity = (a: Finding, b: Finding): number =>
  CLASSES.indexOf(a.classification ?? '') - CLASSES.indexOf(b.classification ?? '') ||
  (b.measures?.['durationMs'] ?? 0) - (a.measures?.['durationMs'] ?? 0);

const usualSchema = z.object({ log: z.number().min(-50).max(50), slices: amount, samples: amount });
const savedSchema = z.array(z.tuple([textSchema, usualSchema])).max(MAX_STATEMENTS);

class QueryWatch implements Watch {
  readonly #reader = new SliceReader();
  /** Least recently executed first. */
  readonly #statements = new Map<string, Statement>();
  readonly #pools = new Pools();
  readonly #bounds: StatementLimits;
  /** This process saw a statement turn slow, so it has not learned the slow duration as the baseline. */
  #sawOnset = false;

  constructor(bounds: StatementLimits) {
    this.#bounds = bounds;
  }

  save(): z.input<typeof savedSchema> {
    return [...this.#statements].flatMap(([text, { usual, usualMs }]) =>
      usualMs ? [[text, usual]] : [],
    );
  }

  restore(saved: unknown): void {
    const all = savedSchema.parse(saved);
    if (all.length === 0) return;
    // Statements seen so far had no baseline to be compared with.
    this.#statements.clear();
    for (const [text, usual] of all)
      this.#statements.set(
        text,
        Object.assign(new Statement(text, this.#bounds, Infinity), { usual }),
      );
  }

  recheck(fault: RecordedFault): Recheck | null {
    if (!CLASSES.includes(fault.classification)) return null;
    // Repeats and waiting requests need no baseline, so they fire again.
    return fastAgain(fault) ?? observedFor(TWO_EXPORTS_MS);
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const finding = this.#find(view, nowMs);
    const isSlow = WARM_UP_CLASSES.includes(finding.classification ?? '');
    return isSlow ? withWarmUp(finding, view, nowMs) : finding;
  }

  #find(view: WorkloadView, nowMs: UnixMs): Finding {
    for (const slice of this.#reader.next(
      view.use(TrafficStore).statements(view.workload, nowMs),
      nowMs,
    )) {
      for (const [text, calls] of slice.parts) this.#statement(text)?.take(slice, calls);
      for (const each of this.#statements.values()) each.retire(slice.openedMs);
    }
    const seen = this.#reader.seen(nowMs);
    const pool = this.#pools.look(view, nowMs);
    const found = [...this.#statements.values()].flatMap((each) => each.findings());
    if (seen === null) {
      return pool === null || (pool.state === 'fine' && found.length > 0) ? NO_STATEMENTS : pool;
    }
    const all = [...(pool === null ? [] : [pool]), ...found].sort(bySeverity);
    const worst = mostSevere(all);
    if (worst === undefined) return pool?.state === 'unknown' ? pool : this.#allClear(seen);
    return { seen, ...this.#described(worst, all) };
  }

  #described(worst: Finding, all: readonly Finding[]): Finding {
    const also = all.find(
      ({ state, classification }) => state === 'firing' && classification !== worst.classification,
    );
    const summary = also ? `${worst.summary}; ${also.summary}` : worst.summary;
    const bound = this.#bound(worst);
    this.#sawOnset ||= worst.state === 'firing' && bound !== null;
    return { ...worst, summary, measures: { ...worst.measures, ...bound } };
  }

  #allClear(seen: SampleSummary): Finding {
    const slowestLevelMs = this.#sawOnset ? 0 : this.#slowestMs(({ levelMs }) => levelMs);
    const measures = { slowestLevelMs };
    return { state: 'fine', summary: 'no statement is slow or repeated', seen, measures };
  }

  /** `null` if another statement has always been about as slow, and so would mask this one. */
  #bound({ measures }: Finding): { slowestBoundMs: number } | null {
    const slowestBoundMs = (measures?.['durationMs'] ?? 0) / 2;
    const standsOut = slowestBoundMs > 2 * this.#slowestMs(({ usualMs }) => usualMs ?? 0);
    return standsOut ? { slowestBoundMs } : null;
  }

  #slowestMs(durationOf: (statement: Statement) => number): number {
    return Math.max(0, ...[...this.#statements.values()].map(durationOf));
  }

  /** `undefined` if the table is full of statements with findings. */
  #statement(text: string): Statement | undefined {
    const statements = this.#statements;
    const statement = statements.get(text) ?? new Statement(text, this.#bounds, this.#newcomerMs());
    statements.delete(text);
    if (statements.size >= MAX_STATEMENTS) {
      const idle = [...statements].find(([, { isFine }]) => isFine);
      if (idle === undefined) return undefined;
      statements.delete(idle[0]);
    }
    statements.set(text, statement);
    return statement;
  }

  #newcomerMs(): number {
    const usual = [...this.#statements.values()].flatMap(({ usualMs }) => usualMs ?? []);
    return usual.length === 0 ? Infinity : Math.max(NEWCOMER_MS, 2 * Math.max(...usual));
  }
}

export const slowQuery = defineSymptom({
  id: 'SlowQuery',
  title: 'A database statement is slow or repeated (N+1), or the connection pool is exhausted',
  needs: ['traces', 'metrics'],
  wantedAttributes: STATEMENT_ATTRIBUTES,
  quantity: 'db.client.operation.duration',
  params: z
    .object({
      slowMilliseconds: z
        .int()
        .min(1)
        .max(3_600_000)
        .optional()
        .describe(
          `A statement that takes this long is slow even if it always did. Defaults to ${DEFAULTS.slowMs}.`,
        ),
      repeats: z
        .int()
        .min(2)
        .max(100_000)
        .optional()
        .describe(
          `Number of executions of one statement in one trace that counts as an N+1. Defaults to ${DEFAULTS.repeats}.`,
        ),
    })
    .describe('Watches for slow and repeated database statements, and for exhausted pools.'),
  reference:
    'statements without their values, as in pg_stat_statements; Page 1954 (cumulative sums)',
  watch: ({ slowMilliseconds: slowMs = DEFAULTS.slowMs, repeats = DEFAULTS.repeats }) =>
    new QueryWatch({ slowMs, repeats }),
});
