// SPDX-License-Identifier: Apache-2.0
import type { ConditionResult } from '../../api/conditions.ts';
import type { ContainerDecision } from '../../api/container-decision.ts';

/** Present while an alert that a trigger lists by name is active, and is suppressed or counts for no target. */
export const ignoredAlertConditions = (
  decisions: readonly ContainerDecision[],
): readonly ConditionResult[] => {
  const counted = new Set(
    decisions
      .flatMap(({ evidence }) => evidence.symptom?.alerts ?? [])
      .flatMap(({ name, state }) => (state === 'Suppressed' || state === 'Unknown' ? [] : name)),
  );
  const messages = decisions.flatMap(({ evidence: { symptom, trigger } }) =>
    (symptom?.ignoredAlerts ?? [])
      .filter(({ name }) => !counted.has(name))
      .map(({ name, why }) => `trigger ${trigger.trigger}: the alert ${name} ${why}`),
  );
  const message = [...new Set(messages)].sort().join('; ');
  return message === ''
    ? []
    : [{ type: 'AlertsIgnored', holds: true, reason: 'NoTargetMatched', message }];
};
