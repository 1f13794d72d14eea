// SPDX-License-Identifier: Apache-2.0
/**
 * Compares the pods of a StatefulSet with the member list of its database. A repair or a scaling that stopped halfway
 * leaves a group in which every voter serves, and which tolerates fewer failures than its replica count suggests.
 */
import type { PodFacts, WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { FORCE } from '../../base/domain/cluster/repair-site.ts';
import type { Membership } from '../../base/domain/evidence/quorum.ts';
import type { Mismatch } from '../../theory/quorum/classify.ts';

type Member = Membership['members'][number];
type Pod = Pick<PodFacts, 'name' | 'annotations'>;

interface Group {
  readonly workload: Pick<WorkloadFacts, 'ref' | 'desiredReplicas'>;
  readonly pods: readonly Pod[];
  readonly members: readonly Member[];
}

const forcedPods = ({ workload, pods }: Group): readonly Mismatch[] =>
  pods
    .filter(({ annotations }) => FORCE in annotations)
    .map(({ name }) => ({
      problem: `pod ${name} has the annotation ${FORCE}`,
      remedy: `before you add a member, run \`kubectl delete pod ${name} -n ${workload.ref.namespace}\``,
    }));

const memberProblem = (member: Member, { pods, members }: Group): Mismatch | null => {
  const { id, name, isLearner, isUnstarted } = member;
  const role = isLearner ? 'learner' : 'voter';
  const remove = `remove the member with \`etcdctl member remove ${id}\``;
  if (isUnstarted)
    return {
      problem: `${role} ${id} (${name}) was added and has never started`,
      remedy: `start its pod with an empty volume, or ${remove}`,
    };
  if (!pods.some((pod) => pod.name === name))
    return { problem: `${role} ${name} has no pod`, remedy: `bring its pod back, or ${remove}` };
  // With three or five voters a learner may be intended: its vote would not add fault tolerance.
  const voters = members.filter((each) => !each.isLearner).length;
  return isLearner && (voters === 1 || voters % 2 === 0)
    ? {
        problem: `${name} is only a learner`,
        remedy: `promote it with \`etcdctl member promote ${id}\``,
      }
    : null;
};

/** Derives a pod's peer URL from a member's, if they differ only in the name. Users paste the result into a shell. */
const peerUrlFor = (pod: string, members: readonly Member[]): string =>
  members.flatMap(({ name, peerUrls = [] }) =>
    peerUrls
      .filter((url) => url.includes(`//${name}`) && /^[-\w.:/]+$/.test(url))
      .map((url) => url.replace(name, pod)),
  )[0] ?? 'URL';

const extraPods = ({ workload, pods, members }: Group): readonly Mismatch[] => {
  const extra = pods
    .map(({ name }) => name)
    .filter((name) => !members.some((member) => member.name === name))
    .toSorted();
  const [first] = extra;
  const orScale = 'or scale the StatefulSet down';
  if (first !== undefined)
    return [
      {
        problem: `no member runs in pod ${extra.join(', ')}`,
        remedy: `one at a time, run \`etcdctl member add ${first} --learner --peer-urls=${peerUrlFor(first, members)}\`, start the pod with an empty volume and promote it, ${orScale}`,
      },
    ];
  return members.length < workload.desiredReplicas
    ? [
        {
          problem: `${members.length} of its ${workload.desiredReplicas} replicas are members`,
          remedy: `see why pods are missing with \`kubectl describe statefulset ${workload.ref.name} -n ${workload.ref.namespace}\`, ${orScale}`,
        },
      ]
    : [];
};

/** Returns all differences and the remedy for the one to fix first; `undefined` if pods and members match. */
export const mismatchOf = (group: Group): Mismatch | undefined => {
  const all = [
    ...forcedPods(group),
    ...group.members.flatMap((member) => memberProblem(member, group) ?? []),
    ...extraPods(group),
  ];
  return all[0] && { ...all[0], problem: all.map(({ problem }) => problem).join('; ') };
};
