// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Alert, AlertReading } from '../../base/domain/telemetry/polled.ts';
import type { PlacedAlert } from './placement.ts';

/** Alerts become unknown after this many intervals without a successful poll, but not before `leastMs`. */
const STALE = { intervals: 3, leastMs: 30_000 } as const;

interface Poll extends Omit<AlertReading, 'byNamespace'> {
  /** The names of the alerts that belong to no namespace. */
  readonly unplaced: ReadonlySet<string>;
  /** Those of them whose query has no result, by the name of their alerting rule. */
  readonly unevaluated: ReadonlyMap<string, Alert>;
}

/** The alerts of one namespace. */
export interface KnownAlerts extends Poll {
  readonly alerts: readonly PlacedAlert[];
  readonly readMs: UnixMs;
  /** Since when the alerts have been polled without a gap. */
  readonly sinceMs: UnixMs;
}

const isFresh = ({ readMs, intervalMs }: KnownAlerts, nowMs: UnixMs): boolean =>
  Math.abs(nowMs - readMs) <= Math.max(STALE.leastMs, STALE.intervals * intervalMs);

/** The last poll of Alertmanager. Its reader enforces the size limits. */
export class AlertStore {
  #alerts: ReadonlyMap<string, KnownAlerts> = new Map();

  replace(
    all: readonly (readonly [string, readonly PlacedAlert[]])[],
    poll: Poll,
    nowMs: UnixMs,
  ): void {
    this.#alerts = new Map(
      all.map(([namespace, alerts]) => {
        const before = this.in(namespace, nowMs);
        const sinceMs = before === null || before.mayLackAlerts ? nowMs : before.sinceMs;
        return [namespace, { ...poll, alerts, readMs: nowMs, sinceMs }];
      }),
    );
  }

  /** `null` if the namespace has no recent poll. */
  in(namespace: string, nowMs: UnixMs): KnownAlerts | null {
    const known = this.#alerts.get(namespace);
    return known !== undefined && isFresh(known, nowMs) ? known : null;
  }
}
