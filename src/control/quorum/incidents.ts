// SPDX-License-Identifier: Apache-2.0
/**
 * Incidents about groups: one for each group and cause, however many policies watch. Only a verdict that rules the
 * cause out resolves one, never missing data. Each name derives from the previous one, so a crash creates no duplicate.
 */

import { type HealingPolicy, isGroupTrigger } from '../../api/healing-policy.ts';
import { REQUEST_CAUSES, type Violation } from '../../api/incident.ts';
import { quorumTargetOf } from '../../api/policy-target.ts';
import type { QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { IncidentReport } from '../incidents/status.ts';
import { memberChangeText } from '../incidents/text/replication.ts';
import { IncidentWriter } from '../incidents/writer.ts';
import { type GroupView, isRejoining } from './decide/view.ts';
import type { GroupWatcher } from './group-watcher.ts';
import type { QuorumPorts } from './ports.ts';
import { stateOf, triggersOf } from './triggers.ts';

/** The cause of an Incident that exists only to notify users of a request for approval. */
const APPROVAL_CAUSE = REQUEST_CAUSES.group;

const causeOf = ({ spec }: Violation): string | null => ('groupRef' in spec ? spec.detector : null);
const isOpen = ({ status }: Violation): boolean => status?.state !== 'Resolved';

const approvalRequestOf = ({ phase, approval, message = '' }: QuorumGroupStatus) =>
  phase === 'AwaitingApproval' && approval !== undefined
    ? {
        what: approval.what ?? message,
        request: approval.request,
        since: approval.since,
        deadline: approval.deadline,
      }
    : undefined;

/** A mismatch may last for weeks, and rules out a partition and a lost quorum just as Healthy does. */
const withoutMismatch = (status: QuorumGroupStatus, { course }: GroupView): QuorumGroupStatus =>
  course.finding.isOnlyMismatch ? { ...status, verdict: 'Healthy' } : status;

const actionsOf = (
  { moves, steered = [], memberChanges = [] }: QuorumGroupStatus,
  openedAt: string,
): readonly string[] => [
  // A transfer may happen a few seconds before the Incident is created.
  ...moves
    .slice(-1)
    .filter(({ time }) => Date.parse(time) > Date.parse(openedAt) - 10_000)
    .map(({ from, to, outcome }) => `move of the leader from ${from} to ${to}: ${outcome}`),
  ...steered
    .filter(({ endedAt }) => endedAt === undefined)
    .map(({ member, outcome }) => `steering clients off ${member}: ${outcome}`),
  ...memberChanges
    .filter(({ endedAt }) => endedAt === undefined)
    .map((each) => `${memberChangeText(each)}: ${each.outcome}`),
];

/**
 * Keeps the last matrix that confirmed the cause, unless the cause `isSeen` now. Only one Incident `carriesRequest`.
 */
const openReport = (
  incident: Violation,
  group: QuorumGroupStatus,
  { isSeen, carriesRequest }: Readonly<Record<'isSeen' | 'carriesRequest', boolean>>,
): IncidentReport => {
  const { status: before, metadata } = incident;
  const { verdict, about, confidence, leader, members, summary, manualSteps } = group;
  const openedAt = before?.openedAt ?? metadata.creationTimestamp;
  const kept = isSeen ? undefined : before;
  const progress = [actionsOf(group, openedAt), group.message ?? []].flat();
  const causeSummary = `${verdict}: ${summary}`.slice(0, 1024);
  return {
    state: 'Open',
    reason: group.reason ?? verdict,
    message: [summary, ...progress].join('; '),
    openedAt,
    cause: kept?.cause ?? { type: causeOf(incident) ?? '', summary: causeSummary },
    quorum: {
      ...(kept?.quorum ?? { verdict, about, confidence, leader, members }),
      manualSteps,
      progress: progress.join('; ').slice(0, 1024),
      question: carriesRequest ? approvalRequestOf(group) : undefined,
    },
  };
};

/** Without metrics a group is never Healthy. What only the probes have found ends once they have succeeded for this long. */
const SERVED_MS = 10_000;

const isOver = (
  incident: Violation,
  state: string,
  { sight, servesSinceMs, probedMs }: GroupView,
): boolean => {
  if (state !== 'Unknown' || incident.status?.quorum?.verdict !== 'Unknown')
    return state === 'Inactive';
  const served = [...servesSinceMs.values()].filter((sinceMs) => probedMs - sinceMs >= SERVED_MS);
  return (
    served.length > 0 &&
    (causeOf(incident) === 'QuorumLoss' || served.length === sight.voters.length)
  );
};

/** A verdict follows a recovery within this time. */
const VERDICT_LAG_MS = 30_000;

/** A fence, a withdrawal or a move of the leader only limits the harm, so only a repair counts. */
const isRepaired = (
  incident: Violation,
  { repair, memberChanges = [] }: QuorumGroupStatus,
  nowMs: number,
): boolean => {
  const hasJustEnded = (endedAt = ''): boolean => Date.parse(endedAt) >= nowMs - VERDICT_LAG_MS;
  if (causeOf(incident) === 'ReplicationFailure')
    return memberChanges.some(
      ({ action, outcome, endedAt }) =>
        (action === 'Reload' || action === 'Restart') &&
        outcome === 'Done' &&
        hasJustEnded(endedAt),
    );
  if (repair === undefined || causeOf(incident) === APPROVAL_CAUSE) return false;
  // The group is well again before the last steps.
  return repair.state === 'Running'
    ? repair.steps.slice(0, repair.done).some(({ deed }) => deed === 'DeletePod')
    : repair.state === 'Done' && hasJustEnded(repair.endedAt);
};

/** Keeps the Incidents of all groups up to date. */
export class GroupIncidents {
  readonly #ports: QuorumPorts;
  readonly #incidents: IncidentWriter;
  /** Uids of the policies that are invalid. */
  #invalid: ReadonlySet<string> = new Set();

  constructor(ports: QuorumPorts) {
    this.#ports = ports;
    this.#incidents = new IncidentWriter(ports);
  }

  /** Lists the work that opens, renews and resolves them: one task for each group. */
  tasks(watchers: readonly GroupWatcher[], policies: readonly HealingPolicy[]) {
    const { state } = this.#ports;
    const all = state
      .violations()
      .filter((each) => causeOf(each) !== null)
      .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
    // With the namespace: a user can write any uid into an Incident.
    const keyOf = (namespace: string, uid: string): string => `${namespace}/${uid}`;
    const byGroup = Map.groupBy(all, ({ metadata, spec }) =>
      keyOf(metadata.namespace, spec.subject.workload.uid),
    );
    const byNamespace = Map.groupBy(
      policies.filter(({ spec }) => spec.triggers.some(isGroupTrigger)),
      ({ metadata }) => metadata.namespace,
    );
    this.#invalid = new Set(state.invalidPolicies().map(({ metadata }) => metadata.uid));
    const watched = watchers.map((watcher) => {
      const { workload, policy, isDiscovered } = watcher.claim;
      const { namespace, uid } = workload.ref;
      const incidents = byGroup.get(keyOf(namespace, uid)) ?? [];
      byGroup.delete(keyOf(namespace, uid));
      const run = () => {
        const watching = isDiscovered
          ? [policy]
          : byNamespace.get(namespace)?.filter((each) => quorumTargetOf(each, workload));
        return this.#reconcile(watcher, triggersOf(watching ?? []), incidents);
      };
      return { namespace, run };
    });
    const unwatched = [...byGroup.values()]
      .flat()
      .filter(isOpen)
      .map((each) => ({ namespace: each.metadata.namespace, run: () => this.#unwatched(each) }));
    return [...watched, ...unwatched];
  }

  /** A typo in its policy does not end a fault. Only the approval request ends, since nobody would act on it. */
  async #unwatched(incident: Violation): Promise<void> {
    const { metadata, spec, status } = incident;
    const { name, uid } = spec.subject.workload;
    const isSuspended =
      'policyRef' in spec &&
      this.#invalid.has(spec.policyRef.uid) &&
      causeOf(incident) !== APPROVAL_CAUSE &&
      this.#ports.state.statefulSet(metadata.namespace, name)?.ref.uid === uid;
    if (!isSuspended) await this.#resolve(incident, null);
    else if (status?.quorum?.question !== undefined)
      await this.#incidents.amend(incident, {
        quorum: { ...status.quorum, question: undefined },
      });
  }

  async #reconcile(
    { claim, view, record: { status } }: GroupWatcher,
    triggers: ReturnType<typeof triggersOf>,
    incidents: readonly Violation[],
  ): Promise<void> {
    if (status === undefined) return;
    const approvalState = status.phase === 'AwaitingApproval' ? 'Firing' : 'Inactive';
    const effective = withoutMismatch(status, view);
    const { unexplained } = view.course.finding;
    const causes = [
      ...triggers.map((each) => ({
        ...each,
        state: stateOf(each.cause, { ...effective, unexplained }),
      })),
      { policy: claim.policy, name: undefined, cause: APPROVAL_CAUSE, state: approvalState },
    ];
    const open = incidents.filter(isOpen);
    const hasOpenIncident = (cause: string): boolean =>
      open.some((each) => causeOf(each) === cause);
    const due = causes.find(
      ({ state, cause }) => state === 'Firing' || (state === 'Unknown' && hasOpenIncident(cause)),
    );
    for (const incident of open) {
      const { state, cause } = causes.find((each) => each.cause === causeOf(incident)) ?? {};
      if (state === undefined) await this.#unwatched(incident);
      else if (isOver(incident, state, view)) await this.#resolve(incident, status);
      else
        await this.#incidents.report(
          incident,
          openReport(incident, status, {
            isSeen: state === 'Firing' && view.course.isSteady && !unexplained,
            carriesRequest: cause === due?.cause,
          }),
        );
    }
    if (due === undefined || hasOpenIncident(due.cause)) return;
    // Members come back one by one: that is the end of a fault, not a new one.
    if (due.cause === 'NetworkPartition' && approvalState === 'Inactive' && isRejoining(view))
      return;
    await this.#incidents.open({
      kind: 'group',
      policy: due.policy,
      workload: claim.workload.ref,
      cause: due.cause,
      trigger: due.name,
      previous: incidents.findLast((each) => causeOf(each) === due.cause),
    });
  }

  /** @param group `null`: no trigger watches for the cause any more */
  #resolve(incident: Violation, group: QuorumGroupStatus | null): Promise<void> {
    const { status, metadata } = incident;
    return this.#incidents.report(incident, {
      openedAt: metadata.creationTimestamp,
      quorum: status?.quorum && { ...status.quorum, question: undefined, manualSteps: undefined },
      state: 'Resolved',
      reason: group === null ? 'SubjectGone' : 'SignalCleared',
      ...(group &&
        isRepaired(incident, group, this.#ports.clock.wallMs()) && { outcome: 'Healed' }),
      message:
        group === null
          ? 'the group is gone, or no trigger watches it for this cause'
          : `the group is ${group.verdict}: ${group.summary}`,
    });
  }
}
