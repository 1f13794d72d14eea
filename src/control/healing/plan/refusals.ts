// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers why the guards refused a plan, so that the plan is retried with backoff and its refusal is reported only
 * once.
 *
 * The key of a refusal is the name of its Incident or, for a leak, the container run. A suffix keeps the refusals of a
 * stopgap (a resize), a rule and an early check apart from that of the fix.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import { isStopgap, restoresTemplate } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { nextBackoffMs } from '../../../base/domain/runtime/backoff.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { PlannedRevert } from './planned-revert.ts';

interface RefusalEntry extends Refusal {
  readonly policyGeneration: number;
  readonly step?: Plan['step'];
  /** The actions that were on offer at this refusal or an earlier one. */
  readonly offered: readonly string[];
  /** The current step of the backoff, from which the next one is doubled. */
  readonly delayMs: number;
  /** When the first of these refusals in a row came, whatever its reason. */
  readonly sinceMs: MonoMs;
  /** When the backoff ends. */
  readonly untilMs: MonoMs;
}

const BACKOFF = { firstMs: 1_000, maxMs: 15_000 };
/**
 * A rollback that waits for the verdict on its release is retried more often, for the first `forMs`. The verdict is
 * usually due within a minute, and requests may fail until the rollback.
 */
const VERDICT_BACKOFF = { maxMs: 3_000, forMs: 90_000 };

const STOPGAP_SUFFIX = '/stopgap';
const RULE_SUFFIX = '/#rule';
const AHEAD_SUFFIX = '/ahead';

/** Names the container run that evidence of one policy is about. The pods of a leak share an Incident, but not a refusal. */
export const runKey = ({ trigger, subject, measures }: Evidence): string =>
  [trigger.policyUid, subject.pod.uid, subject.container, measures['restartCount']].join('/');

/** Returns the key for the refusal of a stopgap, which is stored separately from that of the fix. */
export const stopgapKey = (key: string): string => `${key}${STOPGAP_SUFFIX}`;

/** Returns the key for the refusal of a rule on a leak, which must neither delay the restart nor page. */
export const ruleKey = (key: string): string => `${key}${RULE_SUFFIX}`;

/** Returns the key for the result of an early check: the refusal that a restart would get if it were due now. */
export const aheadKey = (key: string): string => `${key}${AHEAD_SUFFIX}`;

/** Returns the key under which the refusal of a plan is stored: its container run for a leak, else its Incident. */
export const refusalKey = ({ incident, step, rule, diagnosis: { evidence } }: Plan): string => {
  const isLeak = evidence.symptom === undefined;
  const key = isLeak ? runKey(evidence) : incident;
  if (rule && isLeak) return ruleKey(key);
  return isStopgap(step.action) ? stopgapKey(key) : key;
};

/**
 * The last refusal under each {@link refusalKey}. It is kept in memory: losing it only costs one more evaluation of the
 * guards.
 */
export class Refusals {
  readonly #byKey = new Map<string, RefusalEntry>();
  /**
   * The planned revert of each Incident; `undefined` if no revert will follow. It is kept apart from the refusals,
   * because the refusal of a later step replaces that of the revert.
   */
  readonly reverts = new Map<string, PlannedRevert | undefined>();

  /** Returns the last refusal; `null` if there is none, or a HealingAction was created since. */
  of(key: string): Refusal | null {
    const refusal = this.#byKey.get(key);
    if (refusal === undefined) return null;
    const { reason, message, leaderToMove, remedy, until } = refusal;
    return {
      reason,
      message,
      ...(leaderToMove && { leaderToMove }),
      ...(remedy && { remedy }),
      ...(until && { until }),
    };
  }

