// SPDX-License-Identifier: Apache-2.0
// A database fills its claim and crashes, and its client stops responding. There is no telemetry.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { NO_LOG_QUOTES } from '../../../src/base/domain/cluster/marks.ts';
import { ERROR_TRAITS } from '../../../src/base/domain/telemetry/logs/error-traits.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { Call } from '../../../src/cli/mcp/call.ts';
import { TOOLS } from '../../../src/cli/mcp/tools.ts';
import { serviceMap } from '../../../src/console/views/service-map.ts';
import { SCANNED } from '../../../src/offline/scan/inventory.ts';
import { PodLogs } from '../../model/pod-logs.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';
import { deployment, service, upgrade } from './chart-stage.ts';
import { ours, RevertStage, WEB } from './revert-stage.ts';

const FULL = 'FATAL:  could not write lock file "postmaster.pid": No space left on device';
const [logs, output] = [new PodLogs(), [] as unknown[]];
let stage: RevertStage;

const addDatabase = (own: RevertStage): void => {
  const db = deployment('db', '1', []);
  const { spec } = db.spec.template;
  spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  spec.containers[0].volumeMounts = [{ name: 'data', mountPath: '/var/lib/db' }];
  upgrade(own, [db, service('db', 5432)]).server.put(
    { group: '', resource: 'persistentvolumeclaims' },
    {
      metadata: { ...WEB, name: 'data' },
      spec: { resources: { requests: { storage: '2Gi' } } },
      status: { phase: 'Bound', capacity: { storage: '2Gi' } },
    },
  );
  own.surroundings = { readPodLog: logs.read, onOutput: (...more) => output.push(more) };
};

beforeAll(async () => {
  stage = await RevertStage.healthy({
    prepare: addDatabase,
    adjust: ({ spec }: Json) => {
      spec.template.spec.containers[0].env = [{ name: 'DB_HOST', value: 'db' }];
    },
  });
  const { cluster, clock } = await stage.run(200);
  expect(logs.requests).toEqual([]);
  for (const { process } of cluster.podsOf('web')) process!.frozenMs = clock.wallMs();
  const db = cluster.podsOf('db')[0]!;
  await stage.run(100, () => {
    if (db.process === null) return;
    logs.write(db, clock.wallMs(), `chmod: /run/db: Operation not permitted\n${FULL}`);
    db.kill('Error', 1);
  });
});
afterAll(() => stage.kill());

const incidents = (): readonly Json[] => stage.server.all(ours('incidents'));
const ofDatabase = (): Json => incidents().find(({ spec }) => spec.subject.workload.name === 'db');
const now = () => stage.clock.wallMs();

const transport = async () => {
  const pod = stage.cluster.podsOf('db')[0]!.name;
  const log = await logs.read({ ...WEB, pod, container: 'app', previous: true });
  const objects = [...SCANNED, ours('incidents')].flatMap((type) =>
    stage.server.all(type).map((object: Json) => ({ in: type.resource, object })),
  );
  return new CannedTransport(objects, [], { [`/api/v1/namespaces/shop/pods/${pod}/log`]: log });
};

const run = async (...args: string[]) =>
  (await say(await transport(), [...args, '-n', 'shop'], { now })).out;

it('names the full claim, and keeps the line in one field', () => {
  const { investigation, ...rest } = ofDatabase().status;
  expect(investigation.errors[0]).toMatchObject({ errorClass: 'NoSpace', continues: true });
  expect(rest.reachedLimits).toMatchObject([{ type: 'Volume', proposed: '3Gi' }]);
  expect(JSON.stringify([rest, stage.messages, stage.records, output])).not.toContain('postmaster');
});

it('shows the line in `why` and `explain`, and only what it means over MCP', async () => {
  const { name } = ofDatabase().metadata;
  expect(await run('why', 'web')).toContain('postmaster');
  expect(await run('explain', `incident/${name}`)).toContain('postmaster');
  const cluster = new Cluster((await transport()) as Json, { ...WEB, server: 'https://cluster' });
  const asked: Json = { program: 'homeostat', cluster: async () => cluster };
  const operator = { operatorNamespace: 'homeostat-system', operatorUrl: null };
  const calls = { get_incident: { ...WEB, name }, why: { workload: 'db' } };
  for (const [tool, args] of Object.entries(calls)) {
    const own = TOOLS.find((each) => each.name === tool)!;
    const call = new Call(asked, operator, new AbortController().signal);
    const result = JSON.stringify(
      await call.resultOf(() => own.run(own.input.parse(args) as never, call)),
    );
    expect(result).toContain(ERROR_TRAITS.NoSpace.description);
    expect(result).not.toContain('postmaster');
  }
});

it('draws the dependency on a map without traces, for its namespace only', () => {
  const graph: Json = { nodes: [], edges: [], workloads: [], sinceMs: 0, untilMs: 60_000 };
  const edgesIn = (namespace: string) =>
    serviceMap({ graph, incidents: incidents(), namespace, focus: null }).edges;
  expect(edgesIn('shop')).toMatchObject([{ health: 'critical', source: 'setting DB_HOST' }]);
  expect(edgesIn('other')).toEqual([]);
});

it('is found by `scan`, and the dependency also with --no-logs', async () => {
  const scan = async (...flags: string[]) =>
    JSON.parse(await run('scan', '-o', 'json', ...flags)).problems.sort((a: Json, b: Json) =>
      a.workload.name.localeCompare(b.workload.name),
    );
  const dependencies = [{ server: 'Deployment/db', state: 'Down' }];
  expect(await scan()).toMatchObject([
    { fix: { commands: [expect.stringContaining('3Gi')] } },
    {
      fix: { text: expect.stringContaining('Deployment db') },
      investigation: { dependencies, fullClaims: [{ name: 'data' }] },
    },
  ]);
  expect(await scan('--no-logs')).toMatchObject([
    { fix: { commands: [] } },
    { investigation: { dependencies, errors: [] } },
  ]);
});

// It changes the cluster, so it comes last.
it('shows only the class of a backend that asks for it, also to its client and in `scan`', async () => {
  const type = { group: 'apps', resource: 'deployments' };
  const db = stage.server.all(type).find(({ metadata }: Json) => metadata.name === 'db') as Json;
  const annotations = { ...db.metadata.annotations, [NO_LOG_QUOTES]: 'true' };
  stage.server.put(type, { ...db, metadata: { ...db.metadata, annotations } });
  await stage.run(20);
  for (const shown of [JSON.stringify(incidents()), await run('scan', '-o', 'json')])
    expect(['NoSpace', 'postmaster'].map((each) => shown.includes(each))).toEqual([true, false]);
});
