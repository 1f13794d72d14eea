// SPDX-License-Identifier: Apache-2.0
// What holds everything back, and at which times: an action under way ends, and no other begins.
import { afterEach, describe, expect, it } from 'vitest';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld } from '../../model/loop-world.ts';

const MINUTE = 60_000;
const OPERATOR = { group: '', resource: 'namespaces' };

describe('a loop that is held back', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());
  const policyStatus = () => world.all('healingpolicies')[0]?.status;
  const paused = () =>
    policyStatus()?.conditions.find(({ type }: { type: string }) => type === 'Paused');
  const incidents = () =>
    world.all('incidents').map(({ status }) => [status?.state, status?.reason]);
  const hold = (words: string): void => {
    const annotations = { 'homeostat.dev/freeze': words };
    world.server.put(OPERATOR, { metadata: { name: 'homeostat-system', annotations } });
  };

  it('ends what is under way when everything is held, begins nothing, and goes on when it may', async () => {
    world = new LoopWorld({ isKilledAtLimit: false });
    await world.clock.advance(10_000);
    const [first, second] = world.web.pods() as [ModelObject, ModelObject];
    world.leak(first);
    await world.clock.until(() => world.evicted().length > 0, 5 * MINUTE);
    hold('alice: the sale, ask me');
    world.leak(second);
    await world.clock.advance(5 * MINUTE);
    expect(world.evicted()).toEqual([first.metadata.name]);
    expect(world.all('healingactions').map(({ status }) => status?.phase)).toEqual(['Succeeded']);
    expect(incidents()).toContainEqual(['Open', 'Paused']);
    expect(paused()).toMatchObject({
      status: 'True',
      message: 'all actions are frozen: "alice: the sale, ask me"',
    });
    hold('false');
    await world.clock.until(() => world.evicted().length > 1, MINUTE);
    expect(world.evicted()).toEqual([first, second].map(({ metadata }) => metadata.name));
  });

  it('ends the page for a slow leak soon after the freeze, long before the restart is due', async () => {
    world = new LoopWorld({ sampleMs: 2_000, roundMs: 1_000 });
    const isPaged = () => world.all('incidents')[0]?.status?.expectedKill !== undefined;
    hold('alice: the sale, ask me');
    world.leak(world.web.pods()[0] as ModelObject, 0.08);
    expect(await world.clock.until(isPaged, 20 * MINUTE)).toBe(true);
    await world.clock.advance(40_000);
    hold('false');
    expect(await world.clock.until(() => !isPaged(), 35_000)).toBe(true);
    expect(world.evicted()).toEqual([]);
  });

  it('ends a record that could not go on until its leak was over', async () => {
    let isAway = true;
    world = new LoopWorld({
      isKilledAtLimit: false,
      policy: { actions: [{ name: 'restart', restart: {}, timeout: '10m' }] },
      faults: ({ request: { resource, subresource } }) =>
        isAway && resource === 'healingactions' && subresource === 'status'
          ? { kind: 'refuse', status: 503 }
          : null,
    });
    await world.clock.advance(10_000);
    const [pod] = world.web.pods() as [ModelObject];
    world.leak(pod);
    await world.clock.until(() => world.all('healingactions').length > 0, 5 * MINUTE);
    world.leak(pod, 0);
    await world.clock.advance(MINUTE);
    isAway = false;
    await world.clock.advance(MINUTE);
    expect(world.all('healingactions')).toMatchObject([
      { status: { phase: 'Blocked', reason: 'SignalCleared' } },
    ]);
    expect(world.foreignWrites()).toEqual([]);
  });

  it('waits for the end of a window, says when that is, and acts then', async () => {
    // It is noon on the clock of this world.
    const window = { name: 'lunch', kind: 'deny', schedule: '0 12 * * *', duration: '6m' };
    world = new LoopWorld({ isKilledAtLimit: false, policy: { windows: [window] } });
    await world.clock.advance(10_000);
    world.leak(world.web.pods()[0] as ModelObject);
    await world.clock.advance(5 * MINUTE);
    expect(incidents()).toEqual([['Open', 'OutsideWindow']]);
    expect(policyStatus()?.windows).toEqual([
      { action: 'restart', state: 'Closed', opensAt: '2026-03-01T12:06:00.000Z' },
    ]);
    expect(world.evicted()).toEqual([]);
    expect(await world.clock.until(() => world.evicted().length > 0, 2 * MINUTE)).toBe(true);
    expect(world.clock.wallMs()).toBeGreaterThanOrEqual(Date.parse('2026-03-01T12:06:00Z'));
  });
});
