// SPDX-License-Identifier: Apache-2.0
import { containerKey, type WorkloadRef } from '../../../../base/domain/entity.ts';
import { subjectKey } from '../../../../base/domain/evidence.ts';
import { diagnosisOf } from '../../../../base/domain/healing.ts';
import { isWarmingUp } from '../../../../base/domain/warm-up.ts';
import { healableIn } from '../../../../kubernetes/cache/targets.ts';
import { isOpen, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { planOn, wasTried } from '../../plan/candidates.ts';
import type { ChangeContext, Remedy } from '../../plan/remedy.ts';
import { proposalFor } from './changed-objects.ts';

/** A workload without pods is represented by a caller's. */
const podFor = ({ state, symptoms, targets }: ChangeContext, workloadUid: string) => {
  const watched = new Set(targets.containers);
  return [workloadUid, ...symptoms.map(subjectKey)]
    .flatMap((uid) => state.podsOf(uid))
    .filter(({ facts }) => !facts.deleting)
    .flatMap(({ facts: { namespace, name, uid, containers } }) =>
      containers.map((each) => ({ pod: { namespace, name, uid }, container: each.name })),
    )
    .find(({ pod, container }) => watched.has(containerKey(pod.uid, container)));
};

/** Two Incidents may suspect the same change, as those of a workload before and after its recreation do. */
const isBeingReverted = ({ state }: ChangeContext, { namespace, uid }: WorkloadRef): boolean =>
  state
    .actions(namespace)
    .some(
      (each) =>
        each.spec.revert &&
        each.spec.workload.uid === uid &&
        isOpen(each) &&
        phaseOf(each) !== 'Verifying',
    );

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'The first suspect change of an Incident that can be reverted, and belongs to a target of the policy.',
  treats: 'Change',
  propose: (problem, [step]) => {
    const { changes: input, incident } = problem;
    const evidence = input?.symptoms.find((each) => !isWarmingUp(each)) ?? input?.symptoms[0];
    if (!input || !incident || !evidence) return [];
    for (const { change, workload: reached } of problem.suspects ?? []) {
      // A change that came after a revert, such as a value that a deploy wrote again, has not been tried.
      const records = (problem.records ?? []).filter(
        ({ actedAtMs }) => !(change.atMs > (actedAtMs ?? Infinity)),
      );
      if (wasTried({ ...problem, records }, step)) continue;
      const workload = healableIn(input.targets).find(({ ref }) => ref.name === reached.name)?.ref;
      const revert =
        workload &&
        !isBeingReverted(input, workload) &&
        proposalFor(input, incident, change, workload);
      const pod = revert && podFor(input, workload.uid);
      if (!pod) continue;
      const diagnosis = diagnosisOf(incident.metadata.name, evidence);
      return planOn(problem, step, diagnosis, { ...pod, workload }).map((plan) => ({
        ...plan,
        revert,
      }));
    }
    return [];
  },
};
