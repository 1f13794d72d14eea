// SPDX-License-Identifier: Apache-2.0
// From spans, through the real analysis, to the changed object.

import { expect, it } from 'vitest';
import { incidentStatusSchema } from '../../../src/api/incident.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { bodyOf, span } from '../../bench/rca/stage.ts';
import { ofLength } from '../../length.ts';
import { calmWorld, ETCD } from '../../model/quorum-world.ts';
import { ModelWorkload } from '../../model/workload.ts';
import { noteWrite } from '../../soak/cluster/objects.ts';

const { namespace } = ETCD;
const SERVICES = { group: '', resource: 'services' };
const SERVICE = { namespace, name: 'stock-api' };
const MAPS = { group: '', resource: 'configmaps' };
const SETTINGS = { namespace, name: 'web' };
/** `web` fails, although its call succeeds. */
const OWN_ERROR = 'own';
const HTTP = { 'http.request.method': 'GET', 'server.address': SERVICE.name };
const SQL = { 'db.system.name': 'postgresql', 'server.address': SERVICE.name };

/** `web` calls `stock` twice a second, which as a database has no spans. Nobody calls `api`. */
const shop = async (attributes: Record<string, string>) => {
  const world = await calmWorld(3, { triggers: [{ name: 'cut', networkPartition: {} }] });
  const { server, clock } = world;
  const [web, stock, api] = ['web', 'stock', 'api'].map(
    (name) =>
      new ModelWorkload(server, clock, { namespace, name, kind: 'Deployment', replicas: 1 }),
  ) as [ModelWorkload, ModelWorkload, ModelWorkload];
  server.put(MAPS, { metadata: SETTINGS });
  const configure = () => {
    for (const { metadata } of [...web.pods(), ...stock.pods()])
      server.update(PODS, metadata, ({ spec }) => {
        const name = metadata.labels?.['app'];
        spec.volumes = [{ name: 'settings', configMap: { name } }];
        spec.containers[0].volumeMounts = [{ name: 'settings' }];
        spec.containers[0].envFrom = [{ secretRef: { name: `${name}-login` } }];
      });
  };
  configure();
  const senderOf = (workload: ModelWorkload) => {
    const { name, labels } = workload
      .pods()
      .findLast(({ status }) => status.conditions[0].status === 'True')!.metadata;
    return { service: labels?.['app'] ?? '', pod: name };
  };
  server.put(SERVICES, {
    metadata: SERVICE,
    spec: { selector: { app: 'stock' }, ports: [{ port: 80 }] },
  });
  world.addPolicy('shop', {
    mode: 'DryRun',
    targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
    triggers: [{ name: 'errors', errorRate: {} }],
    actions: [{ name: 'restart', restart: {} }],
  });
  const ingest = new Ingest({
    normaliser: new Normaliser(),
    sink: world.operator.sink,
    limitBytes: 2 ** 20,
  });
  const request = (endMs: number, error: string) => {
    const at = (depth: number) => ({
      traceId: `${endMs}`.padStart(32, '0'),
      spanId: `${depth + 1}`.repeat(16),
      parentSpanId: depth === 0 ? '' : `${depth}`.repeat(16),
      name: 'GET /api/orders',
      kind: depth === 1 ? SPAN_KIND.client : SPAN_KIND.server,
      startMs: endMs - 5,
      endMs,
      isFailed: error === OWN_ERROR ? depth === 0 : error !== '',
    });
    const ofCall = error === OWN_ERROR ? '' : error;
    const own = [
      span(senderOf(web), at(0)),
      span(senderOf(web), { ...at(1), attributes, error: ofCall }),
    ];
    return ofCall === '' && attributes === HTTP ? [...own, span(senderOf(stock), at(2))] : own;
  };
  const serve = async (seconds: number, error = '') => {
    for (let left = seconds; left > 0; left -= 1) {
      const receivedAtMs = clock.wallMs();
      const body = bodyOf(
        'traces',
        [0, 500].flatMap((ms) => request(receivedAtMs - ms, error)),
        namespace,
      );
      await ingest.accept({
        signal: 'traces',
        body,
        receivedAtMs,
        encoding: '',
        contentType: 'json',
        speaksFor: '*',
      });
      await world.run(1);
    }
  };
  // The model adds the templates after the creation, which looks like a release.
  await world.run(100);
  await serve(90);
  const result = () => {
    const [incident] = server.peek({ group: 'homeostat.dev', resource: 'incidents' });
    const { changes = [], diagnosis, reason } = incidentStatusSchema.parse(incident?.status);
    return {
      cause: `${diagnosis?.cause?.name} ${diagnosis?.cause?.kind}${diagnosis?.doubt ? '?' : ''}`,
      suspects: changes.flatMap(({ suspect, kind, name }) => (suspect ? `${kind}/${name}` : [])),
      reason,
    };
  };
  return { server, clock, serve, configure, result, web, stock, api };
};

const CHANGES: Readonly<Record<string, (world: Awaited<ReturnType<typeof shop>>) => unknown>> = {
  deletion: ({ server }) => server.remove(SERVICES, SERVICE),
  port: ({ server }) =>
    server.update(SERVICES, SERVICE, ({ spec }) => Object.assign(spec, { ports: [{ port: 81 }] })),
  policy: ({ server }) =>
    server.put(
      { group: 'networking.k8s.io', resource: 'networkpolicies' },
      {
        metadata: { namespace, name: 'deny' },
        spec: { podSelector: { matchLabels: { app: 'stock' } } },
      },
    ),
  zero: ({ stock }) => stock.scale(0),
  none: () => undefined,
};

