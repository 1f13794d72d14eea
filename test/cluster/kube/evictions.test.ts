// SPDX-License-Identifier: Apache-2.0
/**
 * The model API server must judge an eviction as the real one does: the same requests go to both, and what
 * they answer, what is left of the pod and what the PodDisruptionBudgets still allow must be the same.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type {
  ApiReply,
  ApiRequest,
  ClusterPort,
} from '../../../src/base/domain/cluster/cluster.ts';
import { refusalCause } from '../../../src/base/domain/cluster/refusal-cause.ts';
import { createClusterPort } from '../../../src/kubernetes/client/cluster-port.ts';
import { BUILT_IN, objectPath } from '../../../src/kubernetes/client/resource.ts';
import type { Transport } from '../../../src/kubernetes/client/transport/transport.ts';
import { at, countAt, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import { connectAdmin, createObject, OPEN_GUARD, unscheduled } from './connect.ts';

const namespace = 'evictions';
const PODS = { group: '', version: 'v1', resource: 'pods', namespace } as const;
const BUDGETS = {
  group: 'policy',
  version: 'v1',
  resource: 'poddisruptionbudgets',
  namespace,
} as const;

type PodState = 'Ready' | 'NotReady' | 'Pending';

/** What there is before the first eviction. Every budget selects every pod. */
interface Scene {
  readonly pods: readonly PodState[];
  readonly budgets: readonly { readonly minAvailable: number; readonly [field: string]: unknown }[];
}

/** An eviction with the uid and version that the pod has, or with these. */
interface Eviction {
  readonly pod: number;
  readonly dryRun?: true;
  readonly uid?: string;
  readonly resourceVersion?: string;
}

const OTHER_POD = { uid: '00000000-0000-0000-0000-000000000000' };
const STALE = { resourceVersion: '1' };

const CASES: Readonly<Record<string, Scene & { readonly evictions: readonly Eviction[] }>> = {
  'counts the budget before it looks at the preconditions': {
    pods: ['Ready', 'Ready', 'Ready', 'Ready'],
    budgets: [{ minAvailable: 1 }],
    evictions: [
      { pod: 0, dryRun: true, ...STALE },
      { pod: 0, dryRun: true },
      { pod: 0, ...OTHER_POD },
      { pod: 1, ...STALE },
      { pod: 2 },
      { pod: 3, dryRun: true },
      { pod: 3 },
    ],
  },
  'refuses for certain what two budgets select, unless the pod serves nobody yet': {
    pods: ['Ready', 'NotReady', 'Pending'],
    budgets: [{ minAvailable: 0 }, { minAvailable: 0 }],
    evictions: [{ pod: 0, dryRun: true }, { pod: 0 }, { pod: 1 }, { pod: 2 }],
  },
  'lets a pod go that is not Ready where enough others are': {
    pods: ['Ready', 'NotReady', 'Pending'],
    budgets: [{ minAvailable: 1 }],
    evictions: [{ pod: 0 }, { pod: 1, ...OTHER_POD }, { pod: 1, ...STALE }, { pod: 2 }],
  },
  'keeps a pod that is not Ready where too few are': {
    pods: ['Ready', 'NotReady'],
    budgets: [{ minAvailable: 2 }],
    evictions: [{ pod: 1 }],
  },
  'lets it go all the same where the budget says so': {
    pods: ['Ready', 'NotReady'],
    budgets: [{ minAvailable: 2, unhealthyPodEvictionPolicy: 'AlwaysAllow' }],
    evictions: [{ pod: 0 }, { pod: 1 }],
  },
  'asks nobody where there is no budget': {
    pods: ['Ready'],
    budgets: [],
    evictions: [{ pod: 0, ...OTHER_POD }, { pod: 0 }],
  },
};

const statusOf = (state: PodState) => ({
  phase: state === 'Pending' ? 'Pending' : 'Running',
  conditions: [{ type: 'Ready', status: state === 'Ready' ? 'True' : 'False' }],
});

const budgetOf = (app: string, { budgets }: Scene, index: number) => ({
  metadata: { namespace, name: `${app}-${index}` },
  spec: { selector: { matchLabels: { app } }, ...budgets[index] },
});

const allowedIn = ({ pods, budgets }: Scene): readonly number[] => {
  const healthy = pods.filter((state) => state === 'Ready').length;
  return budgets.map(({ minAvailable }) => Math.max(0, healthy - minAvailable));
};

let transport: Transport;

const bodyOf = (reply: ApiReply): unknown => (reply.kind === 'ok' ? reply.body : null);

