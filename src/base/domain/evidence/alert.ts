// SPDX-License-Identifier: Apache-2.0
/** What an `alert` trigger reports about each alert, so that a rule can follow the one that started it. */
import type { UnixMs } from '../runtime/clock.ts';

export const ALERT = 'Alert';
/** A restarted Alertmanager has no alerts until Prometheus sends them again, which it does every minute. */
export const QUIET_MS = 90_000;
/** A list of this length may be incomplete. */
export const MAX_LISTED_ALERTS = 64;

/** Why an alert is active although its condition is not known to be true. `Other`: Grafana gives another reason. */
export const UNEVALUATED = ['NoData', 'Error', 'Other'] as const;
export type Unevaluated = (typeof UNEVALUATED)[number];

/** Each is the end of a sentence about the alert. */
export const UNEVALUATED_TEXTS: Readonly<Record<Unevaluated, string>> = {
  NoData: 'is not known to be true, because its query returns no data',
  Error: 'is not known to be true, because its query fails',
  Other: 'is not known to be true, because Grafana has not evaluated its query',
};

export interface AlertObject {
  readonly kind: string;
  readonly name: string;
}

/** Other labels are left out, because they change with every restart of an exporter. */
export interface AlertIdentity {
  readonly name: string;
  /** Missing: it is about the whole workload. */
  readonly object?: AlertObject | undefined;
}

export const alertKey = ({ name, object }: AlertIdentity): string =>
  JSON.stringify([name, object?.kind, object?.name]);

export interface SeenAlert extends AlertIdentity {
  /**
   * `Ending`: it has been gone for less than {@link QUIET_MS}.
   * `Unknown`: its query has no result, and the alert that reports this does not count for the workload.
   */
  readonly state: 'Firing' | 'Suppressed' | 'Pending' | 'Ending' | 'Unknown';
  /** If set, `name` is that of the alerting rule, also where Grafana has renamed the alert. */
  readonly unevaluated?: Unevaluated | undefined;
  readonly sinceMs: UnixMs;
  /** The pod of the workload that it names, or one that mounts its claim. */
  readonly podUid?: string | undefined;
  /** The container of that pod that it is about. */
  readonly container?: string | undefined;
  /** Why it may not be about this workload, as the end of a sentence about the alert. */
  readonly doubt?: string | undefined;
}

/** An alert that a trigger lists by name, and that starts nothing for a workload. */
export interface IgnoredAlert {
  readonly name: string;
  /** The end of a sentence about the alert. */
  readonly why: string;
}

/** A rule acts without approval only on an alert that is true. */
export const unknownAlertText = ({
  name,
  unevaluated,
}: Partial<Pick<SeenAlert, 'name' | 'unevaluated'>> = {}): string | undefined =>
  unevaluated &&
  `the alert ${name} ${UNEVALUATED_TEXTS[unevaluated]}, so the workload may be healthy: check the data source in Grafana`;

/** The alert that started a rule. */
export interface RuleAlert extends AlertIdentity, Pick<SeenAlert, 'doubt' | 'unevaluated'> {
  /** It has twice come back this long after the same step. */
  readonly returnsAfter?: string | undefined;
}