const CASES = [
  ['deletion', 'getaddrinfo ENOTFOUND stock-api', HTTP, 'Service', 'stock Configuration'],
  ['deletion', 'getaddrinfo EAI_AGAIN stock-api', HTTP, 'Service', 'stock Configuration'],
  ['deletion', 'connect ETIMEDOUT 10.96.0.7:5432', SQL, 'Service', 'stock Configuration'],
  ['port', 'connect ECONNREFUSED 10.96.0.7:80', HTTP, 'Service', 'stock Configuration'],
  [
    'policy',
    'The operation was aborted due to timeout',
    HTTP,
    'NetworkPolicy',
    'stock Configuration',
  ],
  ['policy', 'timeout expired', SQL, 'NetworkPolicy', 'stock Configuration'],
  ['zero', 'connect ECONNREFUSED 10.96.0.7:80', HTTP, 'Replicas', 'stock Scaling'],
  ['zero', 'connect ECONNREFUSED 10.96.0.7:5432', SQL, 'Replicas', 'stock Scaling'],
  ['none', 'password authentication failed for user "web"', SQL, 'Secret', 'web Configuration'],
  [
    'none',
    'WRONGPASS invalid username-password pair or user is disabled.',
    SQL,
    'Secret',
    'web Configuration',
  ],
] as const;

it.each(CASES.filter((_, index) => index % ofLength(4, 1) === ofLength(1, 0)))(
  'names the change "%s" when calls fail with: %s',
  async (change, error, attributes, type, cause) => {
    const world = await shop(attributes);
    CHANGES[change]!(world);
    await world.serve(70, error);
    const [incident] = world.server.peek({ group: 'homeostat.dev', resource: 'incidents' });
    const { changes, diagnosis } = incidentStatusSchema.parse(incident?.status);
    expect(changes?.filter((each) => each.suspect || each.type === 'Secret')).toMatchObject([
      { type },
    ]);
    expect(`${diagnosis?.cause?.name} ${diagnosis?.cause?.kind}`).toBe(cause);
  },
);

it('does not blame a workload because a route has its name', async () => {
  const world = await shop(HTTP);
  world.api.scale(0);
  await world.serve(30);
  CHANGES['policy']!(world);
  await world.serve(70, 'The operation was aborted due to timeout');
  expect(world.result()).toMatchObject({
    cause: 'stock Configuration',
    suspects: ['NetworkPolicy/deny'],
  });
});

it('suspects the release of a callee whose responses break its caller', async () => {
  const { stock, serve, result } = await shop(HTTP);
  stock.rollOut();
  await serve(3);
  await serve(70, OWN_ERROR);
  expect(result()).toEqual({
    cause: 'stock Rollout?',
    suspects: ['Deployment/stock'],
    reason: 'NotConfident',
  });
});

it('suspects the release whose hook broke the statements before any workload was written', async () => {
  const { server, web, serve, result } = await shop(SQL);
  const error = 'relation "items" does not exist';
  server.put(
    { group: 'batch', resource: 'jobs' },
    {
      metadata: { namespace, name: 'migrate' },
      spec: { template: { spec: { containers: [{ image: 'flyway' }] } } },
    },
  );
  await serve(70, error);
  expect(result().cause).toBe('stock Database?');
  web.rollOut('next');
  await serve(10, error);
  expect(result()).toMatchObject({ cause: 'web Rollout?', suspects: ['Deployment/web'] });
});

// As in evoila/meho#1607, the previous version does not work with the migrated data.
it.each(['before', 'after'])(
  'names the release whose hook %s the rollout breaks all pods',
  async (when) => {
    const { server, web, serve, result } = await shop(HTTP);
    if (when === 'after') {
      web.rollOut('next');
      await serve(60);
    }
    server.put(
      { group: 'batch', resource: 'jobs' },
      {
        metadata: { namespace, name: 'migrate' },
        spec: { template: { spec: { containers: [{ image: 'flyway' }] } } },
      },
    );
    await serve(20, OWN_ERROR);
    if (when === 'before') web.rollOut('next');
    await serve(70, OWN_ERROR);
    expect(result()).toMatchObject({ cause: 'web Rollout?', suspects: ['Deployment/web'] });
    const job = expect.stringContaining('Job migrate');
    expect(server.peek({ group: 'homeostat.dev', resource: 'incidents' })).toMatchObject([
      { status: { diagnosis: { doubt: job, advice: job } } },
    ]);
  },
);

it('suspects a bad release that another bad one has replaced', async () => {
  const { web, serve, result } = await shop(HTTP);
  web.rollOut('bad');
  await serve(3);
  await serve(15, OWN_ERROR);
  web.rollOut('worse');
  await serve(70, OWN_ERROR);
  expect(result()).toEqual({
    cause: 'web Rollout?',
    suspects: ['Deployment/web'],
    reason: 'NotConfident',
  });
});

it.each([
  ['cannot execute INSERT in a read-only transaction', false, 'stock Database', []],
  ['connect ECONNREFUSED 10.96.0.7:5432', true, 'stock Database', []],
  ['connect ECONNREFUSED 10.96.0.7:5432', false, 'stock Database', []],
  ['connect ETIMEDOUT 10.96.0.7:5433', false, 'web Configuration?', ['ConfigMap/web']],
])(
  'weighs an edit 20 s before "%s"; new pods served with it: %s',
  async (error, isReplaced, cause, suspects) => {
    const { server, clock, web, serve, configure, result } = await shop(SQL);
    server.update(MAPS, SETTINGS, (map) => {
      Object.assign(map, { data: { LOG: 'debug' } });
      noteWrite(map, { manager: 'kubectl-edit', fieldsV1: { 'f:data': {} } }, clock.wallMs());
    });
    if (isReplaced) web.rollOut();
    await serve(1);
    configure();
    await serve(20);
    await serve(70, error);
    expect(result()).toMatchObject({ cause, suspects });
  },
);
