// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Alert, AlertReading } from '../../base/domain/polled.ts';
import { Histories } from './histories.ts';

/** A call is known for this long. */
const CALLED_MS = 180_000;
/** After so many intervals without a reading, alerts are unknown; but not sooner than this. */
const STALE = { intervals: 3, leastMs: 30_000 } as const;

/** An alert with the objects that it names. */
export interface PlacedAlert extends Alert {
  /** False: it names nothing but its namespace. */
  readonly namesObject: boolean;
  /** `null`: it names none that the API server has. */
  readonly workloadUid: string | null;
  readonly podUid: string | null;
}

/** The alerts of one namespace. */
export interface KnownAlerts extends Omit<AlertReading, 'byNamespace'> {
  readonly alerts: readonly PlacedAlert[];
  readonly readMs: UnixMs;
  /** Since when they have been read without a gap. */
  readonly sinceMs: UnixMs;
}

const isFresh = ({ readMs, intervalMs }: KnownAlerts, nowMs: UnixMs): boolean =>
  Math.abs(nowMs - readMs) <= Math.max(STALE.leastMs, STALE.intervals * intervalMs);

/** What is known from Prometheus and Alertmanager besides series. Whoever writes to it bounds what it writes. */
export class PolledBook {
  readonly histories = new Histories();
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

  /** Notes that one workload called another; both by uid. */
  noteCall(caller: string, callee: string, nowMs: UnixMs): void {
    if (caller !== callee) this.#calledMs.set(`${caller} ${callee}`, nowMs);
  }

  /** Returns whether it did so lately. */
  hasCalled(caller: string, callee: string, nowMs: UnixMs): boolean {
    return nowMs - (this.#calledMs.get(`${caller} ${callee}`) ?? 0) <= CALLED_MS;
  }

  /** Forgets what is old. */
  expire(nowMs: UnixMs): void {
    for (const [key, atMs] of this.#calledMs)
      if (Math.abs(nowMs - atMs) > CALLED_MS) this.#calledMs.delete(key);
  }

  /** `null`: they are not known. */
  alertsIn(namespace: string, nowMs: UnixMs): KnownAlerts | null {
    const known = this.#alerts.get(namespace);
    return known !== undefined && isFresh(known, nowMs) ? known : null;
  }
}
