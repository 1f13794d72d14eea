// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { isWarmingUp } from '../../../../../src/base/domain/evidence/warm-up.ts';
import { type Behaviour, BY_METRICS, type Setting, Watched } from '../../watched.ts';

const USUAL = { ms: 80, sigma: 0.05, perSecond: 2 };

/** Four new pods, one every 40 s, of which each behaves so for its first seconds. Returns what fired, and when. */
const rollout = (cold: Behaviour, coldSeconds: number, setting: Setting = {}) => {
  const web = new Watched('Latency', setting).run(setting === BY_METRICS ? 300 : 90, USUAL);
  const startMs = web.nowMs;
  const script = ({ podCreatedAtMs }: { podCreatedAtMs: number }) =>
    podCreatedAtMs >= startMs && web.nowMs - podCreatedAtMs <= 1_000 * coldSeconds
      ? { ...USUAL, ...cold }
      : USUAL;
  const fired = ['c', 'd', 'e', 'f']
    .flatMap((uid) => web.put(uid, { templateHash: 'v2' }).run(40, script).sent)
    .concat(web.remove('a', 'b').run(180, script).sent)
    .filter(({ firing }) => firing);
  const beyond = fired.find((each) => !isWarmingUp(each));
  return { fired, beyondAtSeconds: beyond && (beyond.newestSampleMs - startMs) / 1_000 };
};

describe('the warm-up allowance', () => {
  it.each([
    ['spans', {}],
    ['histograms', BY_METRICS],
  ])('covers each pod of a long rollout until the alarm has ended, by %s', (_, setting) => {
    const { fired, beyondAtSeconds } = rollout({ ms: 330 }, 115, setting);
    expect(fired).not.toEqual([]);
    expect(beyondAtSeconds).toBeUndefined();
  });

  it('ends when the first pod stays slow, though more new ones come', () => {
    const { beyondAtSeconds } = rollout({ ms: 350 }, Infinity);
    expect(beyondAtSeconds).toBeGreaterThan(120);
    expect(beyondAtSeconds).toBeLessThan(160);
  });

  it.each([{ ms: 1_200 }, { ms: 350, errorShare: 0.6 }])('does not cover %o', (cold) => {
    expect(rollout(cold, 90).beyondAtSeconds).toBeLessThan(45);
  });

  it.each([
    [0.2, true],
    [0.9, false],
  ])('where a fifth of requests always fail and now %d do: %s', (errorShare, isCovered) => {
    const usual = { ...USUAL, perSecond: 10, errorShare: 0.2 };
    const web = new Watched('Latency').run(120, usual).remove('a', 'b').put('c');
    const { evidence } = web.run(60, { ...usual, ms: 330, errorShare });
    expect([evidence?.firing, isWarmingUp(evidence!)]).toEqual([true, isCovered]);
  });

  it('covers neither an old pod nor one that keeps crashing', () => {
    const settled = () => new Watched('Latency').run(90, USUAL);
    for (const web of [settled(), settled().remove('a', 'b').put('c', { restartCount: 2 })]) {
      const { evidence } = web.run(40, { ...USUAL, ms: 350 });
      expect([evidence?.firing, isWarmingUp(evidence!)]).toEqual([true, false]);
    }
  });

  it('begins with the first request, which may come long after readiness', () => {
    const web = new Watched('Latency').run(90, USUAL).put('c');
    web.run(300, ({ ref }) => (ref.pod.uid === 'c' ? { perSecond: 0 } : USUAL));
    const { evidence } = web.remove('a', 'b').run(60, { ...USUAL, ms: 350 });
    expect([evidence?.firing, isWarmingUp(evidence!)]).toEqual([true, true]);
  });

  it.each<[string, Behaviour, Behaviour]>([
    ['SlowQuery', { queries: [{ text: 'q', ms: 10 }] }, { queries: [{ text: 'q', ms: 300 }] }],
    ['RequestRate', { perSecond: 40 }, { perSecond: 20 }],
  ])('holds for %s too, and ends', (detector, usual, cold) => {
    const web = new Watched(detector).run(150, usual).remove('a', 'b').put('c');
    const said = (seconds: number) => {
      const { evidence } = web.run(seconds, cold);
      return [evidence?.firing, isWarmingUp(evidence!)];
    };
    expect([said(100), said(80)]).toEqual([
      [true, true],
      [true, false],
    ]);
  });
});

