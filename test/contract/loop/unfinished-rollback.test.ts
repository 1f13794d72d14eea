// SPDX-License-Identifier: Apache-2.0
// A rollback has written the previous template, and then its policy, its HealingAction or the operator goes away.
import { beforeAll, describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import { noTracer } from '../../../src/base/instrumentation/trace.ts';
import { ActionRunner } from '../../../src/control/healing/execute/action-runner.ts';
import { unfinishedAction } from '../../../src/control/healing/execute/unfinished-action.ts';
import { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../src/operator/manager/ports.ts';
import { finish } from '../../../src/operator/uninstall/finish.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { ACTIONS } from '../../model/shop.ts';
import { silentLog } from '../../rig/silent-log.ts';

const POLICY = { namespace: 'shop', name: 'errors' };

const rollingBack = async (): Promise<CauseWorld> => {
  const world = new CauseWorld({ actions: [{ name: 'back', rollback: {} }] });
  await world.clock.advance(120_000);
  world.workloads.get('stock')!.rollOut();
  await world.clock.advance(10_000);
  world.fail('stock');
  world.blame({}, ['stock']);
  for (let left = 20; left > 0 && world.writes().length === 0; left -= 1) await world.pass(1);
  return world;
};

it.each<[string, object | null]>([
  ['deleted', null],
  ['invalid', { windows: [{ name: 'a', schedule: '0 24 * * *' }] }],
  ['lowered to Observe', { mode: 'Observe' }],
])('a rollback is carried to its end when its policy is %s', async (_, change) => {
  const world = await rollingBack();
  expect(world.state.actions()[0]?.status?.finishedAt).toBeUndefined();
  if (change === null) world.server.remove(POLICIES, POLICY);
  else world.server.update(POLICIES, POLICY, ({ spec }) => Object.assign(spec, change));
  world.recover();
  // Without its trigger the verification has no data, and gives up after its overtime.
  await world.pass(120);
  expect(world.state.actions()).toMatchObject([{ status: { finishedAt: expect.any(String) } }]);
  expect(world.writes()).toEqual(['deployments stock']);
});

describe('a rollback of a StatefulSet that has a pod left to evict', () => {
  const COMMAND = 'kubectl delete pod db-2 -n shop';
  let record: HealingAction;

  beforeAll(async () => {
    const { metadata, spec, status } = (await rollingBack()).state.actions()[0]!;
    const revert = spec.intents[0]!;
    const evict = (seq: number) => ({
      seq,
      verb: 'evict',
      preconditions: revert.preconditions,
      path: `/api/v1/namespaces/shop/pods/db-${seq}/eviction`,
    });
    const workload = { ...spec.workload, kind: 'StatefulSet', name: 'db' };
    const time = metadata.creationTimestamp;
    record = {
      metadata,
      spec: { ...spec, workload, intents: [revert, evict(1), evict(2)] },
      status: { ...status!, phase: 'Settling', doneAt: [time, time] },
    };
  });

  it('leaves only what is not done, and nothing once it has settled', () => {
    expect(unfinishedAction(record)?.commands.filter((each) => each.includes('delete'))).toEqual([
      COMMAND,
    ]);
    expect(
      unfinishedAction({ ...record, status: { ...record.status!, phase: 'Verifying' } }),
    ).toBeNull();
  });

  it('is reported on the workload when its HealingAction is deleted', async () => {
    const events: unknown[] = [];
    const runner = new ActionRunner({
      log: silentLog,
      tracer: noTracer,
      events: { emit: (event: unknown) => events.push(event) },
      execution: { drive: async () => ({ kind: 'gone', record }) },
    } as unknown as LoopPorts);
    runner.start(record, new AbortController().signal);
    await runner.idle();
    expect(events).toMatchObject([
      {
        reason: 'ActionUnfinished',
        note: expect.stringContaining(COMMAND),
        regarding: { name: 'db' },
      },
    ]);
  });

  it('is reported in its HealingAction by an uninstall', async () => {
    const clock = new VirtualClock();
    const server = new ModelApiServer(clock);
    server.put(ACTIONS, structuredClone(record) as never);
    const errors: unknown[] = [];
    const log = { ...silentLog, error: (_: string, keys?: object) => errors.push(keys) };
    await finish({ cluster: server.portFor('finish'), clock, log }, POLICY);
    const said = expect.stringContaining(COMMAND);
    expect([errors, server.peek(ACTIONS)]).toMatchObject([
      [{ detail: said }],
      [{ status: { message: said } }],
    ]);
  });
});
