// SPDX-License-Identifier: Apache-2.0
/** Who has approved or rejected the requests of an Incident, and what came of it. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { HealingApproval } from '../../api/healing-approval.ts';
import type { DecisionResult, Incident, Violation } from '../../api/incident.ts';
import type { QuorumGroup } from '../../api/quorum-group.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { deferralOf, isOpen, phaseOf } from '../../kubernetes/objects/healing-action.ts';
import { actionText, appliedText } from '../incidents/text/action.ts';
import { factsOf } from '../incidents/text/facts.ts';
import { leaderWord, memberChangeText } from '../incidents/text/replication.ts';
import type { NotifiedDecision } from './notification.ts';

/** The API server dates an approval, and the operator what follows from it. Their clocks may differ. */
const CLOCK_SKEW_MS = 5_000;

/** A decision that has counted. */
export interface DecidedRequest extends NotifiedDecision {
  /** The key under which `Incident.status.notices` records that it was sent. */
  readonly uid: string;
  readonly atMs: UnixMs;
}

/** Returns the decisions about an Incident. */
export type DecisionLookup = (incident: Incident | Violation) => readonly DecidedRequest[];

type Result = Pick<NotifiedDecision, 'result' | 'outcome'>;

const NOTHING_CHANGED: Result = { result: 'Rejected', outcome: 'nothing was changed' };

const createdMs = ({ metadata }: { readonly metadata: ObjectMeta }): UnixMs =>
  Date.parse(metadata.creationTimestamp);

const resultOfAction = (action: HealingAction): Result => {
  const phase = phaseOf(action);
  const { message = '', reason = '', actedAt } = action.status ?? {};
  if (phase === 'Rejected') return NOTHING_CHANGED;
  if (phase === 'AwaitingApproval')
    return { result: 'Pending', outcome: 'a guard still blocks it' };
  if (phase === 'Verifying')
    return {
      result: 'Applied',
      outcome: `Homeostat ${appliedText(action)}, and is checking whether that helped`,
    };
  if (phase === 'Succeeded') return { result: 'Succeeded', outcome: 'it helped' };
  if (isOpen(action))
    return {
      result: 'Pending',
      outcome:
        deferralOf(action) ?? `it is ${phase === 'Undoing' ? 'being undone' : 'in progress'}`,
    };
  const how = actedAt === undefined ? 'it was not carried out' : `it ended as ${phase}`;
  return { result: 'Failed', outcome: `${how}: ${message || reason}` };
};

const ofAction = (
  action: HealingAction,
  approvals: readonly HealingApproval[],
): readonly DecidedRequest[] => {
  const { approval, admittedAt, finishedAt } = action.status ?? {};
  const approver = approval?.approver ?? approval?.approvedBy;
  if (approver === undefined) return [];
  const decision = phaseOf(action) === 'Rejected' ? 'Reject' : 'Approve';
  const made = approvals.find(
    ({ spec }) => spec.approver === approver && spec.decision === decision,
  );
  const { uid, creationTimestamp } = action.metadata;
  return [
    {
      uid,
      atMs: made ? createdMs(made) : Date.parse(admittedAt ?? finishedAt ?? creationTimestamp),
      decision,
      approver,
      reason: made?.spec.reason ?? '',
      what: actionText(action),
      ...resultOfAction(action),
    },
  ];
};

const resultOfHold = ({ status }: ReplicaHold, isApproved: boolean): Result => {
  if (!isApproved)
    return {
      ...NOTHING_CHANGED,
      outcome: 'Homeostat does not scale the workload with these settings',
    };
  const blocked = status?.phase === 'Blocked' ? `, but scaling is blocked: ${status.message}` : '';
  return { result: 'Succeeded', outcome: `the settings are in effect${blocked}` };
};

const GROUP_RESULTS: Readonly<Record<string, DecisionResult>> = {
  Pending: 'Pending',
  Running: 'Pending',
  Done: 'Succeeded',
  Withdrawn: 'Succeeded',
  Returned: 'Succeeded',
  Undone: 'Succeeded',
};

