// SPDX-License-Identifier: Apache-2.0
/** Which members are withdrawn from the client Service, and when they are returned. */

import { isActingMode } from '../../../api/healing-policy.ts';
import { HEALTHY_DELAY, steer, stepOf } from '../../../api/quorum.ts';
import type { Withdrawal } from '../../../api/quorum-group.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import { SERVING } from '../../../base/domain/cluster/marks.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { confidenceIn, peersOf, votersIn } from '../../../theory/quorum/classify.ts';
import { allows } from '../../../theory/quorum/remedies.ts';
import { disputeIn } from '../../../theory/replication/at-stake.ts';
import { stoppedReplicas, unfitMembers } from '../../../theory/replication/plan.ts';
import { firstRefusal } from '../../safety/guard-table.ts';
import { type GroupFacts, groupChangeFacts } from './facts.ts';
import {
  type ClientService,
  emptiedService,
  type SteerFacts,
  type SteerReads,
  steerAction,
  takesClients,
  withdrawnIn,
} from './steer-guards.ts';
import type { GroupView } from './view.ts';

const MIN_CONFIDENCE = 0.95;
/** A withdrawal ends when no probe has confirmed it for this long. */
const UNCONFIRMED_MS = 120_000;

/** Names the members that must get no clients, the most urgent first. */
const cutOffMembersOf = ({
  sight,
  course: { isSteady, finding },
}: GroupView): readonly string[] => {
  const { kind = 'consensus', progress } = sight.replication ?? {};
  if (!isSteady || !allows(kind, finding.verdict, 'steer') || sight.leader === null) return [];
  if (progress !== undefined) {
    const lost = finding.verdict === 'Isolated' ? votersIn(sight, 'Silent') : [];
    return [
      ...unfitMembers(progress).map(({ name }) => name),
      ...lost.filter((name) => finding.about.includes(name)),
      ...stoppedReplicas(progress).map(({ name }) => name),
    ];
  }
  // A voter must fail the operator's probe, and the metrics must show it as cut from the leader: it takes both.
  if (confidenceIn(sight, finding) < MIN_CONFIDENCE) return [];
  if (finding.isStall) return finding.about;
  const failing = [
    ...votersIn(sight, 'Leaderless'),
    ...(finding.verdict === 'Isolated' ? finding.about : []),
  ];
  return peersOf(sight, sight.leader.name, 'down').filter((name) => failing.includes(name));
};

/** Names the members whose withdrawal continues. A replica that is being copied or catches up still has old data. */
export const stillUnfitOf = (view: GroupView): readonly string[] => [
  ...cutOffMembersOf(view),
  ...(view.sight.replication ? votersIn(view.sight, 'Waiting', 'Leaderless') : []),
];

const NOT_READ: SteerReads = {
  invariantInputs: { kind: 'unknown', missing: 'the InvariantSpecs have not been read' },
  misuse: null,
  services: [],
};

/** Puts the facts of a withdrawal together, but for its live reads. */
const steerFacts = (
  { name }: { readonly name: string },
  pod: PodFacts,
  known: Pick<SteerFacts, 'group' | 'view' | 'steered'>,
): SteerFacts => ({
  ...groupChangeFacts(known.group, known.view, { name, action: steer.id }, [pod.name]),
  ...known,
  ...NOT_READ,
  pod,
});

/** It has nothing to catch up with, and until it is back the Service may hold only the primary that it replaced. */
const isAgreedPrimary = ({ sight: { replication, leader, doubt } }: GroupView, pod: PodFacts) =>
  replication !== undefined &&
  doubt === null &&
  leader?.name === pod.name &&
  disputeIn(replication.progress) === undefined;

/**
 * Says why a withdrawal ends; `null`: it continues. A member answers a linearizable read only after applying all
 * earlier commits, so a serving member has caught up. A pause never delays a return.
 * @param held `unprovenMs`: the time since the member was last confirmed to be cut off
 */
export const reasonToReturn = (
  pod: PodFacts,
  held: {
    readonly isSimulated: boolean;
    readonly unprovenMs: number;
    readonly services: readonly ClientService[];
  },
  view: GroupView,
  facts: GroupFacts,
): string | null => {
  const { servesSinceMs, probedMs } = view;
  const step = stepOf(steer, facts.policy.spec.actions);
  if (step === null) return 'the policy has no `steer` action';
  if (held.isSimulated ? facts.mode !== 'DryRun' : !isActingMode(facts.mode))
    return `the mode is ${facts.mode}`;
  const proposed = steerFacts(step, pod, { group: facts, view, steered: [] });
  const mark = firstRefusal(steerAction, proposed, ['protected']);
  if (mark !== null) return mark.message;
  if (isAgreedPrimary(view, pod)) return 'the member is the agreed primary';
  // Old data is better than none, but a write to a previous primary is lost.
  const isReplaced = view.sight.replication?.progress.members.some(
    ({ name, condition }) => name === pod.name && condition === 'Replaced',
  );
  const emptied = isReplaced ? undefined : emptiedService(held.services, pod, facts.pods);
  if (emptied !== undefined) return `Service ${emptied} has no other endpoint`;
  const sinceMs = servesSinceMs.get(pod.name);
  if (sinceMs === undefined)
    return held.unprovenMs < UNCONFIRMED_MS
      ? null
      : 'no probe has confirmed for two minutes that the member is cut off';
  if (!facts.pods.some(takesClients)) return 'no other member is in the client Service';
  const { healthyDelay = HEALTHY_DELAY } = step.params;
  return probedMs - sinceMs < durationMs(healthyDelay)
    ? null
    : `the member has been serving for ${healthyDelay}`;
};

/** Proposes the next pod to withdraw: of several, one that no guard refuses for its own sake. `undefined`: there is none. */
export const proposeWithdrawal = (
  view: GroupView,
  group: GroupFacts,
  steered: readonly Withdrawal[],
): SteerFacts | undefined => {
  const step = stepOf(steer, group.policy.spec.actions);
  if (step === null || group.mode === 'Observe') return undefined;
  const open = withdrawnIn(steered);
  const cutOff = cutOffMembersOf(view).filter((name) => !open.includes(name));
  const candidates = cutOff
    .flatMap((member) => group.pods.filter(({ name }) => name === member))
    .filter(({ deleting, labels }) => !deleting && (labels[SERVING] ?? 'true') === 'true')
    .map((pod) => steerFacts(step, pod, { group, view, steered }));
  const isFree = (facts: SteerFacts): boolean =>
    firstRefusal(steerAction, facts, ['protected', 'cooldown', 'ownership']) === null;
  return candidates.find(isFree) ?? candidates[0];
};
