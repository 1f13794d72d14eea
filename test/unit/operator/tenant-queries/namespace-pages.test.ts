// SPDX-License-Identifier: Apache-2.0
// What a tenant is answered must not depend on what other namespaces hold.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import type { GraphAnswer } from '../../../../src/console/reader.ts';
import { EventMemory } from '../../../../src/kubernetes/cache/event-memory.ts';
import { inProcessAnalysis } from '../../../../src/offline/simulate/in-process-analysis.ts';
import { ScalingHistory } from '../../../../src/operator/serve/scaling-history.ts';
import type { Caller } from '../../../../src/operator/tenant-queries/access-reviews.ts';
import { NamespacePages } from '../../../../src/operator/tenant-queries/namespace-pages.ts';
import { podDelta, serviceDelta } from '../../../fixtures/traces/cluster-objects.ts';
import { SMALL } from '../../../fixtures/traces/graph-view.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';
import { ofLength } from '../../../length.ts';

const [OWN, OTHERS] = ['shop', ['secret-a', 'secret-b']];
const NAMESPACES = [OWN, ...OTHERS];
const APPS = ['web', 'cart', 'pay'];
const TARGETS = ['traced', 'byAddress', 'database', 'queue', 'host', 'user'] as const;

interface Call {
  readonly from: readonly [namespace: string, app: string];
  readonly to: readonly [namespace: string, app: string];
  readonly target: (typeof TARGETS)[number];
  readonly isFailed: boolean;
  readonly durationMs: number;
}

const calls = (from: readonly string[], to: readonly string[]) => {
  const end = (among: readonly string[]) =>
    fc.tuple(fc.constantFrom(...among), fc.constantFrom(...APPS));
  const call = fc.record<Call>({
    from: end(from),
    to: end(to),
    target: fc.constantFrom(...TARGETS),
    isFailed: fc.boolean(),
    durationMs: fc.integer({ min: 2, max: 900 }),
  });
  return fc.array(call, { maxLength: 12, size: 'max' });
};

/** All namespaces use the same names, for services and for what those call, except for `pay`. */
const spansOf = ({ from, to, target, isFailed, durationMs }: Call, index: number): TestSpan[] => {
  const named = ([namespace, app]: Call['from']) => (app === 'pay' ? `pay-${namespace}` : app);
  const sender = (end: Call['from']) => ({
    trace: index + 1,
    service: named(end),
    podUid: end.join('-'),
    durationMs,
    status: isFailed ? ('error' as const) : ('ok' as const),
    ...(end[1] === 'cart' && { namespace: 'store', speaksFor: NAMESPACES }),
  });
  const client = { ...sender(from), id: 1, kind: 'client' } as const;
  const peer = named([from[0], to[1]]);
  const spans: Record<Call['target'], TestSpan[]> = {
    traced: [client, { ...sender(to), id: 2, parent: 1, kind: 'server' }],
    byAddress: [{ ...client, peerKind: 'address', peer: `${to[1]}.${to[0]}.svc` }],
    database: [{ ...client, peerKind: 'database', system: 'postgresql', peer }],
    queue: [{ ...client, kind: 'producer', peerKind: 'messaging', system: 'kafka', peer }],
    host: [{ ...client, peerKind: 'address', peer: `${peer}.example.com` }],
    user: [{ ...client, kind: 'server' }],
  };
  return spans[target];
};

const callerOf = (readable: readonly string[]): Caller => ({
  id: '',
  mayReadAll: false,
  mayGet: async () => false,
  mayRead: async (namespace) => readable.includes(namespace),
  among: async (all) => all.filter((each) => readable.includes(each)),
});

/** An operator that has seen the pods and Events of some namespaces, and the spans. */
const operatorWith = (namespaces: readonly string[], spans: readonly TestSpan[]) => {
  const engine = createEngine({ detectors: [], traceLimits: SMALL });
  const ends = namespaces.flatMap((namespace) => APPS.map((app) => ({ namespace, app })));
  engine.apply(
    ends.map(({ namespace, app }) =>
      podDelta({ uid: `${namespace}-${app}`, namespace, workload: app, labels: { app } }),
    ),
    ends.map(({ namespace, app }) => serviceDelta(namespace, app)),
  );
  const batch = { signal: 'traces', receivedAtMs: NOW_MS, gauges: [], rejected: 0 } as const;
  const rows = spanRows(spans, new TestSymbols());
  engine.ingest({ ...batch, items: spans.length, rejectionMessage: '', spans: rows }, NOW_MS);
  const nowMs = NOW_MS + 10_000;
  engine.expire(nowMs);
  const memory = new EventMemory();
  for (const namespace of namespaces) {
    // Other namespaces have more than the memory keeps of one object.
    for (let index = 0; index < (namespace === OWN ? 2 : 60); index += 1) {
      const times = { firstMs: index, lastMs: index, count: 1 };
      const texts = { by: '', reason: 'Scaled', message: namespace };
      memory.remember({
        id: `${index}`,
        namespace,
        kind: 'Deployment',
        name: 'web',
        ...times,
        ...texts,
      });
    }
  }
  const clock = { wallMs: () => nowMs, monoMs: () => 0, sleep: async () => undefined };
  const pages = new NamespacePages({
    analysis: inProcessAnalysis(engine, clock),
    scaling: new ScalingHistory(),
    memory,
    clock,
    status: () => ({ shard: '', hasLeader: true }),
    namespaces: () => namespaces,
  });
  return (path: string, readable: readonly string[] = [OWN]) =>
    pages.serve(new URL(path, 'https://operator'), callerOf(readable));
};

