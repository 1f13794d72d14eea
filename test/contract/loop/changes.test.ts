// SPDX-License-Identifier: Apache-2.0
// What an Incident says has changed, when the diagnosis from telemetry is right, vague or wrong.

import { describe, expect, it } from 'vitest';
import { errorFieldsOf } from '../../../src/analysis/diagnosis/error-fields.ts';
import { incidentStatusSchema } from '../../../src/api/incident.ts';
import type { FaultKind } from '../../../src/base/domain/diagnosis/fault.ts';
import { conclusionOf } from '../../../src/control/healing/diagnose/changes/conclusion.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { ACTIONS } from '../../model/shop.ts';
import { RevertStage } from './revert-stage.ts';

const namespace = 'shop';
const PASSWORD = 'hunter2-planted';
const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' };
const DEPLOYMENTS = { group: 'apps', resource: 'deployments' };
const SERVICES = { group: '', resource: 'services' };
const MAPS = { group: '', resource: 'configmaps' };
const POLICIES = { group: 'networking.k8s.io', resource: 'networkpolicies' };

/** Each workload has a Service, and variables from a ConfigMap and a Secret. */
const shop = async () => {
  const world = new CauseWorld({ actions: [{ name: 'back', rollback: {} }] });
  const { server } = world;
  const configure = (name: string) => {
    const envFrom = [{ configMapRef: { name } }, { secretRef: { name: `${name}-login` } }];
    for (const { metadata } of world.workloads.get(name)!.pods())
      server.update(PODS, metadata, ({ spec }) => Object.assign(spec.containers[0], { envFrom }));
  };
  const expose = (name: string, place = namespace) =>
    server.put(SERVICES, {
      metadata: { name, namespace: place },
      spec: { selector: { app: name } },
    });
  for (const name of CHAIN) {
    expose(name);
    server.put(MAPS, { metadata: { name, namespace } });
    configure(name);
  }
  const wait = async (seconds: number) => {
    await world.clock.advance(1_000 * seconds);
    await world.pass(1);
  };
  await wait(0);
  await wait(600);
  const status = () => incidentStatusSchema.parse(server.peek(INCIDENTS)[0]?.status);
  return {
    world,
    server,
    wait,
    expose,
    status,
    edit: (name: string) =>
      server.update(MAPS, { namespace, name }, (map) =>
        Object.assign(map, { data: { URL: PASSWORD } }),
      ),
    isolate: (app: string) =>
      server.put(POLICIES, {
        metadata: { name: 'deny', namespace },
        spec: { podSelector: { matchLabels: { app } } },
      }),
    /** As `kubectl rollout restart`. */
    restart: async (name: string, time = 'now') => {
      server.update(DEPLOYMENTS, { namespace, name }, ({ spec }) => {
        spec.template.metadata.annotations = { 'kubectl.kubernetes.io/restartedAt': time };
      });
      for (const { metadata } of world.workloads.get(name)!.pods()) server.remove(PODS, metadata);
      await world.clock.advance(10_000);
      configure(name);
    },
    fail: async (kind: FaultKind, root = 'stock', text = 'calls fail') => {
      world.fail(...(root === 'stock' ? CHAIN : ['cart', 'web']));
      world.blame({ kind, signs: [{ text, namespace, traceIds: [], ...errorFieldsOf(text) }] }, [
        root,
        'cart',
        'web',
      ]);
      await world.pass(25);
      const { changes = [], diagnosis } = status();
      return {
        suspects: changes.flatMap((each) => (each.suspect ? `${each.kind}/${each.name}` : [])),
        cause: `${diagnosis?.cause?.name} ${diagnosis?.cause?.kind}${diagnosis?.doubt ? '?' : ''}`,
      };
    },
  };
};

const NOT_FOUND = 'calls fail with "ENOTFOUND (stock.shop.svc)"';

describe('a ConfigMap', () => {
  it.each([5, 3 * 86_400])(
    'that pods read at a restart %d s after its edit is no bad release',
    async (seconds) => {
      const { edit, wait, restart, fail, server, status } = await shop();
      edit('stock');
      for (const step of [60, 10, seconds]) await wait(step);
      await restart('stock');
      expect(await fail('Rollout')).toEqual({
        suspects: ['ConfigMap/stock'],
        cause: 'stock Configuration',
      });
      expect(status().changes?.[0]?.fields).toEqual(['data.URL added']);
      expect(status().unknownChanges).toBeUndefined();
      expect(server.peek(ACTIONS)).toEqual([]);
      expect(JSON.stringify(server.audit)).not.toContain(PASSWORD);
    },
  );

  it('is not hidden by an earlier release that was sound', async () => {
    const { world, edit, wait, restart, fail } = await shop();
    world.workloads.get('stock')!.rollOut();
    await wait(10);
    await restart('stock', 'earlier');
    await wait(3_600);
    edit('stock');
    await restart('stock');
    expect((await fail('Rollout')).suspects).toEqual(['ConfigMap/stock']);
  });

  it('that no container has read is listed, but no suspect', async () => {
    const { edit, fail, status } = await shop();
    edit('stock');
    expect(await fail('Code')).toEqual({ suspects: [], cause: 'stock Code' });
    expect(status().changes).toMatchObject([{ kind: 'ConfigMap' }]);
    expect(status().changes?.[0]?.effectiveTime).toBeUndefined();
  });

  it('of a caller casts doubt on a callee that does not answer', async () => {
    const { edit, restart, fail } = await shop();
    edit('cart');
    await restart('cart');
    expect(await fail('Silent')).toEqual({ suspects: ['ConfigMap/cart'], cause: 'stock Silent?' });
  });

  it('is unknown without the permission, which is seldom tried', async () => {
    const { world, wait, fail, status } = await shop();
    let denied = 0;
    world.restart(({ request }) => {
      if (request.resource !== 'configmaps') return null;
      denied += 1;
      return { kind: 'refuse', status: 403 };
    });
    for (let minute = 0; minute < 30; minute += 1) await wait(60);
    expect(denied).toBe(1);
    await fail('Code');
    expect(status()).toMatchObject({ changes: [], unknownChanges: ['ConfigMap'] });
  });
});

