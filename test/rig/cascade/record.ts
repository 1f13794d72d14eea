// SPDX-License-Identifier: Apache-2.0
// Records shops side by side, without an operator, as docs/howto/backtest.md tells users to:
//
//   node test/rig/cascade/record.ts test/fixtures/shop cascade slow-query bad-rollout
import { spawn } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { constants, zstdCompress } from 'node:zlib';
import { startCollector } from '../collector/collector.ts';
import type { RealNodeCluster } from '../real-node/real-node-cluster.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { FAULT_MS, type Fault, SCENARIOS, SERIES } from './faults.ts';
import { Shop, startShopNode } from './shop.ts';

const [BEFORE_MS, BETWEEN_MS, SCENARIO_MS] = [130_000, 65_000, 75_000];
const WATCHED = ['pods', 'replicasets', 'deployments'];
const now = (): string => new Date().toISOString();

const keep = async (path: string, content: string | Buffer): Promise<void> => {
  const params = { [constants.ZSTD_c_compressionLevel]: 15 };
  await mkdir(dirname(path), { recursive: true });
  await writeFile(`${path}.zst`, await promisify(zstdCompress)(content, { params }));
};

const startRecorder = (host: string, path: string) => {
  const pipeline = { receivers: ['otlp'], exporters: ['file'] };
  return startCollector({
    configs: ({ http }) => [
      {
        receivers: { otlp: { protocols: { http: { endpoint: `${host}:${http}` } } } },
        exporters: { file: { path } },
        service: { pipelines: { traces: pipeline, metrics: pipeline, logs: pipeline } },
      },
    ],
  });
};

/** @returns what ends the watch and gives its output */
const watch = async (cluster: RealNodeCluster, namespace: string, resource: string) => {
  const { kubectl } = await ensureBinaries(['kubectl']);
  const child = spawn(kubectl, [
    `--kubeconfig=${cluster.kubeconfigPath}`,
    '-n',
    namespace,
    'get',
    resource,
    '-o',
    'yaml',
    '--watch',
    '--output-watch-events',
    '--show-managed-fields',
  ]);
  const output = text(child.stdout);
  return (): Promise<string> => {
    child.kill();
    return output;
  };
};

/** The fault of a scenario lasts to the end. @returns the truth */
const play = async (shop: Shop, name: string): Promise<readonly object[]> => {
  const scenario: Fault | undefined = SCENARIOS[name as keyof typeof SCENARIOS];
  const truth: object[] = [];
  await sleep(BEFORE_MS);
  for (const fault of SERIES[name] ?? [scenario]) {
    const [from, first] = [now(), shop.answers.length];
    await Promise.all([fault.begin(shop), sleep(name in SERIES ? FAULT_MS : SCENARIO_MS)]);
    if (name in SERIES) await fault.end?.(shop);
    const answers = shop.answers.slice(first);
    const failed = answers.filter((status) => status !== 200).length;
    truth.push({ ...fault, from, to: now(), requests: answers.length, failed });
    console.log(name, JSON.stringify(truth.at(-1)));
    if (name in SERIES) await sleep(BETWEEN_MS);
  }
  return truth;
};

/** Builds a shop. @returns what records it */
const prepare = async (cluster: RealNodeCluster, name: string) => {
  const file = join(cluster.dir, `${name}.jsonl`);
  const collector = await startRecorder(cluster.hostIp, file);
  const shop = new Shop(cluster, name, `http://${cluster.hostIp}:${collector.ports.http}`);
  await shop.build();
  const watches = await Promise.all(WATCHED.map((resource) => watch(cluster, name, resource)));
  return async (into: string, seed: number): Promise<void> => {
    const [folder, from] = [join(into, name), now()];
    void shop.serve(seed);
    const truth = { namespace: name, from, faults: await play(shop, name), to: now() };
    await collector.stop();
    shop.close();
    const atTheEnd = await shop.kubectl('get', [...WATCHED, 'services'].join(), '-o', 'yaml');
    await keep(join(folder, 'objects/end.yaml'), atTheEnd);
    for (const [index, end] of watches.entries()) {
      await keep(join(folder, `objects/${WATCHED[index]}.yaml`), await end());
    }
    await keep(join(folder, 'otlp.jsonl'), await readFile(file));
    await writeFile(join(folder, 'truth.json'), `${JSON.stringify(truth, null, 2)}\n`);
  };
};

const [into = '', ...names] = process.argv.slice(2);
const known = Object.keys({ ...SCENARIOS, ...SERIES });
if (names.length === 0 || names.some((name) => !known.includes(name))) {
  throw new Error(`usage: record.ts FOLDER NAME..., of ${known.join(', ')}`);
}
const node = await startShopNode('record');
try {
  const recorders = await Promise.all(names.map((name) => prepare(node, name)));
  console.log(`recording; the cluster is at ${node.kubeconfigPath}`);
  await Promise.all(recorders.map((record, index) => record(into, index + 1)));
} finally {
  await node.stop();
}
