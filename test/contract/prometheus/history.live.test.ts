// SPDX-License-Identifier: Apache-2.0
/** A new operator beside a real Prometheus that knows the last days, and one that is not given them. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HistoryRequest } from '../../../src/base/domain/telemetry/polled.ts';
import { readHistory } from '../../../src/ingestion/prometheus/history.ts';
import { HttpApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { histogram, openMetrics, type Series } from '../../fixtures/prometheus/series.ts';
import { type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { PolledWorld } from './polled-world.ts';

const DAY = 86_400;
/** At midnight. The operator starts three days and an hour later. */
const [FIRST_MS, START] = [19_700 * DAY * 1_000, 3 * DAY + 3_600];
const PEAK = { from: 3_600 + 420, seconds: 1_800 };
const FILTER = { matchLabels: {}, trustedNamespaces: [] };
const NAME = 'http_server_requests_seconds';

/** Ten requests a second, and a hundred in each day's peak. */
const daily = (at: number): number => {
  const today = Math.min(PEAK.seconds, Math.max(0, (at % DAY) - PEAK.from));
  return 10 * at + 90 * (Math.floor(at / DAY) * PEAK.seconds + today);
};
const pod = (name: string, status = '200') => ({ namespace: 'shop', pod: name, status });
const before = (value: (at: number) => number) => (at: number) =>
  at <= START ? value(at) : undefined;
const after = (value: (at: number) => number) => (at: number) =>
  at >= START ? value(at) : undefined;
const lastHour = (at: number) => (at >= START - 3_600 && at <= START ? 10 * at : undefined);

/** The pods of the past are gone, and the present ones have other names. */
const SERIES: readonly Series[] = [
  ...histogram(NAME, pod('web-7d9f8c6b5-x2x9z'), before(daily)).slice(0, 1),
  ...histogram(
    NAME,
    pod('web-7d9f8c6b5-x2x9z', '500'),
    before((at) => daily(at) / 100),
  ).slice(0, 1),
  ...histogram(NAME, pod('web-api-7d9f8c6b5-x2x9z'), lastHour).slice(0, 1),
  ...histogram(NAME, pod('web-0'), after(daily)),
  ...histogram(NAME, pod('slow-7d9f8c6b5-x2x9z'), lastHour),
  ...histogram(
    NAME,
    pod('slow-0'),
    after((at) => 10 * at),
    1.5,
  ),
];

let prometheus: Prometheus;
let api: HttpApi;
const requests: HistoryRequest[] = [];

const start = async (hasHistory: boolean, each: (world: PolledWorld) => void = () => {}) => {
  const world = new PolledWorld(api, FIRST_MS + 1_000 * START)
    .deploy('shop/web')
    .deploy('shop/slow');
  world.watch(['RequestRate', 'shop/web'], ['Latency', 'shop/slow']);
  return world.run(660, async () => {
    const { engine, nowMs } = world;
    each(world);
    const request = hasHistory ? engine.query({ kind: 'wanted-history', nowMs }).request : null;
    if (request === null) return;
    requests.push(request);
    const history = await readHistory(api, request, { ...FILTER, nowMs });
    engine.query({ kind: 'history', workloadUid: request.workload.uid, history, nowMs });
  });
};
const fired = ({ evidence }: PolledWorld) => [
  ...new Set(evidence.filter(({ firing }) => firing).map(({ detector }) => detector)),
];

let [informed, plain]: PolledWorld[] = [];
const lastDays: number[] = [];

beforeAll(async () => {
  const history = openMetrics(SERIES, { startMs: FIRST_MS, seconds: START + 660, every: 60 });
  prometheus = await startPrometheus({ history });
  api = new HttpApi({ url: prometheus.url, access: '', headers: {} }, 120_000);
  plain = await start(false);
  informed = await start(true, ({ engine, nowMs }) => {
    const { figure } = engine.query({
      kind: 'demand',
      key: 'web',
      namespace: 'shop',
      podUids: ['shop.web-0'],
      nowMs,
      goal: { seconds: 1, percentile: 0.95 },
      troubled: [],
    });
    if (figure.kind === 'known') lastDays.push(figure.value.lastDay?.length ?? 0);
  });
});
afterAll(async () => {
  await api?.close();
  await prometheus?.stop();
});

describe('with history', () => {
  it("the first morning's peak is no surge, and a fault at the start is not usual", () => {
    expect(plain && fired(plain)).toEqual(['RequestRate']);
    expect(informed && fired(informed)).toEqual(['Latency']);
  });

  it('each workload is read once, from the exporter that counts it now', () => {
    expect(requests.map(({ workload, exporter }) => `${workload.name} ${exporter}`).sort()).toEqual(
      ['slow Micrometer', 'web Micrometer'],
    );
  });

  it('autoscaling gets the last day, for a short time', () => {
    expect(Math.max(...lastDays)).toBeGreaterThan(1_430);
    expect(lastDays.at(-1)).toBe(0);
  });

  it("rates and errors are those of the workload's own pods", async () => {
    const request = requests.find(({ workload }) => workload.name === 'web') as HistoryRequest;
    const nowMs = FIRST_MS + 1_000 * START;
    const { perSecond, errorShare } = await readHistory(api, request, { ...FILTER, nowMs });
    expect(perSecond.at(-1)?.[1]).toBeCloseTo(10.1);
    expect(Math.max(...perSecond.map(([, value]) => value))).toBeCloseTo(101);
    expect(errorShare.at(-1)?.[1]).toBeCloseTo(1 / 101, 4);
  });
});