/** What each budget of a scene allows now; -1: its controller has not counted yet. */
const allowances = async (port: ClusterPort, app: string): Promise<readonly number[]> => {
  const items = listAt(bodyOf(await port.send({ verb: 'list', ...BUDGETS })), 'items');
  return items
    .filter((each) => textAt(each, 'spec', 'selector', 'matchLabels', 'app') === app)
    .map((each) =>
      at(each, 'status', 'observedGeneration') === undefined
        ? -1
        : countAt(each, -1, 'status', 'disruptionsAllowed'),
    );
};

const buildReal = async (app: string, scene: Scene): Promise<ClusterPort> => {
  const makePod = async (state: PodState, index: number): Promise<void> => {
    const name = `${app}-${index}`;
    const metadata = { namespace, name, labels: { app } };
    await createObject(transport, BUILT_IN.pods, { ...unscheduled(namespace, name), metadata });
    await transport.request({
      method: 'PATCH',
      path: objectPath(BUILT_IN.pods, { namespace, name }, 'status'),
      contentType: 'application/merge-patch+json',
      body: { status: statusOf(state) },
    });
  };
  await Promise.all(scene.pods.map(makePod));
  await Promise.all(
    scene.budgets.map((_, index) =>
      createObject(transport, BUILT_IN.podDisruptionBudgets, budgetOf(app, scene, index)),
    ),
  );
  const port = createClusterPort(transport, OPEN_GUARD);
  const wanted = allowedIn(scene);
  await expect.poll(() => allowances(port, app), { timeout: 20_000 }).toEqual(wanted);
  return port;
};

const buildModel = (app: string, scene: Scene): ClusterPort => {
  const server = new ModelApiServer(new VirtualClock());
  for (const [index, state] of scene.pods.entries()) {
    const metadata = { namespace, name: `${app}-${index}`, labels: { app } };
    server.put(PODS, { metadata, status: statusOf(state) });
  }
  for (const [index, disruptionsAllowed] of allowedIn(scene).entries()) {
    const status = {
      observedGeneration: 1,
      disruptionsAllowed,
      currentHealthy: scene.pods.filter((state) => state === 'Ready').length,
      desiredHealthy: scene.budgets[index]?.minAvailable,
    };
    server.put(BUDGETS, { ...budgetOf(app, scene, index), status });
  }
  return server.portFor('test');
};

/** A real pod that no node has is gone at once, a modelled one has its grace period. */
const fateOf = (pod: unknown): string => {
  if (pod === null || at(pod, 'metadata', 'deletionTimestamp') !== undefined) return 'deleted';
  const conditions = listAt(pod, 'status', 'conditions').map((each) => textAt(each, 'type'));
  return conditions.includes('DisruptionTarget') ? 'marked' : 'untouched';
};

const evict = async (port: ClusterPort, app: string, { pod, dryRun, ...wanted }: Eviction) => {
  const name = `${app}-${pod}`;
  const read = async (): Promise<unknown> =>
    bodyOf(await port.send({ verb: 'get', ...PODS, name }));
  const present = await read();
  const [uid, resourceVersion] = ['uid', 'resourceVersion'].map((field) =>
    textAt(present, 'metadata', field),
  );
  const request: ApiRequest = {
    verb: 'create',
    ...PODS,
    name,
    subresource: 'eviction',
    ...(dryRun && { dryRun }),
    body: {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name, namespace },
      deleteOptions: { preconditions: { uid, resourceVersion, ...wanted } },
    },
  };
  const reply = await port.send(request);
  const answer =
    reply.kind === 'refused'
      ? `${reply.status} ${refusalCause(reply.status, reply.message)}`
      : reply.kind;
  return { answer, pod: fateOf(await read()), allowed: await allowances(port, app) };
};

beforeAll(async () => {
  transport = await connectAdmin(await sharedControlPlane());
  await createObject(transport, BUILT_IN.namespaces, { metadata: { name: namespace } });
}, 20 * 60_000);

afterAll(async () => {
  await transport?.close();
});

describe('an eviction on the API server, and on its model', () => {
  it.each(Object.entries(CASES).map(([title, scene], index) => ({ title, scene, index })))(
    '$title',
    async ({ scene, index }) => {
      const app = `case-${index}`;
      const real = await buildReal(app, scene);
      const model = buildModel(app, scene);
      for (const eviction of scene.evictions) {
        const said = await evict(real, app, eviction);
        expect({ eviction, ...(await evict(model, app, eviction)) }).toEqual({ eviction, ...said });
        expect(said.answer).not.toBe('unknown');
      }
    },
  );
});
