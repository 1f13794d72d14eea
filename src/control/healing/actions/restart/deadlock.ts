// SPDX-License-Identifier: Apache-2.0
/** What a restart does differently for a deadlock: when it needs approval, and which pods it evicts together. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import { isLasting } from '../../../../base/domain/evidence/deadlock.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { prometheusDoubt } from '../../../safety/signal-trust.ts';
import type { ActionFacts } from '../../execute/action.ts';

/**
 * True if the affected container fails its own probe. A pod that is starting, on a lost node, or unready because of a
 * readiness gate or a sidecar does not confirm a deadlock.
 */
const failsProbe = ({ rawTarget, container }: ActionFacts): boolean => {
  const isContainerReady = listAt(rawTarget, 'status', 'containerStatuses').some(
    (status) => textAt(status, 'name') === container && at(status, 'ready') === true,
  );
  return observedPod(rawTarget)?.trouble?.state === 'NotReady' && !isContainerReady;
};

/**
 * Says why the restart of a deadlocked pod needs approval in every mode; `null` if it does not, or if there is no
 * lasting deadlock. A call cycle always needs approval. Any other deadlock needs a second source: a failing probe, or
 * telemetry from both the workload and another one.
 */
export const unconfirmedDeadlock = (facts: ActionFacts): string | null => {
  const { evidence, target, workload } = facts;
  const deadlock = evidence?.deadlock;
  if (!isLasting(deadlock)) return null;
  if (deadlock.kind === 'Cycle') {
    const pods = deadlock.blockers.map(({ pod }) => pod.name).join(', ');
    return `a call cycle is only suspected, and ending it evicts these pods at once: ${pods}`;
  }
  if (failsProbe(facts)) return null;
  const unconfirmed = `no probe of pod ${target.name} fails`;
  const doubt = prometheusDoubt(facts);
  if (doubt) return `${unconfirmed}; ${doubt.text}`;
  const witnesses = new Set(deadlock.witnesses);
  return witnesses.has(workload.ref.uid) && witnesses.size > 1
    ? null
    : `${unconfirmed}, and the deadlock does not show in the telemetry of both ${workload.ref.name} and another workload`;
};

/** Returns the pods of the workload that the restart evicts. */
export const evictedPods = ({ evidence, target, peers }: ActionFacts): readonly PodFacts[] => {
  const blockers = evidence?.deadlock?.kind === 'Cycle' ? evidence.deadlock.blockers : [];
  const others = peers.filter(
    ({ uid }) => uid !== target.uid && blockers.some(({ pod }) => pod.uid === uid),
  );
  return [target, ...others];
};

/**
 * Names a PodDisruptionBudget that does not allow evicting the target and the pods that go with it right now; `null` if
 * there is none, or if the budgets could not be read. Only Ready pods use up a budget.
 */
export const exceededBudget = ({
  surroundings,
  target,
  together = [],
}: ActionFacts): string | null => {
  if (surroundings.kind === 'unknown') return null;
  for (const { name, selector, disruptionsAllowed = Infinity } of surroundings.value.selecting) {
    const needed = [target, ...together].filter(
      ({ ready, labels }) => ready && selectorMatches(selector, labels),
    ).length;
    if (needed > disruptionsAllowed)
      return `PodDisruptionBudget ${name} allows ${disruptionsAllowed} evictions, and this restart needs ${needed}`;
  }
  return null;
};
