// SPDX-License-Identifier: Apache-2.0
/**
 * The full pipeline of a real Collector against our receiver: three signals, both exporters, every
 * compression that we take, protobuf and JSON. What the Collector counts is the oracle for what we
 * count, and the same telemetry must mean the same in every encoding.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { SignalKind } from '../../src/base/domain/telemetry/telemetry.ts';
import { conformance } from '../fixtures/otlp/conformance.ts';
import { type Rig, startRig } from '../fixtures/otlp/receiver-rig.ts';
import { type Collector, startCollector } from '../rig/collector/collector.ts';
import type { Figures } from '../rig/collector/figures.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { runTelemetrygen } from '../rig/otlp-senders/telemetrygen.ts';

const COMPRESSIONS = ['none', 'gzip', 'zstd'] as const;
const WAYS = [
  ...COMPRESSIONS.map((compression) => ({ type: 'otlp_grpc', encoding: 'proto', compression })),
  ...COMPRESSIONS.map((compression) => ({ type: 'otlp_http', encoding: 'proto', compression })),
  ...COMPRESSIONS.map((compression) => ({ type: 'otlp_http', encoding: 'json', compression })),
] as const;
type Way = (typeof WAYS)[number];

const idOf = ({ type, encoding, compression }: Way): string => `${type}/${encoding}_${compression}`;

/** Names of the Collector for the items of a signal. */
const ITEMS = { traces: 'spans', metrics: 'metric_points', logs: 'log_records' } as const;
const SIGNALS = Object.keys(ITEMS) as readonly SignalKind[];

const POD = {
  'k8s.pod.uid': '7f1c8a52-uid',
  'k8s.pod.name': 'web-1',
  'k8s.namespace.name': 'shop',
  'k8s.container.name': 'web',
};
const TRACES = 150;
/** Of each metric type and temporality. */
const POINTS = 60;
const RECORDS = 400;
const WORKING_SETS = 40;
const KINDS = [
  ['Gauge', 'cumulative'],
  ['Sum', 'cumulative'],
  ['Sum', 'delta'],
  ['Histogram', 'cumulative'],
  ['Histogram', 'delta'],
  ['ExponentialHistogram', 'cumulative'],
  ['ExponentialHistogram', 'delta'],
] as const;

/** Spans: a root, its child, and one more child for each trace. */
const EXPECTED: Readonly<Record<SignalKind, number>> = {
  traces: 3 * TRACES,
  metrics: KINDS.length * POINTS + WORKING_SETS,
  logs: RECORDS,
};

const exporterOf = (way: Way, rig: Rig) => ({
  endpoint: way.type === 'otlp_grpc' ? `127.0.0.1:${rig.grpcPort}` : rig.http,
  tls: { insecure: true },
  compression: way.compression,
  ...(way.type === 'otlp_http' && { encoding: way.encoding }),
});

const configOf = (ports: Collector['ports'], exporters: Record<string, unknown>) => {
  const pipeline = {
    receivers: ['otlp'],
    processors: ['batch'],
    exporters: Object.keys(exporters),
  };
  return {
    receivers: {
      otlp: {
        protocols: {
          grpc: { endpoint: `127.0.0.1:${ports.grpc}` },
          http: { endpoint: `127.0.0.1:${ports.http}` },
        },
      },
    },
    // Small, so that every signal takes many requests.
    processors: { batch: { timeout: '50ms', send_batch_size: 40, send_batch_max_size: 64 } },
    exporters,
    service: { pipelines: { traces: pipeline, metrics: pipeline, logs: pipeline } },
  };
};

const sendEverything = async ({ ports }: Collector): Promise<void> => {
  const resource = POD;
  await runTelemetrygen({
    signal: 'traces',
    port: ports.grpc,
    count: TRACES,
    resource,
    args: ['--child-spans=2', '--span-links=2', '--status-code=Error'],
  });
  for (const [type, temporality] of KINDS) {
    await runTelemetrygen({
      signal: 'metrics',
      port: ports.http,
      transport: 'http',
      count: POINTS,
      resource,
      args: [
        `--metric-type=${type}`,
        `--aggregation-temporality=${temporality}`,
        '--trace-id=ae87dadd90e9935a4bc9660628efd569',
        '--span-id=5828fa4960140870',
      ],
    });
  }
  await runTelemetrygen({
    signal: 'metrics',
    port: ports.grpc,
    count: WORKING_SETS,
    resource,
    args: ['--metric-type=Gauge', '--otlp-metric-name=container.memory.working_set'],
  });
  await runTelemetrygen({
    signal: 'logs',
    port: ports.http,
    transport: 'http',
    count: RECORDS,
    resource,
    args: ['--trace-id=ae87dadd90e9935a4bc9660628efd569', '--span-id=5828fa4960140870'],
  });
};

/** Everything that a Collector counts as lost, by the name of its figure. */
const lossesOf = (figures: Figures): Readonly<Record<string, number>> =>
  Object.fromEntries(
    figures.all
      .filter(({ name }) =>
        /_(refused|failed|dropped|send_failed|enqueue_failed)_(spans|metric_points|log_records)/.test(
          name,
        ),
      )
      .filter(({ value }) => value !== 0)
      .map(({ name, labels, value }) => [`${name} ${JSON.stringify(labels)}`, value]),
  );

const itemsOf = (rig: Rig, signal: SignalKind): number =>
  rig.sink.batches
    .filter((batch) => batch.signal === signal)
    .reduce((sum, { items }) => sum + items, 0);

