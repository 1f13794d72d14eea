// SPDX-License-Identifier: Apache-2.0
/** Relates the HealingActions of a rule to the alerts of its trigger. Each action follows the one that started it. Pure. */
import type { HealingAction } from '../../../api/healing-action.ts';
import { traitsOf } from '../../../base/domain/actions/action-traits.ts';
import {
  alertKey,
  MAX_LISTED_ALERTS,
  QUIET_MS,
  type SeenAlert,
  UNEVALUATED_TEXTS,
} from '../../../base/domain/evidence/alert.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { actionIdOf, isOpen, phaseOf } from '../../../kubernetes/objects/healing-action.ts';

/** Scrapes, evaluations and the starts of pods shift an alert by about `slackMs`. Hardly any `for` exceeds `mostMs`. */
const RETURN = { slackMs: 90_000, mostMs: 2 * 3_600_000 } as const;

const writesOf = (record: HealingAction) => traitsOf(actionIdOf(record)).writes;

const appliedAtMs = ({ status }: HealingAction): number =>
  Date.parse(status?.verification?.startedAt ?? '');

/** Returns whether an action was meant to end an alert. A replacement inherits the alert of its pod. */
const isFor = (record: HealingAction, alert: Omit<SeenAlert, 'state' | 'sinceMs'>): boolean => {
  const { rule, peersBefore } = record.spec;
  if (rule?.alert === undefined) return true;
  if (rule.alert.name !== alert.name) return false;
  // A query without a result says nothing about any pod.
  if (alert.unevaluated && alert.podUid === undefined) return true;
  const isForContainer = traitsOf(actionIdOf(record)).effect === 'LimitRaised';
  if (isForContainer && rule.container && (alert.container ?? rule.container) !== rule.container)
    return false;
  if (!rule.alert.object || !(writesOf(record) === 'Pod' || record.spec.job)) return true;
  return (
    alertKey(rule.alert) === alertKey(alert) ||
    (alert.object?.kind === 'Pod' && !peersBefore.includes(alert.podUid ?? ''))
  );
};

const isComplete = (alerts: readonly SeenAlert[]): boolean =>
  alerts.length > 0 && alerts.length < MAX_LISTED_ALERTS;

const whyNotEnded = (alert: SeenAlert | undefined): string => {
  if (alert?.unevaluated) return UNEVALUATED_TEXTS[alert.unevaluated];
  return alert?.state === 'Pending' ? 'is pending again' : 'has not clearly ended';
};

/** Returns the evidence as it would be without the alerts that an action is not for. */
export const asFollowedBy = (record: HealingAction, evidence: Evidence): Evidence => {
  const [{ symptom, window, measures }, { rule, workload }] = [evidence, record.spec];
  if (!symptom?.alerts || !rule?.alert || !isComplete(symptom.alerts)) return evidence;
  const alerts = symptom.alerts.filter((each) => isFor(record, each));
  const own = { ...evidence, symptom: { ...symptom, alerts } };
  // A query without a result confirms no true alert. But an action may have been approved for just that.
  const wasTrue = rule.alert.unevaluated === undefined;
  const goesOn = ({ state, unevaluated }: SeenAlert): boolean =>
    !(unevaluated && wasTrue) &&
    (state === 'Firing' || (state === 'Suppressed' && !evidence.firing));
  if (alerts.some(goesOn)) return own;
  const hasEnded = alerts.length === 0 && window.toMs - window.fromMs >= QUIET_MS;
  const { name, object } = rule.alert;
  return {
    ...own,
    firing: false,
    classification: hasEnded ? 'healthy' : 'unknown',
    summary: `${workload.name}: the alert ${name}${object ? ` about ${object.kind} ${object.name}` : ''} ${hasEnded ? 'has ended' : whyNotEnded(alerts[0])}`,
    measures: { ...measures, confirmations: 0 },
  };
};

/**
 * Picks the alert to act on, and the actions that decide its next step. Another alert begins with the first step only
 * when the previous one has ended, so that a remedy that does not help is not repeated for every pod.
 */
export const nextAlert = ({ symptom }: Evidence, actions: readonly HealingAction[]) => {
  const alerts = symptom?.alerts ?? [];
  const firing = alerts.filter(({ state }) => state === 'Firing');
  if (!isComplete(alerts)) return { alert: firing[0], actions };
  const lasting = actions.filter((record) => alerts.some((each) => isFor(record, each)));
  const last = lasting.at(-1);
  const alert = firing.find((each) => last && isFor(last, each)) ?? firing[0];
  // A Job may also have ended what fired before it, which only its verification shows.
  const isBeyond = (record: HealingAction): boolean =>
    phaseOf(record) === 'Verifying' &&
    alert?.podUid !== undefined &&
    alert.podUid !== record.spec.target.uid &&
    (writesOf(record) === 'Pod' || alert.sinceMs > appliedAtMs(record));
  return {
    alert,
    actions: actions.filter((each) => lasting.includes(each) || (isOpen(each) && !isBeyond(each))),
  };
};

/**
 * Finds a step that has only restarted the `for` of an alert. Alertmanager does not show that, but the alert then
 * comes back after the same time.
 * @param history the actions of the trigger on the workload, oldest first
 */
export const onlyDelayedBy = (alert: SeenAlert, history: readonly HealingAction[]) => {
  const [first, second] = history.filter(({ status }) => status?.actedAt).slice(-2);
  const between = second?.spec.rule?.alert;
  if (!first || !between || first.spec.step.name !== second.spec.step.name) return undefined;
  const afterMs = alert.sinceMs - appliedAtMs(second);
  const beforeMs = Date.parse(second.spec.cause.since ?? '') - appliedAtMs(first);
  const isSame =
    [first, second].every((each) => phaseOf(each) === 'Succeeded') &&
    isFor(first, { ...between, podUid: second.spec.target.uid }) &&
    isFor(second, alert) &&
    afterMs <= RETURN.mostMs &&
    Math.abs(afterMs - beforeMs) <= RETURN.slackMs;
  return isSame ? { step: second.spec.step.name, afterMs } : undefined;
};