  /**
   * Returns the refusal that the restart of a container run has got or, failing that, the one that its early check
   * predicts. `forMs` counts from the earlier of the two.
   */
  expected(key: string, nowMs: MonoMs): (Refusal & { readonly forMs: number }) | null {
    const refusals = [key, aheadKey(key)].flatMap((each) => this.#byKey.get(each) ?? []);
    if (refusals[0] === undefined) return null;
    const forMs = nowMs - Math.min(...refusals.map(({ sinceMs }) => sinceMs));
    return { ...refusals[0], forMs };
  }

  /** Returns the step that was refused last. */
  stepOf(key: string): Plan['step'] | undefined {
    return this.#byKey.get(key)?.step;
  }

  /** Returns the last refusal for display, including that of the stopgap if it differs. */
  forDisplay(key: string): Refusal | null {
    const fix = this.of(key);
    const stopgap = this.of(stopgapKey(key));
    if (stopgap === null || stopgap.message === fix?.message) return fix;
    const message = `no resize: ${stopgap.message}`;
    return fix === null
      ? { ...stopgap, message }
      : { ...fix, message: `${fix.message}; ${message}` };
  }

  /** True while the plan is in backoff. Editing the policy ends the backoff. */
  isBackingOff(key: string, policyGeneration: number, nowMs: MonoMs): boolean {
    const refusal = this.#byKey.get(key);
    return refusal?.policyGeneration === policyGeneration && nowMs < refusal.untilMs;
  }

  /** Remembers the remedies that were on offer at a refusal, for `isNewOffer`. Does nothing if there was no refusal. */
  noteOffer(key: string, plans: readonly Plan[]): void {
    const refusal = this.#byKey.get(key);
    if (refusal === undefined) return;
    const offered = new Set([...refusal.offered, ...plans.map(({ step }) => step.action)]);
    this.#byKey.set(key, { ...refusal, offered: [...offered] });
  }

  /**
   * Returns whether the plans include a remedy that was not on offer at the refusals so far. Such a remedy need not
   * wait out their backoff. Returns false if nothing was refused.
   */
  isNewOffer(key: string, plans: readonly Plan[]): boolean {
    const { offered } = this.#byKey.get(key) ?? {};
    return plans.some(({ step }) => offered?.includes(step.action) === false);
  }

  /**
   * Records a refusal. The backoff doubles while the reason stays the same, but ends when the guard expects its refusal
   * to end.
   * @param wait the API server's Retry-After, which is always honored, and the guard's estimate; each may be `null`
   * @returns true if the reason is new for this key
   */
  note(
    key: string,
    refusal: Refusal & Pick<RefusalEntry, 'policyGeneration' | 'step'>,
    wait: { readonly retryAfterMs: number | null; readonly againInMs: number | null },
    nowMs: MonoMs,
  ): boolean {
    const before = this.#byKey.get(key);
    const isNew = before?.reason !== refusal.reason;
    const delayMs = nextBackoffMs(BACKOFF, isNew ? 0 : before.delayMs);
    const sinceMs = before?.sinceMs ?? nowMs;
    const awaitsVerdict =
      refusal.reason === 'NotCorroborated' &&
      refusal.step !== undefined &&
      restoresTemplate(refusal.step.action) &&
      nowMs - sinceMs < VERDICT_BACKOFF.forMs;
    const maxWaitMs = awaitsVerdict ? VERDICT_BACKOFF.maxMs : delayMs;
    const waitMs = Math.min(delayMs, maxWaitMs, wait.againInMs ?? delayMs);
    const untilMs = nowMs + Math.max(waitMs, wait.retryAfterMs ?? 0);
    this.#byKey.set(key, {
      ...refusal,
      offered: before?.offered ?? [],
      delayMs,
      sinceMs,
      untilMs,
    });
    return isNew;
  }

  /** Forgets a refusal. */
  clear(key: string): void {
    this.#byKey.delete(key);
  }

  /** Forgets every refusal and planned revert whose key, without its suffix, is not among `keys`. */
  retain(keys: ReadonlySet<string>): void {
    for (const key of this.#byKey.keys()) {
      const baseKey = key
        .replace(STOPGAP_SUFFIX, '')
        .replace(AHEAD_SUFFIX, '')
        .replace(RULE_SUFFIX, '');
      if (!keys.has(baseKey)) this.#byKey.delete(key);
    }
    for (const name of this.reverts.keys()) if (!keys.has(name)) this.reverts.delete(name);
  }
}