describe('a real Collector', () => {
  const rigs = new Map<Way, Rig>();
  let collector: Collector;
  let figures: Figures;

  beforeAll(async () => {
    for (const way of WAYS) rigs.set(way, await startRig());
    const exporters = Object.fromEntries(
      [...rigs].map(([way, rig]) => [idOf(way), exporterOf(way, rig)]),
    );
    collector = await startCollector({ configs: (ports) => [configOf(ports, exporters)] });
    await sendEverything(collector);
    figures = await collector.waitForFigures('every exporter has sent everything', (now) =>
      WAYS.every((way) =>
        SIGNALS.every(
          (signal) =>
            now.sum(`otelcol_exporter_sent_${ITEMS[signal]}`, { exporter: idOf(way) }) >=
            EXPECTED[signal],
        ),
      ),
    );
  });
  afterAll(async () => {
    await collector?.stop();
    await Promise.all([...rigs.values()].map((rig) => rig.stop()));
  });

  conformance(
    [1, 2, 15, 16],
    'both',
    'a real Collector loses nothing on any of its ways',
    async () => {
      for (const signal of SIGNALS) {
        const received = figures.sum(`otelcol_receiver_accepted_${ITEMS[signal]}`);
        expect(received, signal).toBe(EXPECTED[signal]);
      }
      expect(lossesOf(figures)).toEqual({});
    },
  );

  it('complains of nothing', async () => {
    const lines = await collector.log();
    expect(lines.length).toBeGreaterThan(0);
    expect(lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([]);
  });

  for (const way of WAYS) {
    describe(`by ${idOf(way)}`, () => {
      for (const signal of SIGNALS) {
        it(`gives us every item of ${signal}`, () => {
          const rig = rigs.get(way) as Rig;
          const exporter = idOf(way);
          const sent = figures.sum(`otelcol_exporter_sent_${ITEMS[signal]}`, { exporter });
          expect(sent).toBe(EXPECTED[signal]);
          expect(itemsOf(rig, signal)).toBe(EXPECTED[signal]);
        });
      }

      it('has every request acknowledged, and not one item rejected', () => {
        const counters = (rigs.get(way) as Rig).counters();
        const transport = way.type === 'otlp_grpc' ? 'grpc' : 'http';
        expect(counters.requests[transport].traces).toBeGreaterThan(3);
        expect(counters.acknowledged).toEqual(counters.requests[transport]);
        expect(counters.rejectedItems).toEqual({ traces: 0, metrics: 0, logs: 0 });
        expect(Object.values(counters.refused).filter((count) => count !== 0)).toEqual([]);
      });

      it('says the same as by the first', () => {
        const [first] = rigs.values();
        const rig = rigs.get(way) as Rig;
        expect(rig.normaliser.counters).toEqual(first?.normaliser.counters);
        const gauges = rig.sink.batches.flatMap((batch) => batch.gauges);
        const firstGauges = first?.sink.batches.flatMap((batch) => batch.gauges);
        expect(gauges).toEqual(firstGauges);
        expect(gauges.length).toBeGreaterThan(0);
        expect(gauges[0]?.claim).toMatchObject({ podUid: '7f1c8a52-uid', container: 'web' });
      });
    });
  }
});

describe('a real Collector with an encoding that we lack', () => {
  const LACKED = [
    { type: 'otlp_grpc', compression: 'snappy', answer: /Permanent error.*Unimplemented/ },
    { type: 'otlp_http', compression: 'snappy', answer: /Permanent error.*415/ },
    { type: 'otlp_http', compression: 'deflate', answer: /Permanent error.*415/ },
    { type: 'otlp_http', compression: 'lz4', answer: /Permanent error.*415/ },
  ] as const;
  const COUNT = 20;

  for (const { type, compression, answer } of LACKED) {
    it(`hears of ${type} with ${compression} that it need not come back`, async () => {
      const rig = await startRig();
      const id = `${type}/${compression}`;
      const exporter = {
        endpoint: type === 'otlp_grpc' ? `127.0.0.1:${rig.grpcPort}` : rig.http,
        tls: { insecure: true },
        compression,
      };
      const collector = await startCollector({
        configs: (ports) => [configOf(ports, { [id]: exporter })],
      });
      try {
        const { port, transport } = { port: collector.ports.grpc, transport: 'grpc' } as const;
        await runTelemetrygen({ signal: 'logs', port, transport, count: COUNT });
        const figures = await collector.waitForFigures(
          'the exporter has given up',
          (now) => now.sum('otelcol_exporter_send_failed_log_records', { exporter: id }) >= COUNT,
        );
        expect(figures.sum('otelcol_exporter_sent_log_records', { exporter: id })).toBe(0);
        // The Collector counts a failed request before it logs it.
        const errors = await waitFor('the log has every dropped record', async () => {
          const lines = (await collector.log()).filter(({ level }) => level === 'error');
          const dropped = lines.reduce((sum, line) => sum + Number(line['dropped_items']), 0);
          return dropped === COUNT && lines;
        });
        for (const line of errors) expect(JSON.stringify(line)).toMatch(answer);
        // Each request was refused once, and not sent again.
        const counters = rig.counters();
        expect(counters.refused.badEncoding).toBe(errors.length);
        expect(rig.sink.batches).toEqual([]);
      } finally {
        await collector.stop();
        await rig.stop();
      }
    });
  }
});
