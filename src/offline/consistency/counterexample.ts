// SPDX-License-Identifier: Apache-2.0
/**
 * Reduces a history that is not linearizable to the few operations that show it.
 *
 * Deleting a write would make every read of it look wrong, and prove nothing. So a write that is left out stays in the
 * history as optional, and only observations are deleted. Both only permit more orders: what still has none is a
 * proof for the whole history.
 */
import {
  type Decision,
  isObservation,
  isRequired,
  type Operation,
  observedBy,
} from './operation.ts';

/** Operations of one register that no order explains, whichever of the other writes took effect. */
export interface Counterexample<Op extends Operation> {
  /** In the order of their start. */
  readonly operations: readonly Op[];
  /** For the reader: the last write of each value that those observed. Not needed for the proof. */
  readonly sources: readonly Op[];
  /** No single operation can be left out. False when the budget ended before that was known. */
  readonly isMinimal: boolean;
}

/** No single attempt may use up the budget. */
const ATTEMPTS = 10;

const relaxed = (history: readonly Operation[], kept: ReadonlySet<Operation>): Operation[] =>
  history.flatMap((operation) => {
    if (kept.has(operation)) return [operation];
    return isObservation(operation) ? [] : [{ ...operation, isOptional: true }];
  });

const sourcesOf = <Op extends Operation>(history: readonly Op[], kept: readonly Op[]): Op[] => {
  const writes = history.filter(({ kind }) => kind === 'write' || kind === 'cas');
  const byValue = Map.groupBy(writes, ({ value }) => value);
  const sources = new Set(
    kept
      .filter(({ kind }) => kind !== 'mismatch')
      .map((each) =>
        byValue.get(observedBy(each) ?? '')?.findLast(({ start }) => start <= each.end),
      ),
  );
  for (const each of kept) sources.delete(each);
  return writes.filter((write) => sources.has(write));
};

/** @param failsAt of the decision that the history is not linearizable */
export const counterexampleOf = <Op extends Operation>(
  history: readonly Op[],
  failsAt: number,
  decide: (history: readonly Operation[], maxSteps: number) => Decision,
  maxSteps: number,
): Counterexample<Op> => {
  const prefix = history.filter(({ start }) => start <= failsAt).sort((a, b) => a.start - b.start);
  let kept = prefix.filter((each) => isRequired(each) && each.end <= failsAt);
  let [stepsLeft, isMinimal] = [maxSteps, false];
  for (let size = kept.length; size > 0 && stepsLeft > 0; size = size === 1 ? 0 : (size + 1) >> 1) {
    let at = 0;
    isMinimal = size === 1;
    while (at < kept.length && stepsLeft > 0) {
      const fewer = kept.toSpliced(at, size);
      const { verdict, steps } = decide(relaxed(prefix, new Set(fewer)), maxSteps / ATTEMPTS);
      stepsLeft -= steps + prefix.length;
      if (verdict === 'NotLinearizable') kept = fewer;
      else at += size;
      isMinimal &&= verdict !== 'Unknown';
    }
    isMinimal &&= at >= kept.length;
  }
  return { operations: kept, sources: sourcesOf(prefix, kept), isMinimal };
};
