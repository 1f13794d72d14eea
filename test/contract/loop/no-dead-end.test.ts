// SPDX-License-Identifier: Apache-2.0
// Where a fix is plausible, doubt leads to one request for approval.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CauseWorld } from '../../model/cause-world.ts';
import { say } from '../../model/people.ts';
import { RevertStage } from './revert-stage.ts';

const failing = async (policy: object, replicas = 2, isReleased = true) => {
  const world = new CauseWorld(policy);
  const stock = world.workloads.get('stock')!;
  stock.scale(replicas);
  await world.clock.advance(120_000);
  if (isReleased) stock.rollOut();
  await world.pass(40);
  world.fail('stock');
  return world;
};

const planned = ({ state }: CauseWorld) =>
  state.actions().map(({ spec }) => `${spec.step.name} ${spec.mode}`);

it('does or offers in Auto whatever it offers in Approve', async () => {
  const situations = fc.record({
    actions: fc.shuffledSubarray(
      [
        { name: 'restart', restart: {} },
        { name: 'back', rollback: {} },
      ],
      { minLength: 1 },
    ),
    kind: fc.constantFrom('Rollout', 'Code', 'Silent', 'Slow', 'Memory', 'Network'),
    probability: fc.constantFrom(0.2, 0.97, 0.99),
    replicas: fc.integer({ min: 1, max: 3 }),
    isReleased: fc.boolean(),
    isOfPod: fc.boolean(),
    isReady: fc.boolean(),
  });
  const offered = new Set<string | undefined>();
  await fc.assert(
    fc.property(
      situations,
      async ({ actions, replicas, isReleased, isOfPod, isReady, ...cause }) => {
        const firstStep = async (mode: string) => {
          const world = await failing({ mode, actions }, replicas, isReleased);
          const { pod } = world.subject('stock');
          world.workloads.get('stock')!.setReady(pod.name, isReady);
          world.blame({ ...cause, podUid: isOfPod ? pod.uid : null }, ['stock']);
          await world.pass(70);
          world.operator.stop();
          return world.state.actions()[0]?.spec.step.name;
        };
        const step = await firstStep('Approve');
        offered.add(step);
        // A rollback replaces the pod too.
        if (step !== undefined) expect([step, 'back']).toContain(await firstStep('Auto'));
      },
    ),
    { numRuns: 40, seed: 1 },
  );
  expect(offered).toEqual(new Set([undefined, 'restart', 'back']));
});

describe('a release that is the only suspect of an unconfirmed cause', () => {
  const doubted = async (...given: Parameters<typeof failing>) => {
    const world = await failing(...given);
    world.blame({ kind: 'Code', probability: 0.19 }, ['stock']);
    await world.pass(50);
    expect(planned(world)).toEqual([]);
    await world.pass(40);
    return world;
  };

  it('is rolled back after approval', async () => {
    const world = await doubted({});
    expect([planned(world), world.writes()]).toEqual([['back Approve'], []]);
    say(world.server, world.state.actions()[0] as never);
    await world.pass(5);
    expect(world.writes()).toContain('deployments stock');
  });

  it('needs no approval once it is confirmed', async () => {
    const world = await doubted({});
    const [{ onsetMs }] = world.disturbances as [{ onsetMs: number }] & typeof world.disturbances;
    world.blame({}, ['stock']);
    world.disturbances = world.disturbances.map((each) => ({ ...each, onsetMs }));
    await world.pass(15);
    expect(planned(world).sort()).toEqual(['back Approve', 'back Auto']);
  });

  it.each([
    [{ suspend: true }, true],
    [{ actions: [{ name: 'back', rollback: { pullRequest: true } }] }, true],
    [{}, false],
  ])('is not offered with %j; there was a release: %s', async (policy, isReleased) => {
    expect(planned(await doubted(policy, 2, isReleased))).toEqual([]);
  });
});

describe('a pod that has stopped being Ready', () => {
  const frozen = async (count: number) => {
    const stage = await RevertStage.healthy({
      policy: { actions: [{ name: 'restart', restart: {} }] },
    });
    const pods = stage.cluster.podsOf('web').slice(0, count);
    for (const { process } of pods) process!.frozenMs = stage.clock.wallMs();
    return { stage: await stage.asked(), pod: pods[0]! };
  };

  it('is replaced after approval, however late that comes', async () => {
    const { stage, pod } = await frozen(1);
    await stage.run(120);
    expect(stage.changed).toEqual([]);
    await stage.decide();
    await stage.run(60);
    expect(stage.records).toMatchObject([
      { spec: { mode: 'Approve', target: { name: pod.name } }, status: { phase: 'Succeeded' } },
    ]);
    expect(stage.cluster.podsOf('web').map(({ isEndpoint }) => isEndpoint)).toEqual([
      true,
      true,
      true,
    ]);
    expect(stage.incident).toMatchObject({ state: 'Resolved', outcome: 'Healed' });
  });

  it('is left alone if it recovers before the approval', async () => {
    const { stage, pod } = await frozen(1);
    pod.process!.frozenMs = Infinity;
    await (await stage.run(2)).decide();
    expect([stage.action.reason, stage.changed]).toEqual(['SignalCleared', []]);
  });

  it('is not offered if another one fails too', async () => {
    expect((await frozen(2)).stage.records).toEqual([]);
  });
});