describe('a deleted Service', () => {
  const EXPECTED = { suspects: ['Service/stock'], cause: 'stock Configuration' };

  it('is no failure of DNS, and stays the cause without further writes, also for the next operator', async () => {
    const { world, server, fail, status } = await shop();
    server.remove(SERVICES, { namespace, name: 'stock' });
    expect(await fail('Dns', 'DNS', NOT_FOUND)).toEqual(EXPECTED);
    const [before, { changes, diagnosis }] = [server.all(INCIDENTS), status()];
    await world.pass(20);
    expect(server.all(INCIDENTS)).toEqual(before);
    world.restart();
    await world.pass(20);
    expect(status()).toMatchObject({ changes, diagnosis, reason: 'NoRemedy' });
    expect(status().unknownChanges).toBeUndefined();
  });

  it('is no suspect once it is back', async () => {
    const { server, wait, expose, fail } = await shop();
    server.remove(SERVICES, { namespace, name: 'stock' });
    await wait(5);
    expose('stock');
    expect(await fail('Dns', 'DNS', NOT_FOUND)).toEqual({ suspects: [], cause: 'DNS Dns' });
  });

  it('is not shown to another namespace', async () => {
    const { server, expose, fail, status } = await shop();
    server.put({ group: '', resource: 'namespaces' }, { metadata: { name: 'other' } });
    server.remove(SERVICES, expose('stock', 'other').metadata);
    await fail('Dns', 'DNS', NOT_FOUND);
    expect(status().changes).toEqual([]);
  });
});

it.each([
  ['stock', 'Silent', 5, ['NetworkPolicy/deny'], 'stock Configuration'],
  ['cart', 'Silent', 5, ['NetworkPolicy/deny'], 'cart Configuration?'],
  ['stock', 'Cpu', 5, [], 'stock Cpu'],
  ['stock', 'Silent', 900, [], 'stock Silent'],
  ['nobody', 'Silent', 5, [], 'stock Silent'],
] as const)(
  'weighs a NetworkPolicy for %s against the fault %s, %d s later',
  async (app, kind, seconds, suspects, cause) => {
    const { isolate, wait, fail } = await shop();
    isolate(app);
    await wait(seconds);
    expect(await fail(kind)).toEqual({ suspects, cause });
  },
);

it('does not confirm that pods are down while they pass their probes', async () => {
  const { world, server, fail } = await shop();
  const readinessProbe = { httpGet: { path: '/healthz', port: 8080 } };
  for (const { metadata } of world.workloads.get('stock')!.pods())
    server.update(PODS, metadata, ({ spec }) =>
      Object.assign(spec.containers[0], { readinessProbe }),
    );
  expect(await fail('Silent')).toEqual({ suspects: [], cause: 'stock Silent?' });
});

it.each([
  [0.25, false],
  [1, true],
])(
  'suspects the network only if most requests to the one pod fail (%d)',
  (errorShare, isSuspected) => {
    const pod = { facts: { ready: true }, probes: true };
    const workload = { uid: 'stock' };
    const symptoms = [{ subject: { workload }, symptom: {}, measures: { errorShare } }];
    const disturbance = { suspects: [{ party: { workload } }], victims: [] };
    const { doubt } = conclusionOf({
      observed: { pods: [pod], symptoms, disturbance },
      fault: { kind: 'Silent', isConfirmed: true },
      weighed: [],
      suspects: [],
    } as never);
    expect(doubt).toBe(isSuspected ? 'OneCaller' : 'SomeRequests');
  },
);

it.each(['timed out', 'ETIMEDOUT', 'DEADLINE_EXCEEDED', 'SocketTimeoutException'])(
  'does not confirm that Ready pods are down because one caller reports %s',
  async (error) => {
    const { fail } = await shop();
    expect((await fail('Silent', 'stock', `calls fail with "${error}"`)).cause).toBe(
      'stock Silent?',
    );
  },
);

it('does not list what changed after the failure was detected', async () => {
  const { world, isolate, fail, status } = await shop();
  await fail('Silent');
  isolate('stock');
  await world.pass(10);
  expect(status().changes).toEqual([]);
});

