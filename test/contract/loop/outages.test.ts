// SPDX-License-Identifier: Apache-2.0
/** The trigger `unavailable`, from the objects to the Incident. The messages are those of Kubernetes. */

import { afterEach, describe, expect, it } from 'vitest';
import { statesFrom, withPodless } from '../../../src/console/views/workloads.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { DEPLOYMENTS, timestamp } from '../../soak/cluster/objects.ts';
import {
  GATED,
  IMAGE,
  LOST,
  ORDINARY,
  OUTAGES,
  only,
  pending,
  QUOTA,
  refused,
  secondWaits,
  served,
} from './outage-scenes.ts';
import { HTTP, OutageStage, type PodState } from './outage-stage.ts';

let stage: OutageStage;
const begin = (...args: ConstructorParameters<typeof OutageStage>): OutageStage => {
  stage = new OutageStage(...args);
  return stage;
};
afterEach(() => {
  stage.stop();
  expect(stage.complaints).toEqual([]);
  expect(stage.server.all({ group: 'homeostat.dev', resource: 'healingactions' })).toEqual([]);
});

describe('an outage', () => {
  it.each(OUTAGES)('has one Incident within two minutes: %s, %s', async (reason, words, scene) => {
    const startMs = begin().clock.wallMs();
    await scene(stage);
    const hasHistory = stage.clock.wallMs() > startMs;
    await stage.run(115);
    if (!hasHistory)
      expect((await stage.scan()).problems).toMatchObject([
        { reason, cause: expect.stringContaining(words) },
      ]);
    expect(stage.incidents).toMatchObject([
      { spec: { detector: 'Unavailable' }, status: { state: 'Open', outage: { reason } } },
    ]);
    const { summary, diagnosis } = stage.incidents[0]!.status!;
    expect(summary?.cause).toContain(words);
    if (diagnosis?.doubt === undefined)
      expect(summary?.impact).toMatch(/^web .*(\d of \d pods are Ready|unreachable)/);
    expect(diagnosis?.advice).toMatch(/: kubectl .* -n shop$/);
  });

  it.each([
    ['Key Value\nInitialized true\nLocked true\nOwner jane@example.com', 'Locked true'],
    ['HTTP probe failed with statuscode: 404', 'path and port'],
  ])('takes its advice from what the probe prints: %j', async (output, words) => {
    const failure = ['Unhealthy', `Readiness probe failed: ${output}`] as const;
    only({ ageS: 600 }, failure)(begin());
    const { nextStep } = (await stage.run(115)).incidents[0]?.status?.diagnosis ?? {};
    expect(nextStep?.text).toContain(words);
    expect(nextStep?.text).not.toContain('jane');
  });

  it('does not take a brief loss of readiness for a slow start', async () => {
    const ago = (seconds: number) => timestamp(stage.clock.wallMs() - 1_000 * seconds);
    const readyAgo = (seconds: number) => ({
      status: { conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: ago(seconds) }] },
    });
    begin().workload('web', 1);
    await stage.pod('web-1', { ageS: 300, ...readyAgo(295) }).run(10);
    await stage.pod('web-1', { ageS: 310, ...readyAgo(0) }).run(10);
    stage.server.remove(PODS, { namespace: 'shop', name: 'web-1' });
    expect((await stage.pod('web-2', { ageS: 0 }).run(115)).incidents).toHaveLength(1);
  });

  it('is found without the permission to read Events', async () => {
    only(pending('3 Insufficient cpu'))(begin());
    stage.hidesEvents = true;
    expect((await stage.run(115)).incidents).toHaveLength(1);
  });

  it('keeps its Incident through other reasons and a restart, until the workload is available', async () => {
    refused(QUOTA)(begin());
    await stage.run(100);
    only(IMAGE)(stage);
    await stage.run(70);
    expect(stage.incidents[0]?.status?.diagnosis?.evidence[0]?.text).toContain('ErrImagePull');
    stage.pod('web-1', { ageS: 0 }).restart();
    await stage.run(120);
    expect(stage.incidents).toMatchObject([
      { status: { state: 'Escalated', outage: { reason: 'ImageUnavailable' } } },
    ]);
    await stage.pod('web-1').run(45);
    expect(stage.incidents).toMatchObject([{ status: { state: 'Resolved' } }]);
  });

  it('costs no write and few reads while it lasts', async () => {
    only(pending('3 Insufficient cpu'))(begin());
    const before = (await stage.run(150)).requests.length;
    const later = (await stage.run(180)).requests.slice(before);
    expect(later.filter(({ resource }) => resource === 'incidents')).toEqual([]);
    expect(later.filter(({ resource }) => resource === 'events').length).toBeLessThan(9);
  });

  it('makes a workload without pods Failing', async () => {
    await begin().run(20);
    refused(QUOTA)(stage);
    const { incidents } = await stage.run(100);
    const [row] = withPodless([], { incidents });
    const infer = statesFrom({ incidents, holds: [], invariants: [], isCertain: true, nowMs: 0 });
    expect(infer(row!.workload, row!)).toMatchObject({
      state: 'Failing',
      reason: expect.stringContaining('QuotaExceeded'),
    });
    expect(incidents[0]?.status).toMatchObject({ occurrences: { pods: 0 } });
    expect(incidents[0]?.status?.current).toBeUndefined();
    expect(Object.keys(incidents[0]!.spec.subject)).toEqual(['workload']);
  });

  it('joins the Incident of the crash loop', async () => {
    begin([
      { name: 'outage', unavailable: {} },
      { name: 'crashes', crashLoop: {} },
    ]);
    only({ waiting: ['CrashLoopBackOff'], lastTermination: 'OOMKilled' })(stage);
    expect((await stage.run(120)).incidents).toMatchObject([
      { spec: { detector: 'CrashLoop' }, status: { outage: { reason: 'OOMKilled' } } },
    ]);
  });

  it('is not hidden in an earlier Incident of its workload', async () => {
    begin([
      { name: 'outage', unavailable: {} },
      { name: 'crashes', crashLoop: {} },
    ]);
    only({ waiting: ['CrashLoopBackOff'], lastTermination: 'Error' })(stage);
    await stage.run(200);
    // Nothing shows that the crash loop is over, so its Incident stays open.
    await stage.pod('web-1', { status: { containerStatuses: [] } }).run(45);
    stage.server.remove(PODS, { namespace: 'shop', name: 'web-1' });
    refused(QUOTA)(stage);
    const { incidents } = await stage.run(100);
    expect(incidents.map(({ status }) => [status?.state, status?.outage?.reason])).toEqual([
      ['Open', 'Crashing'],
      ['Open', 'QuotaExceeded'],
    ]);
  });

  it('of a node gets no second Incident when its first workload has recovered', async () => {
    only(LOST)(begin());
    await stage
      .workload('cart', 1)
      .pod('cart-1', { ageS: 0, ...LOST })
      .run(100);
    await stage.pod(`${stage.incidents[0]?.spec.subject.workload.name}-1`).run(60);
    expect(stage.incidents).toHaveLength(1);
  });

  it('is one for the workloads of a lost node, and two for unrelated ones', async () => {
    only(LOST)(begin());
    stage.workload('cart', 1).pod('cart-1', { ageS: 0, ...LOST });
    stage.workload('mail', 1).pod('mail-1', { ageS: 0, ...IMAGE });
    const { incidents } = await stage.run(120);
    expect(
      incidents.map(({ status }) => [status?.outage?.reason, status?.outage?.nodes]).sort(),
    ).toEqual([
      ['ImageUnavailable', ['node-1']],
      ['NodeLost', ['node-1']],
    ]);
    expect(incidents.map(({ status }) => status?.diagnosis?.cause?.name)).toContain('node node-1');
  });

  it.each([
    ['ServiceSelector', { app: 'wbe' }, 8080],
    ['ServicePort', { app: 'web' }, 8081],
  ])(
    'of a Service of any name that has changed outlasts a restart: %s',
    async (reason, selector, port) => {
      await served(begin()).service('front', { app: 'web' }, 8080).run(20);
      (await stage.service('front', selector, port).run(100)).restart();
      expect((await stage.run(120)).incidents).toMatchObject([
        { status: { state: 'Escalated', outage: { reason, service: 'front' } } },
      ]);
      await stage.service('front', { app: 'web' }, 8080).run(45);
      expect(stage.incidents).toMatchObject([{ status: { state: 'Resolved' } }]);
    },
  );
});

