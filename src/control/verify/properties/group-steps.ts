// SPDX-License-Identifier: Apache-2.0
/** The steps and triggers of a `quorum` target that can never act on the database that it is. */
import { actionOf, detectorOf } from '../../../api/healing-policy.ts';
import { quorumTargetOf } from '../../../api/policy-target.ts';
import { SERVING } from '../../../base/domain/cluster/marks.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { hasPrimary } from '../group-kind.ts';
import { podLabelsOf } from '../inventory.ts';
import { policyActor } from '../model/healing.ts';
import { type Explored, type Property, type Violation, workloadText } from './violation.ts';

const NEEDS: Readonly<Record<string, readonly [members: number, why: string]>> = {
  moveLeader: [2, 'there is no replica to hand over to'],
  reload: [2, 'it acts only on replicas'],
  steer: [2, 'it never removes the last endpoint'],
  fence: [3, 'the others are too few to replace a primary that is cut off'],
};

const whyDead = ({ model, graph }: Explored, action: string): string | null => {
  const most = graph.states.reduce((max, { replicas }) => Math.max(max, replicas), 0);
  const [members = 0, why] = NEEDS[action] ?? [];
  if (most > 0 && most < members)
    return `${workloadText(model)} has ${counted(most, 'member')}, and ${why}`;
  return action === 'steer' && podLabelsOf(model.world.inventory.workload)[SERVING] !== 'true'
    ? `the pod template of ${workloadText(model)} lacks the label \`${SERVING}: "true"\``
    : null;
};

/** Only a complete search shows how many members there can be. */
export const groupStepsCanAct: Property = (explored) => {
  const { policies, groupKind, workload } = explored.model.world;
  if (groupKind === null || explored.graph.cutBy !== null) return [];
  return policies
    .filter(({ value }) => quorumTargetOf(value, workload) !== undefined)
    .flatMap((policy) => {
      const dead = (path: Violation['path'], message: string): Violation => ({
        rule: 'NeverFires',
        level: 'warning',
        levers: [],
        object: policy.id,
        path,
        key: `never ${policyActor({ policy })} ${path.join()}`,
        message,
      });
      const { actions, triggers } = policy.value.spec;
      if (hasPrimary(groupKind))
        return actions.flatMap((step, index) => {
          const why = whyDead(explored, actionOf(step).type);
          return why === null
            ? []
            : dead(['spec', 'actions', index], `step ${step.name} can never run: ${why}`);
        });
      return triggers.flatMap((trigger, index) =>
        detectorOf(trigger).type === 'ReplicationFailure'
          ? dead(
              ['spec', 'triggers', index],
              `trigger ${trigger.name} can never fire: ${workloadText(explored.model)} has no primary. Use \`quorumLoss\` and \`networkPartition\``,
            )
          : [],
      );
    });
};
