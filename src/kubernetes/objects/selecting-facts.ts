// SPDX-License-Identifier: Apache-2.0
/** Objects that select pods by their labels, reduced to that. */
import type { PodSurroundings } from '../../base/domain/actions/healing.ts';
import type { Selector } from '../../base/domain/cluster/label-selector.ts';
import { MONITORING_PORT, MONITORING_SERVICE } from '../../base/domain/cluster/workloads/worker.ts';
import { at, countAt, listAt, textAt, textsAt } from './raw-json.ts';

type Selecting = PodSurroundings['selecting'][number];
type Requirement = NonNullable<Selector['matchExpressions']>[number];

/** Reads the label selector in a field of `spec`. */
export const selectorAt = (raw: unknown, field: string): Selector => ({
  matchLabels: textsAt(raw, 'spec', field, 'matchLabels'),
  matchExpressions: listAt(raw, 'spec', field, 'matchExpressions') as readonly Requirement[],
});

const isForMonitoring = (service: unknown): boolean =>
  MONITORING_SERVICE.test(textAt(service, 'metadata', 'name')) ||
  listAt(service, 'spec', 'ports').every((port) =>
    MONITORING_PORT.test(`${textAt(port, 'name')} ${textAt(port, 'targetPort')}`),
  );

/** Reads a Service; `null`: it selects nothing. */
export const selectingService = (raw: unknown): Selecting | null => {
  const matchLabels = textsAt(raw, 'spec', 'selector');
  return Object.keys(matchLabels).length === 0
    ? null
    : {
        kind: 'Service',
        name: textAt(raw, 'metadata', 'name'),
        selector: { matchLabels },
        isMet: true,
        ...(isForMonitoring(raw) && { isForMonitoring: true }),
      };
};

/** Reads a NetworkPolicy. */
export const selectingNetworkPolicy = (raw: unknown): Selecting => ({
  kind: 'NetworkPolicy',
  name: textAt(raw, 'metadata', 'name'),
  selector: selectorAt(raw, 'podSelector'),
  isMet: true,
});

/** Reads a PodDisruptionBudget; `null`: it has no selector, and selects nothing. */
export const selectingBudget = (raw: unknown): Selecting | null => {
  if (at(raw, 'spec', 'selector') === undefined) return null;
  const isJudged = !listAt(raw, 'status', 'conditions').some(
    (condition) => textAt(condition, 'reason') === 'SyncFailed',
  );
  const [healthy, demanded] = ['currentHealthy', 'desiredHealthy'].map((name) =>
    countAt(raw, 0, 'status', name),
  ) as [number, number];
  return {
    kind: 'PodDisruptionBudget',
    name: textAt(raw, 'metadata', 'name'),
    selector: selectorAt(raw, 'selector'),
    isMet: isJudged && healthy >= demanded,
    disruptionsAllowed: countAt(raw, 0, 'status', 'disruptionsAllowed'),
    ...(typeof at(raw, 'spec', 'minAvailable') !== 'number' && { isRelative: true }),
  };
};
