// SPDX-License-Identifier: Apache-2.0
/**
 * Puts a surge on top of the forecast's decision. Meanwhile the forecast decides as if only the pods ran that the demand
 * needs: the others are charged to a balance of their own, and go with the queue instead of staying for its window.
 */
import { withChange } from './pace.ts';
import { UTILIZATION } from './reactive.ts';
import {
  allowed,
  decideScale,
  type ScaleDecision,
  type ScaleFacts,
  type ScaleRules,
  type ScaleState,
} from './scale.ts';
import { canSurge, dueSurge, type QueueState } from './surge.ts';

const AT_ONCE = {
  stabilizationWindowSeconds: 0,
  selectPolicy: 'Max',
  policies: [{ type: 'Pods', value: 10_000, periodSeconds: 1 }],
} as const;

/** What holds where a user sets no `behavior`. */
export const USUAL_SURGE = { scaleUp: AT_ONCE, scaleDown: AT_ONCE, windowSeconds: 180 } as const;

/** Pods that a guard has kept for this long after their surge are left to the forecast. */
const RETURN_SECONDS = 600;

/** Keeping pods for the next burst is worth less where a surge can answer it. */
const withWindow = (rules: ScaleRules, stabilizationWindowSeconds: number): ScaleRules => ({
  ...rules,
  scaleDown: { ...rules.scaleDown, stabilizationWindowSeconds },
});

const withoutSurge = (facts: ScaleFacts, before: number, queue: QueueState): ScaleFacts => {
  const { demand, capacity, current, running } = facts;
  if (demand === null || capacity === null) return facts;
  // The forecast's last step may be from before the new pods served, when a pool of workers showed only its capacity.
  const served = queue.surge === null && queue.proven !== 'server' ? queue.servedPerSecond : 0;
  const busy = (Math.max(demand.present, served) * capacity.serviceSeconds) / capacity.concurrency;
  const kept = Math.min(current, Math.max(before, Math.ceil(busy / UTILIZATION)));
  return {
    ...facts,
    current: kept,
    surging: current - kept,
    running: running > current ? running : kept,
  };
};

/** What the forecast adds during a surge that is only an estimate stays, as it would without one. */
const keptAfter = (
  { surge, recent }: QueueState,
  { replicas }: ScaleDecision,
  { current }: ScaleFacts,
): number | null => ((surge ?? recent)?.isAssumed && replicas > current ? replicas : null);

const reasonOf = (isDue: boolean, isOver: boolean): ScaleDecision['by'] => {
  if (isDue) return 'queue';
  return isOver ? 'queue gone' : 'window not over';
};

/** Like `decideScale`, which it is without `rules.surge`. */
export const decideWithSurge = (
  state: ScaleState,
  facts: ScaleFacts,
  plain: ScaleRules,
  queue: QueueState,
): ScaleDecision => {
  if (plain.surge === undefined) return decideScale(state, facts, plain);
  const [{ now, current }, surge] = [facts, dueSurge(queue)];
  const { scaleUp, scaleDown, windowSeconds } = plain.surge;
  const rules = canSurge(queue) ? withWindow(plain, windowSeconds) : plain;
  const surged = surge ? { from: current, since: now, ...state.surged, last: now } : state.surged;
  const overSeconds = now - (surged?.last ?? now) - scaleDown.stabilizationWindowSeconds;
  if (surged === undefined || overSeconds > RETURN_SECONDS) return decideScale(state, facts, rules);
  const below = withoutSurge(facts, surged.from, queue);
  const forecast = decideScale(state, below, rules);
  const isDue = surge !== null && now - surged.since >= scaleUp.stabilizationWindowSeconds;
  const isOver = surge === null && overSeconds >= 0;
  const wish = Math.max(
    forecast.replicas,
    isDue ? surge.pods : 0,
    isOver ? below.current : current,
  );
  const [replicas, limit] = allowed(wish, facts, { ...rules, scaleUp, scaleDown }, state.changes);
  const changes = withChange(state.changes, { at: now, by: replicas - current });
  const next = { ...forecast, replicas, state: { ...forecast.state, changes } };
  if (isOver && wish >= current) return next;
  const reason = reasonOf(isDue, isOver);
  const by = replicas === current ? (limit ?? reason) : reason;
  const from = keptAfter(queue, forecast, below) ?? surged.from;
  return { ...next, state: { ...next.state, surged: { ...surged, from } }, by };
};
