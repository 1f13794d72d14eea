// SPDX-License-Identifier: Apache-2.0

import { conditionFor, withStalled } from '../../../api/conditions.ts';
import type { HealingApproval, HealingApprovalStatus } from '../../../api/healing-approval.ts';
import { GROUP, VERSION } from '../../../api/scalars.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { ControllerPorts } from '../../../kubernetes/cache/ports.ts';
import { writeStatus } from '../../../kubernetes/client/write-status.ts';
import {
  isHelmReport,
  isSpent,
  mismatchOf,
  pluginCommand,
  type RequestKind,
  requestOf,
} from '../../../kubernetes/objects/approval-request.ts';
import { textAt } from '../../../kubernetes/objects/raw-json.ts';
import { readObject } from '../../gather/reads.ts';
import { deletion } from '../../incidents/retention.ts';

/** Time in ms after which the watches have seen a new object. */
const WATCH_DELAY_MS = 30_000;
/** How long an approval is kept without its object, in ms. */
const KEPT_MS = durationMs('168h');

/** The object that an approval refers to, raw or parsed. */
interface Target {
  readonly kind: RequestKind;
  readonly record: unknown;
}

const ignored = (message: string): HealingApprovalStatus => ({
  result: 'Ignored',
  message: message.slice(0, 1024),
});

/** What became of an approval; `null`: it may still count. */
const resultOf = (approval: HealingApproval, target: Target): HealingApprovalStatus | null => {
  const { kind, record } = target;
  const request = requestOf(kind, record);
  const decidedBy = textAt(record, 'status', 'approval', 'name');
  if (decidedBy === approval.metadata.name) return { result: 'Counted' };
  if (isHelmReport(approval)) return { result: 'Counted', message: 'it reports on a run of helm' };
  const phase = textAt(record, 'status', 'phase') || 'Planned';
  const isPending =
    kind === 'healingaction'
      ? phase === 'Planned' || phase === 'AwaitingApproval'
      : request.since !== '' && decidedBy === '';
  if (!isPending)
    return ignored(
      decidedBy === ''
        ? `${request.name} is not awaiting approval: it is ${phase}`
        : `${request.name} was already decided by ${decidedBy}`,
    );
  const mismatch = mismatchOf(approval, request);
  if (mismatch === null) return null;
  const { decision } = approval.spec;
  const command = pluginCommand(request, decision);
  return ignored(`${mismatch}; to ${decision.toLowerCase()} ${request.what}: ${command}`);
};

type Ports = Pick<ControllerPorts, 'state' | 'clock' | 'cluster' | 'log'>;

/** Ignored is final and the watch may not show the newest request yet, so a live read has the last word. */
const confirmedResult = async (
  ports: Ports,
  approval: HealingApproval,
  target: Target | undefined,
): Promise<HealingApprovalStatus | null> => {
  const { name, uid } = approval.spec.actionRef;
  if (target === undefined)
    return ignored(`there is no HealingAction, ReplicaHold or QuorumGroup ${name} with uid ${uid}`);
  const result = resultOf(approval, target);
  if (result === null && isSpent(approval, ports.state.approvals()))
    return ignored('the plugin has withdrawn it, because it was not admitted in time');
  if (result?.result !== 'Ignored' || target.kind === 'healingaction') return result;
  const { kind, record } = target;
  const read = await readObject(ports, {
    group: GROUP,
    version: VERSION,
    resource: `${kind}s`,
    namespace: approval.metadata.namespace,
    name: textAt(record, 'metadata', 'name'),
  });
  return read.kind === 'known' && textAt(read.value, 'metadata', 'uid') === uid
    ? resultOf(approval, { kind, record: read.value })
    : null;
};

const report = async (
  ports: Ports,
  approval: HealingApproval,
  target: Target | undefined,
): Promise<void> => {
  const { clock, cluster, log } = ports;
  const { metadata, spec, status } = approval;
  const ageMs = clock.wallMs() - Date.parse(metadata.creationTimestamp);
  if (target === undefined && ageMs < WATCH_DELAY_MS) return;
  if (status !== undefined) {
    const isOver = target === undefined && ageMs > KEPT_MS;
    if (isOver) await cluster.send(deletion('healingapprovals', metadata));
    return;
  }
  const result = await confirmedResult(ports, approval, target);
  if (result === null) return;
  const { result: reason, message = '' } = result;
  const ready = { type: 'Ready', holds: reason === 'Counted', reason, message };
  const { kind } = await writeStatus(cluster, 'healingapprovals', approval, {
    ...result,
    observedGeneration: metadata.generation,
    conditions: withStalled([conditionFor(approval, ready, clock.wallMs())]),
  });
  if (kind !== 'ok') return;
  log.info('a HealingApproval was processed', {
    entity: `${metadata.namespace}/${metadata.name}`,
    reason: result.result,
    action: spec.actionRef.name,
    detail: result.message ?? '',
  });
};

/**
 * Lists the work that writes into each approval what became of it, and deletes it after its object. Whether it counts
 * is decided elsewhere, on live reads.
 */
export const approvalTasks = (ports: Ports): readonly Task[] => {
  const { state } = ports;
  const approvals = state.approvals();
  if (approvals.length === 0) return [];
  const kinds = [
    ['healingaction', state.actions()],
    ['replicahold', state.holds()],
    ['quorumgroup', state.groups()],
  ] as const;
  // By namespace too: the status of an approval must reveal nothing about another tenant's object.
  const targets = new Map<string, Target>();
  for (const [kind, records] of kinds)
    for (const record of records)
      targets.set(`${record.metadata.namespace}/${record.metadata.uid}`, { kind, record });
  return approvals.flatMap((approval) => {
    const { namespace } = approval.metadata;
    const target = targets.get(`${namespace}/${approval.spec.actionRef.uid}`);
    const isSettled = approval.status !== undefined && target !== undefined;
    return isSettled ? [] : [{ namespace, run: () => report(ports, approval, target) }];
  });
};
