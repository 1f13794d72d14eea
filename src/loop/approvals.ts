// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../api/healing-action.ts';
import type { HealingApproval, HealingApprovalStatus } from '../api/healing-approval.ts';
import type { QuorumGroup } from '../api/quorum-group.ts';
import type { ReplicaHold } from '../api/replica-hold.ts';
import { durationMs } from '../domain/duration.ts';
import { deletion } from '../execute/protocol/expire.ts';
import type { LoopPorts } from './ports.ts';
import { writeStatus } from './write-status.ts';

/** Time in ms after which the watches have told of a record. */
const PATIENCE_MS = 30_000;
/** How long an approval is kept without its record, in ms. */
const KEPT_MS = durationMs('168h');
/** Phases in which a person may still be heard. */
const UNDECIDED: ReadonlySet<string> = new Set(['Planned', 'AwaitingApproval']);

/** What became of an approval; `null`: that is not known yet. */
const resultOf = (
  { metadata, spec }: HealingApproval,
  record: HealingAction | ReplicaHold | QuorumGroup | undefined,
): HealingApprovalStatus | null => {
  const { name, uid } = spec.actionRef;
  if (record === undefined) {
    return { result: 'Ignored', message: `there is no HealingAction ${name} with the uid ${uid}` };
  }
  const phase = record.status?.phase ?? 'Planned';
  if (UNDECIDED.has(phase)) return null;
  const { approval } = record.status ?? {};
  if (approval?.name === metadata.name) return { result: 'Counted' };
  const message =
    approval?.name === undefined
      ? `${name} waits for nobody: it is ${phase}`
      : `${name} was decided before, by ${approval.name}`;
  return { result: 'Ignored', message };
};

type Ports = Pick<LoopPorts, 'state' | 'clock' | 'cluster' | 'log'>;

const tell = async (
  { clock, cluster, log }: Ports,
  approval: HealingApproval,
  record: HealingAction | ReplicaHold | QuorumGroup | undefined,
): Promise<void> => {
  const { metadata, spec, status } = approval;
  const ageMs = clock.wallMs() - Date.parse(metadata.creationTimestamp);
  if (record === undefined && ageMs < PATIENCE_MS) return;
  if (status !== undefined) {
    const isOver = record === undefined && ageMs > KEPT_MS;
    if (isOver) await cluster.send(deletion('healingapprovals', metadata));
    return;
  }
  const result = resultOf(approval, record);
  if (result === null) return;
  const { kind } = await writeStatus(cluster, 'healingapprovals', approval, result);
  if (kind !== 'ok') return;
  log.info('approval', {
    ...{ entity: `${metadata.namespace}/${metadata.name}`, reason: result.result },
    ...{ action: spec.actionRef.name, detail: result.message ?? '' },
  });
};

/**
 * Tells each person in the status of the approval what became of it, and deletes it after its record. Whether it
 * counts is decided elsewhere, on live reads.
 */
export const tellApprovers = async (ports: Ports, signal: AbortSignal): Promise<void> => {
  const approvals = ports.state.approvals();
  if (approvals.length === 0) return;
  const records = new Map(
    [...ports.state.actions(), ...ports.state.holds(), ...ports.state.groups()].map((record) => [
      record.metadata.uid,
      record,
    ]),
  );
  for (const approval of approvals) {
    if (signal.aborted) return;
    await tell(ports, approval, records.get(approval.spec.actionRef.uid));
  }
};
