// SPDX-License-Identifier: Apache-2.0
// JVMs that leak and a Go program that follows its limit, side by side on a real node, under the recommended policy in
// mode Auto. Each JVM has a twin that no policy covers. With HOMEOSTAT_RECORD, it renews test/fixtures/runtimes.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Driver } from '../../demo/driver.ts';
import { operatorWrites } from '../../demo/observed.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { type Server, storeObjects } from '../rig/data-stores/manifests.ts';
import { REQUESTS_PER_SECOND } from '../rig/leaking-programs/programs.ts';
import { brokenContainers, evictions } from '../rig/leaking-programs/witness.ts';
import { record } from '../rig/near-limit/recording.ts';
import {
  FAST_FOLLOWER,
  FOLLOWER,
  LEAKS,
  METRICS_PORT,
  runtimes,
  runtimesImage,
} from '../rig/near-limit/runtimes.ts';
import { type Stage, startStage, UNWATCHED } from '../rig/near-limit/stage.ts';
import { apply, namespaceObject } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

/** Long enough for each leak to end its twin, and for the Go program's second pod to level off in its room. */
const LOAD_MS = 17 * 60_000;

let stage: Stage;
/** By `NAMESPACE/NAME`. */
const drivers = new Map<string, Driver>();

const namespaceOf = (name: string): string => `prometheus-${name}`;

const get = async (path: string) => (await stage.cluster.request('GET', path)).body;

const start = async (namespace: string, server: Server): Promise<void> => {
  const { name, port } = server;
  await apply(stage.cluster, await storeObjects(namespace, server, ''));
  const service = await get(`/api/v1/namespaces/${namespace}/services/${name}`);
  const url = `http://${textAt(service, 'spec', 'clusterIP')}:${port}`;
  await stage.cluster.waitFor(
    `${namespace}/${name} responds`,
    async () => (await fetch(`${url}/ready`, { signal: AbortSignal.timeout(2_000) })).ok,
  );
  drivers.set(`${namespace}/${name}`, new Driver(REQUESTS_PER_SECOND, () => url));
};

/** Has Prometheus scrape the JVMs that run now, and takes the load off each twin that has ended once. */
const followPods = async (): Promise<void> => {
  const jvms = listAt(await get('/api/v1/pods'), 'items').flatMap((pod) => {
    const [status] = listAt(pod, 'status', 'containerStatuses');
    const labels = {
      namespace: textAt(pod, 'metadata', 'namespace'),
      pod: textAt(pod, 'metadata', 'name'),
      container: textAt(status, 'name'),
    };
    if (!LEAKS.some((name) => name === labels.container)) return [];
    if (labels.namespace === UNWATCHED && at(status, 'restartCount') !== 0)
      void drivers.get(`${UNWATCHED}/${labels.container}`)?.stop();
    const ip = textAt(pod, 'status', 'podIP');
    return ip ? { targets: [`${ip}:${METRICS_PORT}`], labels } : [];
  });
  await stage.scrape(jvms);
};

const resultIn = async (namespace: string, name: string) => {
  const audit = await stage.cluster.audit.read();
  const ours = async (plural: string) =>
    listAt(await get(`/apis/homeostat.dev/v1alpha1/namespaces/${namespace}/${plural}`), 'items');
  const said = [...(await ours('incidents')), ...(await ours('healingactions'))].map((each) =>
    [
      textAt(each, 'metadata', 'creationTimestamp'),
      textAt(each, 'spec', 'step', 'name'),
      textAt(each, 'spec', 'cause', 'summary'),
      ...['state', 'phase', 'reason', 'message'].map((field) => textAt(each, 'status', field)),
    ]
      .filter(Boolean)
      .join(' '),
  );
  const { answered = 0, failures = [] } = drivers.get(`${namespace}/${name}`) ?? {};
  console.log(
    [`${namespace}/${name}: ${answered} answered, ${failures.length} failed`, ...said].join('\n'),
  );
  expect(answered).toBeGreaterThan(0);
  return {
    said,
    failures,
    broken: brokenContainers(audit).filter((line) => line.startsWith(`${namespace}/${name}-`)),
    evicted: evictions(audit, namespace).length,
    steps: operatorWrites(audit, namespace).flatMap(
      ({ objectRef }) => objectRef?.subresource || [],
    ),
  };
};

describe.skipIf(skip !== undefined)('real runtimes near their limits', () => {
  beforeAll(async () => {
    const programs = await ensureBinaries(['java', 'leaking-programs']);
    stage = await startStage([await runtimesImage(programs)], { hasCollector: false });
    const servers = runtimes(programs);
    const placed = [
      ...Object.values(servers).map((each) => [namespaceOf(each.name), each] as const),
      ...LEAKS.map((name) => [UNWATCHED, servers[name]] as const),
    ];
    await apply(
      stage.cluster,
      [...new Set(placed.map(([name]) => name))].map((name) => namespaceObject(name)),
    );
    await Promise.all(placed.map(([namespace, server]) => start(namespace, server)));
    for (const endMs = Date.now() + LOAD_MS; Date.now() < endMs; await sleep(3_000))
      await followPods();
    await Promise.all(drivers.values().map((driver) => driver.stop()));
    if (process.env['HOMEOSTAT_RECORD']) await record(stage.prometheusUrl, Object.keys(servers));
  }, 28 * 60_000);

  afterAll(async () => {
    await Promise.all(drivers.values().map((driver) => driver.stop()));
    await stage?.stop();
  });

  it.each(LEAKS)('%s ends, and loses requests, if it is left alone', async (name) => {
    const { broken, failures } = await resultIn(UNWATCHED, name);
    expect(Math.min(broken.length, failures.length)).toBeGreaterThan(0);
  });

  it.each(LEAKS)('%s is replaced without a failed request', async (name) => {
    const result = await resultIn(namespaceOf(name), name);
    expect(result).toMatchObject({ failures: [], broken: [] });
    expect(result.evicted).toBeGreaterThan(0);
  });

  it('a Go program that follows its limit gets room, and is restarted at most once', async () => {
    const result = await resultIn(namespaceOf(FOLLOWER), FOLLOWER);
    expect(result).toMatchObject({ failures: [], broken: [] });
    expect(result.steps).toContain('resize');
    expect(result.evicted).toBeLessThanOrEqual(1);
    expect(result.said).toContainEqual(expect.stringContaining('LeveledOff'));
  });

  it('one that is twice as fast passes for a leak, and loses no request', async () => {
    const result = await resultIn(namespaceOf(FAST_FOLLOWER), FAST_FOLLOWER);
    expect(result).toMatchObject({ failures: [], broken: [] });
  });
});
