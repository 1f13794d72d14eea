// SPDX-License-Identifier: Apache-2.0
/** Whether a workload meets its SLO, and whose fault it is if not. */
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import type { ScalingFacts } from './facts.ts';
import { errorShareOf } from './rules.ts';

/** Returns whether more requests fail than the SLO allows. */
export const isFailing = ({ demand, step }: ScalingFacts): boolean =>
  demand.kind === 'known' && demand.value.errorShare > errorShareOf(step.params);

/** Says which part of the SLO is missed; `null`: none. */
export const sloMissed = (facts: ScalingFacts): Why | null => {
  const { demand, step } = facts;
  if (isFailing(facts))
    return { reason: 'SLOMissed', message: 'more requests fail than `slo.errorRate` allows' };
  return demand.kind === 'known' && demand.value.isSlow
    ? {
        reason: 'SLOMissed',
        message: `too many requests take longer than ${step.params.slo.latency}`,
      }
    : null;
};

/** Adding callers would only increase the load on a dependency that already has a problem. */
export const dependencyProblem = (facts: ScalingFacts): Why | null => {
  if (facts.queue !== undefined && facts.nowMs / 1_000 < facts.queue.heldUntil) {
    const message =
      'its calls to a database or another service have recently been slower than usual';
    return { reason: 'TroubleElsewhere', message };
  }
  const callee = facts.demand.kind === 'known' ? facts.demand.value.troubledCallee : null;
  return callee !== null && sloMissed(facts) !== null
    ? { reason: 'TroubleElsewhere', message: `the workload misses its SLO and calls ${callee}` }
    : null;
};
