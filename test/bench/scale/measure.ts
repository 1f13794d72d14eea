// SPDX-License-Identifier: Apache-2.0
import { linkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import type { OperatorProcess } from '../../rig/operator/operator-process.ts';
import { bytesRead, cpuMs, residentMemory, threadCpuMs } from '../ingest/process-figures.ts';
import type { Row } from '../ingest/rows.ts';
import type { Crowd } from './crowd.ts';
import { decisionTimes, shortPolicy, WAVES } from './leaks.ts';
import { MemoryFigures } from './memory-figures.ts';
import { writePods } from './updates.ts';
import { startWorld, type World } from './world.ts';

const MIB = 2 ** 20;
/** The smaller namespace has this part of everything. */
const PART = 10;
const UPDATES_PER_SECOND = 50;

/** What the bench works with. */
export interface ScaleSetting {
  /** Folder of the bundled operator. */
  readonly program: string;
  readonly pods: number;
  readonly isQuick: boolean;
  /** `watching`, `telemetry`, `leaks`, `storm`. */
  readonly parts: ReadonlySet<string>;
  readonly keepLog?: string;
  readonly print: (line: string) => void;
  /** Says what is done now. */
  readonly progress: (text: string) => void;
  /** Takes a figure as soon as there is one. */
  readonly add: (row: Row) => void;
}

/** CPU time that each process takes in a time, in ms. */
const cpuIn = async (seconds: number, pids: readonly number[]): Promise<readonly number[]> => {
  const before = pids.map(cpuMs);
  await sleep(seconds * 1_000);
  return pids.map((pid, index) => cpuMs(pid) - (before[index] ?? 0));
};

/** Waits until the processes together take less than a fifth of a core, or for a minute. */
const settled = async (pids: readonly number[]): Promise<void> => {
  for (let look = 0; look < 12; look += 1) {
    const busyMs = (await cpuIn(5, pids)).reduce((sum, ms) => sum + ms, 0);
    if (busyMs < 1_000) return;
  }
};

const cores = (ms: number, seconds: number): string => `${(ms / seconds / 10).toFixed(2)} %`;

const threads = (pid: number, before: ReadonlyMap<string, number>): string =>
  [...threadCpuMs(pid)]
    .map(([name, ms]) => [name, ms - (before.get(name) ?? 0)] as const)
    .filter(([, ms]) => ms > 0)
    .toSorted((a, b) => b[1] - a[1])
    .map(([name, ms]) => `${name} ${ms.toFixed(0)} ms`)
    .join(', ');

/** Watching alone, beside informers that hear of the same changes at the same time. */
const measureWatching = async (
  { cluster, startRival }: World,
  { crowd, operator }: { readonly crowd: Crowd; readonly operator: OperatorProcess },
  { isQuick, progress, print, add }: ScaleSetting,
): Promise<void> => {
  progress('starting informers of client-go');
  const protobuf = await startRival(crowd, 'application/vnd.kubernetes.protobuf');
  const json = await startRival(crowd, 'application/json');
  const started = cpuMs(operator.pid);
  print(
    `\nfirst lists of ${protobuf.objects} objects: ${started} ms of CPU time (the whole start), client-go ${cpuMs(protobuf.pid)} ms (protobuf), ${cpuMs(json.pid)} ms (JSON)`,
  );
  const rss = (pid: number): string => `${(residentMemory(pid).nowBytes / MIB).toFixed(0)} MiB`;
  print(
    `memory after them: ${rss(operator.pid)}, client-go ${rss(protobuf.pid)} (protobuf), ${rss(json.pid)} (JSON)`,
  );
  const seconds = isQuick ? 20 : 60;
  const pids = [operator.pid, protobuf.pid, json.pid];
  await settled(pids);
  const quiet = await cpuIn(seconds / 2, pids);
  progress(`writing ${UPDATES_PER_SECOND} pods a second for ${seconds} s`);
  const stop = writePods(cluster.etcdPort, crowd, UPDATES_PER_SECOND);
  await sleep(2_000);
  const before = threadCpuMs(operator.pid);
  const readBefore = pids.map(bytesRead);
  const [ours = 0, theirs = 0, theirsJson = 0] = await cpuIn(seconds, pids);
  const [read = 0, , readJson = 0] = pids.map(
    (pid, index) => bytesRead(pid) - (readBefore[index] ?? 0),
  );
  print(`  threads of the operator: ${threads(operator.pid, before)}`);
  const written = await stop();
  const heard = await protobuf.stop();
  await json.stop();
  // The last ones may still be on their way.
  if (heard < 0.9 * written)
    throw new Error(`the informers heard of ${heard} of ${written} updates`);
  // A watch that has died is cheap.
  if (!(read > 0.9 * readJson))
    throw new Error(`the operator read ${read} bytes, the informers ${readJson}`);
  print(
    `CPU at ${UPDATES_PER_SECOND} updates a second: ${cores(ours, seconds)} of a core, client-go ${cores(theirs, seconds)} (protobuf), ${cores(theirsJson, seconds)} (JSON)`,
  );
  print(`  without any: ${quiet.map((ms) => cores(ms, seconds / 2)).join(', ')}`);
  const row = { unit: 'x client-go', better: 'lower' } as const;
  add({ ...row, id: 'scale.cpu-watching-json', value: ours / theirsJson, goal: 1.5 });
  add({ ...row, id: 'scale.cpu-watching-protobuf', value: ours / theirs, goal: null });
};

/** Fills the windows of all pods. */
const tellHistory = async (
  figures: readonly MemoryFigures[],
  progress: ScaleSetting['progress'],
): Promise<void> => {
  for (const each of figures) {
    await each.tellHistory((share) =>
      progress(`telling five days of memory figures: ${(100 * share).toFixed(0)} %`),
    );
  }
};

/** With telemetry of all pods: memory, and what ten times as many pods cost. */
const measureTelemetry = async (
  { cluster }: World,
  sides: readonly { readonly crowd: Crowd; readonly operator: OperatorProcess }[],
  figures: readonly MemoryFigures[],
  { isQuick, progress, print, add }: ScaleSetting,
): Promise<void> => {
  const pids = sides.map(({ operator }) => operator.pid);
  progress('waiting until they are analysed');
  await settled(pids);
  const stops = sides.map(({ crowd }, index) =>
    writePods(cluster.etcdPort, crowd, UPDATES_PER_SECOND / (index === 0 ? 1 : PART)),
  );
  const seconds = isQuick ? 30 : 120;
  await sleep(2_000);
  progress(`one figure of each pod every 30 s, for ${seconds} s`);
  const before = threadCpuMs(pids[0] ?? 0);
  const [many = 0, few = 1] = await cpuIn(seconds, pids);
  await Promise.all(stops.map((stop) => stop()));
  print(`\n  threads of the operator: ${threads(pids[0] ?? 0, before)}`);
  print(
    `CPU with telemetry: ${cores(many, seconds)} of a core, with a tenth of everything ${cores(few, seconds)}`,
  );
  // Figures that were refused take no memory.
  const [refusal] = figures.flatMap(({ refusals }) => refusals);
  if (refusal !== undefined) throw new Error(`telemetry was refused: ${refusal}`);
  const { nowBytes, peakBytes } = residentMemory(pids[0] ?? 0);
  const memory = { unit: 'MiB', better: 'lower' } as const;
  add({ ...memory, id: 'scale.memory', value: nowBytes / MIB, goal: 512 });
  add({ ...memory, id: 'scale.memory-peak', value: peakBytes / MIB, goal: null });
  add({ id: 'scale.cost-ten-times', value: many / few, unit: 'x', goal: 11, better: 'lower' });
};

/** Runs everything. */
export const measureScale = async (setting: ScaleSetting): Promise<void> => {
  const { progress, program, pods, isQuick, keepLog, parts } = setting;
  progress('starting etcd and an API server');
  const world = await startWorld(program);
  const { cluster } = world;
  try {
    const size = { pods, policies: 300, services: 500 };
    const part = { pods: pods / PART, policies: 300 / PART, services: 500 / PART };
    progress(`making ${size.pods} pods, ${size.policies} policies, ${size.services} services`);
    const many = await world.addCrowd('many', size, shortPolicy);
    const few = await world.addCrowd('few', part, shortPolicy);
    progress('starting the operator');
    const operator = await world.startOperator(many);
    if (keepLog !== undefined) linkSync(operator.logFile, keepLog);
    if (parts.has('watching')) await measureWatching(world, { crowd: many, operator }, setting);
    const smaller = await world.startOperator(few);
    const sides = [
      { crowd: many, operator },
      { crowd: few, operator: smaller },
    ];
    const figures = sides.map(({ crowd, operator: to }) => new MemoryFigures(crowd, to.ports.http));
    const metrics = await registerMetricsApi(cluster, () =>
      figures.flatMap((each) => each.metrics()),
    );
    for (const each of figures) each.start({ awaitsHistory: parts.has('telemetry') });
    if (parts.has('telemetry')) await tellHistory(figures, progress);
    if (parts.has('telemetry')) await measureTelemetry(world, sides, figures, setting);
    await smaller.stop();
    const [told] = figures;
    for (const [name, whole] of Object.entries(WAVES)) {
      if (!parts.has(name) || told === undefined) continue;
      const wave = isQuick ? { ...whole, leaks: whole.leaks / 5 } : whole;
      await decisionTimes(world, { crowd: many, figures: told, wave }, setting);
      const value = residentMemory(operator.pid).nowBytes / MIB;
      setting.add({
        id: `scale.memory-after-${name}`,
        value,
        unit: 'MiB',
        better: 'lower',
        goal: null,
      });
    }
    await Promise.all(figures.map((each) => each.stop()));
    await operator.stop();
    await metrics.stop();
  } finally {
    await cluster.stop();
  }
};
