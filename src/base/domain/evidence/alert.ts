// SPDX-License-Identifier: Apache-2.0
/** What an `alert` trigger reports about each alert, so that a rule can track the alert that started the rule. */
import type { UnixMs } from '../runtime/clock.ts';

export const ALERT = 'Alert';
/**
 * How long an alert must be gone before it counts as ended. A restarted Alertmanager has no alerts until Prometheus
 * sends them again, which happens every minute.
 */
export const QUIET_MS = 90_000;
/** The most alerts that evidence lists. A list of this length may have been cut off. */
export const MAX_LISTED_ALERTS = 64;

/** Why an alert is active although its condition is not known to be true. `Other`: Grafana gives another reason. */
export const UNEVALUATED = ['NoData', 'Error', 'Other'] as const;
export type Unevaluated = (typeof UNEVALUATED)[number];

/** Each text completes the sentence "the alert NAME ...". */
export const UNEVALUATED_TEXTS: Readonly<Record<Unevaluated, string>> = {
  NoData: 'is not known to be true, because its query returns no data',
  Error: 'is not known to be true, because its query fails',
  Other: 'is not known to be true, because Grafana has not evaluated its query',
};

export interface AlertObject {
  readonly kind: string;
  readonly name: string;
}

/** Identifies an alert. Its other labels are left out, because they change with every restart of an exporter. */
export interface AlertIdentity {
  readonly name: string;
  /** Missing if the alert is about the whole workload. */
  readonly object?: AlertObject | undefined;
}

export const alertKey = ({ name, object }: AlertIdentity): string =>
  JSON.stringify([name, object?.kind, object?.name]);

export interface SeenAlert extends AlertIdentity {
  /**
   * - `Ending`: the alert has been gone for less than {@link QUIET_MS}.
   * - `Unknown`: the alert's query has no result, and the alert that reports this does not count for the workload.
   */
  readonly state: 'Firing' | 'Suppressed' | 'Pending' | 'Ending' | 'Unknown';
  /** If set, `name` is the name of the alerting rule, even if Grafana has renamed the alert. */
  readonly unevaluated?: Unevaluated | undefined;
  readonly sinceMs: UnixMs;
  /** The workload's pod that the alert names, or a pod that mounts the volume claim that the alert names. */
  readonly podUid?: string | undefined;
  /** The container of that pod that the alert is about. */
  readonly container?: string | undefined;
  /** Why the alert may not be about this workload. Completes the sentence "the alert NAME ...". */
  readonly doubt?: string | undefined;
}

/** An alert that a trigger lists by name, but that is ignored for a workload. */
export interface IgnoredAlert {
  readonly name: string;
  /** Completes the sentence "the alert NAME ...". */
  readonly why: string;
}

/** Explains why a rule needs approval if its alert is not known to be true. Returns `undefined` for any other alert. */
export const unknownAlertText = ({
  name,
  unevaluated,
}: Partial<Pick<SeenAlert, 'name' | 'unevaluated'>> = {}): string | undefined =>
  unevaluated &&
  `the alert ${name} ${UNEVALUATED_TEXTS[unevaluated]}, so the workload may be healthy: check the data source in Grafana`;

/** The alert that started a rule. */
export interface RuleAlert extends AlertIdentity, Pick<SeenAlert, 'doubt' | 'unevaluated'> {
  /** Set if the alert has come back twice after the same step: how long that took. */
  readonly returnsAfter?: string | undefined;
}
