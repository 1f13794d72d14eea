// SPDX-License-Identifier: Apache-2.0

/** Something whose state is one immutable value. */
export interface Stateful<State> {
  state: State;
}

/** Remembers the states that were replaced, so that all changes can be taken back together. */
export class Journal<State> {
  readonly #owners: Stateful<State>[] = [];
  readonly #before: State[] = [];

  /** Replaces a state. */
  set(owner: Stateful<State>, state: State): void {
    this.#owners.push(owner);
    this.#before.push(owner.state);
    owner.state = state;
  }

  /** Makes the changes final. */
  commit(): void {
    this.#owners.length = 0;
    this.#before.length = 0;
  }

  /** Takes the changes since the last commit back. */
  rollback(): void {
    for (let index = this.#owners.length - 1; index >= 0; index -= 1) {
      const owner = this.#owners[index];
      if (owner !== undefined) owner.state = this.#before[index] as State;
    }
    this.commit();
  }
}
