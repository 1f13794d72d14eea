// SPDX-License-Identifier: Apache-2.0
// What the API server really answers to guarded writes.
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ApiReply, ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { restart } from '../../../src/control/healing/actions/restart/action.ts';
import { deletion } from '../../../src/control/incidents/retention.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import { createClusterPort } from '../../../src/kubernetes/client/cluster-port.ts';
import { hasResource } from '../../../src/kubernetes/client/discovery.ts';
import { getObject, mergePatch } from '../../../src/kubernetes/client/object-requests.ts';
import {
  BUILT_IN,
  type KubeObject,
  type ObjectState,
  objectPath,
} from '../../../src/kubernetes/client/resource.ts';
import {
  inClusterEndpoint,
  kubeconfigEndpoint,
} from '../../../src/kubernetes/client/transport/kubeconfig.ts';
import {
  createTransport,
  type Transport,
} from '../../../src/kubernetes/client/transport/transport.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import {
  configMap,
  connect,
  connectAdmin,
  createObject,
  deleteObject,
  listObjects,
  OPEN_GUARD,
  unscheduled,
} from './connect.ts';

const serverVersion = async (transport: Transport) => {
  const { body } = await transport.request({ method: 'GET', path: '/version' });
  return body as { readonly major: string; readonly gitVersion: string };
};

const MAPS = BUILT_IN.configMaps;
const CONFIG_MAPS = { group: '', version: 'v1', resource: 'configmaps' };

let cluster: ControlPlane;
let transport: Transport;

beforeAll(async () => {
  cluster = await sharedControlPlane();
  transport = await connectAdmin(cluster);
  await createObject(transport, BUILT_IN.namespaces, { metadata: { name: 'writes' } });
}, 20 * 60_000);

afterAll(async () => {
  await transport?.close();
});

const stateOf = ({ metadata }: KubeObject): ObjectState => ({
  namespace: metadata.namespace,
  name: metadata.name,
  uid: metadata.uid ?? '',
  resourceVersion: metadata.resourceVersion ?? '',
});

