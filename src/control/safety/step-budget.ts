// SPDX-License-Identifier: Apache-2.0
/**
 * A limit on many evaluations together, each of which is within its own limits. It counts steps, not time, so the same
 * input has the same verdict on every machine, and whatever is cached.
 */

/** All InvariantSpecs and predicted states of one decision, which runs without a pause. */
const DECISION_STEPS = 1_000_000;
/** One InvariantSpec over all its workloads. The share of each lets a cheap rule select any number of them. */
const PASS_STEPS = 2_000_000;
const WORKLOAD_STEPS = 2_000;

/** Checked before each evaluation, so the last one may exceed it. */
export class StepBudget {
  spent = 0;
  readonly #steps: number;
  readonly #excess: string;
  readonly #paid = new Set<object>();

  private constructor(steps: number, what: string, remedy: string) {
    this.#steps = steps;
    this.#excess = `${what} more than the limit of ${steps} steps: ${remedy}`;
  }

  /** For deciding about one action. */
  static forDecision(): StepBudget {
    const remedy = 'simplify the rules, or set `enforcement: Monitor` on some';
    return new StepBudget(DECISION_STEPS, 'the InvariantSpecs of this workload take', remedy);
  }

  /** For the status of one InvariantSpec. */
  static forStatus(workloads: number): StepBudget {
    const steps = PASS_STEPS + WORKLOAD_STEPS * workloads;
    return new StepBudget(steps, 'its workloads take', 'simplify the rule, or select fewer');
  }

  /** What is said instead of a verdict once the budget is spent; `null`: it is not. */
  get refusal(): {
    readonly verdict: 'Unknown';
    readonly values: string;
    readonly limit: 'total';
  } | null {
    return this.spent > this.#steps
      ? { verdict: 'Unknown', values: this.#excess, limit: 'total' }
      : null;
  }

  readonly spend = (steps: number): void => {
    this.spent += steps;
  };

  /** Counts work that is done only once for `what`, such as compiling it. */
  spendOnce(what: object, steps: number): void {
    if (!this.#paid.has(what)) this.spend(steps);
    this.#paid.add(what);
  }
}
