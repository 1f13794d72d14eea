// SPDX-License-Identifier: Apache-2.0
/**
 * The steps that give a group new members. Whether one is done is read from the scene and never from the answer to a
 * call, so a lost answer and a crash need no case of their own.
 */

/** What a step can do. `Announce` tells pods with an empty volume whom to join; `Force` makes a group of one. */
export type Deed =
  | 'Remove'
  | 'AddLearner'
  | 'Announce'
  | 'DeleteClaims'
  | 'DeletePod'
  | 'Promote'
  | 'Force'
  | 'Unforce';

/** One step, about one member. */
export interface RepairStep {
  readonly deed: Deed;
  readonly member: string;
  /** Who is announced. A pod that is not among them cannot start empty. */
  readonly peers?: readonly string[] | undefined;
}

/** The place of one pod in the group, as it is seen now. */
export interface Seat {
  readonly name: string;
  /** By the list of a proven leader. `old`: the member that it was when the repair was prepared. */
  readonly role: 'old' | 'absent' | 'learner' | 'voter' | 'unknown';
  /** A majority has just confirmed its read. */
  readonly serves: boolean;
  /** How far its log is committed; `null`: it does not answer. */
  readonly index: bigint | null;
  /** Its node answers, so a kubelet confirms the end of its pod; or a person has said that the node is off. */
  readonly isFenced: boolean;
  readonly claims: 'old' | 'deleted' | 'new';
  readonly pod: 'plain' | 'forced' | 'going';
}

/** All that a step is decided on. */
export interface Scene {
  readonly seats: readonly Seat[];
  /** It has just proven its majority. */
  readonly leader: Seat | undefined;
  /** All that serve list the same members, each of which has a seat, and nobody answers for another cluster. */
  readonly isAgreed: boolean;
  readonly announced: readonly string[];
  /** Since the last change of leader, members, or who serves. */
  readonly quietMs: number;
  /** Since this step may last have been sent. */
  readonly sentAgoMs: number;
  /** The verdict is steady, and calls for this very repair. */
  readonly isCalledFor: boolean;
  /** Other groups nearby are cut too. */
  readonly isWidespread: boolean;
}

/** A repair, and how many of its steps are done. */
export interface Progress {
  readonly steps: readonly RepairStep[];
  readonly done: number;
}

const emptying = (member: string): readonly RepairStep[] => [
  { deed: 'DeleteClaims', member },
  { deed: 'DeletePod', member },
];

/** Removes first: that never needs more voters than the group has, and it fences the old identity. */
export const replacementOf = (member: string, peers: readonly string[]): readonly RepairStep[] => [
  { deed: 'Remove', member },
  { deed: 'AddLearner', member },
  { deed: 'Announce', member, peers },
  ...emptying(member),
  { deed: 'Promote', member },
];

/** Empties all others first: with their old logs they could form a second majority. */
export const recoveryFrom = (
  survivor: string,
  others: readonly string[],
): readonly RepairStep[] => [
  { deed: 'Announce', member: survivor, peers: [survivor] },
  ...others.flatMap(emptying),
  { deed: 'Force', member: survivor },
  { deed: 'Unforce', member: survivor },
  ...others.flatMap((member, index): RepairStep[] => [
    { deed: 'AddLearner', member },
    { deed: 'Announce', member, peers: [survivor, ...others.slice(0, index + 1)] },
    { deed: 'Promote', member },
  ]),
];

/** The seats that vote. */
export const votersOf = ({ seats }: Scene): readonly Seat[] =>
  seats.filter(({ role }) => role === 'old' || role === 'voter');

const IS_DONE: Readonly<Record<Deed, (seat: Seat, scene: Scene, step: RepairStep) => boolean>> = {
  Remove: ({ role }) => role !== 'old' && role !== 'unknown',
  AddLearner: ({ role }) => role === 'learner' || role === 'voter',
  Announce: (_, { announced }, { peers = [] }) =>
    announced.toSorted().join() === peers.toSorted().join(),
  DeleteClaims: ({ claims }) => claims !== 'old',
  DeletePod: ({ claims }) => claims === 'new',
  Promote: ({ role, serves }) => role === 'voter' && serves,
  Force: ({ serves }, scene) => serves && votersOf(scene).length === 1,
  Unforce: ({ pod, serves }) => pod === 'plain' && serves,
};

/** Tells whether the scene shows the effect of a step. */
export const isDone = (step: RepairStep, seat: Seat, scene: Scene): boolean =>
  IS_DONE[step.deed](seat, scene, step);

/** Tells whether a step that is not done has arrived, and only takes its time. */
export const isUnderWay = ({ deed }: RepairStep, { pod, role }: Seat): boolean =>
  (deed === 'DeletePod' && pod === 'going') ||
  (deed === 'Force' && pod !== 'plain') ||
  (deed === 'Unforce' && pod !== 'forced') ||
  (deed === 'Promote' && role === 'voter');
