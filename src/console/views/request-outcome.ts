// SPDX-License-Identifier: Apache-2.0
/**
 * What became of an approval request. A HealingAction has one request and keeps its result. A ReplicaHold or a
 * QuorumGroup keeps only its newest, so an earlier one is known only from the HealingApproval that decided it.
 */
import type { HealingAction, Phase } from '../../api/healing-action.ts';
import type { HealingApproval } from '../../api/healing-approval.ts';
import type { QuorumGroup } from '../../api/quorum-group.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import { ACTION_PHASES } from '../../base/domain/reasons/status.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { sentence, sentences } from '../../control/incidents/text/words.ts';
import {
  type ApprovalRequest,
  isPendingRequest,
  mismatchOf,
  requestOf,
} from '../../kubernetes/objects/approval-request.ts';
import { phaseOf } from '../../kubernetes/objects/healing-action.ts';
import type { RequestOutcome } from '../model/approvals.ts';
import type { Badge } from '../model/parts.ts';
import { type Requesters, titleOf } from './approvals.ts';
import { msOf } from './parts.ts';
import { quorumRow } from './quorum.ts';

/** Names a request; without `id`, the newest of its object. */
export interface RequestLink {
  readonly uid: string;
  readonly id?: string | undefined;
}

/** What an outcome is derived from. */
export interface OutcomeFacts extends Requesters {
  /** `null`: they cannot be read. */
  readonly approvals: readonly HealingApproval[] | null;
  readonly nowMs: UnixMs;
}

type Progress = Pick<RequestOutcome, 'progress' | 'message'>;

const NOTHING_CHANGED: Badge = { health: 'neutral', text: 'Nothing was changed' };
const IN_PROGRESS: Badge = { health: 'warning', text: 'In progress' };
const UNKNOWN: Badge = { health: 'unknown', text: 'Unknown' };

const PROGRESS: Readonly<Record<Phase, Badge>> = {
  Planned: IN_PROGRESS,
  AwaitingApproval: { health: 'warning', text: 'Not in effect yet' },
  Admitted: IN_PROGRESS,
  Executing: IN_PROGRESS,
  Settling: IN_PROGRESS,
  Verifying: { health: 'warning', text: 'Verifying' },
  Undoing: { health: 'critical', text: 'Being undone' },
  Succeeded: { health: 'ok', text: 'It helped' },
  Failed: { health: 'critical', text: 'Failed' },
  Inconclusive: { health: 'unknown', text: 'Not verified' },
  Undone: { health: 'critical', text: 'Undone' },
  Blocked: { health: 'warning', text: 'Not carried out' },
  Rejected: NOTHING_CHANGED,
  Expired: NOTHING_CHANGED,
  Simulated: NOTHING_CHANGED,
};

const decidedBy = (approver: string, isApproved: boolean, approval?: HealingApproval) => ({
  state: isApproved ? ('approved' as const) : ('rejected' as const),
  title: `${isApproved ? 'Approved' : 'Rejected'} by ${approver}`,
  reason: approval?.spec.reason ?? '',
  atMs: msOf(approval?.metadata.creationTimestamp),
});

const decidedIn = (approval: HealingApproval) =>
  decidedBy(approval.spec.approver, approval.spec.decision === 'Approve', approval);

const undecided = (state: RequestOutcome['state'], title: string, atMs: number | null = null) => ({
  state,
  title,
  atMs,
  reason: '',
});

/** A guard can delay an approved action, and its request stays pending meanwhile. As for the operator, a rejection wins. */
const submittedFor = (request: ApprovalRequest, own: readonly HealingApproval[], problem = '') => {
  const stored = own.filter(
    (each) => each.status?.result !== 'Ignored' && mismatchOf(each, request) === null,
  );
  const approval = stored.find(({ spec }) => spec.decision === 'Reject') ?? stored[0];
  if (approval === undefined) return null;
  return {
    ...decidedIn(approval),
    state: 'submitted' as const,
    progress: PROGRESS.AwaitingApproval,
    message: sentence(problem || 'the operator has not processed the decision yet'),
  };
};

const ofAction = (action: HealingAction, own: readonly HealingApproval[]) => {
  const { approval, message, admittedAt, finishedAt } = action.status ?? {};
  const phase = phaseOf(action);
  if (phase === 'AwaitingApproval' || phase === 'Planned')
    return submittedFor(requestOf('healingaction', action), own, approval?.problem);
  const now = { progress: PROGRESS[phase], message: sentence(message || ACTION_PHASES[phase]) };
  if (phase === 'Expired')
    return { ...undecided('expired', 'The request expired', msOf(finishedAt)), ...now };
  if (approval?.approver === undefined)
    return { ...undecided('withdrawn', 'The request was withdrawn', msOf(finishedAt)), ...now };
  const stored = own.find(({ metadata }) => metadata.name === approval.name);
  const decided = decidedBy(approval.approver, phase !== 'Rejected', stored);
  return {
    ...decided,
    ...now,
    atMs: decided.atMs ?? msOf(admittedAt ?? finishedAt),
    // The message of a rejection only repeats its approver and its reason.
    ...(phase === 'Rejected' && stored && { message: 'It is not requested again for this pod.' }),
  };
};

