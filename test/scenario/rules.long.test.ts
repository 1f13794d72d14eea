// SPDX-License-Identifier: Apache-2.0
// The three examples/rules heal their faults at the same time, on a real node with the chart, Prometheus and
// Alertmanager. Only two times are shortened: `verify`, and how long a connection must have been idle.
import { afterAll, beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { runHomeostat } from '../../demo/explore.ts';
import { Narrator } from '../../demo/narrator.ts';
import { operatorWrites } from '../../demo/observed.ts';
import { followRule, VERIFY } from '../../demo/scenarios/rule/follow.ts';
import { rule } from '../../demo/scenarios/rule/index.ts';
import { type RuleStage, setRuleStage } from '../../demo/scenarios/rule/stage.ts';
import { NAMESPACE, named } from '../../demo/scenarios/rule/workloads.ts';
import { textOf } from '../docs/markdown.ts';
import { IS_LONG } from '../length.ts';
import { collectorImage } from '../rig/collector/collector-image.ts';
import { nodeCollectorLogs } from '../rig/collector/node-collector.ts';
import { gitRepository, kustomization, startFlux } from '../rig/gitops/flux.ts';
import { startGitea } from '../rig/gitops/gitea.ts';
import { apply } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { availabilityOf } from '../rig/toolchain/ensure-binaries.ts';
import {
  inVolume,
  secureIngestion,
  startThumbnails,
  startVolumeCollector,
} from './cache-volume.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);
/** Only `make test-long` compiles Flux. Without it, kubectl applies that example too. */
const hasFlux =
  IS_LONG || (await availabilityOf(['source-controller', 'kustomize-controller'])) === 'cached';

const narrator = new Narrator((text) => process.stdout.write(text), false);
let stage: RuleStage;

const example = (path: string) =>
  parseAllDocuments(textOf(`examples/rules/${path}.yaml`).replace('5 minutes', '15 seconds'))
    .map((each) => each.toJS())
    .map((each) =>
      each.kind === 'HealingPolicy' ? { ...each, spec: { ...each.spec, verify: VERIFY } } : each,
    );

const kubectl = async (command: string): Promise<string> => {
  const { stdout, stderr } = await stage.cluster.kubectl([...command.split(' '), '-n', NAMESPACE]);
  return stdout + stderr;
};

const printState = async (): Promise<void> => {
  const outputs = [
    kubectl('get pods,jobs,pvc,events -A'),
    kubectl('get healingpolicies,invariantspecs,incidents,healingactions -oyaml'),
    kubectl('logs --prefix -l job-name'),
    kubectl('logs --prefix -l app'),
    fetch(`${stage.prometheus.url}/api/v1/rules`).then((response) => response.text()),
    nodeCollectorLogs(stage.cluster),
    stage.operatorLogs(),
  ];
  narrator.list(await Promise.all(outputs.map((each) => each.catch(String))));
};

const explained = (test: () => Promise<void>) => (context: TestContext) => {
  context.onTestFailed(printState);
  return test();
};

const applyWithFlux = async (objects: readonly { kind: string }[]) => {
  const { cluster } = stage;
  const [gitea, flux] = await Promise.all([startGitea(cluster), startFlux(cluster)]);
  const files = Object.fromEntries(objects.map((each) => [`rules/${each.kind}.yaml`, each]));
  const { url } = await gitea.createRepository('rules', files);
  const source = gitRepository(NAMESPACE, 'rules', url);
  // It keeps correcting drift and pruning while the Job runs.
  const rules = kustomization(NAMESPACE, 'rules', { source, path: 'rules' }, { interval: '15s' });
  await apply(cluster, [source, rules]);
  await flux.ready(rules);
};

const healedByOneJob = (mode: string, message: RegExp) => ({
  actions: [{ spec: { mode }, status: { phase: 'Succeeded' } }],
  incidents: [
    {
      status: {
        outcome: 'Healed',
        jobs: [{ exitCode: 0, message: expect.stringMatching(message) }],
      },
    },
  ],
});

const restartsConsumer = async () => {
  const { checks } = await (await rule.prepare(stage, { isLong: false })).play(narrator);
  expect(checks.filter(({ hasPassed }) => !hasPassed)).toEqual([]);
};

const endsConnections = async () => {
  const { cluster, database } = stage;
  await database.sql(`CREATE USER reports;
    CREATE USER app PASSWORD 'swordfish' IN ROLE pg_signal_backend, pg_read_all_stats`);
  const stringData = { PGUSER: 'app', PGPASSWORD: 'swordfish' };
  await apply(cluster, [
    { apiVersion: 'v1', kind: 'Secret', metadata: named('postgres-runbook'), stringData },
  ]);
  const objects = example('idle-connections');
  await (hasFlux ? applyWithFlux(objects) : apply(cluster, objects));
  const busy = await database.connect('reports');
  await busy.query('BEGIN');
  for (let count = 0; count < 75; count += 1) await database.connect('reports');
  const { asked, approve, ended } = followRule(stage, 'idle-connections', narrator);
  expect(await kubectl(`get job ${(await asked()).action.metadata.name}`)).toContain('NotFound');
  await approve();
  expect(await ended()).toMatchObject(healedByOneJob('Approve', /^75 connections ended$/));
  expect(
    await database.sql("SELECT state FROM pg_stat_activity WHERE usename = 'reports'"),
  ).toEqual([{ state: 'idle in transaction' }]);
};

const cleansVolume = async () => {
  const { cluster } = stage;
  await startVolumeCollector(cluster);
  await apply(
    cluster,
    ['invariant', 'rule'].flatMap((file) => example(`filling-volume/${file}`)),
  );
  await cluster.waitFor('the invariant holds', async () =>
    (
      await kubectl('get invariantspecs -ojsonpath={..conditions[?(@.type=="Holds")].status}')
    ).includes('True'),
  );
  await inVolume(cluster, 'fallocate -l 1M new; fallocate -l 8M old; touch -d yesterday old');
  const { ended } = followRule(stage, 'filling-volume', narrator);
  expect(await ended()).toMatchObject(healedByOneJob('Auto', / 10% \/cache$/));
  expect(await inVolume(cluster, 'ls')).toBe('new');
};

describe.skipIf(skip !== undefined)('a rule', () => {
  beforeAll(async () => {
    stage = await setRuleStage({
      node: 'real',
      name: 'rules',
      images: [await collectorImage()],
      kubelet: { volumeStatsAggPeriod: '5s' },
      onProgress: (line) => narrator.say('setup', line),
      beforeInstall: async (cluster) => {
        narrator.say('setup', `KUBECONFIG=${cluster.kubeconfigPath}`);
        await startThumbnails(cluster);
        return [`runbooks.namespaces={${NAMESPACE}}`, ...(await secureIngestion(cluster))];
      },
    });
  });
  afterAll(() => stage?.stop());

  it.concurrent('restarts a stuck consumer on an alert', explained(restartsConsumer));
  it.concurrent('ends idle connections with a Job', explained(endsConnections));
  it.concurrent('cleans a volume on an invariant, without approval', explained(cleansVolume));

  it('has created each Job once, with permissions that `doctor` confirms', async () => {
    const writes = operatorWrites(await stage.cluster.audit.read(), NAMESPACE);
    const ofBatch = writes.filter(({ objectRef }) => objectRef?.apiGroup === 'batch');
    expect(ofBatch.map(({ verb }) => verb)).toEqual(['create', 'create']);
    expect(await runHomeostat(stage, ['doctor'])).toContain(`runbooks may run in ${NAMESPACE}`);
  });

  it.skipIf(!hasFlux)('was applied by Flux, which has left its Job alone', async () => {
    const owned = 'get healingpolicies,cronjobs,jobs -oname -l kustomize.toolkit.fluxcd.io/name';
    expect((await kubectl(owned)).trim().split('\n')).toEqual([
      'healingpolicy.homeostat.dev/idle-connections',
      'cronjob.batch/end-idle-connections',
    ]);
    expect(await kubectl('get jobs -ojsonpath={..succeeded}')).toBe('1 1');
  });
});
