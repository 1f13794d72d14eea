// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the advice to raise a memory or CPU limit by hand, in the pod template. The advice passes the same checks as the
 * action `raiseLimit`, and names the obstacle if one of them fails.
 */

import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import { highestLimit, lacksRoom } from './bounds.ts';
import { containerLimit, rolloutWarning } from './edit.ts';
import { heapDoubt, heapFollows, mayNotBeScheduled, misleadsHpa, setByVpa } from './objections.ts';
import { amountText, limitOf, RESOURCES } from './resources.ts';
import { inPod, type LimitFacts, presentLimit, resourceOf, templateFields } from './target.ts';

const KIND_BY_READ = {
  ranges: 'LimitRanges',
  quotas: 'ResourceQuotas',
  hpas: 'HorizontalPodAutoscalers',
  vpas: 'VerticalPodAutoscalers',
} as const;

const unreadObjectsWarning = ({ read, dependencies }: LimitFacts): string | null => {
  const results = { ...read, ...dependencies };
  const kinds = Object.entries(KIND_BY_READ).flatMap(([key, kind]) =>
    results[key] === undefined ? kind : [],
  );
  return kinds.length === 0 ? null : `first check the ${kinds.join(', ')}, which could not be read`;
};

/** Makes the checks assume an edit of the pod template, even if the policy resizes pods in place. */
const asTemplate = (facts: LimitFacts): LimitFacts => ({
  ...facts,
  params: { ...facts.params, method: 'Template' },
});

/** Returns the limit that the container runs with. Unlike `presentLimit`, it may be the limit of the whole pod. */
const limitInForce = (facts: LimitFacts): number =>
  limitOf(
    resourceOf(facts),
    facts.target.containers.find(({ name }) => name === facts.container),
  );

/** Returns the first reason not to make the edit, as a clause. */
const obstacleTo = (facts: LimitFacts, current: string, proposed: string): string | null => {
  // `setByVpa` objects if the VerticalPodAutoscalers could not be read. A user can look them up, so the advice only
  // warns about that, in `unreadObjectsWarning`.
  const vpaObjection = facts.dependencies?.['vpas'] === undefined ? null : setByVpa(facts);
  return (
    vpaObjection ??
    heapFollows(facts, proposed) ??
    misleadsHpa(facts) ??
    lacksRoom(facts, { current, proposed }) ??
    mayNotBeScheduled(facts)
  );
};

interface Proposal {
  readonly proposed: string;
  /** What shows that the limit is reached, as a clause. */
  readonly observed: string;
  /** An obstacle that the caller knows of. It is shown if no check finds another. */
  readonly obstacle?: string | null;
}

/** Builds the edit of the pod template. A limit that suits running pods may not suit a rollout, so it is checked as one. */
export const templateEdit = (given: LimitFacts, proposal: Proposal): ReachedLimit => {
  const { proposed, observed } = proposal;
  const facts = asTemplate(given);
  const resource = resourceOf(facts);
  const workload = facts.read?.['workload'];
  const ownLimit = textAt(inPod(facts)?.spec, 'resources', 'limits', resource);
  const current = ownLimit || amountText(resource, limitInForce(facts));
  const [field = '', ...otherFields] = templateFields(facts);

  const obstacle =
    ownLimit === ''
      ? 'only the pod as a whole has a limit, in `spec.resources`'
      : (obstacleTo(facts, current, proposed) ?? proposal.obstacle);
  const warnings = [heapDoubt(facts, proposed)?.text, unreadObjectsWarning(facts)];
  const rollout = rolloutWarning(workload, facts.peers);
  const edit = {
    type: RESOURCES[resource].type,
    container: facts.container,
    field,
    current,
    proposed,
    observed,
    obstacle,
    warning: warnings.filter(Boolean).join('; '),
    note: otherFields.length > 0 ? `raise the request with it; ${rollout}` : rollout,
  };
  return containerLimit(facts.workload.ref, workload, edit, otherFields);
};

/**
 * Proposes the usual increase, or as much of it as there is room for. If there is no room at all, it still proposes the
 * usual increase, and `templateEdit` names the bound that is in the way.
 */
export const limitAdvice = (given: LimitFacts, observed: string, nowMs: UnixMs): ReachedLimit => {
  const facts = asTemplate(given);
  const resource = resourceOf(facts);
  const { percent } = RESOURCES[resource];
  const from = presentLimit(facts) || limitInForce(facts);
  const highest = highestLimit(facts, percent);
  // `current` only goes into the message of `lacksRoom`, which is not used here.
  const hasRoom = presentLimit(facts) > 0 && !lacksRoom(facts, { current: '', proposed: highest });
  return templateEdit(facts, {
    observed,
    proposed: hasRoom ? highest : amountText(resource, from * (1 + percent / 100)),
    obstacle: startingWithData(facts.peers, nowMs),
  });
};
