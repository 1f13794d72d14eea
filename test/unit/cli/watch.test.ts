// SPDX-License-Identifier: Apache-2.0
import { expect, it, onTestFinished } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { KINDS } from '../../../src/cli/kinds.ts';
import { Page } from '../../../src/cli/page.ts';
import type { Asked } from '../../../src/cli/subcommand.ts';
import { watchBackend } from '../../../src/cli/watch/backend.ts';
import { newsOf } from '../../../src/cli/watch/news.ts';
import { policiesOf } from '../../../src/cli/watch/policies.ts';
import { chooseSources } from '../../../src/cli/watch/sources.ts';
import { readView } from '../../../src/console/screens.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { ReadOnlyCluster } from '../../../src/offline/watch/read-only-cluster.ts';
import { Watcher } from '../../../src/offline/watch/watcher.ts';
import { CHARTS, service } from '../../fixtures/monitoring/services.ts';
import { ShopCluster, setVariables } from '../../rig/watch/shop.ts';
import { say } from './canned-cluster.ts';

const PLACE = { namespace: 'shop', server: 'https://cluster' };
const askedWith = (options: object) =>
  ({ options, program: 'homeostat', clusterFlags: ['--context=prod'] }) as unknown as Asked;

it.each(['POST', 'PUT', 'PATCH', 'DELETE'] as const)('sends no %s', async (method) => {
  const clock = new VirtualClock(0);
  const shop = new ShopCluster(clock);
  const gate = new ReadOnlyCluster(shop, clock);
  const paths = [
    '/apis/apps/v1/namespaces/shop/deployments/web',
    '/api/v1/namespaces/shop/pods/web/eviction',
    '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
  ];
  for (const each of [gate, gate.unmodelled])
    for (const path of paths)
      await expect(each.request({ method, path, query: { dryRun: 'All' } })).rejects.toMatchObject({
        reason: 'Fenced',
      });
  await expect(gate.forward()).rejects.toMatchObject({ reason: 'Fenced' });
  expect(shop.sent).toEqual([]);
});

const start = async (namespace: string | undefined, before?: (shop: ShopCluster) => void) => {
  // Objects have their times in whole seconds, so a fraction would move the end of each grace period.
  const virtual = new VirtualClock(Math.floor(Date.now() / 60_000) * 60_000 - 4_200_000);
  let sleptMs = 0;
  const clock = {
    wallMs: () => virtual.wallMs() + sleptMs,
    monoMs: () => virtual.monoMs(),
    sleep: (ms: number, signal?: AbortSignal) => virtual.sleep(ms, signal),
  };
  const shop = new ShopCluster(clock);
  await virtual.advance(3_600_000);
  before?.(shop);
  await virtual.advance(120_000);
  const errors: unknown[] = [];
  const ignore = () => undefined;
  const log = {
    debug: ignore,
    info: ignore,
    warn: ignore,
    error: (...all: unknown[]) => errors.push(all),
  };
  const transport = new ReadOnlyCluster(shop, clock);
  const [cluster, asked] = [new Cluster(transport, PLACE), askedWith({ trust: 'monitoring' })];
  const watcher = new Watcher({ transport, clock, log, namespace });
  const policies = await policiesOf(asked, namespace, await watcher.readNamespaces());
  const settings = { ...(await chooseSources(cluster, asked, false)), readsLogs: false };
  const stopped = new AbortController();
  const running = watcher.run(policies, settings, stopped.signal);
  const backend = watchBackend(cluster, watcher, asked, { scope: namespace ?? null, notes: [] });
  onTestFinished(async () => {
    stopped.abort();
    await Promise.all([backend.close(), running, virtual.advance(5_000)]);
    expect(errors).toEqual([]);
    expect(shop.sent.filter((each) => !/^(GET|WATCH) /.test(each))).toEqual([]);
    expect(shop.sent.filter((each) => /homeostat|secrets/.test(each))).toEqual([]);
  });
  const incident = async () => {
    const [first, ...others] = transport.memory.peek(KINDS.incidents);
    expect(others).toEqual([]);
    const id = { namespace: 'shop', name: first?.metadata.name ?? 'none' };
    return readView('incident', id, { reader: backend.reader({}), settings: backend.settings });
  };
  const sleep = (ms: number) => {
    sleptMs += ms;
  };
  const { memory } = transport;
  return {
    shop,
    watcher,
    backend,
    memory,
    incident,
    sleep,
    pass: (ms: number) => virtual.advance(ms),
  };
};

