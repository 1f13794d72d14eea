// SPDX-License-Identifier: Apache-2.0
import { afterEach, describe, expect, it } from 'vitest';
import { LoopWorld } from '../../model/loop-world.ts';
import { installAdmission, say } from '../../model/people.ts';
import { POLICIES } from '../../model/shop.ts';

const MINUTE = 60_000;

describe('a leak in mode Auto', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const last = () => world.all('healingactions').at(-1)!;
  const policy = () => world.all('healingpolicies')[0]!;
  const until = (phase: string) =>
    world.clock.until(() => last()?.status?.phase === phase, 5 * MINUTE);
  const leak = async (kind: 'Deployment' | 'StatefulSet', restart: object) => {
    const targets = [{ name: 'all', kind, selector: {} }];
    const actions = [{ name: 'restart', restart }];
    const triggers = [{ name: 'leak', memoryLeak: { horizon: '30s', resolution: '2s' } }];
    world = new LoopWorld({ kind, isKilledAtLimit: false, policy: { targets, triggers, actions } });
    installAdmission(world.server);
    await world.clock.advance(10_000);
    world.leak(world.web.pods()[0]!);
  };

  it('asks early about a pod that may hold state, and restarts it only once approved', async () => {
    await leak('StatefulSet', {});
    expect(await until('AwaitingApproval')).toBe(true);
    const { lower80TimeToOomMs, horizonMs } = last().spec.cause.measures;
    expect(Number(lower80TimeToOomMs)).toBeGreaterThan(Number(horizonMs));
    expect(last().spec.approvalReason).toContain('StatefulSet web');
    await world.restart();
    await world.clock.advance(2 * MINUTE);
    expect(world.all('healingactions')).toHaveLength(1);
    expect(world.foreignWrites()).toEqual([]);
    say(world.server, last());
    expect(await until('Succeeded')).toBe(true);
    expect(world.evicted()).toEqual(['web-0']);
  });

  it('asks about one of the replicas that grow alike, and then about the next', async () => {
    await leak('StatefulSet', {});
    world.leak(world.web.pods()[1]!);
    expect(await until('AwaitingApproval')).toBe(true);
    await world.clock.advance(15_000);
    expect(world.all('healingactions')).toHaveLength(1);
    say(world.server, last());
    expect(
      await world.clock.until(() => world.all('healingactions').length === 2, 12 * MINUTE),
    ).toBe(true);
  });

  it('stops waiting when the policy allows the restart', async () => {
    await leak('StatefulSet', { stateful: 'RequireApproval' });
    expect(await until('AwaitingApproval')).toBe(true);
    const edited = structuredClone(policy());
    edited.spec.actions[0].restart.stateful = 'Allow';
    world.server.put(POLICIES, edited);
    expect(await until('Succeeded')).toBe(true);
  });

  it.each([
    ['Deployment', {}],
    ['StatefulSet', { stateful: 'Allow' }],
  ] as const)('heals a %s with %j by itself', async (kind, restart) => {
    await leak(kind, restart);
    expect(await until('Succeeded')).toBe(true);
  });
});
