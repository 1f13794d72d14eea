// SPDX-License-Identifier: Apache-2.0
// Real data stores start, fill and are rolled on a real node, under the recommended policy in mode Auto. The operator
// must change none of them, and must replace the leaking pod beside them.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Driver } from '../../demo/driver.ts';
import { Narrator } from '../../demo/narrator.ts';
import { OPERATOR_NAMESPACE, type Stage, setStage } from '../../demo/stage.ts';
import type { HealingAction } from '../../src/api/healing-action.ts';
import { parseQuantity } from '../../src/base/domain/text/quantity-text.ts';
import { listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { PATIENCE_MS } from '../patience.ts';
import { collectorImage } from '../rig/collector/collector-image.ts';
import { startNodeCollector } from '../rig/collector/node-collector.ts';
import type { AuditEvent } from '../rig/control-plane/audit.ts';
import { storeImage, storeObjects } from '../rig/data-stores/manifests.ts';
import {
  BATCHES,
  type Store,
  startTarget,
  storePrograms,
  storesOf,
  type Target,
} from '../rig/data-stores/stores.ts';
import { cImage } from '../rig/leaking-programs/images.ts';
import {
  LEAKING,
  type Program,
  programObjects,
  REQUESTS_PER_SECOND,
} from '../rig/leaking-programs/programs.ts';
import { brokenContainers, evictions } from '../rig/leaking-programs/witness.ts';
import { apply, namespaceObject } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const SHOP = 'shop';
const OPERATOR = `system:serviceaccount:${OPERATOR_NAMESPACE}:homeostat`;
const POLICY = join(import.meta.dirname, '../../examples/policies/recommended.yaml');
const OURS = 'apis/homeostat.dev/v1alpha1';
const LEAK = LEAKING[0] as Program;
/** The leak is due while the stores are nearly full, so its restart shows that no guard held everything back. */
const PACE = { lifeSeconds: 400, resolutionSeconds: 10, cacheShare: 0 };
const BATCH_MS = 2_000;
/** How long the load continues once a store is full, and again after its rollout. */
const MORE_BATCHES = 30;

const narrator = new Narrator((text) => process.stdout.write(text), false);
let folder: string;
let stage: Stage;
let target: Target;

const kubectl = async (args: readonly string[], input = ''): Promise<string> => {
  const { code, stdout, stderr } = await stage.cluster.kubectl(['-n', SHOP, ...args], { input });
  if (code !== 0) throw new Error(stderr);
  return stdout;
};

const read = async (api: string, path: string): Promise<unknown> =>
  (await stage.cluster.request('GET', `/${api}/namespaces/${SHOP}/${path}`)).body;

const readActions = async () =>
  listAt(await read(OURS, 'healingactions'), 'items') as readonly HealingAction[];

const addressOf = async (name: string): Promise<string> =>
  textAt(await read('api/v1', `services/${name}`), 'spec', 'clusterIP');

/** The working set of a store's largest pod, as a fraction of its limit. */
const usageOf = ({ name, limitMib }: Store): Promise<number> =>
  stage.cluster.waitFor(`${name} has metrics`, async () => {
    const pods = await read('apis/metrics.k8s.io/v1beta1', `pods?labelSelector=app%3D${name}`);
    const bytes = listAt(pods, 'items')
      .flatMap((pod) => listAt(pod, 'containers'))
      .map((container) => parseQuantity(textAt(container, 'usage', 'memory')) ?? 0);
    return bytes.length > 0 && Math.max(...bytes) / (limitMib * 2 ** 20);
  });

/** Fills a store, rolls it under load, and returns its usage when it was full. */
const playStore = async (store: Store): Promise<number> => {
  const { name, kind } = store;
  const host = await addressOf(name);
  let batch = 0;
  const write = async (count: number): Promise<void> => {
    for (const end = batch + count; batch < end; batch += 1) {
      const attempt = () => store.write(host, batch).then(() => true);
      await Promise.all([stage.cluster.waitFor(`${name} takes a write`, attempt), sleep(BATCH_MS)]);
    }
  };
  await write(1);
  narrator.say('app', `${name} has started`);
  await write(BATCHES + MORE_BATCHES);
  const usage = await usageOf(store);
  narrator.say('app', `${name} is full at ${Math.round(100 * usage)} % of its limit`);
  await kubectl(['set', 'env', `${kind}/${name}`, 'RELEASE=2']);
  await Promise.all([
    kubectl(['rollout', 'status', `${kind}/${name}`, `--timeout=${PATIENCE_MS}ms`]),
    write(MORE_BATCHES / 2),
  ]);
  narrator.say('app', `${name} is rolled`);
  await write(MORE_BATCHES);
  return usage;
};

/** Lets the pod leak until its restart has succeeded. */
const playLeak = async (): Promise<void> => {
  const url = `http://${await addressOf(LEAK.name)}`;
  await stage.cluster.waitFor('the leaking pod responds', async () => (await fetch(url)).ok);
  const driver = new Driver(REQUESTS_PER_SECOND, () => url);
  const isHealed = async () =>
    (await readActions()).some(
      ({ spec, status }) => spec.workload.name === LEAK.name && status?.phase === 'Succeeded',
    );
  await stage.cluster
    .waitFor('the leaking pod is replaced', isHealed, PATIENCE_MS + 1_000 * PACE.lifeSeconds)
    .finally(() => driver.stop());
  narrator.say('homeostat', 'the leaking pod is replaced');
};

const setUp = async (): Promise<readonly Store[]> => {
  folder = await mkdtemp(join(tmpdir(), 'homeostat-data-stores-'));
  const programs = await storePrograms();
  stage = await setStage({
    node: 'real',
    name: `data-stores-${process.pid}`,
    canRollBack: true,
    images: await Promise.all([collectorImage(), cImage(), storeImage()]),
    onProgress: (line) => narrator.say('setup', line),
  });
  const cluster = stage.cluster as RealNodeCluster;
  await startNodeCollector(cluster);
  await apply(cluster, [namespaceObject(SHOP)]);
  const policy = parse(await readFile(POLICY, 'utf8'));
  // Without higher limits, as on a full node, the trend alone must tell a store that fills from a leak.
  const actions = policy.spec.actions.filter(
    (step: object) => !('resize' in step || 'raiseLimit' in step),
  );
  const spec = { ...policy.spec, mode: 'Auto', actions };
  await kubectl(['apply', '-f', '-'], JSON.stringify({ ...policy, spec }));
  target = await startTarget(cluster.hostIp);
  const stores = storesOf(programs, target);
  const objects = await Promise.all(stores.map((store) => storeObjects(SHOP, store, folder)));
  await apply(cluster, [...objects.flat(), ...programObjects(SHOP, LEAK, PACE)]);
  return stores;
};

const printState = async (): Promise<void> => {
  narrator.list((await kubectl(['get', 'pods'])).split('\n'));
  for (const plural of ['incidents', 'healingactions']) {
    for (const item of listAt(await read(OURS, plural), 'items')) {
      const status = ['state', 'phase', 'reason', 'message'].map((key) =>
        textAt(item, 'status', key),
      );
      narrator.say(
        'homeostat',
        `${plural}/${textAt(item, 'metadata', 'name')} ${status.join(' ')}`,
      );
    }
  }
};

describe.skipIf(skip !== undefined)('data stores under the recommended policy in Auto', () => {
  let usages: readonly number[];
  let actions: readonly HealingAction[];
  let audit: readonly AuditEvent[];

  beforeAll(async () => {
    const stores = await setUp();
    try {
      [, ...usages] = await Promise.all([playLeak(), ...stores.map(playStore)]);
    } finally {
      await printState();
    }
    [actions, audit] = await Promise.all([readActions(), stage.cluster.audit.read()]);
  }, 25 * 60_000);

  afterAll(async () => {
    target?.stop();
    await stage?.stop();
    await rm(folder, { recursive: true, force: true });
  });

  it('fill most of their memory, and never crash', () => {
    expect(Math.min(...usages)).toBeGreaterThan(0.5);
    // A JVM exits with 143 after SIGTERM.
    expect(brokenContainers(audit).filter((line) => !line.endsWith('h2: Error (143)'))).toEqual([]);
  });

  it('get no write from the operator', () => {
    const writes = audit.filter(
      ({ user, objectRef, requestURI }) =>
        user.username === OPERATOR &&
        objectRef?.namespace === SHOP &&
        objectRef.apiGroup !== 'homeostat.dev' &&
        objectRef.resource !== 'events' &&
        !objectRef.name?.startsWith(LEAK.name) &&
        !requestURI.includes('dryRun='),
    );
    expect(writes.map(({ verb, requestURI }) => `${verb} ${requestURI}`)).toEqual([]);
  });

  it('get a request for approval only where no size is declared', () => {
    const modesOf = (name: string) =>
      new Set(
        actions.filter(({ spec }) => spec.workload.name === name).map(({ spec }) => spec.mode),
      );
    expect(modesOf('prometheus')).toEqual(new Set(['Approve']));
    expect(modesOf('postgresql')).not.toContain('Auto');
    expect([...modesOf('redis'), ...modesOf('h2')]).toEqual([]);
  });

  it('do not keep the leaking pod beside them from being replaced', () => {
    const evicted = evictions(audit, SHOP).filter(({ pod }) => pod.startsWith(LEAK.name));
    expect(evicted).toMatchObject([{ by: OPERATOR }]);
  });
});
