// SPDX-License-Identifier: Apache-2.0
// No number that the telemetry does not support: rates of windows that were partly observed, and coarse histograms.
import { describe, expect, it } from 'vitest';
import { BY_METRICS, COARSE, type Setting, Watched } from '../watched.ts';

const servedBy = ({ engine, pods, nowMs }: Watched, route?: string) =>
  engine.query({
    kind: 'served',
    podUids: [...pods.keys()],
    besides: null,
    sinceMs: nowMs - 300_000,
    untilMs: nowMs,
    ...(route !== undefined && { route }),
  }).all;

describe('the rate of a steady ten requests a second', () => {
  it.each<[string, Setting]>([
    ['spans', {}],
    ['histograms', BY_METRICS],
  ])('is true or unknown after a start, a rollout and an outage, by %s', (_, setting) => {
    const web = new Watched([], { ...setting, notesPresence: true }).run(60).restart();
    const rates = (seconds: number, isLost = false): (number | null)[] =>
      Array.from(
        { length: seconds / 10 },
        () => servedBy(web.run(10, { isLost }))?.perSecond ?? null,
      );
    const start = rates(240);
    web.remove('a').put('c');
    const rollout = rates(120);
    const [outage, after] = [rates(240, true), rates(240)];
    expect([start[0], outage.at(-1)]).toEqual([null, null]);
    expect([start.at(-1), rollout.at(-1), after.at(-1)]).not.toContain(null);
    for (const rate of [...start, ...rollout, ...outage, ...after])
      expect(Math.abs((rate ?? 10) - 10)).toBeLessThan(2);
  });

  it('is not that of sampled spans while their first comparison with a metric is still to come', () => {
    const setting = {
      notesPresence: true,
      metricsEveryMs: 120_000,
      keepsSpan: ({ trace }: { trace: number }) => trace % 10 === 0,
    };
    const web = new Watched([], setting).run(5).restart();
    const series = {
      claim: { podUid: 'a' },
      scope: 'pod',
      quantity: 'http.server.request.duration',
      sender: 'a',
      instance: '',
      attributes: [],
    } as const;
    const rest = { gauges: [], items: 1, rejected: 0, rejectionMessage: '' };
    const metrics = [{ kind: 'baseline', series, timeMs: web.nowMs }] as const;
    web.engine.ingest({ signal: 'metrics', receivedAtMs: web.nowMs, metrics, ...rest }, web.nowMs);
    const rates = Array.from({ length: 48 }, () => servedBy(web.run(5))?.perSecond ?? null);
    expect(rates.filter((rate) => rate !== null && rate < 8)).toEqual([]);
    expect(rates.at(-1)).toBeCloseTo(10, 0);
  });

  it('never comes with durations of zero when the metric has stopped and other telemetry goes on', () => {
    const web = new Watched([], { ...BY_METRICS, notesPresence: true }).run(300);
    const presence = ['a', 'b'].map((podUid) => ({
      claim: { podUid },
      signals: ['logs'] as const,
    }));
    const rest = { gauges: [], items: 0, rejected: 0, rejectionMessage: '' };
    for (let step = 0; step < 24; step += 1) {
      const { engine, nowMs } = web.run(10, { isLost: true });
      engine.ingest({ signal: 'logs', receivedAtMs: nowMs, presence, ...rest }, nowMs);
      const served = servedBy(web);
      if (served?.requests === 0) expect(served.perSecond ?? 0).toBe(0);
    }
  });

  it('falls when requests end and other telemetry goes on', () => {
    const web = new Watched([], { notesPresence: true }).run(150);
    web.run(150, { perSecond: 0, levels: { 'container.cpu.usage': 0 } });
    expect(servedBy(web)?.perSecond).toBeCloseTo(5, 0);
  });
});

describe.each(COARSE)('a histogram with %s', (_, setting) => {
  it('gives a mean and bounds, and no percentile', () => {
    const { duration } = servedBy(new Watched([], setting).run(130, { ms: 2, sigma: 0 })) ?? {};
    expect(duration).toMatchObject({ p50: null, p95: null, mean: expect.closeTo(2) });
    expect(duration?.bounds?.p50).toEqual({ low: 0, high: expect.closeTo(4, 1) });
  });

  it('fires `latency` for a mean that stays high, not for one that an outlier raised', () => {
    const usual = { ms: 30, perSecond: 1 };
    const web = new Watched('Latency', setting).run(420, usual);
    expect(web.evidence?.measures['usualMs']).toBeCloseTo(35, -1);
    expect(web.run(5, { ...usual, ms: 4_000 }).run(180, usual).hasFired).toBe(false);
    const { evidence } = web.run(300, { ...usual, ms: 1_500, sigma: 0 });
    expect(evidence).toMatchObject({
      firing: true,
      measures: { latencyMs: expect.closeTo(1_500) },
    });
    expect(web.run(240, usual).state).toBe('fine');
  });
});
