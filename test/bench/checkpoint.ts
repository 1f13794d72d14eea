// SPDX-License-Identifier: Apache-2.0
/**
 * What a checkpoint costs at 5,000 pods of 500 workloads, with 15 days of baselines and five days of memory history: how
 * long one piece keeps the analysis from ingesting, and the main thread from renewing the Lease. Times are CPU time.
 * `node test/bench/checkpoint.ts [--pods N]`.
 */

import { type AnalysisEngine, createEngine } from '../../src/analysis/engine.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { saveBuckets } from '../../src/analysis/windows/restored-buckets.ts';
import type { Analysis } from '../../src/base/domain/messages/analysis.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { encode } from '../../src/operator/checkpoint/format.ts';
import { restore, save } from '../../src/operator/checkpoint/transfer.ts';
import { Random } from '../../src/theory/series/random.ts';
import { NOW_MS } from '../fixtures/traces/span-rows.ts';
import { savedBy } from '../unit/analysis/recorded.ts';
import { Watched } from '../unit/analysis/watched.ts';
import { benchFlags } from './bench-flags.ts';

const flags = benchFlags({ pods: { type: 'string', default: '5000', about: 'ten to a workload' } });
const TRIGGERS = ['ErrorRate', 'Latency', 'RequestRate', 'MemoryLeak'];
const QUANTITY = 'container.memory.working_set';
const MIB = 2 ** 20;
const random = new Random(1);

const web = new Watched(TRIGGERS).run(300, { queries: [{ text: 'SELECT 1', ms: 3 }] });
const pods = Array.from({ length: Number(flags.pods) }, (_, index) => {
  const facts = web.pods.get('a')!;
  const uid = `web-${Math.floor(index / 10)}`;
  const pod = { namespace: 'shop', name: `pod-${index}`, uid: `pod-${index}` };
  return {
    ...facts,
    ref: { ...facts.ref, pod, workload: { ...facts.ref.workload!, name: uid, uid } },
  };
});

const started = (): AnalysisEngine => {
  const engine = createEngine({ detectors: DETECTORS });
  engine.apply(
    pods.map((each) => ({ kind: 'upsert', podUid: each.ref.pod.uid, containers: [each] })),
  );
  const containers = pods.map(({ ref }) => `${ref.pod.uid}/app`);
  const policy = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p' };
  engine.bind(
    TRIGGERS.map((detector) => ({
      trigger: { ...policy, trigger: detector },
      detector,
      params: {},
      containers,
    })),
  );
  engine.tick(NOW_MS);
  return engine;
};

/** Random values compress less than real ones. */
const fortnight = () => {
  const values = (length: number) => Array.from({ length }, () => 1 + 99 * random.uniform());
  const today = Math.floor(NOW_MS / 86_400_000);
  const days = Array.from({ length: 15 }, (_, ago) => [today - ago, values(96)]);
  return { timeMs: NOW_MS, recent: values(240), days };
};

const history = ([stepMs, length]: readonly [number, number]) => {
  const column = (mib: number) =>
    Float64Array.from({ length }, () => (mib + random.uniform()) * MIB);
  const startMs = (Math.floor(NOW_MS / stepMs) - length) * stepMs;
  const [min, p30, median, max] = [column(90), column(91), column(92), column(95)];
  const count = new Float64Array(length).fill(stepMs / 30_000);
  return saveBuckets(QUANTITY, { length, stepMs, startMs, count, min, p30, median, max });
};

const filled = (): AnalysisEngine => {
  const engine = started();
  const [line = ''] = savedBy(web.engine, web.nowMs).split('\n');
  const give = (text: string): void => {
    if (engine.query({ kind: 'restore', text, nowMs: NOW_MS }).invalid > 0) throw new Error(text);
  };
  for (const uid of new Set(pods.map(({ ref }) => ref.workload.uid))) {
    const entry: unknown = JSON.parse(line.replaceAll(/\bweb\b/g, uid));
    give(JSON.stringify(entry, (_, value) => (value?.recent === undefined ? value : fortnight())));
  }
  const spans = [
    [60_000, 120],
    [300_000, 288],
    [3_600_000, 120],
  ] as const;
  for (const { ref, startedAtMs: startedMs } of pods) {
    const claim = { podUid: ref.pod.uid, container: 'app' };
    give(JSON.stringify({ kind: 'container', ...claim, startedMs, windows: spans.map(history) }));
    const gauges = [3, 2, 1].map(
      (ago) =>
        ({ claim, quantity: QUANTITY, timeMs: NOW_MS - ago, value: 91 * MIB + ago }) as const,
    );
    const rest = { items: 3, rejected: 0, rejectionMessage: '' };
    engine.ingest({ signal: 'metrics', receivedAtMs: NOW_MS, gauges, ...rest }, NOW_MS);
  }
  return engine;
};

const timed = <T>(times: number[], work: () => T): T => {
  const before = process.threadCpuUsage();
  const result = work();
  const { user, system } = process.threadCpuUsage(before);
  times.push((user + system) / 1_000);
  return result;
};

const portsOf = (engine: AnalysisEngine, times: number[]) => {
  const query: Analysis['query'] = async (asked) => timed(times, () => engine.query(asked));
  return { analysis: { query }, clock: new VirtualClock(NOW_MS) };
};

const text = (times: readonly number[]): string =>
  `${times.reduce((sum, ms) => sum + ms, 0).toFixed(0)} ms in ${times.length} pieces, the longest ${Math.max(...times).toFixed(0)} ms`;

const engine = filled();
const ROOMS = [
  ['checkpoint', 3, MIB],
  ['for a new replica', 1, 16 * MIB],
] as const;
for (const [what, count, partBytes] of ROOMS) {
  const [saving, main, restoring]: [number[], number[], number[]] = [[], [], []];
  const { parts, isComplete } = await save(portsOf(engine, saving), {
    parts: count,
    partBytes,
    ms: 1,
  });
  for (const pieces of parts)
    timed(main, () => {
      const bytes = encode({ installation: '', savedMs: NOW_MS, pieces });
      return count === 1 ? bytes : JSON.stringify(bytes.toString('base64'));
    });
  const { restored } = await restore(
    portsOf(started(), restoring),
    parts.flat(),
    new AbortController().signal,
  );
  const mib = (parts.flat().reduce((sum, { length }) => sum + length, 0) / MIB).toFixed(1);
  console.log(
    `${what}: ${mib} MiB, ${restored} workloads and containers${isComplete ? '' : '; the rest does not fit'}`,
  );
  console.log(
    `  saving: ${text(saving)}\n  main thread: ${text(main)}\n  restoring: ${text(restoring)}`,
  );
}
