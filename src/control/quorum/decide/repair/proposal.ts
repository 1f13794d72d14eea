// SPDX-License-Identifier: Apache-2.0
/** Which repair a group needs, described for the user who has to approve it. */
import type { Probe } from '../../../../analysis/quorum/observation.ts';
import { CLIENT_PORT, type QuorumTarget } from '../../../../api/quorum.ts';
import type { Repair } from '../../../../api/repair.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { joinMapOf, type RepairSite } from '../../../../base/domain/cluster/repair-site.ts';
import { quorumOf, votersIn } from '../../../../theory/quorum/classify.ts';
import { allows } from '../../../../theory/quorum/remedies.ts';
import {
  type Deed,
  type RepairStep,
  recoveryFrom,
  replacementOf,
} from '../../../../theory/quorum/repair.ts';
import type { GroupView } from '../view.ts';

/** What is lost, and which member has the newest log. */
export interface MemberLoss extends Pick<Repair, 'action' | 'member' | 'evidence'> {
  readonly newest: string;
}

/** Derives the loss from a steady verdict. A majority that is only partitioned or unresponsive is not lost. */
export const lossOf = (
  { sight, course }: GroupView,
  probes: readonly Probe[],
): MemberLoss | null => {
  const {
    verdict,
    about: [member],
    summary,
  } = course.finding;
  if (!course.isSteady || course.finding.isStall) return null;
  if (
    allows('consensus', verdict, 'replaceMember') &&
    member !== undefined &&
    sight.leader !== null
  ) {
    const evidence = `${verdict} (${summary}); ${votersIn(sight, 'Serving').join(', ')} serve`;
    return { action: 'replaceMember', member, newest: sight.leader.name, evidence };
  }
  const [dead, alive] = [votersIn(sight, 'Dead'), votersIn(sight, 'Leaderless')];
  const isLost =
    alive.length < quorumOf(sight.voters.length) &&
    alive.length + dead.length === sight.voters.length;
  // A forced start keeps what the member knows to be committed, and nothing after it.
  const logs = probes
    .flatMap(({ name, view }) =>
      view.kind === 'ok' && alive.includes(name) ? { name, index: view.value.commitIndex } : [],
    )
    .toSorted((a, b) => Number(b.index - a.index) || a.name.localeCompare(b.name));
  const newest = logs[0]?.name;
  if (!allows('consensus', verdict, 'recoverQuorum') || !isLost || newest === undefined)
    return null;
  const ends = logs.map(({ name, index }) => `${index} on ${name}`).join(', ');
  const evidence = `${dead.join(', ')} are not running. The log is committed up to ${ends}; later writes will be lost`;
  return { action: 'recoverQuorum', member: newest, newest, evidence };
};

/**
 * Returns a key that must stay the same for `after`. NoMajority covers both a partition and a loss, so the key includes
 * whether a majority responds. It ignores whether the others are Dead: a member in a crash loop is sometimes Silent.
 */
export const faultKeyOf = ({ sight, course: { finding } }: GroupView): string => {
  const isElectable =
    votersIn(sight, 'Leaderless', 'Waiting').length >= quorumOf(sight.voters.length);
  return [finding.summary, finding.verdict === 'NoMajority' && isElectable].join();
};

const textOf = ({ deed, member, peers = [] }: RepairStep, set: string, id = ''): string => {
  const texts: Record<Deed, string> = {
    Remove: `remove member ${id} (${member}) from etcd`,
    AddLearner: `add ${member} as a learner, with the peer URLs that it had`,
    Announce: `write ${peers.join(', ')} as the existing cluster into ConfigMap ${joinMapOf(set)}`,
    DeleteClaims: `delete the volume claims of ${member}; their volumes are retained`,
    DeletePod: `delete pod ${member}, which comes back with new claims`,
    Promote: `promote ${member} once it has caught up`,
    Force: `restart etcd in ${member} with --force-new-cluster`,
    Unforce: `delete pod ${member}, which comes back with its data and without that flag`,
  };
  return texts[deed];
};

/** Builds the repair. `withVolumes` adds the volumes. */
export const proposalOf = (
  { newest, ...loss }: MemberLoss,
  { sight: { membership } }: GroupView,
  { namespace, name: set }: WorkloadRef,
  { port = CLIENT_PORT }: QuorumTarget,
): Repair => {
  const members = (membership?.members ?? [])
    .filter(({ isLearner }) => !isLearner)
    .map(({ name, id, peerUrls = [] }) => ({
      name,
      id,
      peerUrls: [...peerUrls],
      claimUids: [],
      volumes: [],
    }))
    .toSorted((a, b) => a.name.localeCompare(b.name));
  const names = members.map(({ name }) => name);
  const steps =
    loss.action === 'replaceMember'
      ? replacementOf(loss.member, names)
      : recoveryFrom(
          newest,
          names.filter((name) => name !== newest),
        );
  return {
    ...loss,
    members,
    state: 'Prepared',
    clusterId: membership?.clusterId ?? '',
    snapshot: `kubectl port-forward -n ${namespace} ${newest} ${CLIENT_PORT}:${port} &\netcdctl snapshot save ${set}.db`,
    steps: steps.map((step) => ({
      ...step,
      peers: step.peers && [...step.peers],
      text: textOf(step, set, members.find(({ name }) => name === step.member)?.id),
    })),
    done: 0,
  };
};

/** Names the claims that its steps would delete. */
export const withVolumes = (repair: Repair, { lodgings }: RepairSite): Repair => ({
  ...repair,
  members: repair.members.map((each) => {
    const isEmptied = repair.steps.some(
      ({ deed, member }) => deed === 'DeleteClaims' && member === each.name,
    );
    const claims = lodgings.find(({ name }) => isEmptied && name === each.name)?.claims ?? [];
    return {
      ...each,
      claimUids: claims.flatMap(({ uid }) => uid || []),
      volumes: claims.flatMap(({ volume }) => volume || []),
    };
  }),
});

/** Returns the note of an Event if the state of the repair has changed. */
export const repairEventNotes = (
  before: Repair | undefined,
  now: Repair | undefined,
): readonly string[] =>
  now === undefined || now.state === before?.state
    ? []
    : [`${now.action} ${now.member}: ${now.state}: ${now.message ?? now.evidence}`];

/** What an approval covers: if any member or claim differs, approval is requested again. */
export const termsOf = ({ action, member, clusterId, members }: Repair): string =>
  [action, member, clusterId, ...members.flatMap(({ id, claimUids }) => [id, ...claimUids])].join();
