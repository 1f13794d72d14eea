// SPDX-License-Identifier: Apache-2.0
/** What a real Collector makes of a real etcd's metrics, in canonical form. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Histogram } from '../../src/analysis/histograms/histogram.ts';
import { serviceEntity } from '../../src/analysis/metrics/entity.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import { Columns } from '../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../src/ingestion/otlp/decode/decode.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import { startRig } from '../fixtures/otlp/receiver-rig.ts';
import { DEADLINE } from '../patience.ts';
import { startCollector } from '../rig/collector/collector.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { TestEngine } from '../unit/analysis/test-engine.ts';

const EXAMPLE = join(import.meta.dirname, '../../examples/collector/etcd.yaml');

describe('etcd by the prometheus receiver', () => {
  let cluster: ControlPlane;
  beforeAll(async () => {
    cluster = await startControlPlane({ components: ['etcd', 'kube-apiserver'], fsync: true });
  });
  afterAll(() => cluster?.stop());

  it('is understood: levels, counters, gauges that count, and distributions', async () => {
    const points: MetricPoint[] = [];
    let rejected = 0;
    const columns = new Columns();
    const normaliser = new Normaliser();
    const store = new TestEngine();
    const rig = await startRig({
      forward: (job) => {
        const decoded = decodeRequest(
          { ...job, body: new Uint8Array(job.body), limitBytes: 1 << 26 },
          columns,
        );
        if (decoded.kind === 'decoded') {
          const batch = normaliser.normalise(columns, job.receivedAtMs);
          normaliser.commit();
          store.ingest(batch, job.receivedAtMs);
          points.push(...(batch.metrics ?? []));
          rejected += batch.rejected;
        }
        return Promise.resolve({ kind: 'accepted' });
      },
    });
    const line = await readFile(`/proc/${cluster.component('etcd').pid}/cmdline`, 'utf8');
    const etcd = /--listen-client-urls=http:\/\/([\d.:]+)/.exec(line)?.[1] ?? '';
    const collector = await startCollector({
      configs: () => [
        EXAMPLE,
        { exporters: { otlp_grpc: { endpoint: `127.0.0.1:${rig.grpcPort}` } } },
      ],
      env: { ETCD_TARGETS: `[${etcd}]` },
    });
    try {
      const kinds = (quantity: string) =>
        new Set(
          points.filter(({ series }) => series.quantity === quantity).map(({ kind }) => kind),
        );
      await vi.waitFor(() => {
        expect(kinds('etcd_server_proposals_committed_total')).toContain('increment');
        const fsyncs = points.filter(
          (point) =>
            point.kind === 'distribution' &&
            point.series.quantity === 'etcd_disk_wal_fsync_duration_seconds' &&
            point.distribution.count > 0,
        );
        expect(fsyncs).not.toEqual([]);
      }, DEADLINE);
      expect(kinds('etcd_server_has_leader')).toEqual(new Set(['level']));
      expect(rejected).toBe(0);
      const nowMs = Math.max(...points.map(({ timeMs }) => timeMs));
      const [entity] = [...store.metrics.entities()].filter((key) => key.startsWith('service/'));
      expect(entity).toBe(serviceEntity({ namespace: '', name: 'etcd' }));
      const of = (quantity: string) => ({ entity: entity ?? '', quantity });
      expect(store.metrics.levels(of('etcd_server_has_leader'), nowMs)).toMatchObject([
        { known: true, value: 1 },
      ]);
      const window = { fromMs: nowMs - 120_000, toMs: nowMs };
      const fsync = of('etcd_disk_wal_fsync_duration_seconds');
      expect(store.metrics.rate(fsync, window)).toMatchObject({ known: true });
      // A bucket of etcd's is at most twice as wide as the one before it.
      const half = Histogram.of(store.metrics.distributions(fsync, window)).percentile(0.5);
      expect(half).toMatchObject({
        low: expect.any(Number),
        high: expect.any(Number),
      });
      const { metrics, ...rest } = store.counters();
      expect([metrics.dropped, rest.dropped]).toEqual([{}, {}]);
    } finally {
      await collector.stop();
      await rig.stop();
    }
  });
});
