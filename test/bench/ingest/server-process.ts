// SPDX-License-Identifier: Apache-2.0
/**
 * Our receiver as a process of its own, for the bench to count its CPU time. `--variant`:
 *
 * - `product`: the telemetry threads as the operator starts them, with everything behind them;
 * - `concurrency`: the same, with the four concurrency triggers on every workload;
 * - `recommended`: the same, with those of `--triggers`, a JSON list;
 * - `wanted`, `all`: the same receiver thread before a worker that only decompresses, decodes (the
 *   attributes that the product wants, or every one) and counts: what a counting consumer in Go does.
 *
 * Prints its ports, then a line of counters for each line on standard input, and ends with it.
 */
import { extname } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import { containerKey } from '../../../src/base/domain/cluster/entity.ts';
import { isConcurrencyDetector } from '../../../src/base/domain/evidence/deadlock.ts';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { START_FLAGS } from '../../../src/operator/threads/gc-tuning.ts';
import { startTelemetryThreads } from '../../../src/operator/threads/telemetry-threads.ts';
import type { CountingWorkerData } from './counting-worker.ts';
import type { Trigger } from './recommended.ts';
import { NAMESPACE, objectDeltas } from './shop.ts';

const MIB = 2 ** 20;
const LOCAL = { host: '127.0.0.1', port: 0 };

const { values } = parseArgs({
  options: {
    variant: { type: 'string', default: 'product' },
    triggers: { type: 'string', default: '[]' },
    connections: { type: 'string', default: '1024' },
  },
});
const { variant } = values;

for (const flag of START_FLAGS) setFlagsFromString(flag);
const counted = new BigUint64Array(new SharedArrayBuffer(8));
const threads = await startTelemetryThreads({
  clock: systemClock,
  grpc: { ...LOCAL, setting: 'grpc' },
  http: { ...LOCAL, setting: 'http' },
  // The defaults of the operator's configuration.
  receiver: {
    bodyBytes: 64 * MIB,
    budgetBytes: 128 * MIB,
    connections: Number(values.connections),
  },
  security: { trustedSenders: [LOCAL.host] },
  onIncident: (incident) => process.stderr.write(`${JSON.stringify(incident)}\n`),
  ...((variant === 'wanted' || variant === 'all') && {
    spawnAnalysis: (data) =>
      new Worker(new URL(`./counting-worker${extname(import.meta.filename)}`, import.meta.url), {
        workerData: {
          limitBytes: data.limitBytes,
          isEveryAttribute: variant === 'all',
          counted: counted.buffer as SharedArrayBuffer,
        } satisfies CountingWorkerData,
        name: 'analysis',
      }),
  }),
});
const deltas = objectDeltas(Date.now());
threads.analysis.apply(deltas);
const triggers: readonly Trigger[] =
  variant === 'concurrency'
    ? DETECTORS.filter(({ id }) => isConcurrencyDetector(id)).map(({ id }) => ({
        type: id,
        params: {},
      }))
    : JSON.parse(values.triggers);
if (triggers.length > 0) {
  const containers = deltas.map(({ podUid }) => containerKey(podUid, 'app'));
  const policy = { policyUid: 'p', policyNamespace: NAMESPACE, policyName: 'p' };
  threads.analysis.bind(
    triggers.map(({ type, params }) => ({
      trigger: { ...policy, trigger: type },
      detector: type,
      params,
      containers,
    })),
  );
}
while (threads.analysis.status().phase !== 'ready') await systemClock.sleep(10);

const print = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);
print(threads.ports);
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'end') break;
  // A trigger that does not run is cheap.
  const { failures } = threads.analysis.status();
  if (failures.length > 0) throw new Error(`triggers failed: ${JSON.stringify(failures)}`);
  print({ ...(await threads.counters()), counted: Number(Atomics.load(counted, 0)) });
}
await threads.stop();