/** Lists the changes of a group, each with the time at which it began. */
const changesOf = ({ status }: QuorumGroup) => {
  const {
    moves = [],
    steered = [],
    memberChanges = [],
    repair,
    repairsStarted = [],
  } = status ?? {};
  const changes = [
    ...moves.map(({ from, to, ...move }) => ({
      ...move,
      what: `moving the ${leaderWord(status)} from ${from} to ${to}`,
    })),
    ...steered.map(({ member, ...each }) => ({
      ...each,
      what: `keeping new clients off ${member}`,
    })),
    ...memberChanges.map((each) => ({ ...each, what: `the ${memberChangeText(each)}` })),
  ];
  const started = repairsStarted.at(-1);
  if (!started || !repair?.approver || repair.state === 'Rejected') return changes;
  const { action, member, state, message = '' } = repair;
  const verb = action === 'replaceMember' ? 'replacing' : 'recovering the quorum from';
  return [...changes, { time: started.time, outcome: state, message, what: `${verb} ${member}` }];
};

/** A QuorumGroup forgets a request once it is over, so the change that followed an approval is found by its time. */
const resultOfGroup = (
  group: QuorumGroup,
  [approval, next]: readonly [HealingApproval, ...HealingApproval[]],
): Result & { readonly what: string } => {
  const { approval: latest, phase, message } = group.status ?? {};
  const isLatest = latest?.name === approval.metadata.name;
  const what = (isLatest && latest.what) || `the proposed change to ${group.metadata.name}`;
  if (approval.spec.decision === 'Reject') return { what, ...NOTHING_CHANGED };
  const [fromMs, toMs] = [createdMs(approval), next ? createdMs(next) : Infinity];
  const change = changesOf(group).findLast(({ time }) => {
    const atMs = Date.parse(time) + CLOCK_SKEW_MS;
    return atMs >= fromMs && atMs < toMs;
  });
  if (change !== undefined) {
    const result = GROUP_RESULTS[change.outcome] ?? 'Failed';
    const outcome = result === 'Pending' ? 'it is in progress' : 'it is done';
    const failure = `it was not completed (${change.outcome}): ${change.message}`;
    return { what: change.what, result, outcome: result === 'Failed' ? failure : outcome };
  }
  if (!isLatest)
    return { what, result: 'Failed', outcome: 'the request ended before it was carried out' };
  return {
    what,
    result: 'Pending',
    outcome: phase === 'Blocked' ? `it is blocked: ${message}` : 'it has not begun yet',
  };
};

/** The status of an approval is written a moment after that of the object. */
const counted = (record: ReplicaHold | QuorumGroup, approvals: readonly HealingApproval[]) =>
  approvals
    .filter(
      ({ metadata, status }) =>
        status?.result === 'Counted' || metadata.name === record.status?.approval?.name,
    )
    .toSorted((a, b) => createdMs(a) - createdMs(b));

const ofApproval = (approval: HealingApproval) => {
  const { decision, approver, reason = '' } = approval.spec;
  return { uid: approval.metadata.uid, atMs: createdMs(approval), decision, approver, reason };
};

/** Indexes the decisions. Everything is looked up within the Incident's namespace, because users can write any uid. */
export const decidedRequests = (state: ClusterState): DecisionLookup => {
  const byTarget = Map.groupBy(
    state.approvals(),
    ({ metadata, spec }) => `${metadata.namespace}/${spec.actionRef.uid}`,
  );
  const approvalsOf = ({ metadata }: { readonly metadata: ObjectMeta }) =>
    byTarget.get(`${metadata.namespace}/${metadata.uid}`) ?? [];
  const actions = Map.groupBy(
    state
      .actions()
      .filter(({ status }) => status?.approval?.approver ?? status?.approval?.approvedBy),
    ({ metadata }) => metadata.namespace,
  );
  return (incident) => {
    const { metadata, spec } = incident;
    if ('groupRef' in spec)
      return state
        .groups(metadata.namespace)
        .filter((group) => group.metadata.name === spec.groupRef.name)
        .flatMap((group) =>
          counted(group, approvalsOf(group)).map((each, index, all) => ({
            ...ofApproval(each),
            ...resultOfGroup(group, [each, ...all.slice(index + 1, index + 2)]),
          })),
        );
    if ('holdRef' in spec)
      return state
        .holds(metadata.namespace)
        .filter((hold) => hold.metadata.name === spec.holdRef.name)
        .flatMap((hold) =>
          counted(hold, approvalsOf(hold)).map((each) => ({
            ...ofApproval(each),
            what: `autoscaling of ${hold.spec.workload.kind} ${hold.spec.workload.name}`,
            ...resultOfHold(hold, each.spec.decision === 'Approve'),
          })),
        );
    return factsOf(incident, actions.get(metadata.namespace) ?? []).actions.flatMap((each) =>
      ofAction(each, approvalsOf(each)),
    );
  };
};
