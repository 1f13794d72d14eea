// SPDX-License-Identifier: Apache-2.0
// From symptoms to one Incident at their cause, and up the ladder there.
import { describe, expect, it } from 'vitest';
import type { Suspect } from '../../../src/base/domain/diagnosis/disturbance.ts';
import { REFUSED } from '../../../src/base/domain/evidence/evidence.ts';
import { stated } from '../../../src/base/domain/evidence/observation.ts';
import { printIncident } from '../../../src/cli/explain/page.ts';
import { Page } from '../../../src/cli/page.ts';
import type { WhyFacts } from '../../../src/console/timeline/activity.ts';
import { ownActivities } from '../../../src/console/timeline/own-activities.ts';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { problemsOf } from '../../../src/control/notifications/problems.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { approveAll, say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';
import { invariantOf } from '../../unit/control/safety/invariant-of.ts';

const afterRelease = async (policy: object = {}): Promise<CauseWorld> => {
  const world = new CauseWorld(policy);
  await world.clock.advance(120_000);
  world.workloads.get('stock')!.rollOut();
  await world.pass(40);
  return world;
};

const inCascade = async (
  policy: object = {},
  cause: Partial<Suspect> = {},
): Promise<CauseWorld> => {
  const world = await afterRelease(policy);
  world.fail(...CHAIN);
  world.blame(cause);
  return world;
};

const incidents = ({ state }: CauseWorld) =>
  state
    .incidents()
    .map(({ spec, status }) => `${spec.subject.workload.name} ${status?.state} ${status?.reason}`);
const records = ({ state }: CauseWorld) =>
  state.actions().map(({ spec, status }) => `${spec.step.name} ${status?.phase}`);

