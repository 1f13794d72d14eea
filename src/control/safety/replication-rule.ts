// SPDX-License-Identifier: Apache-2.0
/** Which pods of a Healthy primary and its replicas may be stopped: one replica at a time, and never the primary. */

import type { PodFacts, PredictedState } from '../../base/domain/actions/healing.ts';
import type { ManualRemedy } from '../../base/domain/actions/verdict.ts';
import type {
  GroupStanding,
  ReplicationStanding,
} from '../../base/domain/cluster/group-standing.ts';
import { type GroupRefusal, readyAmong } from './group-members.ts';

type Group = GroupStanding & { readonly replication: ReplicationStanding };

const handoverStep = (
  { replication: { handover } }: Group,
  { namespace, name }: PodFacts,
  purpose: string,
): ManualRemedy['step'] => ({
  purpose,
  command:
    handover?.command ?? `kubectl homeostat quorum ${name.replace(/-\d+$/, '')} -n ${namespace}`,
  loses: handover?.loses ?? 'The writes that the new primary has not received.',
});

const emptyText = ({ replication }: Group, { name }: PodFacts): string =>
  replication.withoutPersistence.includes(name)
    ? `. ${name} has no persistence: if it restarts as the primary, it also empties its replicas`
    : '';

/** No handover makes this safe: a rolling update waits for nothing but Ready, and reaches whichever pod leads by then. */
const severalPods = (group: Group, stopped: readonly PodFacts[], first: PodFacts): GroupRefusal => {
  const primary = stopped.find(({ name }) => name === group.leader) ?? first;
  const purpose = `replace the pods yourself, with \`updateStrategy: OnDelete\` if the template changes: one replica at a time, each once the group is Healthy, and the primary last, after a handover${emptyText(group, primary)}`;
  return {
    message: `${stopped.length} of its pods would be stopped, whether or not one of them is the primary by then, or the others have caught up`,
    remedy: { step: handoverStep(group, primary, purpose), isRequired: true },
  };
};

const lastStandby = ({ namespace, name }: PodFacts): GroupRefusal => ({
  message: `${name} is the last synchronous standby, and the primary waits for it on every write`,
  remedy: {
    step: {
      purpose: `add a second synchronous standby, or replace ${name} yourself at a quiet time`,
      command: `kubectl delete pod ${name} -n ${namespace}`,
      loses:
        'No acknowledged write while the primary stays up. Until the database has chosen another standby, writes can hang and it cannot fail over.',
    },
    isRequired: true,
  },
});

/** Says why a handover would not get the pod replaced, and would only be followed by the next. */
const whyNotAgain = ({ voters, replication }: Group, pod: PodFacts): string | null => {
  if (voters.length === 2 && replication.synchronous.length > 0)
    return 'after a handover it would be the last synchronous standby';
  return replication.handovers?.some(
    ({ from, atMs }) => from === pod.name && atMs >= pod.createdAtMs,
  )
    ? 'it has handed over once already, without being replaced'
    : null;
};

const thePrimary = (group: Group, pod: PodFacts): GroupRefusal => {
  const { noFailover } = group.replication;
  if (noFailover !== undefined)
    return { message: `${pod.name} is the primary, and could not be replaced: ${noFailover}` };
  const futile = whyNotAgain(group, pod);
  const isRequired = futile !== null || !group.replication.canMoveLeader;
  const purpose =
    futile === null
      ? `${isRequired ? '' : 'unless `moveLeader` does it, '}hand over from ${pod.name}; Homeostat then continues`
      : `hand over from ${pod.name}, and then replace it yourself`;
  const remedy = { step: handoverStep(group, pod, purpose + emptyText(group, pod)), isRequired };
  if (futile !== null) return { message: `${pod.name} is the primary, and ${futile}`, remedy };
  const who = isRequired ? ', which Homeostat cannot do safely, or is not allowed to' : '';
  return {
    message: `${pod.name} is the primary, and must hand over first${who}`,
    leaderToMove: pod.name,
    remedy,
  };
};

/** Says why the pods must not pass through these states, of which the first is the present; `null`: they may. */
export const replicationRefusal = (
  group: Group,
  states: readonly PredictedState[],
): GroupRefusal | null => {
  const { voters, leader, replication } = group;
  const { minReady, synchronous } = replication;
  // A removed member may keep its vote, so the group must be able to spare its primary as it counts now.
  if (states.some(({ desiredReplicas: left }) => left < voters.length && left <= minReady))
    return { message: `it needs ${minReady + 1} members to survive the loss of its primary` };
  const stopped = (states[0]?.pods ?? []).filter(
    ({ name }) =>
      voters.includes(name) && states.some(({ pods }) => pods.every((pod) => pod.name !== name)),
  );
  const [pod] = stopped;
  if (pod === undefined) return null;
  if (stopped.length > 1) return severalPods(group, stopped, pod);
  const fewestOf = (members: readonly string[]): number =>
    Math.min(...states.map((state) => readyAmong(members, state)));
  const left = fewestOf(voters);
  if (left < minReady)
    return {
      message: `${left} of its ${voters.length} members would be left, and it needs ${minReady}`,
    };
  if (pod.name === leader) return thePrimary(group, pod);
  return synchronous.includes(pod.name) && fewestOf(synchronous) === 0 ? lastStandby(pod) : null;
};