const holdProgress = ({ status }: ReplicaHold): Progress => ({
  progress: {
    health: status?.phase === 'Blocked' ? 'warning' : 'neutral',
    text: `Now: ${status?.phase ?? 'Unknown'}`,
  },
  // While it waits, its message is the command that approves the newest request.
  message: status?.phase === 'AwaitingApproval' ? '' : sentences(status?.message),
});

const groupProgress = (group: QuorumGroup, nowMs: UnixMs): Progress => {
  const { verdict, summary, blocked } = quorumRow(group, [], nowMs);
  const repair = group.status?.repair;
  if (repair?.state !== 'Running')
    return {
      progress: { ...verdict, text: `Now: ${verdict.text}` },
      message: sentences(summary, blocked ?? ''),
    };
  const step = Math.min(repair.done + 1, repair.steps.length);
  const text = `step ${step} of ${repair.steps.length}: ${repair.steps[step - 1]?.text}`;
  return { progress: IN_PROGRESS, message: sentences(text, repair.message) };
};

const ofLasting = (
  { id }: RequestLink,
  object: { request: ApprovalRequest; record: ReplicaHold | QuorumGroup; now: Progress },
  own: readonly HealingApproval[] | null,
) => {
  const { request, record, now } = object;
  const newest = id === undefined || id === request.id ? record.status?.approval : undefined;
  const what = newest?.what ?? '';
  if (newest !== undefined && isPendingRequest(record)) {
    const submitted = submittedFor(request, own ?? [], newest.problem);
    return submitted && { ...submitted, what };
  }
  if (newest?.approver !== undefined) {
    const stored = own?.find(({ metadata }) => metadata.name === newest.name);
    return { ...decidedBy(newest.approver, newest.decision === 'Approve', stored), ...now, what };
  }
  const counted = own?.findLast(
    ({ spec, status }) => status?.result === 'Counted' && (id === undefined || spec.request === id),
  );
  if (counted !== undefined) return { ...decidedIn(counted), ...now, what };
  const title = isPendingRequest(record)
    ? 'A newer request has replaced this one'
    : 'The request is no longer pending';
  // A HealingApproval need not name its request, and then it may have decided this one.
  const isCertain = own?.every(({ spec }) => spec.request !== undefined) === true;
  const gap = isCertain ? 'nobody decided it' : 'whether anyone decided it is not known';
  const message = sentences(gap, now.message);
  return { ...undecided(isCertain ? 'withdrawn' : 'unknown', title), ...now, message, what };
};

/** Says what became of a request; `null`: it is pending, and nobody has decided it. */
export const outcomeOf = (link: RequestLink, facts: OutcomeFacts): RequestOutcome | null => {
  const { uid } = link;
  const isLinked = ({ metadata }: { metadata: { uid: string } }) => metadata.uid === uid;
  const action = facts.actions.find(isLinked);
  const [hold, group] = [facts.holds.find(isLinked), facts.groups.find(isLinked)];
  const namespace = (action ?? hold ?? group)?.metadata.namespace;
  // Anyone can name this uid in their own namespace, where it decides nothing.
  const own = facts.approvals
    ?.filter(({ metadata, spec }) => spec.actionRef.uid === uid && metadata.namespace === namespace)
    .sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
  if (action !== undefined) {
    const outcome = ofAction(action, own ?? []);
    const incident = { namespace: action.metadata.namespace, name: action.spec.incidentRef.name };
    return outcome && { ...outcome, uid, incident, what: titleOf(action) };
  }
  const lasting = hold
    ? { request: requestOf('replicahold', hold), record: hold, now: holdProgress(hold) }
    : group && {
        request: requestOf('quorumgroup', group),
        record: group,
        now: groupProgress(group, facts.nowMs),
      };
  const outcome = lasting
    ? ofLasting(link, lasting, own ?? null)
    : {
        ...undecided('unknown', 'The request was not found'),
        what: '',
        progress: UNKNOWN,
        message:
          'Its object was deleted, or cannot be read. Ended requests are kept for a limited time.',
      };
  return outcome && { ...outcome, uid, incident: null };
};
