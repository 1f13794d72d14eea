// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ApiReply, ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import { ApiError } from '../../../../src/kubernetes/client/api-error.ts';
import { createClusterPort } from '../../../../src/kubernetes/client/cluster-port.ts';
import type { ApiRequest as Call } from '../../../../src/kubernetes/client/transport/transport.ts';
import { broken, FakeTransport, lost, pod, podList, type Reply, status } from './fake-transport.ts';

const EVICT: ApiRequest = {
  verb: 'create',
  group: '',
  version: 'v1',
  resource: 'pods',
  namespace: 'shop',
  name: 'web-0',
  subresource: 'eviction',
  body: { kind: 'Eviction' },
};
const GET: ApiRequest = {
  verb: 'get',
  group: '',
  version: 'v1',
  resource: 'pods',
  namespace: 'shop',
  name: 'web-0',
};

const LIST: ApiRequest = {
  verb: 'list',
  group: '',
  version: 'v1',
  resource: 'pods',
  namespace: 'shop',
};

/** Serves so many pods as the API server does, in pages when it is asked to. */
const serveCollection =
  (count: number) =>
  ({ query }: Call): Reply => {
    const from = Number(query?.['continue'] ?? 0);
    const to = Math.min(count, from + Number(query?.['limit'] ?? count));
    const items = Array.from({ length: to - from }, (_, n) => pod(`pod-${from + n}`, n + 1));
    return podList(9, items, to < count ? String(to) : undefined);
  };

const namesIn = (reply: ApiReply): readonly string[] => {
  if (reply.kind !== 'ok') throw new Error(reply.message);
  const { items } = reply.body as { readonly items: readonly ReturnType<typeof pod>[] };
  return items.map(({ metadata }) => metadata.name);
};

function setUp(reply: Reply = { body: pod('web-0', 7) }) {
  const transport = new FakeTransport();
  transport.onRequest = () => reply;
  const term = new AbortController();
  let checks = 0;
  const check = (): void => {
    checks += 1;
  };
  const port = createClusterPort(transport, { check, writeDeadlineMs: 3_000, signal: term.signal });
  return { port, transport, term, checks: () => checks, sent: () => transport.requests.at(-1)! };
}