describe('no Incident', () => {
  it.each(ORDINARY)('for %s', async (name, seconds, scene) => {
    await scene(begin());
    expect((await stage.run(seconds)).incidents).toEqual([]);
    // A scan also stands in for the trigger `rolloutRegression`.
    expect((await stage.scan()).problems).toHaveLength(Number(name === 'a surge that waits'));
  });

  it.each([
    [{ after: '3m' }, only(IMAGE)],
    [{ nodeWithin: '3m' }, (each: OutageStage) => secondWaits(each, '3 Insufficient cpu')],
  ])('until %o has passed', async (unavailable, scene) => {
    scene(begin([{ name: 'outage', unavailable }]));
    expect((await stage.run(175)).incidents).toEqual([]);
    expect((await stage.run(35)).incidents).toHaveLength(1);
  });
});

it('reports a scheduling gate that keeps a workload down after it has served', async () => {
  await served(begin()).run(30);
  expect((await stage.pod('web-1', GATED).run(60)).incidents).toHaveLength(1);
});

describe('a total outage', () => {
  const release = (spec: object): void =>
    void stage.server.update(DEPLOYMENTS, { namespace: 'shop', name: 'web' }, (each) =>
      Object.assign(each.spec, spec, {
        template: { spec: { containers: [{ name: 'app', image: 'web:2' }] } },
      }),
    );
  const replace = (state: PodState, spec?: object) => (): void => {
    if (spec) release(spec);
    stage.server.remove(PODS, { namespace: 'shop', name: 'web-1' });
    stage.pod('web-2', { ageS: 0, labels: { 'pod-template-hash': 'b' }, ...state });
  };
  const select = (): void =>
    void stage.server.update(
      { group: '', resource: 'services' },
      { namespace: 'shop', name: 'web' },
      ({ spec }) => Object.assign(spec.selector, { app: 'wbe' }),
    );
  const RECREATE = { strategy: { type: 'Recreate' } };
  const probed = (probe: string, port: number, more = {}) => ({
    container: { ...HTTP, [probe]: { httpGet: { port }, ...more } },
  });
  const NO_SECRET = { waiting: ['CreateContainerConfigError', 'secret "db" not found'] } as const;
  const reasonsAfter = async (unavailable: object, change: () => void, seconds: number) => {
    begin([{ name: 'outage', unavailable }]);
    await stage.workload('web', 1).pod('web-1').service('web', { app: 'web' }, 8080).run(20);
    change();
    return (await stage.run(seconds)).incidents.map(({ status }) => status?.outage?.reason);
  };

  it.each([
    ['ServiceSelector', select],
    ['ConfigMissing', replace(NO_SECRET)],
    ['ImageUnavailable', replace(IMAGE, RECREATE)],
    ['ProbePort', replace(probed('readinessProbe', 8081), RECREATE)],
    ['NotReady', replace(probed('readinessProbe', 8080), {})],
  ])(
    'that follows a change is reported within 30 s, unless the policy has its own wait: %s',
    async (reason, change) => {
      expect(await reasonsAfter({}, change, 30)).toEqual([reason]);
      stage.stop();
      expect(await reasonsAfter({ after: '1m' }, change, 60)).toEqual([]);
    },
  );

  it('is reported after the `afterChange` that the policy sets', async () => {
    const waits = { after: '10m', afterChange: '1m' };
    expect(await reasonsAfter(waits, select, 55)).toEqual([]);
    expect((await stage.run(30)).incidents).toHaveLength(1);
  });

  it('gets the usual time if a rule acts on it', async () => {
    const withRule = (): void => {
      stage.server.update(
        { group: 'homeostat.dev', resource: 'healingpolicies' },
        { namespace: 'shop', name: 'all' },
        ({ spec }) => spec.actions.push({ name: 'rule', triggers: ['outage'], restart: {} }),
      );
      select();
    };
    expect(await reasonsAfter({}, withRule, 55)).toEqual([]);
    expect((await stage.run(60)).incidents).toHaveLength(1);
  });

  it.each([
    ['nothing has changed', replace(IMAGE)],
    ['the strategy is Recreate', replace({}, RECREATE)],
    [
      'no pod need be available',
      replace({}, { strategy: { rollingUpdate: { maxUnavailable: '100%' } } }),
    ],
    [
      'a startup probe allows it',
      replace(probed('startupProbe', 8080, { failureThreshold: 30 }), {}),
    ],
    [
      'the workload is new',
      () => void stage.workload('cart', 1).pod('cart-1', { ageS: 0, ...NO_SECRET }),
    ],
  ])('gets the usual time if %s', async (_, change) => {
    expect(await reasonsAfter({}, change, 60)).toEqual([]);
  });

  it('gets no further time from Recreate if it began before the update', async () => {
    expect(await reasonsAfter({}, () => void stage.pod('web-1', { ageS: 0 }), 20)).toEqual([]);
    replace({}, RECREATE)();
    expect((await stage.run(60)).incidents).toHaveLength(1);
  });
});

it('an installation reports only the crashes that go on once its database is up', async () => {
  const EXITS = { ageS: 0, waiting: ['CrashLoopBackOff'], lastTermination: 'Error' } as const;
  begin([
    { name: 'outage', unavailable: {} },
    { name: 'crashes', crashLoop: {} },
  ]);
  stage.workload('db', 1).pod('db-1', { ageS: 0 });
  for (const name of ['web', 'cart']) stage.workload(name, 1).pod(`${name}-1`, EXITS);
  expect((await stage.run(120)).incidents).toEqual([]);
  const lastTransitionTime = new Date(stage.clock.wallMs()).toISOString();
  await stage
    .pod('db-1', {
      status: { conditions: [{ type: 'Ready', status: 'True', lastTransitionTime }] },
    })
    .run(50);
  await stage.pod('cart-1').pod('web-1', EXITS).run(60);
  expect(stage.incidents.map(({ spec }) => spec.subject.workload.name)).toEqual(['web']);
});