describe('a cascade', () => {
  it('is one Incident, healed at its cause, though the victims cry first and longest', async () => {
    const world = await afterRelease();
    world.fail('web');
    await world.pass(10);
    world.fail(...CHAIN);
    world.blame();
    await world.pass(10);
    expect(JSON.stringify(world.state.policies()[0]?.status)).toContain(
      'Deployment web: Inhibited: affected by stock',
    );
    world.fail('web');
    world.blame({ kind: 'Slow', podUid: world.subject('web').pod.uid }, ['web']);
    await world.pass(60);
    world.recover();
    await world.pass(10);
    expect(incidents(world)).toEqual(['stock Resolved Effective']);
    expect(world.writes()).toEqual(['deployments stock']);

    const page = new Page({ width: 100, isColoured: false });
    const incident = world.state.incidents()[0]!;
    const facts = factsOf(incident, world.state.actions());
    printIncident(page, facts, { program: 'homeostat', now: world.clock.wallMs() });
    expect(page.toString().replaceAll(/\d\d(:\d\d)+/g, 'hh:mm')).toMatchInlineSnapshot(`
      "Bad release of stock (Deployment shop/stock): Healed by Homeostat

      Impact    stock was affected for 1 minute (hh:mm to hh:mm): 40 % of requests fail. Also
                affected: cart, web.
      Cause     The release of stock (image shop:77aa01): its own errors began with a rollout.
      Done      Homeostat rolled back Deployment stock at hh:mm, which helped. The Incident was closed at
                hh:mm.
      To do     Correct the manifest of Deployment stock, or the next deploy may repeat the change.

      Chain     stock
                └─► cart     40 % of requests fail
                    └─► web  40 % of requests fail

      Evidence  - an example of the failure: trace 4bf92f3577b34da6a3ce929d0e0e4736

      Symptoms  shop/stock: ErrorRate
                shop/cart: ErrorRate
                shop/web: ErrorRate

      Checks    How the cause was decided: the last release was compared with the previous one

      Checked   Did not read the logs of stock, cart, web: readPodLogs is not set, or --no-logs is given.

      Changes   Suspect: Deployment stock was changed (containers[app].image from shop:5d9c7b to
                shop:77aa01)
                Changes may be missing, because the operator had not been watching for long.

      Timeline  Today
                hh:mm Deployment stock was changed (containers[app].image from shop:5d9c7b to
                         shop:77aa01).
                hh:mm The failure began.
                hh:mm Homeostat detected the problem.
                hh:mm Homeostat started the rollback of Deployment stock.
                hh:mm The rollback of Deployment stock helped: stock: no requests fail.
                hh:mm Healed by Homeostat.
      "
    `);
  });

  it.each([1, 2, 3, 4, 6, 9, 20])(
    'is healed once when the leader changes after %i s',
    async (seconds) => {
      const world = await inCascade();
      await world.pass(seconds);
      world.restart();
      await world.pass(10);
      world.recover();
      await world.pass(45);
      expect(incidents(world)).toEqual(['stock Resolved Effective']);
      expect(world.writes()).toEqual(['deployments stock']);
    },
  );

  it('answers who asks why about a victim', async () => {
    const world = await inCascade();
    await world.pass(6);
    const facts = {
      actions: [],
      incidents: world.state.incidents(),
      workload: { metadata: world.subject('web').workload },
    };
    expect(ownActivities(facts as unknown as WhyFacts)).toMatchObject([
      {
        did: 'takes no action because the root cause is elsewhere: 40 % of requests fail',
        because: expect.stringContaining('the cause is stock'),
      },
    ]);
  });

  it('folds the Incident of a victim in when the cause shows late', async () => {
    const world = await afterRelease({ mode: 'Observe' });
    world.fail('web');
    await world.pass(25);
    world.fail(...CHAIN);
    world.blame();
    await world.pass(6);
    expect(incidents(world)).toEqual(['web Open Inhibited', 'stock Open Observed']);
    expect(
      problemsOf(
        world.state.incidents(),
        () => [],
        () => [],
      ),
    ).toHaveLength(1);
    world.recover();
    await world.pass(5);
    expect(
      problemsOf(
        world.state.incidents(),
        () => [],
        () => [],
      ),
    ).toHaveLength(1);
  });

  it('is one Incident under several policies, and one for leaks is no rival', async () => {
    const world = await inCascade({ mode: 'DryRun' });
    world.addPolicy('acts', {});
    world.addPolicy('leaks', { triggers: [{ name: 'leak', memoryLeak: {} }] });
    await world.pass(10);
    expect(incidents(world)).toHaveLength(1);
    expect(world.writes()).toEqual(['deployments stock']);
  });

  it('is told where it hurts when its cause is outside', async () => {
    const world = await inCascade();
    world.blame({ kind: 'Upstream' }, ['bank', ...CHAIN]);
    await world.pass(30);
    expect(incidents(world)).toEqual(['stock Open Inhibited']);
    expect(world.state.incidents()[0]?.status?.cause?.summary).toContain(
      'The cause is bank (Upstream, 97 %)',
    );
    expect(world.writes()).toEqual([]);
  });

  it('gives a victim that does not get well an Incident of its own', async () => {
    const world = await inCascade();
    await world.pass(10);
    world.fail('web');
    world.disturbances = [];
    await world.pass(200);
    expect(incidents(world)).toEqual(['stock Resolved Effective', 'web Escalated NotConfident']);
  });

  it('does not hide a new fault of a victim that had got well', async () => {
    const world = await inCascade({ mode: 'Observe' });
    await world.pass(10);
    world.recover();
    await world.pass(20);
    world.fail('web');
    world.blame({ kind: 'Slow' }, ['web']);
    await world.pass(5);
    expect(incidents(world)).toEqual(['stock Resolved SignalCleared', 'web Open Observed']);
  });

  it('still names the rollout while its trouble fades after a person has undone it', async () => {
    const world = await inCascade({ mode: 'Observe' });
    await world.pass(10);
    world.blame({ kind: 'Code', probability: 0.99 });
    await world.pass(5);
    expect(world.state.incidents()[0]?.status?.diagnosis?.cause?.kind).toBe('Rollout');
  });

  it('keeps saying why nothing is done while the signs of a known cause fade', async () => {
    const world = await inCascade({}, { kind: 'SlowQuery' });
    await world.pass(10);
    world.blame({ kind: 'SlowQuery', probability: 0.6 });
    await world.pass(5);
    expect(incidents(world)).toEqual(['stock Open NoRemedy']);
  });

  it('does not hide an older trouble of a victim', async () => {
    const world = await afterRelease({ mode: 'Observe' });
    world.fail('web');
    await world.pass(400);
    world.fail(...CHAIN);
    world.blame();
    await world.pass(6);
    expect(incidents(world)).toEqual(['web Open Observed', 'stock Open Observed']);
  });
});