it('shows the values of a bad deploy, and the command that undoes it', async () => {
  const { shop, backend, incident, pass } = await start(undefined);
  await pass(20_000);
  shop.deployBadly();
  await pass(90_000);
  const { extras } = await incident();
  expect(extras?.fix).toMatchObject({
    isApplied: false,
    fields: expect.arrayContaining([
      expect.objectContaining({ path: 'data.PRICE_FORMAT', now: 'cents', after: 'decimal' }),
    ]),
    steps: [{ command: 'helm rollback shop REVISION -n shop --kube-context=prod' }],
  });
  const { advice, message } = (await incident()).incident.value ?? {};
  expect(advice?.text).toContain('homeostat setup');
  expect(`${advice?.text} ${message}`).not.toContain('mode');
  const { value } = await newsOf(backend, () => undefined, new AbortController().signal).next();
  const page = new Page({ width: 200, isColoured: false });
  value.print(page, false);
  expect(String(page)).toMatch(/PRICE_FORMAT: cents -> decimal.*helm rollback shop/s);
  expect(await backend.writers?.pause({ target: { scope: 'everything' } })).toMatchObject({
    outcome: 'refused',
  });
});

it('prints a part of an Incident only once', async () => {
  const { shop, backend, memory, pass } = await start('shop');
  await pass(20_000);
  shop.deployBadly();
  await pass(90_000);
  const news = newsOf(backend, () => undefined, new AbortController().signal);
  const nextText = async () => {
    const page = new Page({ width: 400, isColoured: false });
    (await news.next()).value.print(page, false);
    return String(page);
  };
  expect(await nextText()).toMatch(/Cause.*Fix/s);
  memory.update(KINDS.incidents, memory.peek(KINDS.incidents)[0]!.metadata, ({ status }) => {
    status.state = 'Flapping';
  });
  const update = await nextText();
  expect(update).toContain('Flapping');
  expect(update).not.toMatch(/Cause|Fix/);
});

it('shows a fault that is already there within a minute, to a user of one namespace', async () => {
  const { backend, incident, pass } = await start('shop', (shop) => {
    shop.deployBadly();
    shop.refuses = (path) =>
      path.includes('/namespaces/shop/') || /^\/apis(\/[^/]+){0,2}$|^\/api\/v1$/.test(path)
        ? undefined
        : 403;
  });
  await pass(55_000);
  const view = await incident();
  expect(view.incident.value?.workload.name).toBe('web');
  expect(view.incident.value?.closedMs).toBeNull();
  const { pods } = await readView(
    'workload',
    { namespace: 'shop', kind: 'Deployment', name: 'web' },
    { reader: backend.reader({}), settings: backend.settings },
  );
  expect(pods?.value?.rows.map(({ state }) => state.text)).toEqual(
    Array(3).fill('CrashLoopBackOff'),
  );
});

it('names a rollout from before its start, of which no previous pod is left', async () => {
  let rolledOutMs = 0;
  const { incident, pass } = await start('shop', (shop) => {
    rolledOutMs = shop.server.nowMs();
    shop.deployBadly(setVariables);
  });
  await pass(55_000);
  const view = await incident();
  expect(view.incident.value?.changes?.rows).toMatchObject([
    {
      isSuspect: true,
      atMs: expect.closeTo(rolledOutMs, -4),
      text: expect.stringMatching(/kubectl-set.*POOL_SIZE/),
    },
  ]);
  expect(JSON.stringify(view)).not.toContain('swordfish');
});

it('shows the values of a rollback to a version that it has not seen', async () => {
  const { incident, pass } = await start('shop', (shop) => shop.stallRollout());
  await pass(90_000);
  const view = await incident();
  expect(view.extras?.fix?.fields).toMatchObject([
    { path: 'containers[app].env[POOL_SIZE]', now: 'ten', after: null },
    { path: 'containers[app].env[DB_PASSWORD]' },
  ]);
  expect(JSON.stringify(view)).not.toContain('swordfish');
});

