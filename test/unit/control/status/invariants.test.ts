// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { InvariantSpec } from '../../../../src/api/invariant-spec.ts';
import type { ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import { NamespaceQueue } from '../../../../src/base/domain/runtime/namespace-queue.ts';
import { serveTasks } from '../../../../src/base/domain/runtime/tasks.ts';
import { InvariantStatuses } from '../../../../src/control/status/invariants.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../../src/operator/manager/ports.ts';
import { invariantOf } from '../safety/invariant-of.ts';

it('a new InvariantSpec is judged at once, also while a slow API server makes rounds rare', async () => {
  const clock = new VirtualClock();
  const written: (string | undefined)[] = [];
  const present: InvariantSpec[] = [invariantOf({ minReady: { replicas: 1 } }, 'first')];
  const none = () => [];
  const statuses = new InvariantStatuses({
    clock,
    state: { invariants: () => present, workloads: none, violations: none, violationsOf: none },
    cluster: {
      send: async ({ name }: ApiRequest) => {
        written.push(name);
        await clock.sleep(1_000);
        return { kind: 'ok', status: 200, body: {} };
      },
    },
  } as unknown as LoopPorts);
  const { signal } = new AbortController();
  const queue = new NamespaceQueue(clock, (error) => expect.fail(String(error)));
  const round = async (): Promise<void> => {
    const done = serveTasks(queue, statuses.tasks(signal), signal);
    // Longer than two answers take.
    await clock.advance(3_000);
    await done;
  };
  await round();
  await round();
  expect(written).toEqual(['first']);
  present.push(invariantOf({ minReady: { replicas: 1 } }, 'second'));
  await round();
  await round();
  expect(written).toEqual(['first', 'second']);
  await clock.advance(10_000);
  await round();
  expect(written).toEqual(['first', 'second', 'first', 'second']);
});
