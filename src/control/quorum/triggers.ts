// SPDX-License-Identifier: Apache-2.0
/** Maps a verdict to the states of the triggers on groups. */
import { detectorOf, type HealingPolicy } from '../../api/healing-policy.ts';
import { GROUP_TRIGGERS } from '../../api/quorum.ts';
import type { QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { Finding } from '../../theory/quorum/classify.ts';

/** The status of a group, with what only its current finding has. */
type Group = QuorumGroupStatus & { readonly unexplained?: Finding['unexplained'] };

const STATES = ['Firing', 'Unknown', 'Inactive'] as const;
type State = (typeof STATES)[number];
type Cause = (typeof GROUP_TRIGGERS)[number]['id'];

const all = (state: State) => ({
  NetworkPartition: state,
  QuorumLoss: state,
  ReplicationFailure: state,
});
const WHOLE = all('Inactive');
const BLIND = all('Unknown');
const CUT = { ...BLIND, QuorumLoss: 'Inactive', NetworkPartition: 'Firing' } as const;
/** A replica without a connection may also be cut off. */
const BROKEN = { ...BLIND, QuorumLoss: 'Inactive', ReplicationFailure: 'Firing' } as const;

const BY_VERDICT: Readonly<Record<QuorumGroupStatus['verdict'], Readonly<Record<Cause, State>>>> = {
  Healthy: WHOLE,
  // This verdict can hide a partition between the other members.
  Crashed: { ...BLIND, QuorumLoss: 'Inactive' },
  Isolated: CUT,
  Partial: CUT,
  Asymmetric: CUT,
  NoMajority: { ...CUT, QuorumLoss: 'Firing' },
  Stalled: { ...WHOLE, QuorumLoss: 'Firing' },
  TwoPrimaries: BROKEN,
  NoPrimary: { ...BLIND, QuorumLoss: 'Firing' },
  WritesRefused: { ...BLIND, QuorumLoss: 'Firing' },
  DataLost: { ...WHOLE, ReplicationFailure: 'Firing' },
  NotReplicating: BROKEN,
  Lagging: { ...WHOLE, ReplicationFailure: 'Firing' },
  CannotFailOver: { ...WHOLE, ReplicationFailure: 'Firing' },
  ObserverPartition: { ...BLIND, QuorumLoss: 'Inactive' },
  ObserverSuspect: BLIND,
  MinorityView: { ...CUT, QuorumLoss: 'Unknown' },
  Unknown: BLIND,
};

const TRIGGER_BY_UNEXPLAINED = { member: 'NetworkPartition', group: 'QuorumLoss' } as const;

/** Evaluates one trigger on one group. */
export const stateOf = (cause: Cause, status: Group | undefined): State => {
  if (status === undefined) return 'Unknown';
  const { verdict, members, unexplained } = status;
  if (unexplained && cause === TRIGGER_BY_UNEXPLAINED[unexplained]) return 'Firing';
  const isSplit = verdict === 'TwoPrimaries' && members.some(({ misses }) => misses.length > 0);
  if (isSplit && cause === 'NetworkPartition') return 'Firing';
  // A partition or a stopped replica has an Incident of its own, but must not resolve the one about writes.
  if (
    cause === 'QuorumLoss' &&
    status.writable?.status === 'False' &&
    BY_VERDICT[verdict][cause] === 'Inactive'
  )
    return 'Unknown';
  const isByDeaths =
    verdict === 'NoMajority' &&
    2 * members.filter(({ state }) => state === 'Dead').length >= members.length;
  return isByDeaths && cause === 'NetworkPartition' ? 'Unknown' : BY_VERDICT[verdict][cause];
};

/** Lists the group triggers of some policies, the most severe first. */
export const triggersOf = (policies: readonly HealingPolicy[]) =>
  GROUP_TRIGGERS.flatMap(({ id: cause }) =>
    policies.flatMap((policy) =>
      policy.spec.triggers
        .filter((each) => detectorOf(each).type === cause)
        .map(({ name }) => ({ policy, name, cause })),
    ),
  );

/** Builds the trigger rows of a policy's status. Each shows its worst group. */
export const triggerRows = (policy: HealingPolicy, groups: readonly (Group | undefined)[]) =>
  triggersOf([policy]).map(({ name, cause }) => {
    const [worst] = STATES.flatMap((state) =>
      groups.filter((each) => stateOf(cause, each) === state),
    );
    return {
      name,
      state: stateOf(cause, worst),
      message: worst === undefined ? 'no verdict yet' : `${worst.verdict}: ${worst.summary}`,
    };
  });
