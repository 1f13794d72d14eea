// SPDX-License-Identifier: Apache-2.0
/** The edit that raises a memory or CPU limit by hand. It passes the checks of `raiseLimit` on a template. Pure. */
import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import { highestLimit, lacksRoom } from './bounds.ts';
import { containerLimit, rolloutWarning } from './edit.ts';
import { heapDoubt, heapFollows, mayNotBeScheduled, misleadsHpa, setByVpa } from './objections.ts';
import { amountText, limitOf, RESOURCES } from './resources.ts';
import { inPod, type LimitFacts, presentLimit, resourceOf, templateFields } from './target.ts';

const LISTS = {
  ranges: 'LimitRanges',
  quotas: 'ResourceQuotas',
  hpas: 'HorizontalPodAutoscalers',
  vpas: 'VerticalPodAutoscalers',
} as const;

const unchecked = ({ read, dependencies }: LimitFacts): string | null => {
  const all = { ...read, ...dependencies };
  const kinds = Object.entries(LISTS).flatMap(([key, kind]) =>
    all[key] === undefined ? kind : [],
  );
  return kinds.length === 0 ? null : `first check the ${kinds.join(', ')}, which could not be read`;
};

const asTemplate = (facts: LimitFacts): LimitFacts => ({
  ...facts,
  params: { ...facts.params, method: 'Template' },
});

const limitInForce = (facts: LimitFacts): number =>
  limitOf(
    resourceOf(facts),
    facts.target.containers.find(({ name }) => name === facts.container),
  );

/** A limit that suits running pods may not suit a rollout, so the edit is checked as one in any case. */
export const templateEdit = (
  given: LimitFacts,
  {
    proposed,
    observed,
    obstacle: known,
  }: { readonly proposed: string; readonly observed: string; readonly obstacle?: string | null },
): ReachedLimit => {
  const [facts, resource] = [asTemplate(given), resourceOf(given)];
  const own = textAt(inPod(facts)?.spec, 'resources', 'limits', resource);
  const current = own || amountText(resource, limitInForce(facts));
  const [field = '', ...others] = templateFields(facts);
  const obstacle =
    (own === '' && 'only the pod as a whole has a limit, in `spec.resources`') ||
    (facts.dependencies?.['vpas'] !== undefined && setByVpa(facts)) ||
    heapFollows(facts, proposed) ||
    misleadsHpa(facts) ||
    lacksRoom(facts, { current, proposed }) ||
    mayNotBeScheduled(facts) ||
    known;
  const warnings = [heapDoubt(facts, proposed)?.text, unchecked(facts)];
  const edit = {
    type: RESOURCES[resource].type,
    container: facts.container,
    field,
    current,
    proposed,
    observed,
    obstacle,
    warning: warnings.filter(Boolean).join('; '),
    note: [
      others.length > 0 && 'raise the request with it',
      rolloutWarning(facts.read?.['workload'], facts.peers),
    ]
      .filter(Boolean)
      .join('; '),
  };
  return containerLimit(facts.workload.ref, facts.read?.['workload'], edit, others);
};

/** Proposes the usual increase, or as much of it as there is room for. */
export const limitAdvice = (given: LimitFacts, observed: string, nowMs: UnixMs): ReachedLimit => {
  const [facts, resource] = [asTemplate(given), resourceOf(given)];
  const { percent } = RESOURCES[resource];
  const from = presentLimit(facts) || limitInForce(facts);
  const highest = highestLimit(facts, percent);
  const hasRoom = presentLimit(facts) > 0 && !lacksRoom(facts, { current: '', proposed: highest });
  return templateEdit(facts, {
    observed,
    proposed: hasRoom ? highest : amountText(resource, from * (1 + percent / 100)),
    obstacle: startingWithData(facts.peers, nowMs),
  });
};
