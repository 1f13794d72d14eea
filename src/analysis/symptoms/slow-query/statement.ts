// SPDX-License-Identifier: Apache-2.0

import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { latencyText, percent } from '../../../base/domain/text/format.ts';
import { ShareAlarm } from '../../../theory/series/alarm.ts';
import { connectionWaitOf } from '../../core/connection-wait.ts';
import type { Tally } from '../../histograms/tally.ts';
import type { Slice } from '../../requests/traffic/slices.ts';
import { TrafficStore } from '../../requests/traffic/traffic-store.ts';
import { type Finding, faultKey, type Recheck } from '../../triggers/symptom.ts';
import { BLOCK } from '../blocks.ts';
import { Excess } from '../excess.ts';
import { observedFor, shareFalls, TWO_EXPORTS_MS } from '../rechecks.ts';

/** A statement is slow if it exceeds its baseline both by this factor and by this time. */
const SLOWER = { times: 5, ms: 20 } as const;
/** Share of a statement's executions that may be slow, and of its traces in which it may be repeated. */
const LIMIT = 0.2;
/** Slices over which the baseline is averaged: one hour. */
const BASELINE_SLICES = 720;
/** A statement counts as no longer executed after this many of its usual intervals, and at least this time. */
const GONE = { turns: 4, ms: 20_000 } as const;

/** Blocking Redis and MongoDB commands, in which a queue worker waits all day. */
const BLOCKING_COMMAND =
  /^(?:\S*[.\-:])?(?:b[lrz]m?(?:pop|move)\w*|xread(?:group)?|getmore)(?: |$)/i;

/** Absolute limits, whatever the baseline. */
export interface StatementLimits {
  readonly slowMs: number;
  readonly repeats: number;
}

/** A slow statement has recovered when it is within its recorded bound, or no longer sent. `null`: none was recorded. */
export const fastAgain = ({ key, measures }: RecordedFault): Recheck | null => {
  const { boundMs, slowShare: share } = measures;
  if (key === undefined || boundMs === undefined) return null;
  let isGone = observedFor(TWO_EXPORTS_MS);
  const isFast = shareFalls({
    share,
    boundMs,
    limit: LIMIT,
    slices: (view, nowMs) => view.use(TrafficStore).statements(view.workload, nowMs),
    calls: ({ parts }) => {
      const [, calls] = [...parts].find(([text]) => faultKey(text) === key) ?? [];
      if (calls !== undefined) isGone = observedFor(TWO_EXPORTS_MS);
      return calls;
    },
  });
  return (seen, nowMs) => isFast?.(seen, nowMs) === true || isGone(seen, nowMs);
};

/** Compares one statement of a workload with its own baseline. */
export class Statement {
  readonly #text: string;
  readonly #isConnectionWait: boolean;
  readonly #bounds: StatementLimits;
  readonly #firstBoundMs: number;
  #slow = new Excess();
  #repeated = new ShareAlarm();
  /** Mean logarithm of its 90th percentile in ms, over ordinary slices. */
  usual = { log: 0, slices: 0, samples: 0 };
  #slowMs = 0;
  #boundMs = 0;
  /** The share of its runs that failed, when it was last slow. */
  #failedShare = 0;
  #newestMs = 0;
  #repeats = { most: 0, traceIds: [] as readonly string[] };
  #pauseMs = 0;
  #lastSeenMs: UnixMs | undefined;

  /** @param firstBoundMs the threshold for "slow" until the baseline is known */
  constructor(text: string, bounds: StatementLimits, firstBoundMs: number) {
    this.#text = text;
    this.#isConnectionWait = connectionWaitOf(text) !== null;
    this.#bounds = bounds;
    this.#firstBoundMs = firstBoundMs;
  }

  /** `null`: not known yet. */
  get usualMs(): number | null {
    const { log, slices, samples } = this.usual;
    return samples >= BLOCK.samples && slices >= 3 ? Math.exp(log) : null;
  }

