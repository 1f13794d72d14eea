// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../api/healing-action.ts';
import type { HealingApproval } from '../../api/healing-approval.ts';
import type { QuorumGroup } from '../../api/quorum-group.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import { traitsOf } from '../../base/domain/actions/action-traits.ts';
import { isHelmVerb } from '../../base/domain/actions/revert.ts';
import { worstImpactFirst } from '../../base/domain/diagnosis/impact-level.ts';
import { impactLevelOf } from '../../control/incidents/impact-level.ts';
import { dueMs, hasDeadline, urgencyText } from '../../control/incidents/text/action.ts';
import { observedText } from '../../control/incidents/text/exhaustion.ts';
import { factsOf, isLeak } from '../../control/incidents/text/facts.ts';
import { modelNoteText } from '../../control/incidents/text/model-note.ts';
import { effectOf, warningsOf } from '../../control/incidents/text/request.ts';
import { shortFormOf } from '../../control/incidents/text/short-form.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import { sentence } from '../../control/incidents/text/words.ts';
import {
  decisionArguments,
  describeAction,
  isPendingRequest,
  ordinaryNoun,
  type RequestKind,
  requestOf,
} from '../../kubernetes/objects/approval-request.ts';
import { actionIdOf } from '../../kubernetes/objects/healing-action.ts';
import type { ApprovalDetail, ApprovalRow, DecisionRow } from '../model/approvals.ts';
import type { AnyIncident } from './objects.ts';
import { msOf } from './parts.ts';

/** A pending request, before the user's permission is known. */
export type PendingRequest = Omit<ApprovalDetail, 'permission'>;

type Particulars = Pick<
  PendingRequest,
  'why' | 'effect' | 'incident' | 'steps' | 'predictions' | 'warnings'
> & { readonly what?: string };

/** The objects that can request an approval. */
export interface Requesters {
  readonly actions: readonly HealingAction[];
  readonly holds: readonly ReplicaHold[];
  readonly groups: readonly QuorumGroup[];
}

/** Names what an action does, without what to check first: that can be long, and is among the warnings. */
export const titleOf = (action: HealingAction): string =>
  describeAction({ ...action, spec: { ...action.spec, approvalReason: '' } }, ordinaryNoun);

const sentences = (...all: readonly (string | false | undefined)[]): readonly string[] =>
  all.filter((each) => typeof each === 'string').filter(Boolean);

const indented = (body: string): string => {
  try {
    return JSON.stringify(JSON.parse(body), null, 2);
  } catch {
    return body;
  }
};

const predictionsOf = ({ spec: { predicted, limits } }: HealingAction): readonly string[] => {
  const { readyReplicas, desiredReplicas, keepsReady, invariants = [] } = predicted;
  const counts = readyReplicas.filter((each, index) => each !== readyReplicas[index - 1]);
  return sentences(
    counts.length === 1 && `Ready replicas stay at ${counts[0]} of ${desiredReplicas}.`,
    counts.length > 1 &&
      `Ready replicas: ${counts.join(', then ')}, of ${desiredReplicas} desired.`,
    keepsReady === true && counts.length === 0 && 'The number of ready replicas never drops.',
    ...invariants.map(
      ({ name, states }) =>
        `Invariant ${name}: ${states.map(({ verdict }) => verdict).join(', then ')} (${states.at(-1)?.values}).`,
    ),
    `The result is verified for ${limits.verify.window}.`,
  );
};

const stepText = (action: HealingAction, verb: string, path: string): string => {
  const { spec } = action;
  const { steps = {} } = traitsOf(actionIdOf(action)).words;
  const text = new Map(Object.entries(steps)).get(verb) ?? verb;
  if (spec.raisedLimit && verb !== 'handBack') {
    const { field, current, proposed } = spec.raisedLimit;
    return `raise ${field} from ${current} to ${proposed} in ${verb === 'resize' ? 'one running pod' : 'the pod template'}`;
  }
  if (spec.revert === undefined || verb === 'handBack') return text;
  if (isHelmVerb(verb)) {
    const { badRevision: from, healthyRevision: to } = spec.revert.helm ?? {};
    return `roll all of release ${spec.revert.name} back${from && to ? ` from revision ${from} to ${to}` : ''}, with your own helm`;
  }
  const object = path.split('/').slice(-2).join('/');
  if (verb === 'promote') return `promote ${object} fully, without its steps and analyses`;
  return verb === 'restore'
    ? `restore the last healthy version of ${object}`
    : `replace the pods of ${object} by a rollout`;
};

/** The figure that a request has stored would differ from that of its Incident. A rule rests on its trigger alone. */
const whyOf = (
  action: HealingAction,
  incidents: readonly AnyIncident[],
  reading: Reading,
): string => {
  const {
    metadata: { namespace },
    spec,
  } = action;
  const incident = incidents.find(
    ({ metadata }) => metadata.namespace === namespace && metadata.name === spec.incidentRef.name,
  );
  if (!incident?.status?.diagnosis || spec.rule || isLeak(incident))
    return sentence(`when requested: ${observedText(spec.cause, spec.target.container)}`);
  const { impact, cause } = shortFormOf(factsOf(incident, [action]), reading);
  return `${impact} Cause: ${cause}`;
};

/** A trial stores no undo requests, yet takes back what has not helped, unless it begins with an eviction. */
const undoText = ({ spec }: HealingAction): string | undefined => {
  if (spec.revert?.helm)
    return 'If the rollback makes things worse, only another Helm upgrade undoes it';
  const reason = spec.undoUnavailableReason?.replace(/\.$/, '');
  if (!spec.trial) return reason && `No way back: ${reason}`;
  return spec.intents[0]?.verb === 'evict'
    ? `No way back: pod ${spec.target.name} is gone even if the restart does not help`
    : reason;
};

