// SPDX-License-Identifier: Apache-2.0
// From requests to the exit code of `gate`: the comparison, the stored verdict, the Event and the line in `why`.

import { describe, expect, it } from 'vitest';
import {
  MAX_RELEASES,
  releaseVerdictStatusSchema,
  VERDICTS,
} from '../../src/api/release-verdict.ts';
import { refuse } from '../../src/offline/simulate/answers.ts';
import { POLICIES, ReleaseWorld } from '../model/release-world.ts';
import { type Behaviour, BY_METRICS, COARSE } from '../unit/analysis/watched.ts';
import { CannedTransport, say } from '../unit/cli/canned-cluster.ts';

const FAILS = { errorShare: 0.2 };

const settled = async (
  options?: ConstructorParameters<typeof ReleaseWorld>[0],
  v1: Behaviour = {},
) => {
  const world = new ReleaseWorld(options);
  world.behaviour['v1'] = v1;
  await world.pass(options?.metricsEveryMs === undefined ? 45 : 150);
  return world;
};

const released = async (v2: Behaviour, ...before: Parameters<typeof settled>) => {
  const world = await settled(...before);
  world.behaviour['v2'] = v2;
  world.release('v2');
  return world;
};

const reasonsOf = ({ events }: ReleaseWorld) => events.map(({ reason }) => reason);

describe.each(COARSE)('a release whose histograms have %s', (_, setting) => {
  it.each([
    [1_500, 1, 'Slow'],
    [20, 0, 'NoWorse'],
  ])('is compared by its mean of %d ms', async (ms, code, reason) => {
    const usual = { ms: 20, sigma: 0, perSecond: 1 };
    const world = await released({ ...usual, ms }, setting, usual);
    const { release, ...result } = await world.gate();
    expect(result).toMatchObject({ code, reason });
    expect(release).toMatchObject({ before: { meanMs: 20 }, after: { meanMs: ms } });
    expect([release?.after?.p50Ms, release?.after?.p95Ms]).toEqual([undefined, undefined]);
  });
});