it('says how to roll back pods that keep crashing, while the previous ones serve', async () => {
  const { shop, backend, incident, pass } = await start('shop');
  await pass(20_000);
  shop.startCrashingPod();
  await pass(60_000);
  expect((await incident()).extras?.fix).toBeDefined();
  const { value } = await newsOf(backend, () => undefined, new AbortController().signal).next();
  const page = new Page({ width: 100, isColoured: false });
  value.print(page, false);
  expect(String(page)).toMatch(/\n +kubectl rollout undo .*--context=prod/s);
});

it('does not date a crash back to the start of the history', async () => {
  const { shop, incident, pass } = await start('shop', (each) => {
    for (const one of CHARTS.prometheus) each.server.put(BUILT_IN.services, Object(one));
    each.proxy = async () => ({ status: 'success', data: { result: [] } });
    each.deployBadly();
  });
  for (let step = 0; step < 120; step++) await pass(500);
  const { sinceMs = 0 } = (await incident()).incident.value ?? {};
  expect(shop.sent.some((each) => each.endsWith('/query_range'))).toBe(true);
  expect(shop.server.nowMs() - sinceMs).toBeLessThan(200_000);
});

it('reads the cluster again after a sleep, and after a token has expired', async () => {
  const { shop, watcher, incident, sleep, pass } = await start(undefined);
  const podWatches = () => shop.sent.filter((each) => each === 'WATCH /api/v1/pods').length;
  await pass(10_000);
  const before = podWatches();
  sleep(60_000);
  await pass(3_000);
  expect(podWatches()).toBe(before + 1);

  shop.refuses = () => 401;
  await pass(15_000);
  expect(watcher.failure?.code).toBe(401);
  shop.deployBadly();
  shop.refuses = () => undefined;
  await pass(90_000);
  expect(watcher.failure).toBeNull();
  expect((await incident()).incident.value?.workload.name).toBe('web');
});

it("sends no query to a tenant's Service named prometheus, unless it is trusted", async () => {
  const clock = new VirtualClock(0);
  const shop = new ShopCluster(clock);
  shop.server.put(
    BUILT_IN.services,
    Object(service('prometheus', {}, [['web', 9090]], { namespace: 'team' })),
  );
  shop.proxy = async () => ({ status: 'success', data: { result: [] } });
  const cluster = new Cluster(new ReadOnlyCluster(shop, clock), PLACE);
  const unasked = await chooseSources(cluster, askedWith({}), false);
  expect(unasked.sources.prometheus).toBeUndefined();
  expect(unasked.notes.join()).toContain('--trust team');
  expect(shop.sent.filter((each) => each.includes('/proxy'))).toEqual([]);
  const trusted = await chooseSources(cluster, askedWith({ trust: 'team' }), false);
  expect(trusted.sources.prometheus).toBeDefined();
  const { sources } = await chooseSources(
    cluster,
    { ...askedWith({}), confirm: async () => true },
    false,
  );
  expect(sources.prometheus).toBeDefined();
  expect(sources.filter.trustedNamespaces).toEqual(['kube-system', 'team']);
});

it('tries the policies of -f in place of the recommended one', async () => {
  const asked = {
    ...askedWith({ filename: ['examples/policies/memory-leak.yaml'] }),
    namespace: 'shop',
  };
  expect(await policiesOf(asked, 'shop', ['shop'])).toMatchObject([
    { metadata: { namespace: 'shop' }, spec: { triggers: [{ memoryLeak: {} }] } },
  ]);
});

it.each([
  [['-n', 'shop'], /statefulsets/, 3, 'statefulsets'],
  [['-n', 'nowhere'], /^$/, 2, 'nowhere'],
  [['--prometheus-tenant', 'a'], /^$/, 2, '--prometheus'],
  [['-f', 'missing.yaml'], /^$/, 2, 'missing.yaml'],
])('ends %j with a message instead of waiting', async (flags, forbidden, code, word) => {
  const shop = new ShopCluster(new VirtualClock(0));
  shop.refuses = (path) => (forbidden.test(path) ? 403 : undefined);
  expect(await say(shop, ['watch', ...flags])).toMatchObject({
    code,
    complaint: expect.stringContaining(word),
  });
});