describe('the diagnosis in an Incident', () => {
  const statusOf = ({ state }: CauseWorld) => state.incidents()[0]?.status;
  const saying = (...texts: string[]) => ({
    signs: texts.map((text) => ({
      ...stated('stock', text, { topic: text.replace(/\d+/, 'some') }),
      text,
      namespace: 'shop',
      traceIds: [],
    })),
  });

  it.each(['DryRun', 'Approve'])('is the one that led to the action in mode %s', async (mode) => {
    const world = await inCascade({ mode }, { kind: 'Code', probability: 0.99 });
    await world.pass(10);
    expect(statusOf(world)?.reason).toBe('NoRemedy');
    world.blame({ kind: 'Rollout', probability: 0.92 });
    await world.pass(10);
    expect(records(world)).toHaveLength(1);
    world.blame({ kind: 'Configuration', probability: 0.99 });
    await world.pass(10);
    expect(statusOf(world)?.diagnosis?.cause).toEqual({
      name: 'stock',
      workloadUid: world.subject('stock').workload?.uid,
      kind: 'Rollout',
      percent: 92,
    });
  });

  it('lists the suspects with their evidence, and the doubt is the reason for not acting', async () => {
    const world = await inCascade({}, { probability: 0.8 });
    const [found] = world.disturbances;
    const [first] = found!.suspects;
    const party = { name: 'cart', workload: world.subject('cart').workload };
    const second = { ...first, party, probability: 0.15, ...saying('it times out') };
    world.disturbances = [{ ...found!, suspects: [first, second] }];
    await world.pass(30);
    expect(statusOf(world)).toMatchObject({
      cause: { type: 'Unknown' },
      diagnosis: {
        doubt: expect.any(String),
        others: [{ name: 'cart', evidence: 'it times out' }],
      },
    });
    for (const doubt of ['its callee fails too', 'its traffic has risen']) {
      world.disturbances = [{ ...found!, suspects: [{ ...first, probability: 0.98 }], doubt }];
      await world.pass(5);
      expect(statusOf(world)).toMatchObject({
        reason: 'NotConfident',
        message: expect.stringContaining(doubt),
        diagnosis: { doubt },
      });
    }
  });

  it('follows new evidence, but not new values of the same evidence', async () => {
    const world = await inCascade({}, { kind: 'Network', ...saying('calls fail') });
    const firstAfter = async (text: string, seconds: number) => {
      world.blame({ kind: 'Network', ...saying(text) });
      await world.pass(seconds);
      return statusOf(world)?.diagnosis?.evidence[0]?.text;
    };
    await world.pass(10);
    expect(await firstAfter('its pod is not Ready', 180)).toBe('its pod is not Ready');
    expect(await firstAfter('40 calls fail', 10)).toBe('40 calls fail');
    expect(await firstAfter('41 calls fail', 10)).toBe('40 calls fail');
  });

  it('has advice that follows the pods', async () => {
    const world = await inCascade({}, { kind: 'Unavailable' });
    await world.pass(10);
    const { name } = world.subject('stock').pod;
    expect(statusOf(world)?.diagnosis?.advice).not.toContain(name);
    world.workloads.get('stock')!.setReady(name, false);
    await world.pass(5);
    expect(statusOf(world)?.diagnosis?.advice).toContain(`pod/${name}`);
  });
});

it('a policy does not ask databases, caches and brokers for spans', async () => {
  const world = new CauseWorld();
  world.isBlind = true;
  const absent = { state: 'Absent', pods: 0, newestMs: null } as const;
  const resources = { state: 'Present', pods: 2, newestMs: 1 } as const;
  const signals = { traces: absent, red: absent, logs: absent, resources };
  const conditionsWith = async (backends: readonly string[]) => {
    world.coverage = CHAIN.map((name) => ({
      workload: world.subject(name).workload,
      pods: 2,
      signals,
      ...(backends.includes(name) && { isBackend: true }),
    }));
    await world.pass(15);
    return world.state
      .policies()[0]
      ?.status?.conditions?.filter(({ type }) => ['DataFresh', 'TelemetryCovered'].includes(type))
      .map(({ status }) => status);
  };
  expect(await conditionsWith(['stock'])).toEqual(['False', 'False']);
  expect(await conditionsWith(CHAIN)).toEqual(['Unknown', 'True']);
});

