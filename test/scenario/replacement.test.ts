// SPDX-License-Identifier: Apache-2.0
// What the product is for, as its user has it: programs that leak, each alone in its Deployment under a
// PodDisruptionBudget that lets no pod go, are replaced again and again before they are out of memory, and
// nobody who asks them notices. All runs on a real node: the chart, one policy that rehearses first, a
// Collector that asks the kubelet, and customers who ask without a pause.
//
// The long form has ten programs that leak, two lives of each, the kubelet as it is, and a policy that names no
// time. The short one has a program of each language in one life, on a kubelet that looks every second: it
// still fails when a request is lost, when a budget or the order is not kept, or when a neighbour is taken for
// a leak.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Driver } from '../../demo/driver.ts';
import { Narrator } from '../../demo/narrator.ts';
import { OPERATOR_NAMESPACE, type Stage, setStage } from '../../demo/stage.ts';
import { type HealingActionStatus, TERMINAL_PHASES } from '../../src/api/healing-action.ts';
import { RELEASED } from '../../src/base/domain/cluster/marks.ts';
import { IS_LONG, ofLength } from '../length.ts';
import { PATIENCE_MS } from '../patience.ts';
import { collectorImage } from '../rig/collector/collector-image.ts';
import {
  nodeCollectorConfig,
  nodeCollectorLogs,
  startNodeCollector,
} from '../rig/collector/node-collector.ts';
import type { AuditEvent } from '../rig/control-plane/audit.ts';
import { programImages } from '../rig/leaking-programs/images.ts';
import {
  HEALTHY,
  LEAKING,
  type Program,
  programObjects,
  REQUESTS_PER_SECOND,
} from '../rig/leaking-programs/programs.ts';
import {
  brokenContainers,
  deletedPods,
  evictions,
  podHistory,
  releases,
  touchedBy,
} from '../rig/leaking-programs/witness.ts';
import { apply, namespaceObject, podsReady } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { playResize, type Resized, startResized } from './resized.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const SHOP = 'shop';
const OPERATOR = `system:serviceaccount:${OPERATOR_NAMESPACE}:homeostat`;
const MINUTE = 60_000;

const LIVES = ofLength(1, 2);
/** How often the kubelet looks at what containers use. */
const STATS_SECONDS = ofLength(1, 10);
/**
 * A life of minutes needs a fast clock of the detector. It is sure of a leak after about two thirds of a
 * life, whatever the clock: the last third must do for a slow machine to start the replacement. With a
 * horizon of a whole life it acts as soon as it is sure, so the cache must have ended its rise before.
 */
const PACE = ofLength(
  { resolutionSeconds: 1.5, lifeSeconds: 165, cacheShare: 0.2 },
  { resolutionSeconds: 10, lifeSeconds: 600, cacheShare: 0.5 },
);
const LEAK = ofLength(
  `{ resolution: ${PACE.resolutionSeconds}s, horizon: ${PACE.lifeSeconds}s }`,
  '{}',
);
/** These programs have no warm-up, and the default of 30 s would be the last thing that the short form waits for. */
const VERIFY = ofLength('verify: { initialDelay: 5s }', '');
const SHORT = ['unfreed', 'sessions', 'goroutines', 'cycles'];
const leaking = LEAKING.filter(({ name }) => IS_LONG || SHORT.includes(name));
const healthy = HEALTHY.filter(({ name }) => IS_LONG || name !== 'names');
const programs: readonly Program[] = [...leaking, ...healthy];

/** All that a user writes. */
const POLICY = `
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: leaks, namespace: ${SHOP} }
spec:
  mode: DryRun
  targets: [{ name: all, kind: Deployment, selector: {} }]
  triggers:
    - { name: leak, memoryLeak: ${LEAK} }
  actions: [{ name: restart, restart: {} }]
  ${VERIFY}
`;

const POLICY_PATH = `/apis/homeostat.dev/v1alpha1/namespaces/${SHOP}/healingpolicies/leaks`;

const ENDED: ReadonlySet<string | undefined> = new Set(TERMINAL_PHASES);