const SERIES = `kind=Deployment&name=web&fromMs=${NOW_MS}&stepMs=10000&points=3`;
const PATHS = [
  '/namespaces',
  ...['', `/namespaces/${OWN}`].flatMap((prefix) =>
    ['coverage', 'coverage?limit=1', 'graph', 'graph?limit=2'].map((each) => `${prefix}/${each}`),
  ),
  `/namespaces/${OWN}/history?names=web&namespace=secret-a&namespace=secret-b`,
  `/namespaces/${OWN}/series?${SERIES}&podUids=secret-a-web&namespace=secret-a`,
];
const numRuns = ofLength(25, 1_000);
const answersOf = (get: ReturnType<typeof operatorWith>) =>
  Promise.all(PATHS.map((path) => get(path)));
const graphOf = async (get: ReturnType<typeof operatorWith>, readable?: readonly string[]) => {
  const { nodes, edges } = JSON.parse((await get('/graph', readable)).body) as GraphAnswer;
  return edges.map((edge) => ({ ...edge, client: nodes[edge.client], server: nodes[edge.server] }));
};

it('answers the same, byte for byte, whatever namespaces hold that do not call this one', () =>
  fc.assert(
    fc.property(calls([OWN], [OWN]), calls(OTHERS, OTHERS), async (own, others) => {
      const alone = await answersOf(operatorWith([OWN], own.flatMap(spansOf)));
      expect(alone.map(({ status }) => status)).toEqual(PATHS.map(() => 200));
      // The others come first, so they take the names.
      const spans = [...others, ...own].flatMap(spansOf);
      expect(await answersOf(operatorWith(NAMESPACES.toReversed(), spans))).toEqual(alone);
    }),
    { numRuns },
  ));

it('shows all peers in other namespaces as one node, without their names and durations', () =>
  fc.assert(
    fc.property(calls(NAMESPACES, NAMESPACES), async (all) => {
      const get = operatorWith(NAMESPACES, all.flatMap(spansOf));
      expect(JSON.stringify(await answersOf(get))).not.toContain('secret');
      const edges = await graphOf(get);
      const isOthers = (node?: { readonly kind: string }) => node?.kind === 'overflow';
      const crossing = edges.filter(({ client, server }) => isOthers(client) || isOthers(server));
      const expected = all
        .filter(({ target }) => target === 'traced' || target === 'byAddress')
        .filter(({ from, to }) => (from[0] === OWN) !== (to[0] === OWN));
      expect(crossing.reduce((sum, { requests }) => sum + requests, 0)).toBe(expected.length);
      for (const { client, clientDuration, serverDuration, gap } of crossing) {
        const theirs = isOthers(client) ? clientDuration : serverDuration;
        expect([theirs.p50, gap.p50]).toEqual([null, null]);
      }
    }),
    { numRuns },
  ));

it('names both ends of a call between two namespaces that the caller may read', async () => {
  const call = { target: 'traced', isFailed: false, durationMs: 5 } as const;
  const spans = OTHERS.map((other): Call => ({ ...call, from: [OWN, 'web'], to: [other, 'web'] }));
  const get = operatorWith(NAMESPACES, spans.flatMap(spansOf));
  const servers = (await graphOf(get, [OWN, 'secret-a'])).map(({ server }) => server);
  expect(servers).toMatchObject([{ kind: 'overflow' }, { namespace: 'secret-a', name: 'web' }]);
});

it('hides a service under whose name somebody else sends too', async () => {
  const call = { service: 'web', kind: 'client', peerKind: 'database', id: 1 } as const;
  const get = operatorWith(NAMESPACES, [
    { ...call, trace: 1, peer: 'secret-orders' },
    { ...call, trace: 2, peer: 'orders', podUid: 'shop-web' },
  ]);
  expect(await graphOf(get)).toEqual([]);
});

it('refuses a namespace in the same way whether it exists or not', async () => {
  const get = operatorWith(NAMESPACES, []);
  for (const route of ['coverage', 'graph', `series?${SERIES}`, 'history?names=web']) {
    for (const namespace of ['secret-a', 'absent'])
      await expect(get(`/namespaces/${namespace}/${route}`)).rejects.toMatchObject({ status: 403 });
  }
  expect((await get('/namespaces/absent/graph', ['absent'])).status).toBe(421);
  for (const path of ['/decisions', '/telemetry/graph', '/series', `/namespaces/${OWN}/services`])
    expect((await get(path)).status).toBe(404);
});
