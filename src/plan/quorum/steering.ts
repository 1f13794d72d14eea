// SPDX-License-Identifier: Apache-2.0
/** Which members new clients are kept off, and when they get them back. */
import type { Gates } from '../../api/gathered-facts.ts';
import { isActingMode } from '../../api/healing-policy.ts';
import { HEALTHY_DELAY, steer, stepOf } from '../../api/quorum.ts';
import type { Withdrawal } from '../../api/quorum-group.ts';
import { durationMs } from '../../domain/duration.ts';
import type { PodFacts } from '../../domain/healing.ts';
import { protectingMark, SERVING, WITHDRAWN } from '../../domain/marks.ts';
import { confidenceIn, peersOf, quorumOf, votersIn } from '../../theory/quorum/classify.ts';
import { allows } from '../../theory/quorum/remedies.ts';
import { objectionOf } from '../guards/invariants.ts';
import { judgeGates } from '../judge-invariants.ts';
import { workloadText } from '../object-names.ts';
import { outsideWindow, paused, protection } from '../scaling/brakes.ts';
import type { Why } from '../scaling/facts.ts';
import { exhaustedBudget } from '../scaling/gate.ts';
import { contested, type MoveFacts } from './moves.ts';
import { type GroupView, isRejoining } from './view.ts';

const CONFIDENT = 0.95;
/** A withdrawal that no look has borne out for so long ends. */
const LAPSE_MS = 120_000;
/** How long a pod is left alone after one that ended so. */
const REST_MS: Partial<Record<Withdrawal['outcome'], number>> = {
  NotDone: 20_000,
  Overruled: 900_000,
};

/** Names the voters that fail the operator's probe and that the metrics show as cut from the leader: it takes both. */
export const unfitOf = ({ sight, course: { isSteady, finding } }: GroupView): readonly string[] => {
  if (!isSteady || !allows('consensus', finding.verdict, 'steer') || sight.leader === null)
    return [];
  if (confidenceIn(sight, finding) < CONFIDENT) return [];
  const failing = [
    ...votersIn(sight, 'Leaderless'),
    ...(finding.verdict === 'Isolated' ? finding.about : []),
  ];
  return peersOf(sight, sight.leader.name, 'down').filter((name) => failing.includes(name));
};

const protectionOf = (pod: PodFacts, facts: MoveFacts): Why | null =>
  protection(facts, [[`pod ${pod.name}`, protectingMark(pod)]]);

const takesClients = ({ ready, deleting, labels }: PodFacts): boolean =>
  ready && !deleting && labels[SERVING] === 'true';

/**
 * Says why a withdrawal ends; `null`: it lasts. A confirmed read is answered only with all applied that was committed
 * before it, so who serves has caught up. A pause holds no return back.
 * @param held `unprovenMs`: how long ago it was last found unfit
 */
export const reasonToReturn = (
  pod: PodFacts,
  held: { readonly isSimulated: boolean; readonly unprovenMs: number },
  { servesSinceMs, lookedMs }: GroupView,
  facts: MoveFacts,
): string | null => {
  const step = stepOf(steer, facts.policy.spec.actions);
  if (step === null) return 'the policy does not steer';
  if (held.isSimulated ? facts.mode !== 'DryRun' : !isActingMode(facts.mode))
    return `the mode is ${facts.mode}`;
  const mark = protectionOf(pod, facts);
  if (mark !== null) return mark.message;
  const sinceMs = servesSinceMs.get(pod.name);
  if (sinceMs === undefined)
    return held.unprovenMs < LAPSE_MS
      ? null
      : 'for two minutes nothing has shown that it is cut off';
  if (!facts.pods.some(takesClients)) return 'no other member takes clients';
  const { healthyDelay = HEALTHY_DELAY } = step.params;
  return lookedMs - sinceMs < durationMs(healthyDelay) ? null : `it has served for ${healthyDelay}`;
};

const tooFewLeft = (
  { sight }: GroupView,
  { pods }: MoveFacts,
  open: readonly string[],
): Why | null => {
  const { length } = sight.voters;
  if (length - open.length <= quorumOf(length))
    return {
      reason: 'MinHealthy',
      message: `clients are kept off ${open.join(', ')} already, and a majority stays in the Service`,
    };
  const serving = votersIn(sight, 'Serving').filter((name) => !open.includes(name));
  return pods.some((each) => takesClients(each) && serving.includes(each.name))
    ? null
    : { reason: 'MinHealthy', message: 'no member that serves would be left in the Service' };
};

const resting = (
  { uid, name }: PodFacts,
  { nowMs }: MoveFacts,
  steered: readonly Withdrawal[],
): Why | null => {
  const last = steered.findLast(({ podUid }) => podUid === uid);
  if (last?.endedAt === undefined) return null;
  const untilMs = Date.parse(last.endedAt) + (REST_MS[last.outcome] ?? 0);
  return nowMs < untilMs
    ? {
        reason: 'Cooldown',
        message: `${name} is left alone until ${new Date(untilMs).toISOString()}: ${last.message}`,
      }
    : null;
};

const rejoining = ({ name }: PodFacts, view: GroupView): Why | null =>
  isRejoining(view)
    ? { reason: 'Unsettled', message: `the majority has just come back, and ${name} may follow` }
    : null;

const unlabelled = ({ name, labels }: PodFacts): Why | null =>
  labels[SERVING] === undefined
    ? {
        reason: 'NotSteerable',
        message: `pod ${name} lacks the label \`${SERVING}: "true"\`: add it to the pod template`,
      }
    : null;

/** The next pod to withdraw, with what stands against it; `undefined`: there is none. */
export const nextWithdrawal = (
  view: GroupView,
  facts: MoveFacts,
  steered: readonly Withdrawal[],
) => {
  const step = stepOf(steer, facts.policy.spec.actions);
  if (step === null || facts.mode === 'Observe') return undefined;
  const open = steered.flatMap(({ member, endedAt }) => (endedAt === undefined ? member : []));
  const unfit = unfitOf(view).filter((name) => !open.includes(name));
  const wishes = facts.pods
    .filter(
      ({ name, deleting, labels }) =>
        unfit.includes(name) && !deleting && (labels[SERVING] ?? 'true') === 'true',
    )
    .map((pod) => ({
      pod,
      obstacle:
        protectionOf(pod, facts) ??
        paused(facts) ??
        outsideWindow({ ...facts, step }) ??
        contested(facts) ??
        unlabelled(pod) ??
        resting(pod, facts, steered) ??
        rejoining(pod, view) ??
        tooFewLeft(view, facts, open) ??
        exhaustedBudget(facts, facts.records, facts.charges),
    }));
  return wishes.find(({ obstacle }) => obstacle === null) ?? wishes[0];
};

/** What invariants have against a withdrawal. The pod stays Ready: only its label changes. */
export const objectionTo = (
  pod: PodFacts,
  { pods, workload }: MoveFacts,
  gates: Gates,
): Why | null => {
  const after = pods.map((each) =>
    each.uid === pod.uid ? { ...each, labels: { ...each.labels, [SERVING]: WITHDRAWN } } : each,
  );
  const states = [pods, after].map((each) => ({
    pods: each,
    desiredReplicas: workload.desiredReplicas,
  }));
  return (
    judgeGates(gates, states)
      .map((each) => objectionOf(each, workloadText(workload.ref)))
      .find((each) => each.kind === 'Refuse') ?? null
  );
};
