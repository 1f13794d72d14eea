// SPDX-License-Identifier: Apache-2.0
/** Which requests for approval belong to which Incident, and how a notification presents them. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import { isAwaitingDecision } from '../../api/replica-hold.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import {
  type ApprovalRequest,
  type Decision,
  isApprovedButDelayed,
  kubectlCommand,
  pluginCommand,
  type RequestKind,
  requestOf,
} from '../../kubernetes/objects/approval-request.ts';
import { isAwaitingApproval } from '../../kubernetes/objects/healing-action.ts';
import { effectOf, warningsOf } from '../incidents/text/request.ts';
import { incidentLink } from './links.ts';
import type { ApprovalPrompt } from './notification.ts';

/** A request that waits for a decision. */
export interface PendingApproval {
  /** The key under which `Incident.status.notices` records that the request was sent. */
  readonly key: string;
  readonly sinceMs: UnixMs;
  readonly request: ApprovalRequest;
  /** Name of its Incident. */
  readonly incident: string;
  readonly effect?: string | undefined;
  readonly warnings?: readonly string[];
}

/** Returns the pending requests of an Incident. */
export type PendingLookup = (incident: Incident | Violation) => readonly PendingApproval[];

const byName = <T extends { readonly metadata: ObjectMeta }>(records: readonly T[]) =>
  new Map(records.map((each) => [`${each.metadata.namespace}/${each.metadata.name}`, each]));

const effectWithCost = (action: HealingAction): string | undefined => {
  const { keepsReady, readyReplicas, desiredReplicas } = action.spec.predicted;
  const effect = effectOf(action);
  const least = Math.min(desiredReplicas, ...readyReplicas);
  const cost =
    keepsReady || least === desiredReplicas
      ? 'No Ready replica is lost'
      : `At worst, ${least} of ${desiredReplicas} replicas are Ready`;
  // A workload without a Ready replica has none to lose.
  return effect && readyReplicas[0] ? `${effect} ${cost} meanwhile.` : effect;
};

const isUndecided = (action: HealingAction): boolean =>
  isAwaitingApproval(action) && !isApprovedButDelayed(action);

const lasting = (
  kind: RequestKind,
  record: object | undefined,
  incident: string,
): readonly PendingApproval[] => {
  if (record === undefined) return [];
  const request = requestOf(kind, record);
  const effect = kind === 'replicahold' ? `Homeostat begins the ${request.what}.` : undefined;
  return [{ key: request.id, sinceMs: Date.parse(request.since), request, incident, effect }];
};

/** Indexes the pending requests. They are read from the requesting objects, because the copy in an Incident may lag. */
export const pendingRequests = (state: ClusterState): PendingLookup => {
  const mergedInto = new Map(
    [...byName(state.incidents().filter(({ status }) => status?.reason === 'Merged'))].map(
      ([key, { status }]) => [key, status?.foldedInto],
    ),
  );
  const actions = Map.groupBy(state.actions().filter(isUndecided), ({ metadata, spec }) => {
    const key = `${metadata.namespace}/${spec.incidentRef.name}`;
    return mergedInto.get(key) ?? key;
  });
  const groups = byName(
    state.groups().filter(({ status }) => status?.phase === 'AwaitingApproval'),
  );
  const holds = byName(state.holds().filter(isAwaitingDecision));
  return ({ metadata: { namespace, name }, spec, status }) => {
    // Of a group's Incidents only one carries its request.
    if ('groupRef' in spec)
      return status?.quorum?.question === undefined
        ? []
        : lasting('quorumgroup', groups.get(`${namespace}/${spec.groupRef.name}`), name);
    if ('holdRef' in spec)
      return status?.state === 'Open'
        ? lasting('replicahold', holds.get(`${namespace}/${spec.holdRef.name}`), name)
        : [];
    return (actions.get(`${namespace}/${name}`) ?? []).map((each) => ({
      key: each.metadata.name,
      sinceMs: Date.parse(each.metadata.creationTimestamp),
      request: requestOf('healingaction', each),
      incident: name,
      effect: effectWithCost(each),
      warnings: warningsOf(each),
    }));
  };
};

/** Formats an approval request for a notification. */
export const promptOf = (
  { request, incident, effect, warnings = [] }: PendingApproval,
  consoleUrl: string,
): ApprovalPrompt => {
  const { kind, namespace, name, what, deadline, decideBy } = request;
  const commands = (decision: Decision) => [
    pluginCommand(request, decision),
    ...(request.needsPlugin && decision === 'Approve' ? [] : [kubectlCommand(request, decision)]),
  ];
  return {
    action: kind === 'healingaction' ? name : `${kind}/${name}`,
    what,
    ...(effect && { effect }),
    ...(warnings.length > 0 && { warnings }),
    ...(consoleUrl && { link: incidentLink(consoleUrl, { namespace, name: incident }, request) }),
    until: deadline,
    ...(decideBy !== undefined && { decideBy }),
    approve: commands('Approve'),
    reject: commands('Reject'),
  };
};
