// SPDX-License-Identifier: Apache-2.0
/**
 * The sequential behaviour of a register, with its values numbered. Values that no operation can tell apart share
 * one number, so that the search does not try every order of writes that nobody read.
 */
import { countLeading, type Operation, observedBy } from './operation.ts';

/** Any value that is not the beginning of one that was read or compared with. */
export const UNOBSERVED = 0;

/** An operation, as a function of the register's state. */
export interface Effect {
  /** Equal for operations that do the same in every state. */
  readonly signature: string;
  /** The next state; undefined when the operation is impossible in this one. */
  readonly apply: (state: number) => number | undefined;
}

/** The states that matter for one history. */
export class Register {
  readonly initial: number;
  readonly #observed: readonly string[];
  /** Contains every piece of every observed value. */
  readonly #observedText: string;
  readonly #values: string[] = [''];
  readonly #states = new Map<string, number>();

  constructor(history: readonly Operation[]) {
    this.#observed = [...new Set(history.flatMap((each) => observedBy(each) ?? []))].sort();
    this.#observedText = this.#observed
      .filter((value, index, all) => all[index + 1]?.startsWith(value) !== true)
      .join('');
    this.initial = this.#stateOf('');
  }

  /** Compiles an operation of the history. */
  effectOf({ kind, value, expected = '' }: Operation): Effect {
    if (kind === 'append') return this.#appending(value);
    const [to, from] = [this.#stateOf(value), this.#stateOf(expected)];
    const apply: Effect['apply'] = {
      write: () => to,
      read: (state: number) => (state === to ? state : undefined),
      cas: (state: number) => (state === from ? to : undefined),
      mismatch: (state: number) => (state === from ? undefined : state),
    }[kind];
    return { signature: `${kind} ${from} ${to}`, apply };
  }

  #appending(text: string): Effect {
    if (!this.#observedText.includes(text)) return { signature: '', apply: () => UNOBSERVED };
    const results = new Map([[UNOBSERVED, UNOBSERVED]]);
    const apply = (state: number): number =>
      results.getOrInsertComputed(state, () => this.#stateOf(this.#values[state] + text));
    return { signature: `append ${text}`, apply };
  }

  #stateOf(value: string): number {
    const known = this.#states.get(value);
    if (known !== undefined) return known;
    const nearest = this.#observed[countLeading(this.#observed, (each) => each < value)];
    if (nearest?.startsWith(value) !== true) return UNOBSERVED;
    this.#states.set(value, this.#values.length);
    return this.#values.push(value) - 1;
  }
}
