// SPDX-License-Identifier: Apache-2.0

import type { Refusal } from '../api/container-decision.ts';
import type { MonoMs } from '../domain/clock.ts';
import { isStopgap, type Plan } from '../domain/healing.ts';
import type { Blocker } from './strategy.ts';

interface RefusalEntry extends Refusal {
  readonly policyGeneration: number;
  readonly delayMs: number;
  readonly untilMs: MonoMs;
  /** When the guard's verdict will change; Infinity if that is unknown. */
  readonly endsAtMs: MonoMs;
}

const FIRST_DELAY_MS = 1_000;
const MAX_DELAY_MS = 15_000;

const OF_STOPGAP = '/stopgap';

/** Returns the key for the refusal of an Incident's stopgap, which is stored separately from that of its fix. */
export const stopgapKey = (incident: string): string => `${incident}${OF_STOPGAP}`;

/** Returns the key under which the refusal of a plan is stored. */
export const refusalKey = ({ incident, step }: Plan): string =>
  isStopgap(step.action) ? stopgapKey(incident) : incident;

/**
 * Remembers the last refusal of each Incident, so that a refused plan is retried with backoff and is reported only
 * once. It is kept in memory: losing it only costs one more evaluation of the guards.
 */
export class Refusals {
  readonly #byIncident = new Map<string, RefusalEntry>();

  /** Returns the last refusal; `null` if there is none, or a HealingAction was created since. */
  of(incident: string): Refusal | null {
    const refusal = this.#byIncident.get(incident);
    if (refusal === undefined) return null;
    const { reason, message, leaderToMove, until } = refusal;
    return { reason, message, ...(leaderToMove && { leaderToMove }), ...(until && { until }) };
  }

  /** Returns the last refusal for display, including that of the stopgap if it differs. */
  forDisplay(incident: string): Refusal | null {
    const [fix, stopgap] = [this.of(incident), this.of(stopgapKey(incident))];
    if (stopgap === null || stopgap.message === fix?.message) return fix;
    const message = `no resize: ${stopgap.message}`;
    return fix === null
      ? { ...stopgap, message }
      : { ...fix, message: `${fix.message}; ${message}` };
  }

  /** Returns the last refusal for strategies, with its remaining duration. */
  blocker(incident: string, nowMs: MonoMs): Blocker | null {
    const refusal = this.#byIncident.get(incident);
    if (refusal === undefined) return null;
    return { reason: refusal.reason, leftMs: Math.max(0, refusal.endsAtMs - nowMs) };
  }

  /** True while the Incident's plan is in backoff. Editing the policy ends the backoff. */
  isBackingOff(incident: string, policyGeneration: number, nowMs: MonoMs): boolean {
    const refusal = this.#byIncident.get(incident);
    return refusal?.policyGeneration === policyGeneration && nowMs < refusal.untilMs;
  }

  /**
   * Records a refusal. The backoff doubles while the reason stays the same, but ends when the guard's verdict is due to
   * change.
   * @param wait the API server's Retry-After, which is always honored, and the guard's estimate; each may be `null`
   * @returns true if the reason is new for this Incident
   */
  note(
    incident: string,
    refusal: Refusal & { readonly policyGeneration: number },
    wait: { readonly retryAfterMs: number | null; readonly againInMs: number | null },
    nowMs: MonoMs,
  ): boolean {
    const before = this.#byIncident.get(incident);
    const isNew = before?.reason !== refusal.reason;
    const delayMs = isNew ? FIRST_DELAY_MS : Math.min(MAX_DELAY_MS, before.delayMs * 2);
    const waitMs = Math.min(delayMs, wait.againInMs ?? delayMs);
    const untilMs = nowMs + Math.max(waitMs, wait.retryAfterMs ?? 0);
    const endsAtMs = nowMs + (wait.againInMs ?? Number.POSITIVE_INFINITY);
    this.#byIncident.set(incident, { ...refusal, delayMs, untilMs, endsAtMs });
    return isNew;
  }

  /** Forgets the refusal of an Incident. */
  clear(incident: string): void {
    this.#byIncident.delete(incident);
  }

  /** Forgets every incident that is not among `incidents`. */
  retain(incidents: ReadonlySet<string>): void {
    for (const name of this.#byIncident.keys())
      if (!incidents.has(name.replace(OF_STOPGAP, ''))) this.#byIncident.delete(name);
  }
}