describe('nothing is changed', () => {
  it.each<[string, object, Partial<Suspect>]>([
    ['NotConfident', {}, { probability: 0.89 }],
    ['NoRemedy', {}, { kind: 'SlowQuery' }],
    ['NoRemedy', {}, { kind: 'Code' }],
    ['DryRunPassed', { mode: 'DryRun' }, {}],
    ['Paused', { suspend: true }, {}],
    ['AwaitingApproval', { mode: 'Approve' }, {}],
  ])('for the reason %s', async (reason, policy, cause) => {
    const world = await inCascade(policy, cause);
    await world.pass(30);
    const { resourceVersion } = world.state.incidents()[0]!.metadata;
    await world.pass(30);
    expect(incidents(world)).toEqual([`stock Open ${reason}`]);
    expect(world.state.incidents()[0]?.metadata.resourceVersion).toBe(resourceVersion);
    expect(world.writes()).toEqual([]);
  });

  it.each([
    ['back', 'rollback', 'deployments stock'],
    ['restart', 'restart', 'pods stock'],
  ])(
    'by the step %s while new pods warm up, but once they stay slow',
    async (name, type, write) => {
      const world = await inCascade({ mode: 'Approve', actions: [{ name, [type]: {} }] });
      approveAll(world.server, world.clock);
      world.blame({ podUid: world.subject('stock').pod.uid });
      world.measures = { warmingUp: 1 };
      await world.pass(20);
      expect([incidents(world), records(world)]).toEqual([['stock Open WarmingUp'], []]);
      world.measures = {};
      await world.pass(25);
      expect(world.writes()[0]).toBe(write);
    },
  );

  it('for a rollout that only telemetry knows of', async () => {
    const world = await afterRelease();
    world.fail('cart');
    world.blame({}, ['cart']);
    await world.pass(10);
    expect(incidents(world)).toEqual(['cart Open NoWayBack']);
  });

  it('on the word of telemetry, until the kubelet finds the pod ill too', async () => {
    const world = await inCascade({
      actions: [{ name: 'restart', restart: {} }],
    });
    world.blame({ kind: 'Code', podUid: world.subject('stock').pod.uid });
    await world.pass(10);
    expect(incidents(world)).toEqual(['stock Open AwaitingApproval']);
    expect(world.writes()).toEqual([]);
    world.workloads.get('stock')!.setReady(world.subject('stock').pod.name, false);
    await world.pass(30);
    expect(world.writes(), world.state.incidents()[0]?.status?.message).toContain('eviction stock');
  });

  it('against an invariant', async () => {
    const world = await inCascade({ safety: { minHealthy: 1 } });
    world.server.update(
      { group: 'apps', resource: 'deployments' },
      { namespace: 'shop', name: 'stock' },
      ({ spec }) => {
        spec.strategy = { rollingUpdate: { maxUnavailable: 1 } };
      },
    );
    const { spec } = invariantOf({
      minReady: { replicas: 2 },
      target: { kind: 'Deployment', resourceName: 'stock' },
    });
    world.server.put(
      { group: 'homeostat.dev', resource: 'invariantspecs' },
      { metadata: { name: 'both', namespace: 'shop' }, spec },
    );
    await world.pass(10);
    expect(incidents(world)).toEqual(['stock Open InvariantViolated']);
  });

  it.each([
    ['stock', ['deployments stock']],
    ['bank', []],
  ])('after a yes, unless the cause is still %s', async (cause, writes) => {
    const world = await inCascade({ mode: 'Approve' });
    await world.pass(10);
    world.blame({}, [...new Set([cause, ...CHAIN])]);
    say(world.server, world.server.all(ACTIONS)[0]!);
    await world.pass(10);
    expect(world.writes()).toEqual(writes);
  });
});