describe('Latency', () => {
  it('finds one slow pod of five', () => {
    const web = new Watched('Latency').put('c').put('d').put('e').run(90);
    web.run(40, ({ ref }) => ({ ms: ref.pod.uid === 'd' ? 500 : 20 }));
    expect(web.evidence).toMatchObject({ firing: true, subject: { pod: { uid: 'd' } } });
  });

  it('finds a delay of all requests that a long tail hides', () => {
    const web = new Watched('Latency')
      .run(120, { sigma: 1.5 })
      .run(30, { sigma: 1.5, delayMs: 100 });
    expect(web.state).toBe('firing');
    expect(web.evidence?.summary).toMatch(/^web: p50 is 1\d0 ms, usually/);
  });

  it.each([
    [4, 210, {}],
    [16, 60, {}],
    [8, 185, BY_METRICS],
  ])(
    'finds a delay of all of %i calls a minute within %i s, and clears',
    (calls, seconds, setting) => {
      for (const seed of [1, 2, 3, 4, 5]) {
        const quiet = { perSecond: calls / 60 };
        const web = new Watched('Latency', { ...setting, seed }).remove('b').run(300, quiet);
        expect(web.hasFired).toBe(false);
        expect(web.run(seconds, { ...quiet, delayMs: 2_000 }).state).toBe('firing');
        expect(web.run(600, { ...quiet, delayMs: 2_000 }).state).toBe('firing');
        expect(web.run(2_400 / calls, quiet).state).toBe('fine');
      }
    },
  );

  it('bears a quiet service whose first calls do not show its long tail', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const web = new Watched('Latency', { seed }).remove('b');
      expect(web.run(900, { perSecond: 0.1, ms: 100, sigma: 2 }).hasFired).toBe(false);
    }
  });

  it('learns nothing from a cold start, nor from the fault', () => {
    const web = new Watched('Latency').run(10, { ms: 2_000 }).run(80);
    expect(web.run(900, { ms: 300 }).state).toBe('firing');
  });

  it('does not take the end of an outage with quick failures for slowness', () => {
    const web = new Watched('Latency').run(90, { ms: 200 }).run(600, { ms: 1, errorShare: 1 });
    expect(web.run(60, { ms: 200 }).hasFired).toBe(false);
  });

  it('finds a tripling that the bounds of the buckets hide, and its end', () => {
    const usual = { ms: 110, sigma: 0.05, perSecond: 5 };
    const web = new Watched('Latency', BY_METRICS).run(600, usual);
    const { state, evidence } = web.run(300, { ...usual, ms: 400 });
    expect([state, evidence?.measures]).toMatchObject([
      'firing',
      { p90BoundMs: expect.any(Number) },
    ]);
    expect(web.run(240, usual).state).toBe('fine');
  });

  it('does not fire for a mean that a few requests have raised', () => {
    const web = new Watched('Latency', BY_METRICS).run(600, { ms: 30, perSecond: 5 });
    web.run(600, ({ ref }) =>
      ref.pod.uid === 'a' ? { ms: 30, perSecond: 5 } : { ms: 8_000, perSecond: 0.1 },
    );
    expect(web.hasFired).toBe(false);
  });

  it('reads histograms, where a step into the next bucket is no doubling', () => {
    const web = new Watched('Latency', BY_METRICS).run(300, { ms: 95, sigma: 0 });
    expect(web.run(240, { ms: 105, sigma: 0 }).hasFired).toBe(false);
    expect(web.run(180, { ms: 900 }).state).toBe('firing');
  });
});
