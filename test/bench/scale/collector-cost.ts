// SPDX-License-Identifier: Apache-2.0
/** What the Collector of the chart needs to count, sample and route spans, with the routes of twenty shards. */
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { ShardedInstallation } from '../../cluster/shards/sharded-installation.ts';
import type { Collector } from '../../rig/collector/collector.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { apply } from '../../rig/operator/objects.ts';
import { cpuMs, residentMemory } from '../ingest/process-figures.ts';
import { NAMESPACE } from '../ingest/shop.ts';
import { SPANS_PER_BODY, traceBodies } from '../ingest/trace-bodies.ts';
import type { ScaleSetting } from './measure.ts';

const SHARDS = Array.from({ length: 20 }, (_, index) => `s${index}`);
/** Its route is tried last. */
const OWNER = SHARDS.at(-1) as string;

const send = async ({ ports }: Collector, bodies: readonly Uint8Array[], count: number) => {
  for (let index = 0; index < count; index += 1) {
    const reply = await fetch(`http://127.0.0.1:${ports.http}/v1/traces`, {
      method: 'POST',
      headers: { 'content-type': 'application/x-protobuf' },
      body: bodies[index % bodies.length] ?? null,
    });
    await reply.arrayBuffer();
    if (reply.status !== 200) throw new Error(`the Collector answered ${reply.status}`);
  }
};

/** Measures it against a real shard. */
export const measureCollector = async ({ isQuick, progress, add }: ScaleSetting): Promise<void> => {
  progress("starting the chart's Collector");
  const cluster = await startControlPlane({
    name: 'collector',
    components: ['etcd', 'kube-apiserver'],
  });
  const shards = new ShardedInstallation(cluster, SHARDS);
  let collector: Collector | undefined;
  try {
    await shards.install({});
    const metadata = { name: NAMESPACE, labels: { [SHARD_LABEL]: OWNER } };
    await apply(cluster, [{ apiVersion: 'v1', kind: 'Namespace', metadata }]);
    await shards.start(OWNER);
    collector = await shards.startCollector('node');
    const [bodies, count] = [traceBodies(), isQuick ? 400 : 4_000];
    const pid = collector.component.pid ?? 0;
    await send(collector, bodies, bodies.length);
    const beforeMs = cpuMs(pid);
    await send(collector, bodies, count);
    await collector.waitForFigures(
      'sampled spans have reached the shard',
      (figures) =>
        figures.sum('otelcol_exporter_sent_spans', { exporter: `otlp_grpc/${OWNER}` }) > 0,
    );
    const value = (count * SPANS_PER_BODY * 1_000) / (cpuMs(pid) - beforeMs);
    add({ id: 'scale.collector-spans', value, unit: 'spans/CPU s', goal: null, better: 'higher' });
    const memory = residentMemory(pid).peakBytes / 2 ** 20;
    add({ id: 'scale.collector-memory', value: memory, unit: 'MiB', goal: null, better: 'lower' });
  } finally {
    await collector?.stop();
    await shards.stop();
    await cluster.stop();
  }
};
