// SPDX-License-Identifier: Apache-2.0
import type { CelValue } from '@bufbuild/cel';

/**
 * Stands in the values for telemetry that is missing or stale. An expression that needs it is unknown,
 * unless the rest decides alone.
 */
export class Missing {
  /** What is missing and why, as a person would say it. */
  readonly what: string;
  /** The least and the most that the value can be. They may decide a comparison. */
  readonly ends: readonly unknown[];

  constructor(what: string, ends: readonly unknown[] = []) {
    this.what = what;
    this.ends = ends;
  }
}

/**
 * Why a part of an expression has no value: telemetry is missing, or the part cannot be worked out, such
 * as a division by zero. Both may hold at once, below `&&` for example.
 */
export class Failure {
  readonly missing: readonly string[];
  /** `undefined` when only telemetry is missing. */
  readonly fault: string | undefined;

  constructor(missing: readonly string[], fault?: string) {
    this.missing = missing;
    this.fault = fault;
  }
}

/** A missing value whose bounds are known. */
export class Between extends Failure {
  readonly ends: readonly Outcome[];

  constructor(what: string, ends: readonly Outcome[]) {
    super([what]);
    this.ends = ends;
  }
}

/** What a part of an expression comes to. */
export type Outcome = CelValue | Failure;

/** A part that cannot be worked out; `message` says why, and what to write instead. */
export const fault = (message: string): Failure => new Failure([], message);

/** The outcome, or another where there is none; `??` would take null, which is a value, for none. */
export const orElse = (outcome: Outcome | undefined, otherwise: () => Outcome): Outcome =>
  outcome === undefined ? otherwise() : outcome;

/** Both reasons, when neither side of an operator has a value. */
export const bothFailures = (a: Failure | undefined, b: Failure): Failure =>
  a === undefined ? b : new Failure([...new Set([...a.missing, ...b.missing])], a.fault ?? b.fault);

/** Carries a {@link Failure} through functions of the CEL package, which know only exceptions. */
export class FailureError extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.fault ?? failure.missing.join(', '));
    this.failure = failure;
  }
}

/** The value, or an exception that {@link Failure} travels in. */
export const valueOrThrow = (outcome: Outcome): CelValue => {
  if (outcome instanceof Failure) throw new FailureError(outcome);
  return outcome;
};
