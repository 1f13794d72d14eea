// SPDX-License-Identifier: Apache-2.0
/**
 * What `restart` does and risks as a rule, which is a step that names its triggers. It restarts the one pod that the
 * trigger names.
 */
import { because } from '../../../../base/domain/actions/approval-case.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { isLiving } from '../../../gather/population.ts';
import type { Action, ActionFacts } from '../../execute/action.ts';
import { workAtRisk } from '../../execute/shared/busy-worker.ts';
import { stateAtRisk } from '../../execute/shared/data-at-risk.ts';
import { jobsAtRisk } from '../../execute/shared/data-jobs.ts';
import { nodeAtRisk } from '../../execute/shared/node-at-risk.ts';
import { isNamedByTrigger } from '../../execute/shared/replacement/choice.ts';
import { type RestartParams, resolveOrder } from './order.ts';
import { argoNotAllowed } from './rollout.ts';

type Facts = ActionFacts<RestartParams>;

const whyTargetIsUnclear = (facts: Facts): string | null =>
  isNamedByTrigger(facts) || facts.peers.filter(isLiving).length <= 1
    ? null
    : `the trigger does not single out pod ${facts.target.name}: use an alert with the label \`pod\`, or \`restartWorkload\``;

export const asRule: NonNullable<Action<'restart', RestartParams>['asRule']> = {
  effect: (facts) => {
    const stopsFirst = at(resolveOrder(facts, null), 'params', 'order') === 'EvictFirst';
    return `replaces pod ${facts.target.name} ${stopsFirst ? 'before its replacement starts' : 'after its replacement is Ready'}`;
  },
  risks: (facts) => [
    because('UnclearTarget', whyTargetIsUnclear(facts)),
    because('DataAtRisk', stateAtRisk({ ...facts, isQuorumGroup: false })),
    jobsAtRisk(facts),
    because('NodeAgent', nodeAtRisk(facts)),
    because('DataAtRisk', workAtRisk(facts)),
    because('ArgoRollout', argoNotAllowed(facts)),
  ],
};
