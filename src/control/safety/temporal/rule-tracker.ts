// SPDX-License-Identifier: Apache-2.0
/** Feeds the monitor of a temporal rule with the values of its conditions, and explains its results. */
import { timeText } from '../../../base/domain/runtime/clock.ts';
import { durationText } from '../../../base/domain/text/duration.ts';
import { reachOf } from '../../../theory/temporal/formula.ts';
import { Monitor, type Observation, type Truth } from '../../../theory/temporal/monitor.ts';
import type { Spend } from '../../expression/meter.ts';
import type { Values } from '../../expression/program.ts';
import { explanation, unknownOf } from '../cel-expression.ts';
import { POD_STEPS, valuesOf } from '../cel-variables.ts';
import type { InvariantResult, Sample, Tracker } from '../invariant.ts';
import type { StepBudget } from '../step-budget.ts';
import { type Reading, readingsOf, type TemporalRule } from './rule.ts';
import { Timeline, TRACKER_BYTES } from './timeline.ts';

/** Passes over a busy namespace start up to 10 s apart. Twice that without a sample is a gap. */
const MAX_GAP_SECONDS = 20;

/** The changes of its conditions that a rule remembers of one workload. */
export const MAX_CHANGES = 1_024;

/** A time and a state, and the spare capacity of their arrays. */
const CHANGE_BYTES = 24;

const describe = (readings: readonly Reading[], values: Values, spend: Spend): string =>
  readings
    .map(({ name, program, verdict, truth }) => {
      const detail = unknownOf(verdict)?.values ?? explanation(program, values, verdict, spend);
      return `\`${name}\` is ${truth ?? 'unknown'} (${detail})`;
    })
    .join('; ');

export class RuleTracker implements Tracker {
  readonly bytes: number;
  readonly #rule: TemporalRule;
  readonly #window: string;
  readonly #monitor: Monitor;
  readonly #maxGap: number;
  readonly #timeline = new Timeline();
  #last: { readonly second: number; readonly truths: readonly Truth[] } | null = null;

  constructor(rule: TemporalRule, wasViolated: boolean, maxGap = MAX_GAP_SECONDS) {
    const { formula, clearedBy } = rule;
    const { past, future } = reachOf(formula);
    this.#rule = rule;
    this.#window = durationText(1_000 * (past + future));
    this.#maxGap = maxGap;
    this.#monitor = new Monitor(formula, {
      maxGap,
      maxChanges: MAX_CHANGES,
      clearedBy,
      wasViolated,
    });
    this.bytes = TRACKER_BYTES + CHANGE_BYTES * Math.min(MAX_CHANGES, past + future + 2);
  }

  observe({ atMs, state, facts }: Sample, { spend }: StepBudget): InvariantResult {
    spend(POD_STEPS * state.pods.length);
    return this.take(atMs, valuesOf(this.#rule, state, facts, false), spend);
  }

  /** Takes the values of the variables at a time. */
  take(atMs: number, values: Values, spend: Spend): InvariantResult {
    const second = Math.floor(atMs / 1_000);
    const readings = readingsOf(this.#rule, values, spend);
    const truths = readings.map(({ truth }) => truth);
    const observation = this.#monitor.observe(second, truths);
    spend(observation.cost);
    const last = this.#last;
    this.#last = { second, truths };
    const isAfterGap = last !== null && second - last.second > this.#maxGap;
    if (isAfterGap) this.#timeline.add(1_000 * (last.second + 1), 'not observed from here on');
    const changed = readings.filter(
      ({ truth }, index) => isAfterGap || truth !== last?.truths[index],
    );
    if (changed.length > 0) this.#timeline.add(atMs, describe(changed, values, spend));
    if (observation.verdict === true) return this.#timeline.holds(this.#rule.success);
    if (observation.verdict === false)
      return this.#timeline.violated(
        atMs,
        `${this.#rule.violation}; now ${describe(readings, values, spend)}`,
      );
    return this.#timeline.unknown(this.#whyUnknown(second, readings, observation));
  }

  #whyUnknown(second: number, readings: readonly Reading[], { isTruncated, unseen }: Observation) {
    const missing = readings.map(({ verdict }) => unknownOf(verdict)).find((each) => each !== null);
    if (missing !== undefined) return missing;
    if (isTruncated) {
      const values = `its conditions changed more than the limit of ${MAX_CHANGES} times in ${this.#window}: shorten the window, or use conditions that change less often`;
      return { values, limit: 'evaluation' } as const;
    }
    const values = `the window of ${this.#window} is not fully observed until ${timeText(1_000 * (second + unseen))}`;
    return { values, isObserving: true } as const;
  }
}
