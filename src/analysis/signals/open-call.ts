// SPDX-License-Identifier: Apache-2.0
/** A span is exported when it ends. So a request that ends while a call still hangs looks as if it had worked all that time. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { TraceSpan } from './held-spans.ts';
import { idOf } from './services.ts';
import type { Operation } from './signals.ts';
import type { ResolvedCall } from './visit-context.ts';

/** Few timeouts are shorter than `least`, and few requests work for longer than `likely`. */
const TIMEOUT_MS = { least: 900, likely: 9_000 } as const;
/** The share of an operation's requests that must make a call for it to be missed. */
const USUAL = { afterTimeout: 0.02, otherwise: 0.5 } as const;

/** A rarer call is missed too once it was `expected` so often in vain. After `removedMs` the program does without it. */
const ABSENT = { expected: 2, removedMs: 3_600_000 } as const;

/** Notes which of its operation's calls a complete request did not make. */
export const noteAbsences = (
  { callees, absences }: Operation,
  steps: ReadonlyMap<string, unknown>,
  timeMs: UnixMs,
): void => {
  for (const step of callees.keys()) {
    const absence = absences.get(step);
    if (steps.has(step)) absences.delete(step);
    else if (absence === undefined)
      absences.set(step, { requests: 1, fromMs: timeMs, toMs: timeMs });
    else {
      absence.requests += 1;
      absence.toMs = timeMs;
    }
  }
};

/** Returns whether a request ends with a long time without spans, and lacks a call that its operation usually makes. */
export const mayHaveOpenCall = (
  entry: TraceSpan,
  calls: readonly ResolvedCall[],
  { callees, form, absences }: Operation,
): boolean => {
  let restMs = entry.durationMs;
  for (const { step } of calls)
    restMs = Math.min(restMs, entry.startMs + entry.durationMs - step.startMs - step.durationMs);
  if (restMs < Math.min(TIMEOUT_MS.least, entry.isAbandoned ? entry.durationMs / 2 : Infinity))
    return false;
  // Some SDKs end the span without any mark when the client hangs up.
  const isCutOff = entry.isAbandoned || entry.isFailed || restMs >= TIMEOUT_MS.likely;
  const least = isCutOff ? USUAL.afterTimeout : USUAL.otherwise;
  const usual = [...callees].flatMap(([step, callee]) => {
    const share = form.shareOf(step);
    const { requests = 0, fromMs = 0, toMs = 0 } = absences.get(step) ?? {};
    const hasCeased = share > USUAL.afterTimeout && requests * share >= ABSENT.expected;
    return (share > least || hasCeased) && toMs - fromMs < ABSENT.removedMs
      ? { id: idOf(callee), share }
      : [];
  });
  // Calls are counted by callee, because a release may rename them.
  return [...Map.groupBy(usual, ({ id }) => id)].some(([id, steps]) => {
    const expected = Math.max(1, steps.filter(({ share }) => share > USUAL.otherwise).length);
    return calls.filter(({ callee }) => idOf(callee) === id).length < expected;
  });
};
