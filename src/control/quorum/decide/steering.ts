// SPDX-License-Identifier: Apache-2.0
/** Which members are withdrawn from the client Service, and when they are returned. */

import { isActingMode } from '../../../api/healing-policy.ts';
import { HEALTHY_DELAY, steer, stepOf } from '../../../api/quorum.ts';
import type { Withdrawal } from '../../../api/quorum-group.ts';
import { durationMs } from '../../../base/domain/duration.ts';
import type { PodFacts } from '../../../base/domain/healing.ts';
import { SERVING } from '../../../base/domain/marks.ts';
import { confidenceIn, peersOf, votersIn } from '../../../theory/quorum/classify.ts';
import { allows } from '../../../theory/quorum/remedies.ts';
import { firstRefusal } from '../../safety/guard-table.ts';
import { type GroupFacts, groupChangeFacts } from './facts.ts';
import {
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

/** Names the voters that fail the operator's probe and that the metrics show as cut from the leader: it takes both. */
export const cutOffMembersOf = ({
  sight,
  course: { isSteady, finding },
}: GroupView): readonly string[] => {
  if (!isSteady || !allows('consensus', finding.verdict, 'steer') || sight.leader === null)
    return [];
  if (confidenceIn(sight, finding) < MIN_CONFIDENCE) return [];
  const failing = [
    ...votersIn(sight, 'Leaderless'),
    ...(finding.verdict === 'Isolated' ? finding.about : []),
  ];
  return peersOf(sight, sight.leader.name, 'down').filter((name) => failing.includes(name));
};

const NOT_READ: SteerReads = {
  invariantInputs: { kind: 'unknown', missing: 'the InvariantSpecs have not been read' },
  misuse: null,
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

/**
 * Says why a withdrawal ends; `null`: it continues. A member answers a linearizable read only after applying all
 * earlier commits, so a serving member has caught up. A pause never delays a return.
 * @param held `unprovenMs`: the time since the member was last confirmed to be cut off
 */
export const reasonToReturn = (
  pod: PodFacts,
  held: { readonly isSimulated: boolean; readonly unprovenMs: number },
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
  const candidates = group.pods
    .filter(
      ({ name, deleting, labels }) =>
        cutOff.includes(name) && !deleting && (labels[SERVING] ?? 'true') === 'true',
    )
    .map((pod) => steerFacts(step, pod, { group, view, steered }));
  const isFree = (facts: SteerFacts): boolean =>
    firstRefusal(steerAction, facts, ['protected', 'cooldown', 'ownership']) === null;
  return candidates.find(isFree) ?? candidates[0];
};