it('names the fields of a release', async () => {
  const { world, wait, fail, status } = await shop();
  world.workloads.get('stock')!.rollOut();
  await wait(10);
  expect((await fail('Rollout')).suspects).toEqual(['Deployment/stock']);
  expect(status().changes?.filter(({ suspect }) => suspect)).toMatchObject([
    { fields: ['containers[app].image from shop:5d9c7b to shop:77aa01'] },
  ]);
});

it("names the client's Secret when a login is refused, and reads none", async () => {
  const { fail, status, server } = await shop();
  const found = await fail(
    'Database',
    'postgres',
    'calls fail with "password authentication failed for user *"',
  );
  expect(found).toEqual({ suspects: [], cause: 'cart Configuration?' });
  expect(status().changes).toMatchObject([{ type: 'Secret', name: 'cart-login' }]);
  expect(server.audit.filter(({ request }) => request.resource === 'secrets')).toEqual([]);
});

it.each([
  ['an unknown reason', [], 'Rollout'],
  ['a Secret', [{ name: 'STAKATER_WEB_LOGIN_SECRET', value: '1' }], 'Configuration'],
])(
  'clears an edit that Ready pods have, when a pod crashes after a restart for %s',
  async (_, env, kind) => {
    const stage = await RevertStage.healthy();
    const release = (fields: object) => {
      const { template } = stage.get(DEPLOYMENTS).spec;
      Object.assign(template.spec.containers[0], fields);
      stage.cluster.edit('web', { template }, 'helm');
    };
    release({ envFrom: [{ configMapRef: { name: 'web' } }, { secretRef: { name: 'web-login' } }] });
    await stage.run(200);
    stage.edit({ LOG: 'b' });
    stage.restartPods();
    await stage.run(100);
    stage.crashes = () => true;
    if (env.length > 0) release({ env });
    else stage.restartPods();
    await stage.run(90);
    const { changes = [], diagnosis } = incidentStatusSchema.parse(stage.incident);
    expect(changes.filter(({ suspect, type }) => suspect || type === 'Secret')).toMatchObject([
      { name: 'web-login' },
    ]);
    expect(diagnosis).toMatchObject({ cause: { kind }, doubt: expect.any(String) });
    expect(stage.records).toEqual([]);
  },
);

it.each([
  ['nothing else', {}, 1, false],
  ['a flag that has just changed', { flag: { key: 'sale' } }, 0, false],
  ['requests that only take other steps', { isOnlyDifferent: true }, 0, true],
] as const)(
  'weighs the restart of a single failing pod against %s',
  async (_, more, actions, isInDoubt) => {
    const world = new CauseWorld();
    world.workloads.get('stock')!.scale(1);
    await world.clock.advance(900_000);
    await world.pass(5);
    world.fail(...CHAIN);
    world.blame({ kind: 'Code', ...more });
    await world.pass(25);
    const { diagnosis, summary } = incidentStatusSchema.parse(
      world.server.peek(INCIDENTS)[0]?.status,
    );
    expect(world.server.peek(ACTIONS)).toHaveLength(actions);
    expect(diagnosis?.cause).toMatchObject({ kind: 'Code', percent: 97 });
    expect(diagnosis?.doubt !== undefined).toBe(isInDoubt);
    expect(summary?.cause).not.toMatch(/Code|97/);
  },
);

it('does not show an edit that the analysis blames, if only one of the pods that have it fails', async () => {
  const { world, edit, restart, wait, status } = await shop();
  edit('stock');
  await wait(70);
  await restart('stock');
  await wait(60);
  world.fail(...CHAIN);
  const signs = [{ text: 'edited', namespace, traceIds: [], configMap: 'stock' }];
  world.blame({
    kind: 'Configuration',
    ownKind: 'Slow',
    podUid: world.subject('stock').pod.uid,
    signs,
  });
  await world.pass(25);
  expect(status().diagnosis?.cause?.kind).toBe('Slow');
  expect(status().changes?.filter(({ suspect }) => suspect)).toEqual([]);
});

it('does not say that nothing can be done just before it asks for a revert', async () => {
  const stage = await RevertStage.healthy();
  const reasons = new Set<string>();
  stage.afterWrite = () => void reasons.add(stage.incident?.reason);
  stage.select('wbe');
  await stage.asked();
  expect([stage.action.phase, reasons.has('NoRemedy')]).toEqual(['AwaitingApproval', false]);
});

it('drops a suspect whose undo by hand has not ended the failures', async () => {
  const { world, server, expose, fail, status } = await shop();
  server.remove(SERVICES, { namespace, name: 'stock' });
  expect((await fail('Dns', 'DNS', NOT_FOUND)).suspects).toEqual(['Service/stock']);
  await world.pass(20);
  expose('stock');
  await world.pass(55);
  expect(status().diagnosis?.cause?.kind).toBe('Configuration');
  world.keepsFailing = true;
  await world.pass(5);
  expect(status().diagnosis?.cause?.kind).toBe('Dns');
  expect(status().changes?.filter(({ suspect }) => suspect)).toEqual([]);
});