describe('createClusterPort', () => {
  it('fences writes, gives them the deadline of the term and sends them once', async () => {
    const { port, sent, checks, term } = setUp();
    expect(await port.send(EVICT)).toMatchObject({ kind: 'ok', status: 200 });
    expect(sent()).toMatchObject({
      method: 'POST',
      path: '/api/v1/namespaces/shop/pods/web-0/eviction',
      retries: 0,
      deadlineMs: 3_000,
      priority: 'critical',
    });
    sent().beforeSend?.();
    expect(checks()).toBe(1);
    term.abort();
    expect(sent().signal?.aborted).toBe(true);
  });

  it('does not fence reads', async () => {
    const { port, sent, term } = setUp();
    term.abort();
    expect(await port.send(GET)).toMatchObject({ kind: 'ok' });
    expect(sent()).toMatchObject({ method: 'GET', path: '/api/v1/namespaces/shop/pods/web-0' });
    expect(sent().beforeSend).toBeUndefined();
  });

  it.each([
    ['merge', 'application/merge-patch+json'],
    ['json', 'application/json-patch+json'],
  ] as const)('writes a %s patch, and rehearses it', async (patchType, contentType) => {
    const { port, sent } = setUp();
    await port.send({ ...GET, verb: 'patch', patchType, body: {}, dryRun: true });
    expect(sent()).toMatchObject({ method: 'PATCH', contentType, query: { dryRun: 'All' } });
  });

  it('rehearses a delete in its body', async () => {
    const { port, sent } = setUp();
    const body = { preconditions: { uid: 'u' } };
    await port.send({ ...GET, verb: 'delete', body, dryRun: true });
    expect(sent().body).toMatchObject({ ...body, dryRun: ['All'] });
  });

  it('lists over a namespace or over all, with a selector', async () => {
    const { port, sent } = setUp({ body: { items: [] } });
    const { name: _name, namespace: _namespace, ...all } = GET;
    await port.send({ ...all, verb: 'list', labelSelector: 'a=b' });
    expect(sent()).toMatchObject({ path: '/api/v1/pods', query: { labelSelector: 'a=b' } });
    await port.send({ ...all, verb: 'list', namespace: 'shop' });
    expect(sent().path).toBe('/api/v1/namespaces/shop/pods');
  });

  it.each([1, 499, 500, 501, 1_234])('lists %i objects in pages, and each once', async (count) => {
    const { port, transport } = setUp();
    transport.onRequest = serveCollection(count);
    const reply = await port.send(LIST);
    expect(namesIn(reply)).toEqual(Array.from({ length: count }, (_, n) => `pod-${n}`));
    expect(transport.requests).toHaveLength(Math.ceil(count / 500));
  });

  it('takes smaller pages when one is longer than the transport takes', async () => {
    const { port, transport } = setUp();
    const serve = serveCollection(700);
    transport.onRequest = (request) =>
      Number(request.query?.['limit']) > 100 ? broken('ResponseTooLarge') : serve(request);
    expect(namesIn(await port.send(LIST))).toHaveLength(700);
    transport.onRequest = () => broken('ResponseTooLarge');
    expect(await port.send(LIST)).toMatchObject({ kind: 'unknown' });
  });

  it('begins anew when the list expires between pages, and gives up in the end', async () => {
    const { port, transport } = setUp();
    const serve = serveCollection(700);
    let expiries = 2;
    transport.onRequest = (request) =>
      request.query?.['continue'] !== undefined && expiries-- > 0
        ? status(410, 'Expired')
        : serve(request);
    expect(new Set(namesIn(await port.send(LIST))).size).toBe(700);
    expect(namesIn(await port.send(LIST))).toHaveLength(700);
    expiries = Number.POSITIVE_INFINITY;
    expect(await port.send(LIST)).toMatchObject({ kind: 'refused', status: 410 });
  });

  it.each<[string, ApiRequest, Reply, Record<string, unknown>]>([
    [
      'a refusal',
      EVICT,
      status(409, 'Conflict'),
      { kind: 'refused', status: 409, reason: 'Conflict' },
    ],
    [
      'a disruption budget',
      EVICT,
      status(429, 'TooManyRequests', { details: { retryAfterSeconds: 10 } }),
      { kind: 'refused', status: 429, retryAfterMs: 10_000 },
    ],
    ['a lost reply', EVICT, lost(), { kind: 'unknown' }],
    ['a 5xx to a write', EVICT, status(504, 'Timeout'), { kind: 'unknown' }],
    ['a 5xx to a read', GET, status(503, 'Busy'), { kind: 'refused', status: 503 }],
    ['no connection', EVICT, lost('no'), { kind: 'notSent' }],
    [
      'the fence',
      EVICT,
      new ApiError({ code: 0, reason: 'Fenced', message: 'x', sent: 'no' }),
      { kind: 'notSent' },
    ],
  ])('tells %s', async (_name, request, reply, expected) => {
    expect(await setUp(reply).port.send(request)).toMatchObject(expected);
  });

  it('takes a Failure under a 2xx for the refusal that it is', async () => {
    const failure = { kind: 'Status', status: 'Failure', code: 429, reason: 'X', message: 'm' };
    const { port } = setUp({ body: failure });
    expect(await port.send(EVICT)).toMatchObject({ kind: 'refused', status: 429, message: 'm' });
    const two = setUp({ body: { ...failure, code: 500 } });
    expect(await two.port.send(EVICT)).toMatchObject({ kind: 'unknown' });
    const message = 'This pod has more than one PodDisruptionBudget, which is not supported.';
    const budgets = setUp({ body: { ...failure, code: 500, message } });
    expect(await budgets.port.send(EVICT)).toMatchObject({ kind: 'refused', status: 500, message });
    const success = setUp({ body: { kind: 'Status', status: 'Success' } });
    expect(await success.port.send(EVICT)).toMatchObject({ kind: 'ok' });
  });

  it('never rejects, also not for a name that is no name', async () => {
    const { port, transport } = setUp();
    expect(await port.send({ ...GET, name: '../../secrets' })).toMatchObject({ kind: 'notSent' });
    expect(transport.requests).toHaveLength(0);
  });
});
