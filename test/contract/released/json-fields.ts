// SPDX-License-Identifier: Apache-2.0
/** Lists the fields of the JSON that subcommands and routes answer with, for input that fills as many as it can. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createEngine } from '../../../src/analysis/engine.ts';
import { EventMemory } from '../../../src/kubernetes/cache/event-memory.ts';
import { inProcessAnalysis } from '../../../src/offline/simulate/in-process-analysis.ts';
import { serveDecisions } from '../../../src/operator/serve/decisions.ts';
import { serveHistory } from '../../../src/operator/serve/history.ts';
import { serveTelemetry } from '../../../src/operator/serve/telemetry.ts';
import { releasedSnapshot } from '../../fixtures/released/read-released.ts';
import { NOW_MS, spanRows } from '../../fixtures/traces/span-rows.ts';
import { type Canned, CannedTransport, say } from '../../unit/cli/canned-cluster.ts';
import { ONE_NIGHT } from '../../unit/cli/one-night.ts';
import { placeOf, UpgradedWorld } from './upgraded-world.ts';

const ROOT = join(import.meta.dirname, '../../..');
const LEAK = join(ROOT, 'test/fixtures/leak');
const SNAPSHOTS = ['floor', 'replacement-approval', 'restart-approval', 'rollback-approval'];

const COMMANDS = [
  'version',
  'status -A',
  'doctor',
  'why web -n shop',
  'quorum etcd -n replacement',
  'explain incident/web-bj2ff6k3s7zogau7khpf -n rollback-approval',
  'approve leaks-jhmk5rdoinhxzak5ugbh -n restart-approval',
  'reject leaks-jhmk5rdoinhxzak5ugbh -n restart-approval',
  'pause policy/scale -n floor',
  'resume policy/scale -n floor',
].map((line) => line.split(' '));

const pathsOf = (value: unknown, path: string): readonly string[] => {
  if (Array.isArray(value)) return value.flatMap((each) => pathsOf(each, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  // The fields of an object of Kubernetes are guarded by its schema.
  if ('metadata' in value) return [];
  return Object.entries(value).flatMap(([name, each]) => [
    `${path}.${name}`,
    ...pathsOf(each, `${path}.${name}`),
  ]);
};

const commandAnswers = async (scratch: string) => {
  const stored = SNAPSHOTS.flatMap((name) => releasedSnapshot('cabea28', name).items).map(
    (object): Canned => ({ in: placeOf(object).resource, object: { ...object } }),
  );
  const counted: Canned = {
    in: 'healingapprovals',
    object: {
      metadata: { name: 'made', namespace: 'restart-approval' },
      status: { result: 'Counted' },
    },
  };
  const cluster = new CannedTransport([...ONE_NIGHT, ...stored, counted], [], {
    '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
      status: { userInfo: { username: 'alice' } },
    },
  });
  const trace = join(scratch, 'demand.csv');
  await writeFile(trace, 'time,requests\n0,10\n600,90\n1200,10\n');
  const policy = join(LEAK, 'policy.yaml');
  const lines = [
    ...COMMANDS,
    ['verify', join(ROOT, 'test/unit/cli/testdata/faulty')],
    ['simulate', `--trace=${trace}`, '--pod-rate=10', `--svg=${join(scratch, 'picture.svg')}`],
    [
      'backtest',
      `--policy=${policy}`,
      `--against=${policy}`,
      `--otlp=${LEAK}/otlp.pb.zst`,
      `--objects=${LEAK}/objects`,
    ],
  ];
  const answers: (readonly [string, string])[] = [];
  for (const line of lines) {
    const { out, complaint } = await say(cluster, [...line, '-ojson']);
    if (out === '') throw new Error(`${line.join(' ')}: ${complaint}`);
    answers.push([line[0] ?? '', out]);
  }
  return answers;
};

/** The path and the body of routes below `/telemetry/`, after one failed request. */
export const telemetryAnswers = (names: readonly string[]) => {
  const engine = createEngine({ detectors: [] });
  const workload = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    namespace: 'shop',
    name: 'web',
    uid: 'web',
  };
  const container = {
    ref: { pod: { namespace: 'shop', name: 'web-1', uid: 'pod' }, workload, container: 'web' },
    templateHash: '',
    memoryLimitBytes: null,
    restartCount: 0,
    startedAtMs: NOW_MS,
    podCreatedAtMs: NOW_MS,
    podReady: true,
    lastTermination: null,
  };
  engine.apply([{ kind: 'upsert', podUid: 'pod', containers: [container] }]);
  const spans = spanRows([
    { trace: 1, id: 1, kind: 'client', service: 'shop' },
    { trace: 1, id: 2, parent: 1, kind: 'server', service: 'web', podUid: 'pod', status: 'error' },
  ]);
  const rest = { gauges: [], items: 2, rejected: 0, rejectionMessage: '' };
  engine.ingest({ signal: 'traces', receivedAtMs: NOW_MS, spans, ...rest }, NOW_MS);
  engine.expire(NOW_MS + 10_000);
  const analysis = inProcessAnalysis(engine, { wallMs: () => NOW_MS });
  return Promise.all(
    names.map(async (name) => {
      const url = new URL(`http://localhost/telemetry/${name}`);
      const page = await serveTelemetry(analysis, url, NOW_MS + 10_000);
      return [url.pathname, page?.body ?? ''] as const;
    }),
  );
};

const historyAnswer = () => {
  const memory = new EventMemory();
  memory.remember({
    id: '1',
    namespace: 'shop',
    kind: 'Deployment',
    name: 'web',
    by: 'somebody',
    reason: 'ScalingReplicaSet',
    message: 'scaled',
    firstMs: 1,
    lastMs: 1,
    count: 1,
  });
  const url = new URL('http://localhost/history?namespace=shop&names=web');
  return [url.pathname, serveHistory(memory, url).body] as const;
};

const decisionsAnswer = async () => {
  const world = new UpgradedWorld('restart-approval', false);
  world.leakingUid = world.before('HealingAction').spec.target.uid;
  await world.run(40);
  const url = new URL('http://localhost/decisions');
  const { body } = serveDecisions((filter) => world.operator.loop.decisions(filter), url);
  world.operator.stop();
  return [url.pathname, body] as const;
};

/** Each as `SUBCOMMAND .path` or `ROUTE .path`. */
export const jsonFields = async (): Promise<readonly string[]> => {
  const scratch = await mkdtemp(join(tmpdir(), 'homeostat-fields-'));
  const answers = [
    ...(await commandAnswers(scratch).finally(() => rm(scratch, { recursive: true }))),
    ...(await telemetryAnswers(['services', 'graph', 'coverage'])),
    historyAnswer(),
    await decisionsAnswer(),
  ];
  return [...new Set(answers.flatMap(([name, text]) => pathsOf(JSON.parse(text), `${name} `)))];
};
