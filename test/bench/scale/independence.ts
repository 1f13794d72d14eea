// SPDX-License-Identifier: Apache-2.0
/**
 * Two equal shards at the same time, each on an API server of its own. One of them shares its cluster with nine times
 * as many pods of other shards, which change nine times as often.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { store } from '../../rig/control-plane/stored-objects.ts';
import { apply } from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { cpuMs, residentMemory } from '../ingest/process-figures.ts';
import { type Crowd, makeCrowd } from './crowd.ts';
import { shortPolicy } from './leaks.ts';
import type { ScaleSetting } from './measure.ts';
import { MemoryFigures } from './memory-figures.ts';
import { writePods } from './updates.ts';

const MIB = 2 ** 20;
/** The other shards together are this many times as large. */
const OTHERS = 9;
const NAMESPACES = 10;
/** Updates a second for each thousand pods. */
const UPDATE_RATE = 2;

interface Side {
  readonly cluster: ControlPlane;
  readonly own: readonly Crowd[];
  readonly foreign: readonly Crowd[];
  readonly operator: OperatorProcess;
}

const addCrowds = async (
  cluster: ControlPlane,
  shard: string,
  { count, pods }: { readonly count: number; readonly pods: number },
): Promise<readonly Crowd[]> => {
  const names = Array.from({ length: count }, (_, index) => `${shard}-${index}`);
  const labels = { [SHARD_LABEL]: shard };
  await apply(
    cluster,
    names.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } })),
  );
  const size = { pods, policies: Math.ceil(pods / 35), services: Math.ceil(pods / 20) };
  const crowds: Crowd[] = [];
  for (const name of names) {
    const crowd = makeCrowd(name, size, shortPolicy);
    await store(cluster.etcdPort, crowd.objects);
    crowds.push({ ...crowd, objects: [] });
  }
  return crowds;
};

const startCluster = async (name: string): Promise<ControlPlane> => {
  const cluster = await startControlPlane({
    name,
    components: ['etcd', 'kube-apiserver'],
    extraArgs: { 'kube-apiserver': ['--audit-policy-file='] },
  });
  const values = ['--set', 'replicas=0,shards.names={other,own},shards.collector.enabled=false'];
  await mustHelm(
    ['install', 'homeostat', CHART, NO_POLICY, '-n', NAMESPACE, '--create-namespace', ...values],
    cluster.kubeconfigPath,
  );
  return cluster;
};

const startShard = async (cluster: ControlPlane, program: string): Promise<OperatorProcess> => {
  return startOperatorProcess({
    main: join(program, 'main.mjs'),
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: NAMESPACE, name: 'homeostat' },
    }),
    namespace: NAMESPACE,
    leaseName: 'homeostat-shard-own',
    args: ['--shard=own', '--shards=other,own', '--lease-duration=45s', '--renew-deadline=40s'],
    logFile: join(cluster.dir, 'shard.log'),
    watchdog: cluster.watchdog,
  });
};

/** A shard that has lost its watches is cheap. */
const watchedWorkloads = async ({ operator }: Side): Promise<number> =>
  JSON.parse((await operator.page('/telemetry/coverage?limit=5000')).body).workloads?.length ?? 0;

const compare = async (sides: readonly Side[], setting: ScaleSetting): Promise<void> => {
  const { isQuick, progress, print, add } = setting;
  const all = ({ own }: Side): number =>
    own.reduce((sum, { pods }) => sum + new Set(pods.map(({ workload }) => workload)).size, 0);
  for (const side of sides) {
    await side.cluster.waitFor(
      'the shard owns its namespaces',
      async () => (await watchedWorkloads(side)) === all(side),
    );
  }
  const figures = sides.flatMap(({ own, operator }) =>
    own.map((crowd) => new MemoryFigures(crowd, operator.ports.http)),
  );
  for (const each of figures) each.start({ awaitsHistory: false });
  const stops = sides.flatMap(({ cluster, own, foreign }) =>
    [...own, ...foreign].map((crowd) =>
      writePods(cluster.etcdPort, crowd, (UPDATE_RATE * crowd.pods.length) / 1_000),
    ),
  );
  const seconds = isQuick ? 45 : 120;
  progress(`memory of each pod every 30 s: 35 s to settle, then ${seconds} s`);
  await sleep(35_000);
  const before = sides.map(({ operator }) => cpuMs(operator.pid));
  await sleep(seconds * 1_000);
  const [alone, beside] = sides.map(({ operator: { pid } }, index) => ({
    cpu: (cpuMs(pid) - (before[index] ?? 0)) / seconds / 10,
    memory: residentMemory(pid).nowBytes / MIB,
  }));
  await Promise.all([...stops.map((stop) => stop()), ...figures.map((each) => each.stop())]);
  const [refusal] = figures.flatMap(({ refusals }) => refusals);
  if (refusal !== undefined) throw new Error(`telemetry was refused: ${refusal}`);
  for (const side of sides) {
    if ((await watchedWorkloads(side)) !== all(side))
      throw new Error('a shard lost its namespaces');
  }
  if (alone === undefined || beside === undefined) return;
  const said = ({ cpu, memory }: typeof alone) =>
    `${cpu.toFixed(2)} % of a core, ${memory.toFixed(0)} MiB`;
  print(`\na shard alone: ${said(alone)}; beside the pods of other shards: ${said(beside)}`);
  const row = { unit: 'x alone', goal: 1.2, better: 'lower' } as const;
  add({ ...row, id: 'scale.shard-cpu-beside-others', value: beside.cpu / alone.cpu });
  add({ ...row, id: 'scale.shard-memory-beside-others', value: beside.memory / alone.memory });
};

/** Measures what the pods of other shards cost a shard. */
export const measureIndependence = async (setting: ScaleSetting): Promise<void> => {
  const { isQuick, progress, program } = setting;
  const pods = isQuick ? 1_000 : 5_000;
  const size = { count: NAMESPACES, pods: pods / NAMESPACES };
  const clusters: ControlPlane[] = [];
  try {
    progress(`making two shards of ${pods} pods, and ${OTHERS * pods} pods of other shards`);
    const filled = [];
    for (const others of [0, OTHERS]) {
      const cluster = await startCluster(`shard-beside-${others}`);
      clusters.push(cluster);
      const own = await addCrowds(cluster, 'own', size);
      const foreign =
        others === 0
          ? []
          : await addCrowds(cluster, 'other', { ...size, count: others * NAMESPACES });
      filled.push({ cluster, own, foreign });
    }
    progress('starting the shards');
    const sides = await Promise.all(
      filled.map(async (side) => ({ ...side, operator: await startShard(side.cluster, program) })),
    );
    await compare(sides, setting);
    await Promise.all(sides.map(({ operator }) => operator.stop()));
  } finally {
    await Promise.all(clusters.map((each) => each.stop()));
  }
};
