// SPDX-License-Identifier: Apache-2.0
/**
 * Relates the HealingActions of a rule to the alerts of its trigger. One trigger can cover many alerts, such as one for
 * each pod. An action is judged only by the alert that started it, and the other alerts do not count for or against it.
 */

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

/** Scrapes, evaluations and the starts of pods shift the time of an alert by about this much. */
const ALERT_JITTER_MS = 90_000;
/** Hardly any alerting rule has a longer `for`. */
const MAX_ALERT_FOR_MS = 2 * 3_600_000;

const writesOf = (record: HealingAction) => traitsOf(actionIdOf(record)).writes;

const appliedAtMs = ({ status }: HealingAction): number =>
  Date.parse(status?.verification?.startedAt ?? '');

/**
 * Returns whether an action was meant to end an alert. An action on a whole workload is meant for every alert of the
 * same name. One that acts on a single pod or runs a Job is meant only for the object that its own alert named.
 */
const isMeantToEnd = (
  record: HealingAction,
  alert: Omit<SeenAlert, 'state' | 'sinceMs'>,
): boolean => {
  const { rule, peersBefore, job } = record.spec;
  // The action has recorded no alert, so none can be ruled out.
  if (rule?.alert === undefined) return true;
  if (rule.alert.name !== alert.name) return false;
  // A query without a result cannot say that it is about another pod.
  if (alert.unevaluated && alert.podUid === undefined) return true;

  // A higher limit helps only the container that got it.
  const raisesLimit = traitsOf(actionIdOf(record)).effect === 'LimitRaised';
  const namesOtherContainer =
    rule.container && (alert.container ?? rule.container) !== rule.container;
  if (raisesLimit && namesOtherContainer) return false;

  const actsOnOneObject = rule.alert.object && (writesOf(record) === 'Pod' || job);
  if (!actsOnOneObject) return true;
  // A replacement inherits the alert of the pod that it replaces. Any pod that did not exist before the action may be
  // it.
  const namesNewPod = alert.object?.kind === 'Pod' && !peersBefore.includes(alert.podUid ?? '');
  return alertKey(rule.alert) === alertKey(alert) || namesNewPod;
};

/**
 * Returns whether an alert that is missing from the list has really ended. A list at its size limit may have been cut.
 */
const isCompleteList = (alerts: readonly SeenAlert[]): boolean =>
  alerts.length > 0 && alerts.length < MAX_LISTED_ALERTS;

const whyNotEnded = (alert: SeenAlert | undefined): string => {
  if (alert?.unevaluated) return UNEVALUATED_TEXTS[alert.unevaluated];
  return alert?.state === 'Pending' ? 'is pending again' : 'has not clearly ended';
};

/**
 * Returns the evidence as the verification of an action sees it: with only the alerts that the action was meant to end.
 * If none of those goes on, the evidence no longer fires, whatever the trigger's other alerts do. It is healthy once
 * they have all ended, and unknown until then.
 */
export const withVerifiedAlerts = (record: HealingAction, evidence: Evidence): Evidence => {
  const { symptom, window, measures } = evidence;
  const { rule, workload } = record.spec;
  if (!symptom?.alerts || !rule?.alert || !isCompleteList(symptom.alerts)) return evidence;
  const alerts = symptom.alerts.filter((each) => isMeantToEnd(record, each));
  const narrowed = { ...evidence, symptom: { ...symptom, alerts } };

  // A query without a result does not show that the alert goes on, unless the action was started by just such a query.
  const startedWithResult = rule.alert.unevaluated === undefined;
  const goesOn = ({ state, unevaluated }: SeenAlert): boolean => {
    if (unevaluated && startedWithResult) return false;
    // A silence must not pass for a cure. While the trigger fires for other alerts, a suppressed one is left undecided.
    return state === 'Firing' || (state === 'Suppressed' && !evidence.firing);
  };
  if (alerts.some(goesOn)) return narrowed;

  const hasEnded = alerts.length === 0 && window.toMs - window.fromMs >= QUIET_MS;
  const { name, object } = rule.alert;
  const about = object ? ` about ${object.kind} ${object.name}` : '';
  const outcome = hasEnded ? 'has ended' : whyNotEnded(alerts[0]);
  return {
    ...narrowed,
    firing: false,
    classification: hasEnded ? 'healthy' : 'unknown',
    summary: `${workload.name}: the alert ${name}${about} ${outcome}`,
    measures: { ...measures, confirmations: 0 },
  };
};

/** Returns whether an action that is being verified cannot end an alert about another pod, and so need not be waited for. */
const cannotEnd = (record: HealingAction, alert: SeenAlert | undefined): boolean => {
  if (phaseOf(record) !== 'Verifying' || alert?.podUid === undefined) return false;
  if (alert.podUid === record.spec.target.uid) return false;
  // An action on one pod cannot help another. Any other action, such as a Job, may also have ended the alerts that
  // fired before it, which only its verification shows. So only a later alert is beyond its reach.
  return writesOf(record) === 'Pod' || alert.sinceMs > appliedAtMs(record);
};

/**
 * Picks the alert to act on, and the actions that decide its next step. Another alert begins with the first step only
 * when the previous alert has ended, so that a remedy that does not help is not repeated for every pod.
 */
export const nextAlert = ({ symptom }: Evidence, actions: readonly HealingAction[]) => {
  const alerts = symptom?.alerts ?? [];
  const firing = alerts.filter(({ state }) => state === 'Firing');
  if (!isCompleteList(alerts)) return { alert: firing[0], actions };
  // An action whose alert has ended is done with, and must not use up a step for the next alert.
  const withAlertLeft = actions.filter((record) =>
    alerts.some((each) => isMeantToEnd(record, each)),
  );
  const last = withAlertLeft.at(-1);
  // Stay with the alert of the last action while it fires.
  const alert = firing.find((each) => last && isMeantToEnd(last, each)) ?? firing[0];
  const isRelevant = (record: HealingAction): boolean =>
    withAlertLeft.includes(record) || (isOpen(record) && !cannotEnd(record, alert));
  return { alert, actions: actions.filter(isRelevant) };
};

/**
 * Finds a step that has not ended an alert, but only reset the timer of its `for`. For example, a restart clears an
 * alert with `for: 15m`, which is back 15 minutes later. Alertmanager does not show the timer. The sign is that the
 * step has succeeded twice, and both times the alert came back after the same delay.
 * @param history the actions of the trigger on the workload, oldest first
 */
export const onlyDelayedBy = (alert: SeenAlert, history: readonly HealingAction[]) => {
  const [first, second] = history.filter(({ status }) => status?.actedAt).slice(-2);
  const alertOfSecond = second?.spec.rule?.alert;
  if (!first || !alertOfSecond || first.spec.step.name !== second.spec.step.name) return undefined;
  if (phaseOf(first) !== 'Succeeded' || phaseOf(second) !== 'Succeeded') return undefined;
  const isSameAlert =
    isMeantToEnd(first, { ...alertOfSecond, podUid: second.spec.target.uid }) &&
    isMeantToEnd(second, alert);
  const firstDelayMs = Date.parse(second.spec.cause.since ?? '') - appliedAtMs(first);
  const secondDelayMs = alert.sinceMs - appliedAtMs(second);
  const isSameDelay =
    secondDelayMs <= MAX_ALERT_FOR_MS && Math.abs(secondDelayMs - firstDelayMs) <= ALERT_JITTER_MS;
  if (!isSameAlert || !isSameDelay) return undefined;
  return { step: second.spec.step.name, afterMs: secondDelayMs };
};