interface SeenPod {
  readonly metadata: {
    readonly name: string;
    readonly labels: { readonly app: string };
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

interface SeenAction {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly workload: { readonly name: string };
    readonly target: { readonly name: string };
    readonly cause: { readonly quantity: string };
  };
  readonly status?: {
    readonly phase?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly replacement?: object;
    readonly steps?: HealingActionStatus['steps'];
  };
}

interface SeenIncident {
  readonly metadata: { readonly name: string };
  readonly spec: object;
  readonly status?: { readonly state?: string; readonly message?: string };
}

interface SeenPolicy {
  readonly status?: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly triggers?: readonly { readonly state: string; readonly message: string }[];
    readonly telemetry?: readonly { readonly workload: string; readonly resources: string }[];
  };
}

describe.skipIf(skip !== undefined)('ten lines for a namespace full of leaks', () => {
  const narrator = new Narrator((text) => process.stdout.write(text), false);
  let folder = '';
  let stage: Stage;
  /** The customers of each program. */
  const load = new Map<string, Driver>();
  /** Programs whose customers only look: they keep nothing of them. */
  const calm = new Set<string>();
  /** What the policy says before anybody tells the memory. */
  let first = '';
  let covered: readonly { readonly workload: string; readonly resources: string }[] = [];
  let podsBefore: readonly SeenPod[] = [];
  let pods: readonly SeenPod[] = [];
  let records: readonly SeenAction[] = [];
  let resized: Resized;
  let audit: readonly AuditEvent[] = [];

  const list = async <T>(path: string): Promise<readonly T[]> => {
    const { status, body } = await stage.cluster.request<{ items: readonly T[] }>('GET', path);
    if (status !== 200) throw new Error(`GET ${path}: ${status}`);
    return body.items;
  };
  const ours = <T>(plural: string): Promise<readonly T[]> =>
    list<T>(`/apis/homeostat.dev/v1alpha1/namespaces/${SHOP}/${plural}`);
  const readPods = (): Promise<readonly SeenPod[]> => list(`/api/v1/namespaces/${SHOP}/pods`);

  const readPolicy = async (): Promise<SeenPolicy> => {
    const [policy] = await ours<SeenPolicy>('healingpolicies');
    return policy ?? {};
  };

  const kubectl = async (args: readonly string[], input = ''): Promise<void> => {
    const { code, stderr } = await stage.cluster.kubectl(args, { input });
    if (code !== 0) throw new Error(stderr);
  };

  /** Starts the programs and what watches them, and resolves when all are Ready. */
  const open = async (): Promise<void> => {
    const { cluster } = stage;
    await apply(cluster, [
      namespaceObject(SHOP),
      ...programs.flatMap((program) => programObjects(SHOP, program, PACE)),
    ]);
    // A policy that is there before its pods are Ready takes their start for a storm.
    await podsReady(cluster, [SHOP], programs.length);
    await kubectl(['apply', '-f', '-'], POLICY);
    first = await cluster.waitFor('the policy tells of its trigger', async () =>
      (await readPolicy()).status?.triggers
        ?.map(({ state, message }) => `${state}: ${message}`)
        .join(),
    );
    narrator.say('homeostat', first);
    await startNodeCollector(cluster, await nodeCollectorConfig(folder, STATS_SECONDS));
    narrator.say('setup', `${programs.length} programs are Ready, and a Collector on the node`);
  };

  const drive = async (): Promise<void> => {
    const services = await list<{ metadata: { name: string }; spec: { clusterIP: string } }>(
      `/api/v1/namespaces/${SHOP}/services`,
    );
    const urlOf = (clusterIP: string): string => `http://${clusterIP}`;
    // A pod is Ready a moment before its node sends to it.
    await stage.cluster.waitFor('every Service answers', async () => {
      const answers = await Promise.all(services.map(({ spec }) => fetch(urlOf(spec.clusterIP))));
      return answers.every(({ ok }) => ok);
    });
    for (const { metadata, spec } of services) {
      const { name } = metadata;
      const url = (): string => urlOf(spec.clusterIP) + (calm.has(name) ? '/look' : '');
      load.set(name, new Driver(REQUESTS_PER_SECOND, url));
    }
  };

  const stopLoad = async (): Promise<void> => {
    await Promise.all([...load.values()].map((driver) => driver.stop()));
  };

  const lostRequests = (): readonly string[] =>
    [...load].flatMap(([name, driver]) => driver.failures.map((error) => `${name}: ${error}`));

  const told = new Set<string>();
  const tell = (seen: readonly SeenAction[]): void => {
    for (const { metadata, spec, status } of seen) {
      const line = `${spec.workload.name}: ${status?.phase} ${status?.reason ?? ''} ${status?.message ?? ''}`;
      const key = `${metadata.name} ${status?.phase}`;
      if (!told.has(key)) narrator.say('homeostat', line);
      told.add(key);
    }
  };

  /** Waits for the first plan, which DryRun rehearses, and lets the policy act from then on. */
  const goLive = async (): Promise<void> => {
    await stage.cluster.waitFor(
      'a plan is rehearsed',
      async () => {
        records = await ours<SeenAction>('healingactions');
        return records.some(({ status }) => status?.phase === 'Simulated');
      },
      PATIENCE_MS + PACE.lifeSeconds * 1000,
    );
    // The programs go on leaking, and kubectl takes seconds to start on a busy machine.
    const { status } = await stage.cluster.request('PATCH', POLICY_PATH, {
      spec: { mode: 'Auto' },
    });
    if (status !== 200) throw new Error(`PATCH ${POLICY_PATH}: ${status}`);
    tell(records);
  };

  /** Lets each program live so many lives; from then on its customers only look at it. */
  const live = async (): Promise<void> => {
    await stage.cluster.waitFor(
      `${leaking.length} programs were replaced ${LIVES} times, and all of it is over`,
      async () => {
        [pods, records] = await Promise.all([readPods(), ours<SeenAction>('healingactions')]);
        tell(records);
        const isReplaced = ({ name }: Program): boolean =>
          records.filter(({ spec, status }) => spec.workload.name === name && status?.replacement)
            .length >= LIVES;
        const done = leaking.filter(isReplaced);
        for (const { name } of done) calm.add(name);
        return (
          done.length === leaking.length && records.every(({ status }) => ENDED.has(status?.phase))
        );
      },
      PATIENCE_MS + 2 * LIVES * PACE.lifeSeconds * 1000,
    );
  };

  const tellWhy = async (): Promise<void> => {
    const logs = [await stage.operatorLogs(), await nodeCollectorLogs(stage.cluster)];
    narrator.chapter('It did not happen. Incidents, the operator and the Collector say:');
    const incidents = await ours<SeenIncident>('incidents');
    narrator.list(incidents.map(({ spec, status }) => JSON.stringify({ spec, status })));
    for (const log of logs) narrator.list(log.split('\n').slice(-40));
  };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'homeostat-replacement-'));
    const images = await Promise.all([collectorImage(), programImages()]);
    stage = await setStage({
      node: 'real',
      name: 'replacement',
      images: images.flat(),
      statsSeconds: STATS_SECONDS,
      onProgress: (line) => narrator.say('setup', line),
    });
    await Promise.all([open(), startResized(stage, PACE)]);
    podsBefore = await readPods();
    try {
      await drive();
      [resized] = await Promise.all([playResize(stage, PACE), goLive().then(live)]);
      covered = (await readPolicy()).status?.telemetry ?? [];
    } catch (error) {
      await tellWhy();
      throw error;
    } finally {
      await stopLoad();
      audit = await stage.cluster.audit.read();
    }
    const evicted = evictions(audit, SHOP);
    const spent = [...releases(audit, SHOP)].map(([name, atMs]) => {
      const goneMs = evicted.find(({ pod }) => pod === name)?.atMs;
      if (goneMs === undefined) return `${name}: released, but not evicted`;
      return `${name}: evicted ${new Date(goneMs).toISOString()}, ${(goneMs - atMs) / 1000} s after it was released`;
    });
    narrator.list(spent);
    const answered = [...load.values()].reduce((sum, driver) => sum + driver.answered, 0);
    narrator.say('app', `${answered} requests were answered`);
    narrator.list(lostRequests().slice(0, 20));
  }, 40 * MINUTE);
  afterAll(async () => {
    await stopLoad();
    await stage?.stop();
    await rm(folder, { recursive: true, force: true });
  });

  const isOf =
    (some: readonly Program[]) =>
    (pod: string): boolean =>
      some.some(({ name }) => pod.startsWith(`${name}-`));

  it('is unknown, not fine, before the kubelet is asked, and has figures of all programs later', () => {
    expect(first).toMatch(/^Unknown: /);
    expect(covered.map(({ workload, resources }) => `${workload} ${resources}`).toSorted()).toEqual(
      programs.map(({ name }) => `Deployment/${name} Present`).toSorted(),
    );
  });

  it('rehearses in DryRun, and evicts nobody', () => {
    const toAuto = audit.findIndex(
      ({ verb, requestURI }) => verb === 'patch' && requestURI === POLICY_PATH,
    );
    expect(toAuto).toBeGreaterThan(0);
    expect(evictions(audit.slice(0, toAuto), SHOP)).toEqual([]);
  });

  it('loses no request', () => {
    expect(lostRequests()).toEqual([]);
    expect(load.size).toBe(programs.length);
    for (const [name, { answered }] of load) expect(answered, name).toBeGreaterThan(100);
  });

  it('lets no container run out of memory, and starts none again in its pod', () => {
    const failedWrites = records.flatMap(({ spec, status }) =>
      (status?.steps ?? [])
        .filter(({ httpStatus = 0 }) => httpStatus === 0 || httpStatus >= 300)
        .map(({ sentAt, note }) => `${spec.target.name} ${sentAt}: ${note}`),
    );
    expect(brokenContainers(audit), failedWrites.join('\n')).toEqual([]);
  });

  it('evicts each leaking pod once, and no pod goes in another way', () => {
    const evicted = evictions(audit, SHOP);
    const names = evicted.map(({ pod }) => pod);
    const released = [...releases(audit, SHOP).keys()];
    const odd = [...released, ...names].filter(
      (pod) => released.includes(pod) !== names.includes(pod),
    );
    const histories = odd.flatMap((pod) => [
      ...podHistory(audit, pod),
      ...records
        .filter(({ spec }) => spec.target.name === pod)
        .map(({ status }) => JSON.stringify(status)),
    ]);
    expect(names.toSorted(), histories.join('\n')).toEqual(released.toSorted());
    expect(new Set(names).size).toBe(names.length);
    expect(new Set(evicted.map(({ by }) => by))).toEqual(new Set([OPERATOR]));
    for (const { name } of leaking) {
      expect(
        names.filter((pod) => pod.startsWith(`${name}-`)),
        name,
      ).toHaveLength(LIVES);
    }
    expect(deletedPods(audit, SHOP)).toEqual([]);
  });

  it('lets a pod whose restart has to wait outgrow its limit, by a resize in place', () => {
    expect(resized).toMatchObject({
      container: { restartCount: 0, resources: { limits: { memory: '192Mi' } } },
      message: expect.stringContaining('from 128Mi to 192Mi without a restart'),
      lostRequests: [],
    });
  });

  it('heals with only the permissions that the chart grants by default, and is denied nothing', async () => {
    const own = audit.filter(({ user }) => user.username === OPERATOR);
    const denied = own.filter(({ responseStatus }) => responseStatus?.code === 403);
    expect(own).not.toEqual([]);
    expect(denied.map(({ verb, requestURI }) => `${verb} ${requestURI}`)).toEqual([]);
    // The audit log has no reads; a denied one shows in this condition.
    expect((await readPolicy()).status?.conditions).toContainEqual(
      expect.objectContaining({ type: 'RBACSatisfied', status: 'True' }),
    );
  });

  it('touches no healthy neighbour', () => {
    expect(touchedBy(audit, SHOP, OPERATOR).filter(isOf(healthy))).toEqual([]);
    const namesOf = (seen: readonly SeenPod[]): readonly string[] =>
      seen.map(({ metadata }) => metadata.name).filter(isOf(healthy));
    expect(namesOf(pods)).toEqual(namesOf(podsBefore));
  });

  it('proves that each replacement helped, and leaves no pod half way', () => {
    const acted = records.filter(({ status }) => status?.phase !== 'Simulated');
    expect(new Set(acted.map(({ spec }) => spec.cause.quantity))).toEqual(
      new Set(['container.memory.working_set']),
    );
    const ends = acted.map(({ status }) => status?.phase);
    expect(ends.filter((phase) => phase !== 'Succeeded' && phase !== 'Undone')).toEqual([]);
    expect(ends.filter((phase) => phase === 'Succeeded')).toHaveLength(LIVES * leaking.length);
    const released = pods.filter(({ metadata }) => metadata.annotations?.[RELEASED] !== undefined);
    expect(released).toEqual([]);
  });
});
