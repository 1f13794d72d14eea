// SPDX-License-Identifier: Apache-2.0
// Containers that near their memory limit on a real node, under the recommended policy in mode Auto. Each
// workload has a namespace of its own, whose first word names its source of metrics, and all run at once.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Driver } from '../../demo/driver.ts';
import { operatorWrites } from '../../demo/observed.ts';
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import { parseQuantity } from '../../src/base/domain/text/quantity-text.ts';
import { listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { PATIENCE_MS } from '../patience.ts';
import { storeObjects } from '../rig/data-stores/manifests.ts';
import { cImage } from '../rig/leaking-programs/images.ts';
import {
  LEAKING,
  type Program,
  programObjects,
  REQUESTS_PER_SECOND,
} from '../rig/leaking-programs/programs.ts';
import { brokenContainers, evictions } from '../rig/leaking-programs/witness.ts';
import { type Stage, startStage, UNWATCHED } from '../rig/near-limit/stage.ts';
import {
  countKeys,
  leakingJvm,
  serverImage,
  valkey,
  valkeyCli,
  valkeyImage,
  valkeyStore,
  writeBatch,
} from '../rig/near-limit/workloads.ts';
import { apply, namespaceObject, podsOf } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const LEAK = LEAKING[0] as Program;
const PACE = { lifeSeconds: 110, resolutionSeconds: 10, cacheShare: 0 };
/** Without RSS a restart needs three minutes of samples, which twice the limit does not give the faster leak. */
const SLOWER = { ...PACE, lifeSeconds: 170 };
/** The cache is full after this many writes. */
const BATCHES = 50;
/** Writes follow the clock, also on a busy machine: without RSS, growth of three minutes may get a request for a restart. */
const BATCH_MS = 2_600;
/** The store holds so many of those batches, which is two thirds of its limit. */
const STORED_BATCHES = 33;
const HEAP_SECONDS = 200;
/** After an uneven rise, a pod has leveled off only after ten minutes. */
const WAIT_MS = 3 * PATIENCE_MS;

let stage: Stage;
let programs: Readonly<Record<'java' | 'valkey-server', string>>;

const list = async <Item>(api: string, namespace: string, plural: string) => {
  const { body } = await stage.cluster.request('GET', `/${api}/namespaces/${namespace}/${plural}`);
  return listAt(body, 'items') as readonly Item[];
};
const actionsIn = (namespace: string) =>
  list<HealingAction>('apis/homeostat.dev/v1alpha1', namespace, 'healingactions');
const incidentsIn = (namespace: string) =>
  list<Incident>('apis/homeostat.dev/v1alpha1', namespace, 'incidents');
const waitingRestart = async (namespace: string) =>
  (await actionsIn(namespace)).find(
    ({ spec, status }) => 'restart' in spec.action && status?.phase === 'AwaitingApproval',
  );
const evictedIn = async (namespace: string) =>
  evictions(await stage.cluster.audit.read(), namespace);
const brokenIn = async (namespace: string) =>
  brokenContainers(await stage.cluster.audit.read()).filter((line) =>
    line.startsWith(`${namespace}/`),
  );

/** What the operator did to the pods of a namespace, in order. */
const stepsIn = async (namespace: string) =>
  operatorWrites(await stage.cluster.audit.read(), namespace).flatMap(
    ({ objectRef }) => objectRef?.subresource || [],
  );

const pagesAbout = (namespace: string) =>
  stage.messages.filter(
    ({ receiver, body }) => receiver === 'pager' && JSON.stringify(body).includes(namespace),
  );

/** Waits for a condition, and tries at most once a second. A failure shows the Incidents. */
const until = <Result>(namespace: string, what: string, probe: () => Promise<Result>) =>
  stage.cluster.waitFor(
    `in ${namespace} ${what}`,
    async () => {
      await sleep(1_000);
      const result = await probe();
      if (result) return result;
      throw new Error(JSON.stringify((await incidentsIn(namespace)).map(({ status }) => status)));
    },
    WAIT_MS,
  );

/** @returns the address of the workload's Service */
const deploy = async (namespace: string, objects: readonly object[]): Promise<string> => {
  await apply(stage.cluster, [namespaceObject(namespace), ...objects]);
  return textAt((await list('api/v1', namespace, 'services'))[0], 'spec', 'clusterIP');
};

/** Sends requests at a steady rate while `work` runs. @returns those that failed */
const underLoad = async (url: string, work: () => Promise<unknown>): Promise<readonly string[]> => {
  await stage.cluster.waitFor(
    `${url} responds`,
    async () => (await fetch(`${url}/ready`, { signal: AbortSignal.timeout(2_000) })).ok,
  );
  const driver = new Driver(REQUESTS_PER_SECOND, () => url);
  await work().finally(() => driver.stop());
  expect(driver.answered).toBeGreaterThan(0);
  return driver.failures;
};

const leakUntil = async (namespace: string, work: () => Promise<unknown>, pace = PACE) =>
  underLoad(`http://${await deploy(namespace, programObjects(namespace, LEAK, pace))}`, work);

/** Waits until so many replacements were Ready, and the old pods are gone. */
const replaced = (namespace: string, count: number) =>
  until(namespace, `${count} pods are replaced`, async () => {
    const ready = (await actionsIn(namespace)).filter(({ status }) => status?.replacement?.readyAt);
    return ready.length >= count && (await podsOf(stage.cluster, namespace)).length === 1;
  });

const restarted = async (namespace: string) =>
  (await podsOf(stage.cluster, namespace))
    .flatMap((pod) => listAt(pod, 'status', 'containerStatuses'))
    .map((container) => (container as { lastState?: { terminated?: object } }).lastState)
    .find((state) => state?.terminated)?.terminated;

const usedBytes = async (namespace: string): Promise<number> => {
  const [pod] = await list('apis/metrics.k8s.io/v1beta1', namespace, 'pods');
  return parseQuantity(textAt(listAt(pod, 'containers')[0], 'usage', 'memory')) ?? 0;
};

const plays = new Map<string, (namespace: string) => Promise<void>>();
const results = new Map<string, Promise<void>>();

/** Declares a test for each namespace. All start together, since vitest would run only five at a time. */
const test = (
  namespaces: readonly string[],
  claim: string,
  play: (namespace: string) => Promise<void>,
): void => {
  for (const namespace of namespaces) {
    plays.set(namespace, play);
    it(`${namespace}: ${claim}`, () => results.get(namespace), 2 * WAIT_MS);
  }
};

describe.skipIf(skip !== undefined)('containers near their memory limit', () => {
  beforeAll(async () => {
    programs = await ensureBinaries(['java', 'valkey-server']);
    stage = await startStage(
      await Promise.all([cImage(), serverImage(programs.java), valkeyImage()]),
    );
    for (const [namespace, play] of plays) results.set(namespace, play(namespace));
    // Each failure is reported by its own test.
    void Promise.allSettled(results.values());
  }, 25 * 60_000);

  afterAll(() => stage?.stop());

  test([UNWATCHED], 'the leak is killed, and loses requests', async () => {
    const failures = await leakUntil(UNWATCHED, () =>
      until(UNWATCHED, 'the container is restarted', () => restarted(UNWATCHED)),
    );
    expect(await restarted(UNWATCHED)).toMatchObject({ reason: 'OOMKilled' });
    expect(failures).not.toEqual([]);
  });

  test(
    ['prometheus-leak', 'collector-leak'],
    'the leak gets room and is replaced, twice, and loses no request',
    async (namespace) => {
      expect(await leakUntil(namespace, () => replaced(namespace, 2))).toEqual([]);
      expect(await brokenIn(namespace)).toEqual([]);
      expect((await stepsIn(namespace)).slice(0, 2)).toEqual(['resize', 'eviction']);
      expect(await evictedIn(namespace)).toHaveLength(2);
    },
  );

  test(
    ['plain-leak'],
    'a slower leak gets room, and loses no request if its restart is approved',
    async (namespace) => {
      const failures = await leakUntil(
        namespace,
        async () => {
          const { metadata } = await until(namespace, 'a restart waits', () =>
            waitingRestart(namespace),
          );
          await stage.shell(`kubectl homeostat approve ${metadata.name} -n ${namespace}`);
          await replaced(namespace, 1);
        },
        SLOWER,
      );
      expect(failures).toEqual([]);
      expect(await brokenIn(namespace)).toEqual([]);
      expect((await stepsIn(namespace)).slice(0, 2)).toEqual(['resize', 'eviction']);
    },
  );

  test(
    ['prometheus-cache', 'plain-cache'],
    'Valkey levels off at 95 percent, stays, pages nobody, and gets a patch that applies',
    async (namespace) => {
      const program = programs['valkey-server'];
      const cache = valkey(program);
      const host = await deploy(namespace, await storeObjects(namespace, cache, ''));
      await stage.shell(`kubectl rollout status deployment/${cache.name} -n ${namespace}`);
      await until(namespace, 'Valkey answers', () =>
        valkeyCli(program, host, 'PING').then(() => true),
      );
      const startedMs = Date.now();
      let batch = 0;
      const { status } = await until(namespace, 'the Incident is resolved', async () => {
        const due = (Date.now() - startedMs) / BATCH_MS;
        for (; batch < due; batch += 1) await writeBatch(program, host, batch, BATCHES);
        return (await incidentsIn(namespace)).find(({ status }) => status?.state === 'Resolved');
      });
      const limitBytes = cache.limitMib * 2 ** 20;
      expect((await usedBytes(namespace)) / limitBytes).toBeGreaterThan(0.94);
      expect(await stepsIn(namespace)).toEqual(['resize']);
      expect(await actionsIn(namespace)).toMatchObject([{ spec: { action: { resize: {} } } }]);
      expect(await brokenIn(namespace)).toEqual([]);
      expect(pagesAbout(namespace)).toEqual([]);

      expect(status?.reason).toBe('LeveledOff');
      await stage.shell(status?.manualStep?.command ?? 'false');
      const [deployment] = await list('apis/apps/v1', namespace, 'deployments');
      const [container] = listAt(deployment, 'spec', 'template', 'spec', 'containers');
      expect(parseQuantity(textAt(container, 'resources', 'limits', 'memory'))).toBeGreaterThan(
        limitBytes,
      );
    },
  );

  test(
    ['prometheus-snapshot'],
    'a snapshot takes Valkey above its limit, and it keeps its keys',
    async (namespace) => {
      const program = programs['valkey-server'];
      const store = valkeyStore(program);
      const host = await deploy(namespace, await storeObjects(namespace, store, ''));
      await stage.shell(`kubectl rollout status deployment/${store.name} -n ${namespace}`);
      const writeAll = async (batchMs: number) => {
        for (let batch = 0; batch < STORED_BATCHES; batch += 1)
          await Promise.all([writeBatch(program, host, batch, BATCHES), sleep(batchMs)]);
      };
      await until(namespace, 'Valkey answers', () =>
        valkeyCli(program, host, 'PING').then(() => true),
      );
      await writeAll(1_000);
      const keys = await countKeys(program, host);
      expect(keys).toBeGreaterThan(0);
      // Each page that is written during the snapshot is copied.
      await valkeyCli(program, host, 'BGSAVE');
      await writeAll(3_000);
      await until(namespace, 'a restart waits', () => waitingRestart(namespace));
      await until(namespace, 'no restart waits', async () => !(await waitingRestart(namespace)));
      expect(await countKeys(program, host)).toBe(keys);
      expect(await stepsIn(namespace)).toEqual(['resize']);
      expect(await brokenIn(namespace)).toEqual([]);
    },
  );

  test(['prometheus-jvm'], 'a JVM whose heap leaks is replaced', async (namespace) => {
    const jvm = leakingJvm(programs.java, HEAP_SECONDS);
    const host = await deploy(namespace, await storeObjects(namespace, jvm, ''));
    await underLoad(`http://${host}:${jvm.port}`, () => replaced(namespace, 1));
    expect(await evictedIn(namespace)).toHaveLength(1);
  });
});
