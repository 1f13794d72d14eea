// SPDX-License-Identifier: Apache-2.0
/** The approval requests of a screen: those that are pending, and what became of the one that a link names. */

import type { HealingAction } from '../api/healing-action.ts';
import { appliedAt } from '../kubernetes/objects/healing-action.ts';
import type { RequestId, RequestParams, Requests } from './model/approvals.ts';
import type { FixView } from './model/incident.ts';
import { runnable } from './reader.ts';
import type { ScreenData } from './screen-data.ts';
import { titleOf } from './views/approvals.ts';
import type { AnyIncident } from './views/objects.ts';
import { firstRows, mapPart } from './views/parts.ts';
import { changedFields, withFields } from './views/request-fields.ts';
import { type OutcomeFacts, outcomeOf, type RequestLink } from './views/request-outcome.ts';

const MAX_PENDING = 50;

const factsOf = async (data: ScreenData): Promise<OutcomeFacts> => {
  const [actions, holds, groups, approvals] = await Promise.all([
    data.actions(),
    data.holds(),
    data.groups(),
    data.approvals(),
  ]);
  return {
    actions: actions.value ?? [],
    holds: holds.value ?? [],
    groups: groups.value ?? [],
    approvals: approvals.value ?? null,
    nowMs: data.reader.nowMs,
  };
};

const linkOf = ({ request, id }: RequestParams): RequestLink | undefined =>
  request === undefined ? undefined : { uid: request, id };

const requestsOf = async (
  data: ScreenData,
  facts: OutcomeFacts,
  link: RequestLink | undefined,
  isShown: (request: RequestId) => boolean,
): Promise<Requests> => {
  const [pending, { value: incidents = [] }] = await Promise.all([
    data.pending(),
    data.incidents(),
  ]);
  const rank = ({ request }: { request: RequestId }) => Number(request.uid !== link?.uid);
  const shown = (pending.value ?? []).filter(({ request }) => isShown(request));
  const { rows, omitted } = firstRows(
    shown.sort((a, b) => rank(a) - rank(b)),
    MAX_PENDING,
  );
  const details = await Promise.all(
    rows.map(async (row) => {
      const { namespace, uid } = row.request;
      const permission = await data.reader.may({ verb: 'create', kind: 'approvals', namespace });
      const action = facts.actions.find(({ metadata }) => metadata.uid === uid);
      if (action === undefined || data.settings.hidesValues) return { ...row, permission };
      const difference = action.spec.revert && (await data.reader.difference?.(row.request));
      const incident = incidents.find(
        ({ metadata }) => metadata.namespace === namespace && metadata.name === row.incident?.name,
      );
      const known = { values: difference?.value, status: incident?.status };
      return {
        ...withFields(row, action, known),
        permission,
        ...(difference && { difference }),
      };
    }),
  );
  const others = rows
    .map(({ request }) => request)
    .filter(({ uid, id }) => uid !== link?.uid || id !== (link.id ?? id));
  const links = link === undefined || pending.missing ? others : [link, ...others];
  return {
    pending: mapPart(pending, () => ({ rows: details, omitted })),
    outcomes: links.flatMap((each) => outcomeOf(each, facts) ?? []),
  };
};

/** All requests in the namespaces of the screen. */
export const allRequests = async (data: ScreenData, params: RequestParams): Promise<Requests> =>
  requestsOf(data, await factsOf(data), linkOf(params), () => true);

/** The ReplicaHold or QuorumGroup that an Incident is about. */
const subjectOf = ({ spec }: AnyIncident, { holds, groups }: OutcomeFacts) => {
  if ('groupRef' in spec)
    return groups.find(({ metadata }) => metadata.name === spec.groupRef.name);
  return 'holdRef' in spec
    ? holds.find(({ metadata }) => metadata.name === spec.holdRef.name)
    : undefined;
};

/** The last request of a ReplicaHold or QuorumGroup that was decided during an Incident. */
const decidedDuring = ({ status }: AnyIncident, uid: string, { approvals }: OutcomeFacts) => {
  const [fromMs, toMs] = [status?.openedAt, status?.closedAt].map((time) => Date.parse(time ?? ''));
  const last = (approvals ?? [])
    .filter((each) => each.spec.actionRef.uid === uid && each.status?.result === 'Counted')
    .map(({ metadata, spec }) => ({ id: spec.request, ms: Date.parse(metadata.creationTimestamp) }))
    .filter(({ ms }) => ms >= Number(fromMs) && !(ms > Number(toMs)))
    .sort((a, b) => b.ms - a.ms)[0];
  return last && { uid, id: last.id };
};

/** The requests of one Incident. Without a link or a pending request, it has the outcome of the newest. */
export const incidentRequests = async (
  data: ScreenData,
  params: RequestParams,
  incident: AnyIncident,
  actions: readonly HealingAction[],
): Promise<Requests> => {
  const facts = await factsOf(data);
  const subject = subjectOf(incident, facts)?.metadata.uid;
  // After an Incident, the requests of its group belong to the next one.
  const current = incident.status?.state === 'Resolved' ? undefined : subject;
  const isOwn = ({ uid }: RequestId): boolean =>
    uid === current || actions.some(({ metadata }) => metadata.uid === uid);
  const requests = await requestsOf(data, facts, linkOf(params), isOwn);
  if (params.request !== undefined || requests.pending.value?.rows.length !== 0) return requests;
  const last = actions.at(-1);
  const newest = last?.status?.approval
    ? { uid: last.metadata.uid }
    : subject && decidedDuring(incident, subject, facts);
  const outcome = newest && outcomeOf(newest, facts);
  return { ...requests, outcomes: outcome ? [outcome] : [] };
};

/** The newest fix that has changed something or was simulated, unless a newer request has the table of values. */
export const fixOf = async (
  { reader, settings }: ScreenData,
  { status }: AnyIncident,
  actions: readonly HealingAction[],
): Promise<FixView | undefined> => {
  const action = actions.findLast(
    (each) =>
      each.status?.actedAt || ['Simulated', 'AwaitingApproval'].includes(each.status?.phase ?? ''),
  );
  const isApplied = action !== undefined && appliedAt(action) !== undefined;
  const isProposed = action?.status?.phase === 'Simulated' && status?.state !== 'Resolved';
  if (action === undefined || settings.hidesValues || !(isApplied || isProposed)) return undefined;
  const hasValues = action.spec.revert !== undefined || settings.isWatchOnly;
  const difference = hasValues ? await reader.difference?.(action.metadata) : undefined;
  const fields = changedFields(action, { values: difference?.value, status });
  const steps = (reader.manualFix?.(action.metadata) ?? []).flatMap(({ purpose, command }) =>
    runnable(command, settings).map((line) => ({ purpose, command: line })),
  );
  return fields.length + steps.length === 0
    ? undefined
    : { what: titleOf(action), isApplied, fields, steps };
};