const ofAction = (action: HealingAction, why: string): Particulars => {
  const { metadata, spec, status } = action;
  return {
    what: titleOf(action),
    why,
    effect: effectOf(action),
    incident: { namespace: metadata.namespace, name: spec.incidentRef.name },
    steps: spec.intents.map(({ verb, path, body }) => ({
      summary: stepText(action, verb, path),
      ...(['handBack', 'helmDone'].includes(verb) && { isBookkeeping: true }),
      path: isHelmVerb(verb) ? null : path,
      body: body === undefined ? null : indented(body),
    })),
    predictions: predictionsOf(action),
    warnings: sentences(
      ...warningsOf(action),
      spec.fallback && `A less disruptive method is not used: ${spec.fallback}`,
      undoText(action),
      status?.approval?.problem,
    ),
  };
};

const textStep = (summary: string) => ({ summary, path: null, body: null });

const ofHold = ({ spec, status }: ReplicaHold): Particulars => ({
  what: `autoscaling of ${spec.workload.kind} ${spec.workload.name}`,
  why: `Policy ${spec.policyRef.name} scales this workload only after its settings are approved.`,
  incident: null,
  steps: [],
  predictions: sentences(
    status?.asked !== undefined &&
      `The workload has ${status.replicas} replicas. The current demand needs ${status.asked.present}, and the forecast up to ${status.asked.upper}.`,
    'The approval covers every later change within these settings.',
  ),
  warnings: sentences(status?.approval?.problem),
});

const ofGroup = ({ status }: QuorumGroup): Particulars => {
  const repair = status?.repair?.state === 'Asked' ? status.repair : undefined;
  const volumes = repair?.members.flatMap((member) => member.volumes) ?? [];
  const steps = repair?.steps.map(({ text }) => text) ?? [];
  return {
    why: repair?.evidence ?? `${status?.verdict}: ${status?.summary}`,
    incident: null,
    steps: steps.map(textStep),
    predictions: sentences(
      volumes.length > 0 && `The old data is kept in: ${volumes.join(', ')}.`,
      'The members are probed again before anything is sent.',
    ),
    warnings: sentences(
      repair?.action === 'recoverQuorum' && 'Writes that the survivor does not have are lost.',
      repair && `Take a snapshot first: \`${repair.snapshot}\``,
      status?.approval?.problem,
    ),
  };
};

/** Lists the pending requests, those with a deadline first, then by the impact of their Incidents. */
export const pendingRequests = (
  objects: Requesters & { readonly incidents?: readonly AnyIncident[] },
  program: string,
  reading: Reading,
): readonly PendingRequest[] => {
  const of = <T extends HealingAction | ReplicaHold | QuorumGroup>(
    kind: RequestKind,
    all: readonly T[],
    particulars: (object: T) => Particulars,
  ) =>
    all.filter(isPendingRequest).map((object) => {
      const request = requestOf(kind, object);
      const { namespace, name, uid, id, what, since, deadline, deletesData } = request;
      const { workload } = object.spec;
      const own = particulars(object);
      const pending: PendingRequest = {
        request: { kind, namespace, name, uid, id },
        workload: { namespace, kind: workload.kind, name: workload.name },
        what,
        deletesData,
        requestedMs: Date.parse(since || object.metadata.creationTimestamp),
        expiresMs: msOf(deadline || undefined),
        urgency: urgencyText(request, reading),
        command: `${program} ${decisionArguments(request)}`,
        ...(request.needsPlugin && { needsPlugin: true }),
        ...own,
        steps: own.steps.length > 0 ? own.steps : [textStep(what)],
      };
      const incident = objects.incidents?.find(
        ({ metadata }) => metadata.namespace === namespace && metadata.name === own.incident?.name,
      );
      // A QuorumGroup names no Incident, and must not wait behind the others.
      const isFirst = kind === 'quorumgroup' || hasDeadline(request, reading);
      const level = incident ? impactLevelOf(incident, reading.nowMs) : 'None';
      const proposals = incident?.status?.proposals?.map(modelNoteText);
      return {
        pending: { ...pending, ...(proposals && { proposals }) },
        atMs: dueMs(request),
        isFirst,
        level,
      };
    });
  return [
    ...of('healingaction', objects.actions, (each) =>
      ofAction(each, whyOf(each, objects.incidents ?? [], reading)),
    ),
    ...of('replicahold', objects.holds, ofHold),
    ...of('quorumgroup', objects.groups, ofGroup),
  ]
    .sort(
      (a, b) =>
        Number(b.isFirst) - Number(a.isFirst) ||
        (a.isFirst ? 0 : worstImpactFirst(a.level, b.level)) ||
        a.atMs - b.atMs,
    )
    .map(({ pending }) => pending);
};

/** Summarizes a request for a list. */
export const approvalRow = (pending: PendingRequest): ApprovalRow => {
  const { request, workload, incident, what, why, expiresMs, urgency, deletesData } = pending;
  return { request, workload, incident, what, why, expiresMs, urgency, deletesData };
};

const RESULT_HEALTH = { Counted: 'ok', Ignored: 'warning', Pending: 'unknown' } as const;

/** Describes a decision. */
export const decisionRow = (
  { metadata, spec, status }: HealingApproval,
  actions: readonly HealingAction[],
): DecisionRow => {
  const action = actions.find((each) => each.metadata.uid === spec.actionRef.uid);
  const text = status?.result ?? 'Pending';
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    subject: spec.actionRef.name,
    ...(action && { what: titleOf(action) }),
    decision: spec.decision,
    approver: spec.approver,
    reason: spec.reason ?? '',
    atMs: Date.parse(metadata.creationTimestamp),
    result: { health: RESULT_HEALTH[text], text },
    message: status?.message ?? '',
  };
};
