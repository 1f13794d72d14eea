// SPDX-License-Identifier: Apache-2.0
// The whole loop with `resize` beside `restart`, on a virtual clock. A pod that leaks is killed at its limit of
// 256Mi after 163 s, and at 384Mi after 270 s.
import { afterEach, describe, expect, it } from 'vitest';
import { traitsOf } from '../../../src/base/domain/actions/action-traits.ts';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import { isWrite } from '../../model/fault-port.ts';
import { atWrite } from '../../model/history.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';
import { installAdmission, say } from '../../model/people.ts';
import { POLICIES } from '../../model/shop.ts';

const { words } = traitsOf('resize');
const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const ACTIONS = { group: 'homeostat.dev', resource: 'healingactions' } as const;
const RESTART = { name: 'restart', restart: {}, settle: '5m' };
const RESIZE = { name: 'resize', resize: {}, settle: '10s' };
const ALL_DAY = { name: 'sale', kind: 'deny', schedule: '0 0 * * *', duration: '23h' };
/** A policy that may not restart now. */
const HELD = { windows: [{ ...ALL_DAY, actions: ['restart'] }] };

let world: LoopWorld;
let target: ModelObject;
afterEach(() => world.stop());

/** Why the kubelet does not resize. It is empty if the kubelet is silent, and `undefined` if it does resize. */
let obstacle: string | undefined;

/** A kubelet that reports limits, and a second later grants a new one or says why not. */
const runKubelet = ({ server, clock }: LoopWorld): void => {
  const sync = async ({ metadata }: ModelObject): Promise<void> => {
    await clock.sleep(SECOND);
    server.update(PODS, metadata, ({ spec, status }) => {
      const type = obstacle === 'Error' ? 'PodResizeInProgress' : 'PodResizePending';
      status.conditions.length = 1;
      if (obstacle === undefined || !status.containerStatuses[0].resources)
        status.containerStatuses[0].resources = spec.containers[0].resources;
      else status.conditions[1] = { type, status: 'True', reason: obstacle, message: 'no room' };
    });
  };
  for (const pod of server.peek(PODS)) void sync(pod);
  server.onChange(({ resource, object }) => resource === 'pods' && void sync(object));
};

const open = async (
  policy: object,
  options: LoopWorldOptions & { readonly kubeletSays?: string } = {},
): Promise<void> => {
  world = new LoopWorld({
    sampleMs: SECOND,
    roundMs: SECOND,
    replicas: 1,
    quantity: 'container.memory.rss',
    ...options,
    policy: { actions: [RESIZE, RESTART], ...policy },
  });
  obstacle = options.kubeletSays;
  runKubelet(world);
  world.addNode();
  installAdmission(world.server);
  await world.clock.advance(5 * SECOND);
  target = world.web.pods()[0] as ModelObject;
  world.leak(target);
};

const records = (step: string) =>
  world.all('healingactions').filter(({ spec }) => spec.step.name === step);
const phases = (step: string) => records(step).map(({ status }) => status?.phase);
const until = async (step: string, phase: string): Promise<void> => {
  await world.clock.until(() => phases(step).includes(phase), 6 * MINUTE);
  expect(phases(step)).toContain(phase);
};
const incident = () => world.all('incidents')[0]?.status;
const container = () => world.server.find(PODS, target.metadata)?.status.containerStatuses[0];
const editPod = (change: (pod: ModelObject) => void) =>
  world.server.update(PODS, target.metadata, change);
const kubeletNowSays = async (reason: string | undefined): Promise<void> => {
  obstacle = reason;
  editPod(({ metadata }) => {
    metadata.annotations = { synced: String(world.clock.wallMs()) };
  });
  await world.clock.advance(20 * SECOND);
};
const isToldAsRaised = (): boolean => incident().summary.response.includes(words.did);
const allowRestart = () =>
  world.server.update(POLICIES, { namespace: 'shop', name: 'web-leaks' }, (policy) => {
    policy.spec.windows = undefined;
    policy.metadata.generation += 1;
  });
const ALIVE = { restartCount: 0, resources: { limits: { memory: '384Mi' } } };

