// SPDX-License-Identifier: Apache-2.0
/** What the Collector's spanmetrics connector sends, through the real decoder into the ledger. */
import { describe, expect, it } from 'vitest';
import { containerEntity } from '../../../../src/analysis/metrics/entity.ts';
import { redOfEntities } from '../../../../src/analysis/metrics/service-red.ts';
import { Normaliser } from '../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed } from '../../../fixtures/otlp/feed.ts';
import { metricsRequest, nano } from '../../../fixtures/otlp/samples.ts';
import { Shop } from './shop.ts';

type Row = readonly [count: number, attributes: Readonly<Record<string, string>>];

const SERVER = { 'span.kind': 'SPAN_KIND_SERVER', 'status.code': 'STATUS_CODE_UNSET' };
const CONSUMER = { ...SERVER, 'span.kind': 'SPAN_KIND_CONSUMER' };
const FAILED = { ...SERVER, 'status.code': 'STATUS_CODE_ERROR' };

/** Sends the same counts every minute, and returns what the last two minutes count. */
const counted = (rows: readonly Row[], each: (shop: Shop) => void = () => {}) => {
  const [shop, normaliser] = [new Shop(), new Normaliser()];
  shop.run(300, (isDue) => {
    if (!isDue) return;
    const dataPoints = rows.map(([count, attributes]) => ({
      startTimeUnixNano: nano(shop.nowMs - 60_000),
      timeUnixNano: nano(shop.nowMs),
      count,
      sum: 80 * count,
      explicitBounds: [50, 100],
      bucketCounts: [0, count, 0],
      attributes: Object.entries(attributes).map(([key, stringValue]) => ({
        key,
        value: { stringValue },
      })),
    }));
    const histogram = { aggregationTemporality: 1, dataPoints };
    const metric = { name: 'traces.span.metrics.duration', unit: 'ms', histogram };
    const request = metricsRequest([metric], { 'k8s.pod.uid': 'a', 'service.name': 'web' });
    shop.store.ingest(feed(normaliser, 'metrics', request, shop.nowMs), shop.nowMs);
    each(shop);
  });
  const window = { fromMs: shop.nowMs - 120_000, toMs: shop.nowMs };
  const byName = redOfEntities(shop.store, [containerEntity('a', 'app')], window);
  return { ...shop.served(window.fromMs), byName };
};

describe('the spanmetrics connector', () => {
  it('counts server spans as requests, with errors and durations', () => {
    const client = { ...FAILED, 'span.kind': 'SPAN_KIND_CLIENT' };
    const found = counted([
      [90, SERVER],
      [10, FAILED],
      [500, client],
    ]);
    expect(found).toMatchObject({ requests: 200, errors: 20 });
    expect(found.duration?.p50).toBeGreaterThan(50);
    expect(found.duration?.p50).toBeLessThan(100);
  });

  it('leaves out probes and waits for messages, and counts processed ones', () => {
    const found = counted([
      [60, { ...SERVER, 'span.name': 'GET /items' }],
      [700, { ...SERVER, 'span.name': 'GET /healthz' }],
      [30, { ...CONSUMER, 'span.name': 'process orders' }],
      [900, { ...CONSUMER, 'span.name': 'orders receive' }],
    ]);
    expect(found).toMatchObject({ requests: 180, errors: 0 });
  });

  it("takes a client's mistake for no error, whatever the span's status", () => {
    const found = counted([[50, { ...FAILED, 'http.response.status_code': '404' }]]);
    expect(found).toMatchObject({ requests: 100, errors: 0 });
  });

  it("is not added to the program's own metric", () => {
    const found = counted([[100, SERVER]], (shop) => shop.export('a', { count: 100 }));
    const alone = counted([], (shop) => shop.export('a', { count: 100 }));
    expect(found).toMatchObject({ requests: 200, byName: alone.byName });
    expect(found.byName).toMatchObject({ known: true });
  });
});