describe('a release', () => {
  it.each(['Deployment', 'StatefulSet'] as const)(
    'of a %s is good, with one Event and a line in why',
    async (kind) => {
      const world = await released({ ms: 30 }, { kind });
      const { release, ...result } = await world.gate();
      expect(result).toMatchObject({ code: 0, verdict: 'Good', timedOut: false });
      expect(release).toMatchObject({ template: 'v2', baseline: 'v1', after: { errorPercent: 0 } });
      expect([release?.before?.p50Ms, release?.after?.p50Ms]).toEqual([
        expect.closeTo(20, -1),
        expect.closeTo(30, -1),
      ]);
      expect(world.progress.length).toBeGreaterThan(2);
      await world.pass(400);
      const numbers = `p95 ${release?.before?.p95Ms} ms -> ${release?.after?.p95Ms} ms`;
      expect(world.events).toMatchObject([
        {
          reason: 'ReleaseGood',
          regarding: { kind, name: 'web' },
          note: expect.stringContaining(numbers),
        },
      ]);
      const { status } = world.server.all(VERDICTS)[0]!;
      expect(releaseVerdictStatusSchema.parse(status)).toEqual(status);
      const objects = world.server
        .everything()
        .map((each) => ({ in: each.resource, object: { ...each.object } }));
      const { out } = await say(
        new CannedTransport(objects),
        ['why', 'web', '-n', 'shop', '-o', 'json'],
        {
          now: () => world.clock.wallMs(),
        },
      );
      expect(
        JSON.parse(out).deeds.filter(({ who }: { who: string }) => who === 'homeostat'),
      ).toMatchObject([{ mark: 'good', did: expect.stringContaining(numbers) }]);
    },
  );

  it.each<[string, number, Behaviour, Behaviour?]>([
    ['Errors', 1, FAILS],
    ['Slow', 1, { ms: 600 }],
    // Within the allowance for warming up, which must not let it pass.
    ['Slow', 1, { ms: 350, sigma: 0.1 }, { ms: 100, sigma: 0.1 }],
    ['NotEnoughTraffic', 4, { perSecond: 0.1 }],
    ['NotEnoughTraffic', 4, { isLost: true }],
    ['NoBaseline', 4, {}, { isLost: true }],
    ['OtherFault', 5, { errorShare: 0.6 }, { errorShare: 0.6 }],
    ['OtherFault', 5, { errorShare: 1 }, { isLost: true }],
  ])('is %s, exit code %i: %o after %o', async (reason, code, v2, v1 = {}) => {
    const world = await released(v2, {}, v1);
    expect(await world.gate()).toMatchObject({ code, reason, timedOut: false });
    expect(reasonsOf(world)).toEqual([code === 1 ? 'ReleaseBad' : 'ReleaseInconclusive']);
    expect((await world.gate({ allowsNoTraffic: true })).code).toBe(code === 4 ? 0 : code);
  });

  it.each([1, 2, 3])('is compared by request metrics alone (seed %i)', async (seed) => {
    const usual = { errorShare: 0.005, perSecond: 2 };
    const world = await released(usual, { ...BY_METRICS, seed }, usual);
    expect((await world.gate()).code).toBe(0);
    world.behaviour['v3'] = FAILS;
    world.release('v3');
    expect((await world.gate()).code).toBe(1);
  });

  it('is not good if its telemetry stops', async () => {
    const world = await released({});
    await world.pass(40);
    world.behaviour['v2'] = { isLost: true };
    expect(await world.gate()).toMatchObject({ code: 4, reason: 'NotEnoughTraffic' });
  });

  it('is bad if it never gets Ready, within the time that the trigger sets', async () => {
    const world = await released({}, { trigger: { rolloutRegression: { readyWithin: '10s' } } });
    world.web.put('v2-2', { podReady: false });
    expect(await world.gate({ timeoutMs: 25_000 })).toMatchObject({
      code: 1,
      reason: 'NeverReady',
    });
  });

  it('is compared with the last good one, not with a bad or an undecided one', async () => {
    const world = await released(FAILS);
    await world.gate();
    Object.assign(world.behaviour, { v3: FAILS, v4: FAILS });
    world.release('v3');
    await world.pass(10);
    world.release('v4');
    expect(await world.gate()).toMatchObject({ code: 1, release: { baseline: 'v1' } });
    world.release('v1');
    expect(await world.gate()).toMatchObject({ code: 0, release: { revision: 5 } });
    expect(await world.gate({ revision: '2' })).toMatchObject({ code: 1 });
  });

  it('is not compared with a bad one after a restart either', async () => {
    const world = await released(FAILS);
    await world.gate();
    world.restart();
    await world.pass(45);
    world.behaviour['v3'] = FAILS;
    world.release('v3');
    expect(await world.gate()).toMatchObject({ code: 4, reason: 'NoBaseline' });
  });

  it('is compared with a bad one that has served alone for a day', async () => {
    const world = await released({ ms: 600 });
    expect((await world.gate()).code).toBe(1);
    await world.clock.advance(86_400_000);
    world.web.nowMs += 86_400_000;
    await world.pass(45);
    world.behaviour['v3'] = { ms: 600 };
    world.release('v3');
    expect(await world.gate()).toMatchObject({ code: 0, release: { baseline: 'v2' } });
  });

  it('keeps its verdict when the operator restarts, and its comparison when the leader changes', async () => {
    const world = await released({});
    await world.pass(60);
    world.replicas = [world.newReplica()];
    expect((await world.gate()).code).toBe(0);
    const { releases } = world;
    world.restart();
    await world.pass(200);
    expect([world.releases, reasonsOf(world)]).toEqual([releases, ['ReleaseGood']]);
  });

  it('is inconclusive if a restart loses its baseline', async () => {
    const world = await released({});
    await world.pass(30);
    world.restart();
    expect(await world.gate()).toMatchObject({ code: 4, reason: 'NoBaseline' });
  });
});

