// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { ESTABLISHED, evidenceOfChange, SLOT_MS } from '../../../theory/inference/shift.ts';
import {
  evidenceOfRun,
  isRunOngoing,
  type LogPattern,
  LogPatterns,
  type LogRun,
  quoteOfPattern,
  type ServiceLogs,
} from '../../signals/logs/log-patterns.ts';
import { digestOf, isAlike } from '../../signals/logs/template.ts';
import { traceIdsOf } from '../../signals/signals.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { observedFor, TWO_EXPORTS_MS } from '../rechecks.ts';

const LINES = 10;
/** Patterns in this initial period are the baseline. After as long without logs, the state is unknown. */
const LEARNING_MS = 60_000;
/** Minimum number of slots with a line, so that one burst is no fault. */
const MIN_SLOTS = 4;
/** In nats, against the hypothesis that the pattern always had this rate and was missed by chance. */
const EVIDENCE = 8;

const isNew = ({ run, firstMs }: LogPattern, { sinceMs }: ServiceLogs): boolean => {
  const before = { count: (firstMs - sinceMs) / SLOT_MS, odd: 0 };
  const since = { count: Math.max(run.times, (run.toMs - run.fromMs) / SLOT_MS), odd: run.times };
  return (
    run.usualTimes < MIN_SLOTS &&
    firstMs - sinceMs >= LEARNING_MS &&
    evidenceOfChange(before, since) >= EVIDENCE
  );
};

const logsOf = ({ use, workload }: WorkloadView) =>
  use(LogPatterns).ofWorkloads.get(workload.uid) ?? null;

class PatternWatch implements Watch {
  readonly #lines: number;
  readonly #levels: readonly string[];
  /** The run of lines for which each pattern last fired. */
  readonly #fired = new WeakMap<LogPattern, LogRun>();

  constructor(lines: number, levels: readonly string[]) {
    this.#lines = lines;
    this.#levels = levels;
  }

  /** A pattern that has fired is a fault again when it returns, but its occasional stray lines are not. */
  #isFault(pattern: LogPattern, logs: ServiceLogs): boolean {
    const fired = this.#fired.get(pattern);
    const isBack = fired !== undefined && evidenceOfRun(pattern.run) >= ESTABLISHED;
    return fired === pattern.run || isBack || isNew(pattern, logs);
  }

  /** After an operator restart the pattern is in the baseline. It ends after several recorded intervals of silence. */
  recheck({ key, measures: { pauseMs = 0 } }: RecordedFault): Recheck {
    const words = key?.split(' ').map(digestOf);
    const isRecorded = (each: LogPattern): boolean =>
      this.#levels.includes(each.level) &&
      (words === undefined ||
        isAlike(words, each.words.map(digestOf)) ||
        isAlike(each.words.map(digestOf), words));
    const quiet = (): Recheck => observedFor(Math.max(TWO_EXPORTS_MS, MIN_SLOTS * pauseMs));
    let [hasPaused, newestMs] = [quiet(), 0];
    return (seen, nowMs) => {
      const runs =
        logsOf(seen.view)
          ?.patterns.filter(isRecorded)
          .map(({ run }) => run.toMs) ?? [];
      const lastMs = Math.max(0, ...runs);
      if (lastMs > newestMs) [hasPaused, newestMs] = [quiet(), lastMs];
      return hasPaused(seen, nowMs);
    };
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const logs = logsOf(view);
    if (logs === null || nowMs - logs.newestMs > LEARNING_MS)
      return { state: 'unknown', summary: 'no logs are received from it' };
    if (nowMs - logs.sinceMs < LEARNING_MS)
      return { state: 'unknown', summary: 'its usual log patterns are still being learned' };
    const seen = {
      fromMs: logs.sinceMs,
      toMs: logs.newestMs,
      samples: logs.slots,
      intervalMs: SLOT_MS,
    };
    const found = logs.patterns
      .filter(
        ({ level, run }) =>
          this.#levels.includes(level) && run.lines >= this.#lines && run.times >= MIN_SLOTS,
      )
      .filter((each) => isRunOngoing(each.run, logs) && this.#isFault(each, logs))
      .sort((a, b) => b.run.lines - a.run.lines);
    for (const each of found) this.#fired.set(each, each.run);
    const [most] = found;
    if (most === undefined) {
      return logs.fullMs !== null && nowMs - logs.fullMs < LEARNING_MS
        ? { state: 'unknown', summary: 'it logs more patterns than can be tracked', seen }
        : { state: 'fine', summary: 'no new pattern recurs in its logs', seen };
    }
    const { level, words, run } = most;
    const quote = quoteOfPattern(most);
    return {
      state: 'firing',
      classification: 'new-pattern',
      summary: `it has logged the new ${level} ${quote} at least ${run.lines} times`,
      wording: { type: 'Error', brief: quote },
      key: words.map(digestOf).join(' '),
      seen,
      sinceMs: run.fromMs,
      traceIds: traceIdsOf(run.witnesses),
      measures: {
        lines: run.lines,
        patterns: found.length,
        pauseMs: Math.round((run.toMs - run.fromMs) / (run.times - 1)),
      },
      blame: ({ ref }) => run.witnesses.filter(({ podUid }) => podUid === ref.pod.uid).length,
    };
  }
}

export const newLogPattern = defineSymptom({
  id: 'NewLogPattern',
  title: 'A workload keeps logging an error that it never logged before',
  needs: ['logs'],
  quantity: 'log.records',
  params: z
    .object({
      minLines: z
        .int()
        .min(MIN_SLOTS)
        .max(100_000)
        .optional()
        .describe(`Minimum number of lines with a new pattern. Defaults to ${LINES}.`),
      warnings: z
        .boolean()
        .optional()
        .describe('Whether new warnings count too. By default, only errors count.'),
    })
    .describe('Watches for log lines with a new pattern. For a known text, use `logText`.'),
  reference: 'He et al., "Drain: An Online Log Parsing Approach with Fixed Depth Tree", ICWS 2017',
  watch: ({ minLines = LINES, warnings }) =>
    new PatternWatch(minLines, warnings ? ['error', 'warning'] : ['error']),
});