  /** The baseline, or the newest duration if that is lower; 0 once the statement is no longer executed. */
  get levelMs(): number {
    return Math.min(this.usualMs ?? Number.POSITIVE_INFINITY, this.#newestMs);
  }

  get isFine(): boolean {
    return this.#slow.state === 'fine' && this.#repeated.state === 'fine';
  }

  take(slice: Slice, calls: Tally): void {
    if (BLOCKING_COMMAND.test(this.#text)) return;
    const pauseMs = slice.openedMs - (this.#lastSeenMs ?? slice.openedMs);
    this.#pauseMs = Math.max(slice.lengthMs, (this.#pauseMs + pauseMs) / 2);
    this.#lastSeenMs = slice.openedMs;
    if (calls.isTimed) this.#time(slice, calls);
    const runs = [...(slice.runs.get(this.#text)?.values() ?? [])];
    if (runs.length === 0 || this.#isConnectionWait) return;
    const many = runs.filter((count) => count >= this.#bounds.repeats);
    this.#repeated.observe(many.length / runs.length, runs.length, LIMIT, slice);
    if (many.length === 0) return;
    const isExample = many.length === runs.length && calls.slowestTrace !== null;
    const traceIds = isExample ? [calls.slowestTrace ?? ''] : this.#repeats.traceIds;
    this.#repeats = { most: Math.max(...many), traceIds };
  }

  /** Ends the alarms if the statement is no longer executed. @param othersMs when other statements were last seen */
  retire(othersMs: UnixMs): void {
    const absentMs = othersMs - (this.#lastSeenMs ?? othersMs);
    if (absentMs < Math.max(GONE.ms, GONE.turns * this.#pauseMs)) return;
    this.#newestMs = 0;
    if (this.isFine) return;
    this.#slow = new Excess();
    this.#repeated = new ShareAlarm();
  }

  findings(): readonly Finding[] {
    if (this.isFine) return [];
    const { usualMs } = this;
    const { state, sinceMs, share } = this.#repeated;
    const { most, traceIds } = this.#repeats;
    const usually = usualMs === null ? '' : `, usually ${latencyText(usualMs)}`;
    const failing = this.#failedShare > 0 ? `, and ${percent(this.#failedShare)} fail` : '';
    const waits = this.#isConnectionWait;
    return [
      {
        ...this.#slow.found,
        classification: waits ? 'pool-exhausted' : 'slow-query',
        key: this.#text,
        summary: `${waits ? 'getting a connection' : `\`${this.#text}\``} takes ${latencyText(this.#slowMs)}${usually}${failing}`,
        measures: {
          durationMs: this.#slowMs,
          boundMs: this.#boundMs,
          slowShare: this.#slow.share,
          errorShare: this.#failedShare,
          ...(usualMs !== null && { usualMs }),
        },
      },
      {
        state,
        sinceMs,
        harmSeenMs: this.#repeated.seenMs,
        traceIds,
        classification: 'n-plus-one',
        summary: `\`${this.#text}\` is repeated in ${percent(share)} of its traces, up to ${most} times`,
        measures: { repeats: most },
      },
    ];
  }

  #time(slice: Slice, calls: Tally): void {
    const { usualMs } = this;
    const ownMs =
      usualMs === null ? this.#firstBoundMs : Math.max(SLOWER.times * usualMs, usualMs + SLOWER.ms);
    const boundMs = Math.min(this.#bounds.slowMs, ownMs);
    this.#slow.ofDurations(slice, calls, boundMs, LIMIT);
    const highMs = calls.quantileMs(0.9);
    this.#newestMs = highMs;
    if (calls.shareAbove(boundMs) > LIMIT) {
      this.#slowMs = highMs;
      this.#boundMs = boundMs;
      this.#failedShare = calls.errorShare;
    } else if (this.#slow.state === 'fine') {
      const { usual } = this;
      usual.slices += 1;
      usual.samples += calls.samples;
      usual.log += (Math.log(highMs) - usual.log) / Math.min(BASELINE_SLICES, usual.slices);
    }
  }
}
