// SPDX-License-Identifier: Apache-2.0
// Causes that traces alone do not tell of.
import { describe, expect, it } from 'vitest';
import { incidentStatusSchema } from '../../../src/api/incident.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { printIncident } from '../../../src/cli/explain/page.ts';
import { Page } from '../../../src/cli/page.ts';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { parseViolation } from '../../../src/kubernetes/objects/parse-incident.ts';
import { bodyOf, span } from '../../bench/rca/stage.ts';
import { installAdmission } from '../../model/people.ts';
import { calmWorld, ETCD } from '../../model/quorum-world.ts';
import { CONTAINER, ModelWorkload } from '../../model/workload.ts';

const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' };
const ACTIONS = { ...INCIDENTS, resource: 'healingactions' };
const { namespace } = ETCD;
const settings = { name: 'settings' };
const mounted = (mount: object = {}) => ({ volumeMounts: [{ name: 'files', ...mount }] });
const IN_ENV = { envFrom: [{ configMapRef: settings }] };

/** `web` asks a database twice a second, and has done so without a failure. Without a host it asks nobody. */
const withClient = async (host = '') => {
  const world = await calmWorld(3, { triggers: [{ name: 'cut', networkPartition: {} }] });
  const { server, clock } = world;
  const web = new ModelWorkload(server, clock, {
    ...ETCD,
    name: 'web',
    kind: 'Deployment',
    replicas: 2,
  });
  world.addPolicy('web', {
    mode: 'Approve',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
    triggers: [{ name: 'errors', errorRate: {} }],
    actions: [{ name: 'restart', restart: {} }],
  });
  const ingest = new Ingest({
    normaliser: new Normaliser(),
    sink: world.operator.sink,
    limitBytes: 2 ** 20,
  });
  const sender = { service: 'web', pod: web.pods()[0]!.metadata.name };
  const attributes = { 'db.system.name': 'etcd', 'server.address': host };
  const request = (endMs: number, isFailed: boolean) => {
    const both = {
      traceId: `${endMs}`.padStart(32, '0'),
      name: 'put',
      startMs: endMs - 5,
      endMs,
      isFailed,
    };
    const [outer, inner] = ['1'.repeat(16), '2'.repeat(16)];
    return [
      span(sender, { ...both, spanId: outer, parentSpanId: '', kind: SPAN_KIND.server }),
      span(sender, {
        ...both,
        spanId: inner,
        parentSpanId: outer,
        kind: SPAN_KIND.client,
        attributes,
      }),
    ].slice(0, host === '' ? 1 : 2);
  };
  const serve = async (seconds: number, isFailed: boolean) => {
    for (let left = seconds; left > 0; left -= 1) {
      const receivedAtMs = clock.wallMs();
      const body = bodyOf(
        'traces',
        [0, 500].flatMap((ms) => request(receivedAtMs - ms, isFailed)),
        ETCD.namespace,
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
    return server.peek(INCIDENTS).map(({ status }) => incidentStatusSchema.parse(status));
  };
  await serve(90, false);
  return { world, web, etcd: world.etcd, server, clock, serve };
};

/** Times are in seconds from the onset. */
const afterEdit = async ({
  use = mounted() as object,
  edited = -40,
  started = -900,
  field = 'f:data',
  name = 'settings',
  refusal = 0,
}) => {
  const { world, web, serve } = await withClient();
  installAdmission(world.server);
  world.faults = ({ request }) =>
    refusal > 0 && request.resource === 'configmaps' ? { kind: 'refuse', status: refusal } : null;
  const time = (seconds: number) => new Date(world.clock.wallMs() + 1_000 * seconds).toISOString();
  const pods = { group: '', resource: 'pods' };
  const before = web.pods()[0]!;
  world.server.put(pods, {
    ...before,
    spec: {
      ...Object(before.spec),
      containers: [{ name: CONTAINER, ...use }],
      volumes: [{ name: 'files', projected: { sources: [{ configMap: settings }] } }],
    },
    status: {
      ...Object(before.status),
      containerStatuses: [
        { name: CONTAINER, restartCount: 0, state: { running: { startedAt: time(started) } } },
      ],
    },
  });
  const managedFields = [
    { manager: 'kubectl-edit', time: time(edited), fieldsV1: { [field]: {} } },
  ];
  const metadata = { name, namespace, creationTimestamp: time(-9_000), managedFields };
  world.server.put({ group: '', resource: 'configmaps' }, { metadata });
  const [status] = await serve(60, true);
  return { world, serve, diagnosis: status?.diagnosis };
};

describe('the edit of a ConfigMap', () => {
  it.each([
    ['that is mounted', {}],
    ['whose variables were read since', { use: IN_ENV, started: -10 }],
  ])('%s is the cause, and no restart is proposed', async (_, edit) => {
    const { world, diagnosis } = await afterEdit(edit);
    expect(diagnosis?.cause?.kind).toBe('Configuration');
    expect(diagnosis?.evidence[0]?.text).toBe(
      'web: kubectl-edit changed ConfigMap settings 40 s before the fault',
    );
    expect(world.server.peek(ACTIONS)).toEqual([]);
  });

  it.each([
    ['that the operator may not read', { refusal: 403 }],
    ['long before', { edited: -600 }],
    ['after the onset', { edited: 20 }],
    ['of its labels', { field: 'f:metadata' }],
    ['that the pod does not use', { name: 'other' }],
    ['whose variables were read before', { use: IN_ENV }],
    ['that a subPath keeps from the pod', { use: mounted({ subPath: 'a.conf' }) }],
  ])('%s is not blamed', async (_, edit) => {
    const { world, diagnosis } = await afterEdit(edit);
    expect(diagnosis?.cause?.kind).toBe('Code');
    expect(world.server.peek(ACTIONS)).toHaveLength(1);
  });

  it('that the kubelet took two minutes to bring is still blamed', async () => {
    expect((await afterEdit({ edited: -280 })).diagnosis?.cause?.kind).toBe('Configuration');
  });

  it('that cannot be read just now is not taken for none', async () => {
    const { world, serve, diagnosis } = await afterEdit({ refusal: 503 });
    expect(diagnosis?.doubt).toBe('the ConfigMaps of the suspected workload could not be read');
    world.faults = () => null;
    expect(await serve(10, true)).toMatchObject([{ cause: { type: 'Configuration' } }]);
    expect(world.server.peek(ACTIONS)).toEqual([]);
  });
});

describe('a partition', () => {
  it.each(['etcd', 'etcd-client.db.svc', 'etcd-1.etcd'])(
    'is one Incident with the errors of who calls %s',
    async (host) => {
      const { etcd, serve } = await withClient(host);
      etcd.cut([1]);
      const diagnosis = {
        cause: { name: 'etcd', kind: 'Network' },
        chain: [{ name: 'web' }],
        symptoms: [{ workload: 'db/web', detector: 'ErrorRate' }],
      };
      expect(await serve(70, true)).toMatchObject([
        { cause: { type: 'NetworkPartition' }, diagnosis },
      ]);
      etcd.heal();
      expect(await serve(70, false)).toMatchObject([{ state: 'Resolved', diagnosis }]);
    },
  );

  it('is explained with the matrix and with who suffers', async () => {
    const { etcd, server, clock, serve } = await withClient('etcd');
    etcd.cut([1]);
    await serve(70, true);
    const facts = factsOf(parseViolation(server.peek(INCIDENTS)[0])!, []);
    const page = new Page({ width: 100, isColoured: false });
    printIncident(page, facts, { program: 'homeostat', now: clock.wallMs() });
    expect(page.toString().replaceAll(/\d\d(:\d\d)+/g, 'hh:mm')).toMatchInlineSnapshot(`
      "Network partition in etcd (StatefulSet db/etcd): Open

      Impact    web was failing at hh:mm: 100 % of requests fail.
      Cause     Isolated: partitioned from the majority, frozen or gone: etcd-1.
      Done      Nothing yet.
      To do     Check the members and the links between them. If clients still fail, they keep a
                connection to etcd-1: restart them, and let them require a leader (\`WithRequireLeader\` in
                Go, otherwise the gRPC metadata \`hasleader: true\`), set a deadline, and connect again
                after either error. The endpoints show where new connections go. Can lose: Nothing.
                homeostat quorum etcd -n db
                kubectl get endpointslices -n db

      MEMBER            PROBE        etcd-0   etcd-1   etcd-2
      etcd-0 (leader)   Serving      -        CUT      up
      etcd-1            Leaderless   CUT      -        CUT
      etcd-2            Serving      up       CUT      -

      Chain     etcd
                └─► web  100 % of requests fail; up to 2 % would be normal

      Evidence  - an example of the failure: trace 00000000000000000001772366500000
                - etcd: calls from web to etcd in put fail 100 % of the time instead of 1 %
                trace 00000000000000000001772366510000

      Symptoms  db/web: ErrorRate

      Timeline  Today
                hh:mm The failure began.
                hh:mm Homeostat detected the problem.
      "
    `);
  });

  it.each(['postgres', 'etcd.other.svc'])(
    'does not hide the errors of who calls %s',
    async (host) => {
      const { etcd, serve } = await withClient(host);
      etcd.cut([1]);
      expect(await serve(70, true)).toHaveLength(2);
    },
  );

  it('takes in the Incident of a client that cried first, and lets it go if it stays ill', async () => {
    const { etcd, serve } = await withClient('etcd');
    const folded = async (seconds: number) =>
      (await serve(seconds, true)).flatMap(({ foldedInto }) => foldedInto ?? []);
    expect(await serve(60, true)).toHaveLength(1);
    etcd.cut([1]);
    expect(await folded(30)).toHaveLength(1);
    etcd.heal();
    expect(await folded(160)).toEqual([]);
  });
});
