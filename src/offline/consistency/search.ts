// SPDX-License-Identifier: Apache-2.0
/**
 * Searches depth first for a legal order of one register's operations, and remembers where it has been (Wing and
 * Gong's search with Lowe's cache). The problem is NP-complete, so the search has a budget. These rules shorten it and
 * lose no order:
 *
 * - An observation that fits the current value is placed at once.
 * - Of several open operations that do the same, only the one that ends first is tried.
 * - A position is skipped if it was reached before with at least the same optional operations left.
 */
import {
  countLeading,
  type Decision,
  isObservation,
  isRequired,
  type Operation,
} from './operation.ts';
import { type Effect, Register, UNOBSERVED } from './register.ts';

/** Bounds the memory. Forgetting positions costs time, not correctness. */
const MAX_REMEMBERED = 1_000_000;

interface Call extends Effect {
  readonly id: number;
  readonly start: number;
  readonly end: number;
  readonly isRequired: boolean;
  readonly isObservation: boolean;
}

interface Position {
  /** How many calls have started. */
  readonly started: number;
  readonly state: number;
  /** The calls that have started and are not placed, by their end. Any of them may come next. */
  readonly open: readonly Call[];
}

const precedes = (a: Call, b: Call): boolean => a.end < b.end || (a.end === b.end && a.id < b.id);

/** Both lists are in the order of {@link precedes}. */
const includesAll = (all: readonly Call[], some: readonly Call[]): boolean => {
  let found = 0;
  for (const call of all) if (call === some[found]) found += 1;
  return found === some.length;
};

class Search {
  #steps = 0;
  readonly #calls: readonly Call[];
  readonly #initial: number;
  /** Only a mismatch can need a value that nobody observed. */
  readonly #hasMismatch: boolean;
  readonly #visited = new Map<string, (readonly Call[])[]>();

  constructor(history: readonly Operation[]) {
    const register = new Register(history);
    this.#initial = register.initial;
    this.#hasMismatch = history.some(({ kind }) => kind === 'mismatch');
    this.#calls = history
      .toSorted((a, b) => a.start - b.start)
      .map((operation, id) => {
        const { signature, apply } = register.effectOf(operation);
        return {
          id,
          start: operation.start,
          end: operation.end,
          isRequired: isRequired(operation),
          isObservation: isObservation(operation),
          signature: `${isRequired(operation)} ${signature}`,
          apply,
        };
      });
  }

  run(maxSteps: number): Decision {
    let failsAt = Number.NEGATIVE_INFINITY;
    const stack: Iterator<Position>[] = [[this.#advance(0, this.#initial, [])].values()];
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      if (this.#steps > maxSteps) return { verdict: 'Unknown', steps: this.#steps };
      const next = top.next();
      if (next.done === true) {
        stack.pop();
        continue;
      }
      const { started, open } = next.value;
      if (started === this.#calls.length && !open.some((call) => call.isRequired))
        return { verdict: 'Linearizable', steps: this.#steps };
      failsAt = Math.max(failsAt, open[0]?.end ?? failsAt);
      if (this.#isNew(next.value)) stack.push(this.#successors(next.value));
    }
    return { verdict: 'NotLinearizable', failsAt, steps: this.#steps };
  }

  /** Places the observations that fit, and opens the calls that start before an open one ends. */
  #advance(from: number, state: number, left: readonly Call[]): Position {
    const remains = (call: Call) => !call.isObservation || call.apply(state) === undefined;
    const open = left.filter(remains);
    let started = from;
    for (; started < this.#calls.length; started += 1) {
      const call = this.#calls[started] as Call;
      if (call.start > (open[0]?.end ?? call.start)) break;
      const place = countLeading(open, (other) => precedes(other, call));
      if (remains(call)) open.splice(place, 0, call);
    }
    this.#steps += 1 + left.length + started - from;
    return { started, state, open };
  }

  *#successors({ started, state, open }: Position): Generator<Position> {
    if (open[0]?.isRequired === false) yield this.#advance(started, state, open.slice(1));
    const tried = new Set<string>();
    for (const [index, call] of open.entries()) {
      const next = tried.has(call.signature) ? undefined : call.apply(state);
      tried.add(call.signature);
      const isUseless = next === state || (next === UNOBSERVED && !this.#hasMismatch);
      if (next !== undefined && (call.isRequired || !isUseless))
        yield this.#advance(started, next, open.toSpliced(index, 1));
    }
  }

  #isNew({ started, state, open }: Position): boolean {
    const optional = open.filter((call) => !call.isRequired);
    // An optional call that ends first limits what may start, so it is part of the position.
    const fixed = open.filter((call, index) => call.isRequired || index === 0);
    const key = [started, state, ...fixed.map(({ id }) => id)].join();
    const earlier = this.#visited.get(key) ?? [];
    this.#steps += earlier.length;
    if (earlier.some((left) => includesAll(left, optional))) return false;
    if (this.#visited.size >= MAX_REMEMBERED) this.#visited.clear();
    this.#visited.set(key, [...earlier.filter((left) => !includesAll(optional, left)), optional]);
    return true;
  }
}

/** A step is one operation looked at. Every observation must be required. */
export const searchOrder = (history: readonly Operation[], maxSteps: number): Decision =>
  new Search(history).run(maxSteps);
