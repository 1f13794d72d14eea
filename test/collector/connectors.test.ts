// SPDX-License-Identifier: Apache-2.0
/**
 * RED and the service graph beside the Collector's spanmetrics and servicegraph connectors: the same
 * bytes go to both. Figures that differ are listed one by one in the cases, with the reason; any other
 * difference fails, and so does a listed one that is none.
 */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createEngine, engineSink } from '../../src/analysis/engine.ts';
import { Ingest } from '../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import { CONNECTOR_CASES } from '../fixtures/traces/connector-cases.ts';
import {
  type ConnectorFigures,
  differences,
  figuresOfConnectors,
  figuresOfPage,
  type WrittenMetrics,
} from '../fixtures/traces/connector-figures.ts';
import { otlpSpans } from '../fixtures/traces/otlp-spans.ts';
import { type Collector, startCollector } from '../rig/collector/collector.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';

const NOW_MS = 1_800_000_000_000;
const TTL_MS = 2_000;
/** Expiry runs every half second, and what it gives is written a second later at most. */
const SETTLED_MS = TTL_MS + 2_000;
const OUTPUT = 'connectors.json';

const config = (folder: string, port: number) => ({
  receivers: { otlp: { protocols: { http: { endpoint: `127.0.0.1:${port}` } } } },
  connectors: {
    spanmetrics: { metrics_flush_interval: '1s', histogram: { unit: 's' } },
    servicegraph: {
      metrics_flush_interval: '1s',
      store: { ttl: `${TTL_MS}ms`, max_items: 100_000 },
      store_expiration_loop: '500ms',
    },
  },
  exporters: { file: { path: join(folder, OUTPUT) } },
  service: {
    pipelines: {
      traces: { receivers: ['otlp'], exporters: ['spanmetrics', 'servicegraph'] },
      metrics: { receivers: ['spanmetrics', 'servicegraph'], exporters: ['file'] },
    },
  },
});

const requests = CONNECTOR_CASES.flatMap(({ spans, times = 1 }, index) =>
  Array.from({ length: times }, () => otlpSpans(spans, index + 1, NOW_MS)),
);

const ours = async (): Promise<ConnectorFigures> => {
  const engine = createEngine({ detectors: [] });
  const ingest = new Ingest({
    normaliser: new Normaliser(),
    sink: engineSink(engine, { wallMs: () => NOW_MS }),
    limitBytes: 1 << 20,
  });
  for (const body of requests) {
    await ingest.accept({
      signal: 'traces',
      contentType: 'protobuf',
      encoding: '',
      speaksFor: '*',
      receivedAtMs: NOW_MS,
      body: Uint8Array.from(body).buffer,
    });
  }
  engine.expire(NOW_MS + 10_000);
  const answer = engine.query({ kind: 'trace-metrics', limit: 10_000 });
  return figuresOfPage(answer.text);
};

const theirs = async (collector: Collector, folder: string): Promise<ConnectorFigures> => {
  for (const body of requests) {
    const reply = await fetch(`http://127.0.0.1:${collector.ports.http}/v1/traces`, {
      method: 'POST',
      headers: { 'content-type': 'application/x-protobuf' },
      body: Uint8Array.from(body),
    });
    expect(reply.status).toBe(200);
  }
  const sentMs = Date.now();
  const flushes = await waitFor(
    'the connectors to write what has expired',
    async () => {
      const text = await readFile(join(folder, OUTPUT), 'utf8').catch(() => '');
      // The last line may be half written.
      const written = text.slice(0, text.lastIndexOf('\n') + 1);
      const newest = [...written.matchAll(/"timeUnixNano":"(\d+)"/g)].at(-1)?.[1] ?? '0';
      if (Number(newest) / 1e6 < sentMs + SETTLED_MS) return false;
      return written
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as WrittenMetrics);
    },
    60_000,
  );
  return figuresOfConnectors(flushes);
};

describe('RED and the service graph beside the connectors', () => {
  let collector: Collector;
  let folder: string;
  let found: ReturnType<typeof differences>;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'homeostat-connectors-'));
    collector = await startCollector({ configs: ({ http }) => [config(folder, http)] });
    const [own, other] = [await ours(), await theirs(collector, folder)];
    // That the two agree must mean something.
    expect(Math.min(own.size, other.size)).toBeGreaterThan(100);
    found = differences(own, other);
  });
  afterAll(async () => {
    await collector?.stop();
    await rm(folder, { recursive: true, force: true });
  });

  it('differ in nothing that no case explains', () => {
    const explained = new Set(
      CONNECTOR_CASES.flatMap(({ differences = [] }) => differences).map(String),
    );
    expect(found.filter((each) => !explained.has(String(each)))).toEqual([]);
  });

  it.each(CONNECTOR_CASES)('$name', ({ reason, differences: listed = [] }) => {
    const all = new Set(found.map(String));
    expect(listed.filter((each) => !all.has(String(each)))).toEqual([]);
    expect(listed.length > 0).toBe(reason !== undefined);
  });
});
