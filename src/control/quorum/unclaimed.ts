// SPDX-License-Identifier: Apache-2.0
/**
 * What becomes of a group that no valid policy selects. Its withdrawn members get their clients back and its fences
 * are removed at once. Its QuorumGroup is deleted, unless a policy is invalid and may be back in a moment, a fence could
 * not be removed yet, or a repair is unfinished.
 */
import { GROUPS, type QuorumGroup, type QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { unfinishedText } from '../../base/domain/actions/unfinished.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { deletion } from '../incidents/retention.ts';
import { isOpenFence } from './decide/member-changes.ts';
import {
  forcedPodReport,
  isUnfinished,
  NOT_ALLOWED,
  POLICY_INVALID,
  stopped,
} from './decide/repair/unfinished.ts';
import type { QuorumPorts } from './ports.ts';
import { blocked, GroupRecord, reportUnfinished } from './record.ts';
import { unfenceAll } from './unfence.ts';

/**
 * Returns a function that names an invalid policy which may apply to a namespace. What such a policy selects cannot be
 * read, so each counts for its whole namespace, and a ClusterHealingPolicy for all.
 */
export const invalidPolicyIn = (state: ClusterState): ((namespace: string) => Why | null) => {
  const names = new Map(
    state.invalidPolicies().map(({ metadata }) => [metadata.namespace, metadata.name]),
  );
  return (namespace) => {
    const name = names.get(namespace) ?? names.get('');
    if (name === undefined) return null;
    const kind = names.has(namespace) ? 'HealingPolicy' : 'ClusterHealingPolicy';
    return {
      reason: POLICY_INVALID,
      message: `${kind} ${name} is invalid: correct it to continue`,
    };
  };
};

/** Says why the QuorumGroup of a StatefulSet that is still there must be kept; `null`: it can be deleted. */
export const reasonToKeep = ({ status }: QuorumGroup, invalid: Why | null): Why | null => {
  // No policy has claimed a discovered group, so none can be back.
  if (invalid !== null && !status?.discovered) return invalid;
  if (status?.memberChanges?.some(isOpenFence))
    return {
      reason: NOT_ALLOWED,
      message: 'no policy selects the StatefulSet, and a fence is being removed',
    };
  return isUnfinished(status?.repair)
    ? {
        reason: NOT_ALLOWED,
        message:
          'no policy selects the StatefulSet, and its repair is unfinished: bring the policy back, or finish the repair and delete this QuorumGroup',
      }
    : null;
};

const suspended = (
  { metadata }: QuorumGroup,
  status: QuorumGroupStatus,
  why: Why,
  now: string,
): QuorumGroupStatus => {
  const { repair, approval, steered } = status;
  const summary = `the group is not watched: ${why.message}`;
  return {
    ...blocked(status, why),
    verdict: 'Unknown',
    summary,
    about: [],
    confidence: 0,
    leader: undefined,
    members: [],
    manualSteps: undefined,
    writable: undefined,
    failoverReady: undefined,
    // Nobody would act on an answer, so an open request ends. It is made again later.
    approval: approval?.decision === undefined ? undefined : approval,
    repair:
      repair?.state === 'Running'
        ? stopped(repair, why, metadata)
        : repair && { ...repair, state: repair.state === 'Asked' ? 'Prepared' : repair.state },
    // Otherwise the next watcher would treat the restored label as an override by a user.
    steered: steered?.map((each) =>
      each.endedAt === undefined
        ? {
            ...each,
            outcome: each.outcome === 'Simulated' ? each.outcome : 'Returned',
            endedAt: now,
            message: summary,
          }
        : each,
    ),
  };
};

/** Writes into a QuorumGroup why it is kept, or deletes it. */
export const keepOrDelete = async (
  ports: QuorumPorts,
  group: QuorumGroup,
  why: Why | null,
): Promise<void> => {
  const { metadata, spec, status } = group;
  if (why !== null) {
    const now = new Date(ports.clock.wallMs()).toISOString();
    if (status === undefined) return;
    const workload = { ...spec.workload, namespace: metadata.namespace };
    const memberChanges =
      status.memberChanges &&
      (await unfenceAll(ports, workload, status.memberChanges, 'the group is not watched'));
    await new GroupRecord(ports, group).write({
      ...suspended(group, status, why, now),
      memberChanges,
    });
    return;
  }
  const reply = await ports.cluster.send(deletion(GROUPS.resource, metadata));
  if (reply.kind === 'ok' && isUnfinished(status?.repair))
    reportUnfinished(
      ports,
      { ...spec.workload, namespace: metadata.namespace },
      { ...status.repair, reason: NOT_ALLOWED, message: 'the StatefulSet was deleted' },
    );
};

/** Reports a forced pod that has neither policy nor QuorumGroup. Only a user can say whether it may be deleted. */
export const reportForced = ({ log, events }: QuorumPorts, pod: PodFacts): void => {
  const { namespace, name, uid } = pod;
  const detail = unfinishedText(forcedPodReport(pod));
  log.warn('a repair is unfinished', {
    entity: `${namespace}/${name}`,
    reason: NOT_ALLOWED,
    detail,
  });
  events.emit({
    type: 'Warning',
    reason: 'RepairUnfinished',
    action: 'Watch',
    note: detail,
    regarding: { apiVersion: 'v1', kind: 'Pod', namespace, name, uid },
  });
};