describe('a release that does worse', () => {
  it('fails the gate even beside a surge, and is no baseline, also after a restart', async () => {
    const world = await settled();
    await world.pass(60);
    Object.assign(world.behaviour, { v2: { ms: 600, perSecond: 40 }, v3: { ms: 600 } });
    world.release('v2');
    expect(await world.gate()).toMatchObject({ code: 1, reason: 'Slow' });
    world.restart();
    await world.pass(30);
    world.release('v3');
    expect(await world.gate()).toMatchObject({ code: 4, reason: 'NoBaseline' });
  });

  it('is not bad because its node is lost', async () => {
    const world = await settled();
    const podTrouble = { state: 'NodeLost', text: '', sinceMs: world.clock.wallMs() } as const;
    world.web.put('v2-2', { templateHash: 'v2', podReady: false, podTrouble });
    world.release('v2', { isCanary: true });
    expect(await world.gate({ timeoutMs: 120_000 })).toMatchObject({ code: 5, verdict: 'Pending' });
  });

  it('fails a gate that cannot wait for the verdict, and is good once it has recovered', async () => {
    const world = await settled();
    const handle = world.server.handle.bind(world.server);
    world.server.handle = (user, request) =>
      request.resource === 'replicasets' ? refuse(500, 'InternalError', '') : handle(user, request);
    world.web.put('v2-2', { templateHash: 'v2', podReady: false });
    world.release('v2', { isCanary: true });
    expect(await world.gate({ timeoutMs: 90_000 })).toMatchObject({ code: 1, verdict: 'Pending' });
    world.web.put('v2-2', { podReady: true });
    expect(await world.gate()).toMatchObject({ code: 0 });
  });
});

describe('a canary', () => {
  it('is compared beside the stable pods, also if it returns to an earlier template, and can still turn bad', async () => {
    const world = await released({}, { kind: 'Rollout' });
    await world.gate();
    world.release('v1', { isCanary: true });
    expect(await world.gate()).toMatchObject({ code: 0, release: { revision: 3, baseline: 'v2' } });
    world.behaviour['v1'] = FAILS;
    await world.pass(60);
    expect(reasonsOf(world)).toEqual(['ReleaseGood', 'ReleaseGood', 'ReleaseBad']);
    expect(new Set(world.events.map(({ related }) => related?.resourceVersion)).size).toBe(3);
  });

  it('fails when it is aborted, and is compared again after a retry', async () => {
    const world = await settled({ kind: 'Rollout' });
    world.release('v2', { isCanary: true });
    const ended = world.startGate();
    await world.pass(20);
    world.edit(({ status }) => Object.assign(status, { abort: true, updatedReplicas: 0 }));
    world.web.remove('v2-2');
    expect(await ended()).toMatchObject({ code: 1, reason: 'RolledBack' });
    world.edit(({ status }) => Object.assign(status, { abort: false, updatedReplicas: 1 }));
    world.web.put('retry', { templateHash: 'v2' });
    expect(await world.gate()).toMatchObject({ code: 0, release: { revision: 2, baseline: 'v1' } });
  });
});

