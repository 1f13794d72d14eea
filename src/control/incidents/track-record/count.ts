// SPDX-License-Identifier: Apache-2.0
/** Adds the present objects of a namespace to its totals. Readers do so too, and are never behind the operator. Pure. */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { HealingApproval } from '../../../api/healing-approval.ts';
import type { Incident, Violation } from '../../../api/incident.ts';
import { type Entry, MAX_SUBJECT, type TrackRecordStatus } from '../../../api/track-record.ts';
import type { IncidentCounter, RemedyCounter } from '../../../base/domain/actions/track-record.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { hashName } from '../../../base/domain/runtime/hash-name.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { isHelmReport } from '../../../kubernetes/objects/approval-request.ts';
import { actionIdOf, isOpen, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { isFailure } from '../text/facts.ts';
import { afterDryRun, countsOf, endingOf, harmBetween, reasonsOf, returnsOf } from './results.ts';
import { withEntries } from './totals.ts';

type AnyIncident = Incident | Violation;

/** The objects of one namespace. */
export interface History {
  readonly incidents: readonly AnyIncident[];
  readonly actions: readonly HealingAction[];
  readonly approvals: readonly HealingApproval[];
}

/** Names are used again, and a restore from a backup changes UIDs. */
const idOf = (name: string, detail = ''): string => hashName('', [name, detail]).slice(-10);

const incidentId = ({ metadata, status }: AnyIncident): string =>
  idOf(metadata.name, status?.openedAt);

export const workloadOf = ({ spec: { subject } }: AnyIncident): string =>
  `${subject.workload.kind}/${subject.workload.name}`;

const incidentEntries = (incidents: readonly AnyIncident[]) => {
  const [entries, retracted]: [Entry<IncidentCounter>[], string[]] = [[], []];
  for (const each of incidents.filter(isFailure)) {
    const [id, ending, returns] = [incidentId(each), endingOf(each.status), returnsOf(each.status)];
    const time = each.status?.closedAt ?? each.metadata.creationTimestamp;
    if (ending === 'open' || ending === 'merged') retracted.push(id);
    else
      entries.push({
        id,
        time,
        subject: workloadOf(each),
        counts: { [ending]: 1, ...(returns > 0 && { returns }) },
      });
  }
  return { entries, retracted };
};

const createdMs = ({ metadata }: Pick<HealingAction, 'metadata'>): UnixMs =>
  Date.parse(metadata.creationTimestamp);

/** Each rule is counted apart from its policy, and so are the proposals of models, under a name that no step can have. */
const ruleOf = ({ spec }: HealingAction): string => {
  if (spec.proposal) return '/Proposals';
  return spec.rule ? `/${spec.step.name}` : '';
};

const headOf = oncePer((action: HealingAction) => {
  const { metadata, spec, status } = action;
  const time = status?.finishedAt ?? metadata.creationTimestamp;
  const policy = `${spec.policyRef.kind ?? 'HealingPolicy'}/${spec.policyRef.name}`;
  const subject = `${policy}${ruleOf(action)}`.slice(0, MAX_SUBJECT);
  return { id: idOf(metadata.name, time), time, subject, action: actionIdOf(action) };
});

/** A dry run is repeated while its problem lasts, and counts once. */
const dryRunEntries = (
  actions: readonly HealingAction[],
  incident: AnyIncident | undefined,
): Entry<RemedyCounter>[] => {
  const first = actions.find((each) => phaseOf(each) === 'Simulated');
  if (first === undefined || incident?.status === undefined) return [];
  const counts = { proposed: 1, dryRuns: 1, [afterDryRun(first, incident.status)]: 1 };
  return [
    { ...headOf(first), id: idOf(incidentId(incident), actionIdOf(first) + ruleOf(first)), counts },
  ];
};

/** What an approved action still waits for, such as a cooldown, is no wait for approval. */
const decidedMs = (
  { metadata, status }: HealingAction,
  approvals: History['approvals'],
): UnixMs => {
  const { name, approvedBy } = status?.approval ?? {};
  const decision = approvals.findLast(
    (each) =>
      each.spec.actionRef.uid === metadata.uid &&
      !isHelmReport(each) &&
      (each.metadata.name === name || each.spec.approver === approvedBy),
  );
  return Math.min(
    decision ? createdMs(decision) : Infinity,
    Date.parse(status?.admittedAt ?? status?.finishedAt ?? '') || Infinity,
  );
};

/** Requests for several pods wait at the same time, which counts once. */
const liveEntries = (
  actions: readonly HealingAction[],
  incident: AnyIncident | undefined,
  approvals: History['approvals'],
): Entry<RemedyCounter>[] => {
  let countedMs = -Infinity;
  return actions
    .filter(({ spec }) => spec.mode !== 'DryRun')
    .flatMap((action) => {
      const { spec } = action;
      const fromMs = Math.max(countedMs, createdMs(action));
      if (spec.mode === 'Approve') countedMs = Math.max(countedMs, decidedMs(action, approvals));
      if (isOpen(action)) return [];
      const counts = {
        ...countsOf(action),
        ...harmBetween(fromMs, countedMs, incident?.status),
      };
      const reasons = reasonsOf(action);
      return { ...headOf(action), ...(reasons.length > 0 && { reasons }), counts };
    });
};

const remedyEntries = ({ incidents, actions, approvals }: History, stored: ReadonlySet<string>) => {
  const byName = new Map(incidents.map((each) => [each.metadata.name, each]));
  const alike = Map.groupBy(
    actions.toSorted(
      (a, b) => createdMs(a) - createdMs(b) || (a.metadata.name < b.metadata.name ? -1 : 1),
    ),
    (each) => `${each.spec.incidentRef.name} ${actionIdOf(each)}${ruleOf(each)}`,
  );
  return [...alike.values()].flatMap((own) => {
    const incident = byName.get(own[0]?.spec.incidentRef.name ?? '');
    // A stored entry is final: the Incident and the approval that it was computed from may be gone.
    const live = liveEntries(own, incident, approvals).filter(({ id }) => !stored.has(id));
    return [...dryRunEntries(own, incident), ...live];
  });
};

export const withHistory = (
  { remedies, incidents }: TrackRecordStatus,
  history: History,
  nowMs: UnixMs,
) => {
  const entries = remedyEntries(history, new Set(remedies?.recent.map(({ id }) => id)));
  return {
    remedies: withEntries<RemedyCounter>(remedies, { entries }, nowMs),
    incidents: withEntries<IncidentCounter>(incidents, incidentEntries(history.incidents), nowMs),
  };
};
