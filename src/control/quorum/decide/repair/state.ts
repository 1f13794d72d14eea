// SPDX-License-Identifier: Apache-2.0
/**
 * Combines probes and Kubernetes objects into the input for the preconditions of each step. The verdict is not used,
 * because it distrusts a group whose member IDs are changing. Here the record says which changes are expected.
 */
import type { Probe } from '../../../../analysis/quorum/observation.ts';
import type { Repair } from '../../../../api/repair.ts';
import type { MemberStorage, RepairSite } from '../../../../base/domain/cluster/repair-site.ts';
import type {
  Answer,
  Expected,
  MemberChange,
  Membership,
} from '../../../../base/domain/evidence/quorum.ts';
import { type Turn, turnOf } from '../../../../theory/quorum/gates.ts';
import type { RepairStep, Scene, Seat } from '../../../../theory/quorum/repair.ts';

type Recorded = Repair['members'][number];
type Listed = Membership['members'][number];

const okValue = <T>(answer: Answer<T> | undefined): T | undefined =>
  answer?.kind === 'ok' ? answer.value : undefined;

const listOf = ({ membership }: Probe): string | undefined =>
  okValue(membership)
    ?.members.map(({ id, isLearner }) => `${id} ${isLearner}`)
    .toSorted()
    .join();

const servingOf = (probes: readonly Probe[]) => probes.filter(({ proof }) => proof.kind === 'ok');

/** Returns a key that changes with the leader, the term, the membership or the set of serving members. */
export const fingerprintOf = (probes: readonly Probe[]): string =>
  servingOf(probes)
    .map((each) => [each.name, okValue(each.proof)?.term, listOf(each)].join())
    .toSorted()
    .join();

/** Finds the proven leader of this cluster, with its status and member list. */
const provenLeaderOf = (probes: readonly Probe[], { clusterId }: Repair) =>
  servingOf(probes).flatMap((probe) => {
    const [view, list] = [okValue(probe.view), okValue(probe.membership)];
    return view?.clusterId === clusterId && view.leader === view.id && list !== undefined
      ? { probe, view, listed: list.members }
      : [];
  })[0];

/** Also matches by peer URL, because a member that has never started has no name yet. */
const holderOf = ({ id, peerUrls }: Recorded, listed: readonly Listed[] = []): Listed | undefined =>
  listed.find((each) => each.id === id || each.peerUrls?.some((url) => peerUrls.includes(url)));

const roleOf = ({ id }: Recorded, holder: Listed | undefined): Seat['role'] => {
  if (holder === undefined) return 'absent';
  if (holder.id === id) return 'old';
  return holder.isLearner ? 'learner' : 'voter';
};

const claimsOf = (
  { claimUids }: Recorded,
  claims: MemberStorage['claims'] = [],
): Seat['claims'] => {
  const old = claims.filter(({ uid }) => claimUids.includes(uid));
  if (old.some(({ isDeleting }) => !isDeleting)) return 'old';
  return old.length > 0 || claims.some(({ uid }) => uid === '') ? 'deleted' : 'new';
};

const podOf = (pod: MemberStorage['pod'] = null): Seat['pod'] => {
  if (pod === null) return 'going';
  return pod.isForced ? 'forced' : 'plain';
};

/** The part of the input that one probe provides. */
const sceneOf = (
  repair: Repair,
  probes: readonly Probe[],
  site: RepairSite,
): Pick<Scene, 'seats' | 'leader' | 'isAgreed' | 'announced'> => {
  const provenLeader = provenLeaderOf(probes, repair);
  const seats = repair.members.map((member): Seat => {
    const { name } = member;
    const holder = holderOf(member, provenLeader?.listed);
    // A member that was removed may run on in its pod.
    const probe = probes.find(
      (each) => each.name === name && okValue(each.view)?.id === (holder ?? member).id,
    );
    const lodging = site.lodgings.find((each) => each.name === name);
    return {
      name,
      role: provenLeader === undefined ? 'unknown' : roleOf(member, holder),
      serves: probe?.proof.kind === 'ok',
      index: okValue(probe?.view)?.commitIndex ?? null,
      isFenced: lodging?.isFenced ?? false,
      claims: claimsOf(member, lodging?.claims),
      pod: podOf(lodging?.pod),
    };
  });
  const isOneCluster = probes.every(
    ({ view }) => view.kind !== 'ok' || view.value.clusterId === repair.clusterId,
  );
  const isOneList = servingOf(probes).every(
    (each) =>
      provenLeader !== undefined &&
      listOf(each) === listOf(provenLeader.probe) &&
      provenLeader.listed.length === seats.filter(({ role }) => role !== 'absent').length,
  );
  const nameOf = (entry: string): string =>
    repair.members.find(({ name, peerUrls }) => peerUrls.some((url) => entry === `${name}=${url}`))
      ?.name ?? entry;
  return {
    seats,
    leader: seats.find(({ name, serves }) => serves && name === provenLeader?.probe.name),
    isAgreed: isOneCluster && isOneList,
    announced: [...new Set(site.announced.map(nameOf))],
  };
};

/** Decides on the next step. @param site or what could not be read of it */
export const turnAt = (
  repair: Repair,
  probes: readonly Probe[],
  site: RepairSite | string,
  course: Omit<Scene, keyof ReturnType<typeof sceneOf>>,
): Turn =>
  typeof site === 'string'
    ? { kind: 'wait', reason: 'FactMissing', message: site }
    : turnOf(repair, { ...sceneOf(repair, probes, site), ...course });

/** A change of the members, and the pod of the leader that is to make it. */
export interface MemberChangeRequest {
  readonly leader: string;
  readonly change: MemberChange;
  readonly expected: Expected;
}

/** What a step asks of the database; `null`: nothing. */
export const memberChangeOf = (
  repair: Repair,
  { deed, member }: RepairStep,
  probes: readonly Probe[],
): MemberChangeRequest | null => {
  const provenLeader = provenLeaderOf(probes, repair);
  const recorded = repair.members.find(({ name }) => name === member);
  if (provenLeader === undefined || recorded === undefined) return null;
  const {
    probe,
    view: { clusterId, id, term },
    listed,
  } = provenLeader;
  const changes: Partial<Record<typeof deed, MemberChange>> = {
    Remove: { kind: 'remove', id: recorded.id },
    AddLearner: { kind: 'addLearner', peerUrls: recorded.peerUrls },
    Promote: { kind: 'promote', id: (holderOf(recorded, listed) ?? recorded).id },
  };
  const change = changes[deed];
  const voters = listed.flatMap((each) => (each.isLearner ? [] : each.id));
  return change === undefined
    ? null
    : { leader: probe.name, change, expected: { clusterId, leader: id, term, voters } };
};

/** Builds the request that wakes a learner when no client is writing; `null`: the repair is not waiting for one. */
export const wakeRequestOf = (
  repair: Repair,
  turn: Turn,
  probes: readonly Probe[],
): MemberChangeRequest | null => {
  const step = repair.steps[repair.done];
  if (step === undefined || turn.kind !== 'wait' || turn.reason !== 'CatchingUp') return null;
  const order = memberChangeOf(repair, step, probes);
  return order?.change.kind === 'promote'
    ? { ...order, change: { ...order.change, kind: 'wake' } }
    : null;
};