describe('the ladder', () => {
  it('goes on to a rollback while a doubted restart waits for approval', async () => {
    const world = await inCascade();
    world.blame({ kind: 'Code', podUid: world.subject('stock').pod.uid });
    await world.pass(10);
    expect(incidents(world)).toEqual(['stock Open AwaitingApproval']);
    world.blame();
    await world.pass(4);
    expect(world.writes()).toEqual(['deployments stock']);
  });

  it('begins with the undo, which also replaces the pod, and ends with a person', async () => {
    const world = await inCascade({ mode: 'Approve' });
    approveAll(world.server, world.clock);
    world.blame({ podUid: world.subject('stock').pod.uid });
    await world.pass(300);
    expect(records(world)).toEqual(['back Failed']);
    expect(incidents(world)).toEqual(['stock Escalated Ineffective']);
  });

  it('leaves out a step that cannot be taken, and a storm of its own making does not stop a rollback', async () => {
    const world = await inCascade();
    for (const workload of world.workloads.values())
      for (const { metadata } of workload.pods()) workload.setReady(metadata.name, false);
    world.blame({ podUid: world.subject('stock').pod.uid });
    await world.pass(10);
    expect(world.writes()).toEqual(['deployments stock']);
  });

  it('does not take a fault for cured that a new leader has learned as usual', async () => {
    const world = await afterRelease();
    world.measures = { p95BoundMs: 100 };
    world.fail('stock');
    world.blame({}, ['stock']);
    await world.pass(10);
    world.restart();
    world.recover();
    world.measures = { p95LevelMs: 900 };
    await world.pass(120);
    expect(records(world)).toEqual(['back Failed']);
    expect(incidents(world)).toEqual(['stock Open Detected']);
    world.measures = { p95LevelMs: 40 };
    await world.pass(5);
    expect(incidents(world)).toEqual(['stock Resolved SignalCleared']);
  });

  it('lets the pods that a rollback brought warm up before it is judged', async () => {
    const world = await inCascade();
    await world.pass(10);
    world.measures = { warmingUp: 1 };
    await world.pass(120);
    world.recover();
    await world.pass(10);
    expect(records(world)).toEqual(['back Succeeded']);
  });

  it('takes silence neither for a cure nor for a failure', async () => {
    const world = await inCascade();
    await world.pass(10);
    world.isBlind = true;
    await world.pass(120);
    expect(records(world)).toEqual(['back Inconclusive']);
    expect(incidents(world)).toEqual(['stock Open NoData']);
  });
});

describe('failures that only callers report', () => {
  it('open the Incident at the cause, which is acted on only once it shows errors itself', async () => {
    const world = await inCascade();
    world.unanswered = ['stock'];
    await world.pass(30);
    expect([incidents(world), records(world)]).toEqual([['stock Open NoRemedy'], []]);
    world.unanswered = [];
    await world.pass(10);
    expect(world.writes()).toEqual(['deployments stock']);
  });

  it('stay in the Incident that a victim has already', async () => {
    const world = await afterRelease();
    world.unanswered = ['stock'];
    world.fail('web');
    await world.pass(25);
    world.fail(...CHAIN);
    world.blame();
    await world.pass(45);
    expect(incidents(world)).toEqual(['web Open Inhibited']);
  });

  it.each([
    ['hang', {}, 'stock Open NoRemedy'],
    ['are refused to one caller, which may have a wrong address', REFUSED, 'cart Open Inhibited'],
  ])('have one Incident if the calls %s', async (_, measures, expected) => {
    const world = await inCascade({}, { kind: 'Silent' });
    [world.unanswered, world.measures] = [['stock'], measures];
    await world.pass(45);
    expect([incidents(world), records(world)]).toEqual([[expected], []]);
  });

  it('are one Incident when they have one caller, and nothing explains them', async () => {
    const world = await afterRelease();
    world.called = ['cart', 'stock'];
    world.unanswered = CHAIN;
    world.fail(...CHAIN);
    await world.pass(60);
    expect(incidents(world)).toHaveLength(1);
  });
});
