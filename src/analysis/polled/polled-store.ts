// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../base/domain/clock.ts';
import type { Alert, AlertReading } from '../../base/domain/polled.ts';
import { Histories } from './histories.ts';
import { IngressFailures } from './ingress-failures.ts';

/** How long a call is remembered. */
const CALLED_MS = 180_000;
/** Alerts become unknown after this many intervals without a successful poll, but not before `leastMs`. */
const STALE = { intervals: 3, leastMs: 30_000 } as const;

/** An alert with its labels resolved to objects. */
export interface PlacedAlert extends Alert {
  /** False if the alert names only its namespace. */
  readonly namesObject: boolean;
  /** `null` if the alert names no existing workload. */
  readonly workloadUid: string | null;
  readonly podUid: string | null;
  /** Why it may also be about another workload, as the end of a sentence about the alert. */
  readonly doubt?: string;
}

/** The alerts of one namespace. */
export interface KnownAlerts extends Omit<AlertReading, 'byNamespace'> {
  readonly alerts: readonly PlacedAlert[];
  readonly readMs: UnixMs;
  /** Since when the alerts have been polled without a gap. */
  readonly sinceMs: UnixMs;
}

const isFresh = ({ readMs, intervalMs }: KnownAlerts, nowMs: UnixMs): boolean =>
  Math.abs(nowMs - readMs) <= Math.max(STALE.leastMs, STALE.intervals * intervalMs);

/** Histories, calls and alerts from Prometheus and Alertmanager. The writers enforce the size limits. */
export class PolledStore {
  readonly histories = new Histories();
  readonly ingressFailures = new IngressFailures();
  readonly #calledMs = new Map<string, UnixMs>();
  #alerts: ReadonlyMap<string, KnownAlerts> = new Map();

  /** Replaces all alerts. */
  noteAlerts(
    { byNamespace, ...reading }: AlertReading,
    place: (alert: Alert, namespace: string) => PlacedAlert,
    nowMs: UnixMs,
  ): void {
    const known = (namespace: string, alerts: readonly Alert[]): KnownAlerts => {
      const before = this.alertsIn(namespace, nowMs);
      const sinceMs = before === null || before.mayLackAlerts ? nowMs : before.sinceMs;
      const placed = alerts.map((each) => place(each, namespace));
      return { ...reading, alerts: placed, readMs: nowMs, sinceMs };
    };
    this.#alerts = new Map([...byNamespace].map(([name, alerts]) => [name, known(name, alerts)]));
  }

  /** `caller` and `callee` are workload uids. */
  noteCall(caller: string, callee: string, nowMs: UnixMs): void {
    if (caller !== callee) this.#calledMs.set(`${caller} ${callee}`, nowMs);
  }

  hasCalled(caller: string, callee: string, nowMs: UnixMs): boolean {
    return nowMs - (this.#calledMs.get(`${caller} ${callee}`) ?? 0) <= CALLED_MS;
  }

  expire(nowMs: UnixMs): void {
    for (const [key, atMs] of this.#calledMs)
      if (Math.abs(nowMs - atMs) > CALLED_MS) this.#calledMs.delete(key);
  }

  /** `null` if the namespace has no recent poll. */
  alertsIn(namespace: string, nowMs: UnixMs): KnownAlerts | null {
    const known = this.#alerts.get(namespace);
    return known !== undefined && isFresh(known, nowMs) ? known : null;
  }
}