describe('a resize', () => {
  it.each(['60s', '30m'])('comes before a restart that is allowed, horizon %s', async (horizon) => {
    await open({ triggers: [{ name: 'leak', memoryLeak: { horizon, resolution: '2s' } }] });
    await world.clock.advance(155 * SECOND);
    expect([phases('resize'), phases('restart')]).toEqual([['Succeeded'], []]);
    await until('restart', 'Succeeded');
  });

  it('keeps a pod alive until it may be restarted, and takes nothing from that restart', async () => {
    const safety = {
      budgets: [{ name: 'one', max: 1, window: '1h', scope: 'Workload' }],
      cooldown: { perTarget: '1h' },
      recurrence: { max: 1 },
      maxConcurrent: 1,
    };
    await open({ ...HELD, safety });
    await world.clock.advance(185 * SECOND);
    expect(container()).toMatchObject(ALIVE);
    expect(incident()).toMatchObject({ state: 'Open', reason: 'OutsideWindow' });
    expect(incident().message).toContain('from 256Mi to 384Mi without a restart');
    expect(world.events.map(({ reason }) => reason)).not.toContain('IncidentResolved');
    expect(world.all('healingpolicies')[0]?.status.budgets).toMatchObject([{ used: 0 }]);
    // The end is beyond the horizon now; the chance is taken all the same.
    allowRestart();
    await world.clock.advance(10 * SECOND);
    expect(world.evicted()).toEqual([target.metadata.name]);
    await until('restart', 'Succeeded');
    await world.clock.advance(5 * SECOND);
    expect(incident()).toMatchObject({ state: 'Resolved', reason: 'Effective' });
    expect(incident().message).toContain('resize Succeeded');
  });

  it('comes in time under a trigger that names no time', async () => {
    await open(
      { ...HELD, triggers: [{ name: 'leak', memoryLeak: {} }], verify: { window: '1m' } },
      { sampleMs: 10 * SECOND },
    );
    world.leak(target, 0.25);
    await world.clock.advance(15 * MINUTE);
    expect(container()).toMatchObject(ALIVE);
    expect(world.events.map(({ reason }) => reason)).not.toContain('IncidentResolved');
    allowRestart();
    await until('restart', 'Succeeded');
  });

  it('keeps a pod alive whose replacement is slow to be Ready', async () => {
    await open({}, { readyDelayMs: 2 * MINUTE });
    await world.clock.advance(190 * SECOND);
    expect(phases('restart')).toEqual(['Settling']);
    expect(container()).toMatchObject(ALIVE);
    await until('restart', 'Succeeded');
  });

  it('is made for each replica, also for those that wait behind the cooldown of the first', async () => {
    await open({ safety: { cooldown: { perTarget: '1h' } } }, { replicas: 3 });
    for (const pod of world.web.pods()) world.leak(pod);
    await until('restart', 'Succeeded');
    expect(phases('restart')).toEqual(['Succeeded']);
    expect(phases('resize')).toEqual(['Succeeded', 'Succeeded', 'Succeeded']);
  });

  it('is made for a replacement too, also when that is left to a person', async () => {
    await open({ ...HELD, safety: { recurrence: { max: 1 } } });
    await until('resize', 'Succeeded');
    allowRestart();
    await until('restart', 'Succeeded');
    target = world.web.pods()[0] as ModelObject;
    world.leak(target);
    await world.clock.advance(190 * SECOND);
    expect(world.all('incidents').map(({ status }) => status.state)).toEqual(['Escalated']);
    expect(container()).toMatchObject(ALIVE);
  });

  it('is made once for a pod, however soon records expire', async () => {
    const safety = {
      breaker: { window: '1m', openFor: '1m' },
      recurrence: { window: '1m' },
      budgets: [{ name: 'brief', max: 5, window: '1m', scope: 'Workload' }],
      cooldown: { perTarget: '1s', perAction: '1s' },
    };
    await open({ actions: [RESIZE], safety, history: { ttl: '1s' } }, { isKilledAtLimit: false });
    await world.clock.advance(7 * MINUTE);
    expect(world.foreignWrites()).toEqual(['patch pods/resize']);
  });

  it('is made for a pod that must not be evicted', async () => {
    await open({});
    editPod(({ metadata }) => {
      metadata.annotations = { 'karpenter.sh/do-not-disrupt': 'true' };
    });
    await until('resize', 'Succeeded');
    expect(world.foreignWrites()).toEqual(['patch pods/resize']);
  });

  it('says beside the refusal of the restart why it cannot be made', async () => {
    await open(HELD, { isKilledAtLimit: false });
    editPod(({ spec }) => {
      spec.containers[0].resizePolicy = [
        { resourceName: 'memory', restartPolicy: 'RestartContainer' },
      ];
    });
    await world.clock.advance(175 * SECOND);
    expect(incident().message).toMatch(/window sale denies it.*no resize: .*`resizePolicy`/);
    expect(world.events.filter(({ reason }) => reason === 'NotResizable')).toHaveLength(1);
    expect(world.foreignWrites()).toEqual([]);
  });

  it.each([
    ['Infeasible', 'Refused'],
    ['', 'SettleTimeout'],
    ['Deferred', 'OOMKilled'],
  ])(
    'that the kubelet calls %j fails as %s, and opens no breaker for the restart',
    async (kubeletSays, reason) => {
      await open({ ...HELD, safety: { breaker: { failures: 1 } } }, { kubeletSays });
      await until('resize', 'Failed');
      const message = expect.stringContaining(kubeletSays && `384Mi (${kubeletSays}: no room)`);
      expect(records('resize')[0]?.status).toMatchObject({ reason, message });
      await world.clock.advance(3 * SECOND);
      expect(isToldAsRaised()).toBe(false);
      if (reason === 'OOMKilled') world.leak(target);
      allowRestart();
      await until('restart', 'Succeeded');
      expect(phases('resize')).toEqual(['Failed']);
      expect(isToldAsRaised()).toBe(false);
    },
  );

  it.each(['Deferred', 'Error'])(
    'that the kubelet calls %s is told so, and as raised once it is granted',
    async (kubeletSays) => {
      await open(HELD, { kubeletSays, isKilledAtLimit: false });
      await until('resize', 'Settling');
      await world.clock.advance(MINUTE);
      expect(records('resize')[0]?.status).toMatchObject({ phase: 'Settling', reason: 'Deferred' });
      expect(incident().state).toBe('Open');
      expect(incident().summary.response).toContain(`${kubeletSays}: no room`);
      expect(isToldAsRaised()).toBe(false);
      // The condition goes before the limit comes.
      await kubeletNowSays('');
      await kubeletNowSays(undefined);
      expect(phases('resize')).toEqual(['Succeeded']);
      expect(incident().summary.response).not.toContain('no room');
      expect(isToldAsRaised()).toBe(true);
    },
  );

  it('that is deferred holds up neither the resizes of other pods nor the restart', async () => {
    await open({ safety: { maxConcurrent: 1 } }, { kubeletSays: 'Deferred', replicas: 2 });
    for (const pod of world.web.pods()) world.leak(pod);
    await until('restart', 'Succeeded');
    expect(records('resize')).toHaveLength(2);
    expect(phases('resize')).toContain('Failed');
  });

  it('that is deferred ends when somebody takes the request back', async () => {
    await open(HELD, { kubeletSays: 'Deferred', isKilledAtLimit: false });
    await until('resize', 'Settling');
    await world.clock.advance(5 * SECOND);
    editPod(({ spec }) => {
      spec.containers[0].resources.limits.memory = '256Mi';
    });
    await until('resize', 'Failed');
    expect(records('resize')[0]?.status.reason).toBe('TargetChanged');
  });

  it.each([
    ['once where the restart is refused', HELD, ['Simulated']],
    ['not where the restart would have been made', {}, []],
  ])('is rehearsed in DryRun %s', async (_, policy, expected) => {
    await open({ ...policy, mode: 'DryRun' });
    await world.clock.advance(160 * SECOND);
    expect(phases('resize')).toEqual(expected);
    expect(world.foreignWrites()).toEqual([]);
  });

  it('waits for a yes of its own in mode Approve', async () => {
    await open({ mode: 'Approve' });
    await until('resize', 'AwaitingApproval');
    await world.clock.advance(5 * SECOND);
    expect(world.foreignWrites()).toEqual([]);
    say(world.server, records('resize')[0] as ModelObject);
    await until('resize', 'Succeeded');
    expect(world.foreignWrites()).toEqual(['patch pods/resize']);
  });

  it.each(['AwaitingApproval', 'Settling'])(
    'that was stored as %s without the measure of room is finished',
    async (phase) => {
      await open({ ...HELD, mode: 'Approve' }, { isKilledAtLimit: false });
      const approve = () => say(world.server, records('resize')[0] as ModelObject);
      await until('resize', 'AwaitingApproval');
      if (phase === 'Settling') approve();
      await until('resize', phase);
      world.server.update(ACTIONS, (records('resize')[0] as ModelObject).metadata, ({ spec }) => {
        spec.action.resize = { when: 'Leaking' };
        delete spec.cause.measures.needsRoom;
      });
      await world.restart();
      if (phase !== 'Settling') approve();
      await until('resize', 'Succeeded');
      expect(world.foreignWrites()).toEqual(['patch pods/resize']);
    },
  );

  it('leaves a limit alone that somebody has set while it waited', async () => {
    await open({ ...HELD, mode: 'Approve' });
    await until('resize', 'AwaitingApproval');
    editPod(({ spec }) => {
      spec.containers[0].resources.limits.memory = '270Mi';
    });
    await world.clock.advance(2 * SECOND);
    say(world.server, records('resize')[0] as ModelObject);
    await until('resize', 'Blocked');
    expect(container().resources.limits.memory).toBe('270Mi');
  });

  it('is made once when the operator is killed around its writes', async () => {
    const options = { isKilledAtLimit: false };
    await open(HELD, options);
    await until('resize', 'Succeeded');
    const strikes = world.server.audit
      .filter(({ request, user }) => user.startsWith('operator-') && isWrite(request))
      .flatMap(({ request: { resource, dryRun } }, index) =>
        ofLength(['pods'], ['pods', 'healingactions']).includes(resource) && dryRun !== true
          ? (['before', 'after'] as const).map((when) => atWrite(index, { kind: 'crash', when }))
          : [],
      );
    expect(strikes.length).toBeGreaterThan(1);
    for (const faults of strikes) {
      world.stop();
      await open(HELD, { ...options, faults });
      expect(await world.clock.until(() => world.isStruck, 5 * MINUTE)).toBe(true);
      await world.restart();
      await until('resize', 'Succeeded');
      await world.clock.advance(2 * MINUTE);
      expect(phases('resize')).toEqual(['Succeeded']);
      expect(world.foreignWrites()).toEqual(['patch pods/resize']);
    }
  });
});