describe('gate', () => {
  it.each([
    ['v1', 1, 'RolledBack'],
    ['v3', 5, 'Superseded'],
  ])('stays with its release when %s follows', async (next, code, reason) => {
    const world = await released({});
    const ended = world.startGate();
    await world.pass(20);
    world.release(next);
    expect(await ended()).toMatchObject({ code, reason, release: { template: 'v2' } });
  });

  it.each([
    ['has not seen the edit', {}],
    ['is paused', { observedGeneration: 3, updatedReplicas: 0 }],
  ])('does not take the previous verdict while the controller %s', async (_, status) => {
    const world = await released({});
    await world.gate();
    world.edit((workload) => {
      workload.metadata.generation = 3;
      Object.assign(workload.status, status);
    });
    expect(await world.gate({ timeoutMs: 10_000 })).toMatchObject({
      code: 5,
      reason: 'NotRolledOut',
    });
  });

  it('does not pass the rollback of a release that never had a pod', async () => {
    const world = await released({});
    world.edit(({ status }) => Object.assign(status, { updatedReplicas: 0 }));
    const ended = world.startGate();
    await world.pass(10);
    world.release('v1');
    expect(await ended()).toMatchObject({ code: 5, reason: 'Superseded' });
  });

  it('never passes on a timeout', async () => {
    const world = await released({ perSecond: 0.1 });
    const result = await world.gate({ timeoutMs: 60_000, allowsNoTraffic: true });
    expect(result).toMatchObject({ code: 4, verdict: 'Pending', timedOut: true });
  });

  it.each([0, 30])('says that the operator is gone, %i s into the release', async (seconds) => {
    const world = await released({ perSecond: 0.1 });
    await world.pass(seconds);
    world.replicas = [];
    expect(await world.gate()).toMatchObject({ code: 3, reason: 'NoResponse', timedOut: false });
  });

  it('says at once what else is missing', async () => {
    const world = await settled();
    world.server.remove(POLICIES, { namespace: 'shop', name: 'web' });
    world.release('v2');
    const reasonWith = async (path: RegExp, code: number) => {
      world.refusals = [{ path, code, message: 'no' }];
      const result = await world.gate();
      return [result.code, result.reason];
    };
    const startMs = world.clock.wallMs();
    expect(await reasonWith(/^$/, 404)).toEqual([3, 'NotSelected']);
    expect(await reasonWith(/homeostat\.dev/, 404)).toEqual([3, 'NotInstalled']);
    expect(await reasonWith(/releaseverdicts/, 403)).toEqual([3, 'Forbidden']);
    expect(await reasonWith(/deployments/, 404)).toEqual([3, 'NotFound']);
    expect(await reasonWith(/./, 0)).toEqual([3, 'Unreachable']);
    expect(world.clock.wallMs()).toBe(startMs);
  });

  it('outlasts an API server that is away', async () => {
    const world = await released({});
    const ended = world.startGate();
    await world.pass(10);
    world.refusals = [{ path: /./, code: 0, message: 'connection refused' }];
    await world.pass(100);
    world.refusals = [];
    expect((await ended()).code).toBe(0);
  });

  it.each([['daemonset/web'], ['web', '--timeout', 'soon'], ['web', '-A']])(
    'refuses %s %s',
    async (...args) => {
      expect((await say(new CannedTransport([]), ['gate', ...args])).code).toBe(2);
    },
  );
});

describe('a ReleaseVerdict', () => {
  it('is written once for a release from before the operator, without an Event', async () => {
    const world = await settled();
    await world.pass(200);
    expect(world.server.audit.map(({ request }) => request.verb)).toEqual(['create', 'patch']);
    expect([world.events, await world.gate()]).toMatchObject([
      [],
      { code: 4, reason: 'NotObserved' },
    ]);
  });

  it('keeps a bounded history, and is deleted some time after its policy', async () => {
    const world = await settled();
    for (let count = 0; count < MAX_RELEASES + 2; count += 1) {
      world.release(`n${count}`);
      await world.pass(5);
    }
    world.server.remove(POLICIES, { namespace: 'shop', name: 'web' });
    await world.pass(300);
    expect(world.releases).toHaveLength(MAX_RELEASES);
    expect(world.releases[0]).toMatchObject({ baseline: 'v1', before: { errorPercent: 0 } });
    await world.pass(320);
    expect(world.server.all(VERDICTS)).toEqual([]);
  });

  it('of an earlier workload with the same name counts for nothing', async () => {
    const world = await released({});
    await world.gate();
    world.server.update(VERDICTS, { namespace: 'shop', name: 'deployment-web' }, ({ spec }) => {
      spec.workload.uid = 'earlier';
    });
    expect((await world.gate({ timeoutMs: 0 })).code).toBe(3);
    await world.pass(15);
    expect(world.server.all(VERDICTS)).toMatchObject([{ spec: { workload: { uid: 'web' } } }]);
  });
});