async function failure(call: Promise<unknown>): Promise<ApiError> {
  const error = await call.then(
    () => null,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(ApiError);
  return error as ApiError;
}

/** Sends what the leader would send. */
const send = (request: ApiRequest, guard = OPEN_GUARD): Promise<ApiReply> =>
  createClusterPort(transport, guard).send(request);

const evict = (pod: ObjectState, dryRun = false): Promise<ApiReply> => {
  const { namespace = '', name, uid, resourceVersion } = pod;
  const preconditions = { uid, resourceVersion };
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
  const intent = { seq: 0, verb: 'evict', path, preconditions };
  const workload = { kind: 'Deployment', name };
  const options = { preconditions, dryRun };
  return send(restart.request(intent, { namespace, name, workload }, options));
};

const jsonPatch = (
  resource: string,
  { name, uid, resourceVersion }: ObjectState,
  change: object,
): Promise<ApiReply> => {
  const tests = Object.entries({ uid, resourceVersion }).map(([field, value]) => ({
    op: 'test',
    path: `/metadata/${field}`,
    value,
  }));
  return send({
    verb: 'patch',
    group: '',
    version: 'v1',
    resource,
    namespace: 'writes',
    name,
    patchType: 'json',
    body: [...tests, change],
  });
};

const make = async (name: string): Promise<ObjectState> =>
  stateOf(await createObject(transport, MAPS, configMap('writes', name)));

describe('guarded writes on a real API server', () => {
  it('300 requests in a row over TLS use at most 2 connections', async () => {
    const { proxyBefore } = await import('./connect.ts');
    const proxy = await proxyBefore(cluster, 1);
    const through = connect(proxy.endpoint());
    for (let each = 0; each < 300; each += 1) await serverVersion(through);
    expect(proxy.connections()).toBeLessThanOrEqual(2);
    await through.close();
    await proxy.stop();
  });

  it('a field that this program does not know survives a change', async () => {
    const path = '/api/v1/namespaces/writes/pods';
    const created = await createObject(transport, BUILT_IN.pods, {
      ...unscheduled('writes', 'unknown-fields'),
      spec: {
        schedulerName: 'nobody',
        priority: 0,
        containers: [
          {
            name: 'main',
            image: 'none',
            resizePolicy: [{ resourceName: 'cpu', restartPolicy: 'NotRequired' }],
          },
        ],
      },
    });
    const change = { op: 'add', path: '/metadata/labels', value: { seen: 'yes' } };
    const reply = await jsonPatch('pods', stateOf(created), change);
    const changed = (reply as { body: KubeObject }).body;
    expect(changed['spec']).toEqual(created['spec']);
    const { body } = await transport.request({ method: 'GET', path: `${path}/unknown-fields` });
    expect((body as KubeObject)['spec']).toEqual(created['spec']);
  });

  it('a JSON patch of another version, or of an object that is gone, changes nothing', async () => {
    const state = await make('patched');
    const set = (value: string) =>
      jsonPatch('configmaps', state, { op: 'replace', path: '/data/value', value });
    expect(await set('1')).toMatchObject({ kind: 'ok' });
    expect(await set('2')).toMatchObject({ kind: 'refused', status: 422 });
    expect((await getObject(transport, MAPS, state))['data']).toEqual({ value: '1' });
    await deleteObject(transport, MAPS, state);
    expect(await set('3')).toMatchObject({ kind: 'refused', status: 404 });
  });

  it('a merge patch with an old version, or another uid, is 409', async () => {
    const stale = await make('merged');
    const target = { type: MAPS, state: stale };
    await mergePatch(transport, target, { data: { value: '1' } });
    expect(await failure(mergePatch(transport, target, { data: { value: '2' } }))).toMatchObject({
      code: 409,
      reason: 'Conflict',
    });
    const { metadata } = await getObject(transport, MAPS, stale);
    const other = { ...stale, resourceVersion: metadata.resourceVersion ?? '', uid: 'other' };
    const wrongLife = await failure(
      mergePatch(transport, { type: MAPS, state: other }, { data: { value: '3' } }),
    );
    expect([409, 422]).toContain(wrongLife.code);
    expect((await getObject(transport, MAPS, stale))['data']).toEqual({ value: '1' });
  });

  it('a delete demands uid and version: 409 otherwise, 404 when gone', async () => {
    const state = { ...(await make('deleted')), namespace: 'writes' };
    const remove = (change: { uid?: string; resourceVersion?: string }) =>
      send({ ...deletion('incidents', { ...state, ...change }), ...CONFIG_MAPS });
    const uid = '00000000-0000-0000-0000-000000000000';
    expect(await remove({ uid })).toMatchObject({ kind: 'refused', status: 409 });
    expect(await remove({ resourceVersion: '1' })).toMatchObject({ kind: 'refused', status: 409 });
    expect(await remove({})).toMatchObject({ kind: 'ok' });
    expect(await remove({})).toMatchObject({ kind: 'refused', status: 404 });
  });

  it('an eviction demands uid and version, and is rehearsed without effect', async () => {
    const pod = await createObject(transport, BUILT_IN.pods, unscheduled('writes', 'evicted'));
    const state = stateOf(pod);
    const uid = '00000000-0000-0000-0000-000000000000';
    expect(await evict({ ...state, uid })).toMatchObject({ kind: 'refused', status: 409 });
    const old = { ...state, resourceVersion: '1' };
    expect(await evict(old)).toMatchObject({ kind: 'refused', status: 409 });
    expect(await evict(state, true)).toMatchObject({ kind: 'ok' });
    const after = await getObject(transport, BUILT_IN.pods, state);
    expect(after.metadata.resourceVersion).toBe(state.resourceVersion);
    expect(await evict(state)).toMatchObject({ kind: 'ok' });
    expect((await failure(getObject(transport, BUILT_IN.pods, state))).code).toBe(404);
  });

  it('an eviction that a budget forbids is 429, in a rehearsal as well', async () => {
    const labels = { app: 'budget' };
    const pod = await createObject(transport, BUILT_IN.pods, {
      ...unscheduled('writes', 'kept'),
      metadata: { namespace: 'writes', name: 'kept', labels },
    });
    await createObject(transport, BUILT_IN.podDisruptionBudgets, {
      metadata: { namespace: 'writes', name: 'kept' },
      spec: { maxUnavailable: 0, selector: { matchLabels: labels } },
    });
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    const running = await transport.request({
      method: 'PATCH',
      path: objectPath(BUILT_IN.pods, stateOf(pod), 'status'),
      contentType: 'application/merge-patch+json',
      body: { status },
    });
    for (const dryRun of [true, false]) {
      const reply = await evict(stateOf(running.body as KubeObject), dryRun);
      expect(reply).toMatchObject({ kind: 'refused', status: 429 });
    }
    expect((await getObject(transport, BUILT_IN.pods, stateOf(pod))).metadata.uid).toBe(
      pod.metadata.uid,
    );
  });

  it('a guard that throws leaves no trace on the server', async () => {
    const guard = {
      ...OPEN_GUARD,
      check: () => {
        throw new Error('fenced');
      },
    };
    const body = configMap('writes', 'fenced');
    const request = { verb: 'create', ...CONFIG_MAPS, namespace: 'writes', body } as const;
    expect(await send(request, guard)).toMatchObject({ kind: 'notSent' });
    const at = { namespace: 'writes', name: 'fenced' };
    expect((await failure(getObject(transport, MAPS, at))).code).toBe(404);
  });
});

describe('finding the server and what it serves', () => {
  it('tells its version and which resources there are', async () => {
    expect((await serverVersion(transport)).gitVersion).toMatch(/^v1\.\d+/);
    expect(await hasResource(transport, BUILT_IN.pods)).toBe(true);
    expect(await hasResource(transport, { ...BUILT_IN.pods, resource: 'nones' })).toBe(false);
    const foreign = { group: 'none.dev', version: 'v1', resource: 'nones' };
    expect(await hasResource(transport, foreign)).toBe(false);
  });

  it('takes a renewed client certificate over while a watch on the old one goes on', async () => {
    const [first, second] = await Promise.all(
      ['one', 'two'].map(async (name) => {
        const groups = ['system:masters'];
        const files = await cluster.pki.issue({ name, commonName: name, organizations: groups });
        return { cert: await readFile(files.certFile), key: await readFile(files.keyFile) };
      }),
    );
    const ca = await readFile(cluster.caFile);
    let current = first;
    let shift = 0;
    const clock = { ...systemClock, monoMs: () => systemClock.monoMs() + shift };
    const endpoint = {
      server: cluster.server,
      namespace: 'writes',
      loadCredentials: () => Promise.resolve({ tls: { ca, ...current }, headers: {} }),
    };
    const own = createTransport({ endpoint, clock, userAgent: () => 'rotation' });
    const whoAmI = async (): Promise<unknown> => {
      const path = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
      const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
      const answer = await own.request({ method: 'POST', path, body });
      const review = answer.body as { status: { userInfo: { username: string } } };
      return review.status.userInfo.username;
    };
    expect(await whoAmI()).toBe('one');
    const path = '/api/v1/namespaces/writes/configmaps';
    const query = { watch: 'true', fieldSelector: 'metadata.name=rotated' };
    const stream = await own.watch({ path, query });
    const next = stream[Symbol.asyncIterator]().next();
    current = second;
    expect(await whoAmI()).toBe('one');
    shift = 60_000;
    expect(await whoAmI()).toBe('two');
    await make('rotated');
    expect((await next).value).toMatchObject({ type: 'ADDED' });
    stream.close();
    await own.close();
  });

  it('knows no permission as 403, not as absence', async () => {
    const path = await cluster.kubeconfigFor({ user: 'nobody-special' });
    const nobody = connect(await kubeconfigEndpoint({ path }));
    const query = { type: BUILT_IN.pods };
    expect(await failure(listObjects(nobody, query))).toMatchObject({ code: 403 });
    await nobody.close();
  });

  it('works with the files of a ServiceAccount alone', async () => {
    await cluster.kubectl(['create', 'serviceaccount', 'operator', '-n', 'writes']);
    const token = await cluster.kubectl(['create', 'token', 'operator', '-n', 'writes']);
    const { mkdtemp, rm, writeFile } = await import('node:fs/promises');
    const directory = await mkdtemp(`${cluster.dir}/mount-`);
    await writeFile(`${directory}/token`, token.stdout);
    await writeFile(`${directory}/ca.crt`, await readFile(cluster.caFile));
    await writeFile(`${directory}/namespace`, 'writes');
    const { hostname: host, port } = new URL(cluster.server);
    const own = connect(await inClusterEndpoint({ host, port, directory }));
    expect((await serverVersion(own)).major).toBe('1');
    expect(await failure(listObjects(own, { type: MAPS }))).toMatchObject({ code: 403 });
    await own.close();
    await rm(directory, { recursive: true });
  });
});
