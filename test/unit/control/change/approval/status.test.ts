// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../../src/api/healing-action.ts';
import type { HealingApprovalStatus } from '../../../../../src/api/healing-approval.ts';
import type { ApiRequest } from '../../../../../src/base/domain/cluster/cluster.ts';
import { approvalTasks } from '../../../../../src/control/change/approval/status.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../../../src/operator/manager/ports.ts';
import { silentLog } from '../../../../rig/silent-log.ts';
import { record } from '../../healing/execute/protocol/records.ts';

const HOUR = 3_600_000;

/** What is sent about one approval of such an age. */
const sent = async (
  ageMs: number,
  records: readonly HealingAction[],
  status?: HealingApprovalStatus,
): Promise<readonly string[]> => {
  const clock = new VirtualClock();
  const requests: ApiRequest[] = [];
  const { metadata } = record();
  const approval = {
    metadata: {
      ...metadata,
      name: 'yes',
      uid: 'approval-1',
      creationTimestamp: new Date(clock.wallMs() - ageMs).toISOString(),
    },
    spec: {
      actionRef: { name: metadata.name, uid: metadata.uid },
      ...({ decision: 'Approve', approver: 'alice' } as const),
    },
    ...(status === undefined ? {} : { status }),
  };
  const ports = {
    clock,
    log: silentLog,
    state: {
      holds: () => [],
      groups: () => [],
      approvals: () => [approval],
      actions: () => records,
    },
    cluster: {
      send: async (request: ApiRequest) => {
        requests.push(request);
        return { kind: 'ok', status: 200, body: {} };
      },
    },
  } as unknown as LoopPorts;
  for (const { run } of approvalTasks(ports)) await run();
  return requests.map(({ verb, body }) =>
    verb === 'patch' ? (body as { value: HealingApprovalStatus }[])[2]!.value.result : verb,
  );
};

describe('approvalTasks', () => {
  it('leaves an approval alone while its action waits, or may not be seen yet', async () => {
    expect(await sent(HOUR, [record({ phase: 'AwaitingApproval' })])).toEqual([]);
    expect(await sent(1_000, [])).toEqual([]);
  });

  it('says whether it decided', async () => {
    const approval = { deadline: '2026-03-02T12:00:00Z', name: 'yes', approver: 'alice' };
    expect(await sent(0, [record({ phase: 'Admitted', approval })])).toEqual(['Counted']);
    const other = { ...approval, name: 'other' };
    expect(await sent(0, [record({ phase: 'Admitted', approval: other })])).toEqual(['Ignored']);
    expect(await sent(HOUR, [])).toEqual(['Ignored']);
  });

  it('deletes one a week old whose record is gone, and no other', async () => {
    const told = { result: 'Counted' } as const;
    expect(await sent(169 * HOUR, [], told)).toEqual(['delete']);
    expect(await sent(167 * HOUR, [], told)).toEqual([]);
    expect(await sent(169 * HOUR, [record({ phase: 'Succeeded' })], told)).toEqual([]);
  });
});
