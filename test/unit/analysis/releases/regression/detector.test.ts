// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type Behaviour, BY_METRICS, Watched } from '../../watched.ts';

const V2 = { templateHash: 'v2' };
const settled = () => new Watched('RolloutRegression').run(90);
const whenNew = (does: Behaviour) => (pod: { templateHash: string }) =>
  pod.templateHash === 'v1' ? {} : does;
const FAILS = whenNew({ errorShare: 0.5 });
const blamed = (classification: string, uid = 'c') => ({
  firing: true,
  classification,
  subject: { pod: { uid } },
});

describe('RolloutRegression', () => {
  it.each([
    ['errors', FAILS],
    ['slow', whenNew({ ms: 600 })],
  ])('finds %s, beside the former pods and after them', (kind, script) => {
    expect(settled().put('c', V2).run(30, script).evidence).toMatchObject(blamed(kind));
    const recreated = settled().remove('a', 'b').run(30).put('c', V2);
    expect(recreated.run(30, script).evidence).toMatchObject(blamed(kind));
    expect(recreated.run(600, script).state).toBe('firing');
  });

  it('finds crashes, unless the former template had them too', () => {
    expect(settled().put('c', V2).crash('c', 2).evidence).toMatchObject(blamed('crashes'));
    expect(settled().crash('a', 3).remove('a', 'b').put('c', V2).crash('c', 2).state).toBe(
      'suspect',
    );
  });

  it.each([
    ['runs', {}, 0, 60],
    ['does not start', { startedAtMs: null }, 0, 180],
    ['always took long', {}, 50_000, 150],
  ])('waits for a pod that %s to be Ready', (_, facts, readyAfterMs, seconds) => {
    const web = settled()
      .put('a', { readyAfterMs })
      .put('c', { ...V2, ...facts, podReady: false });
    expect(web.run(seconds).state).toBe('unknown');
    expect(web.run(5).evidence).toMatchObject(blamed('never-ready'));
  });

  it('keeps the baseline when a template is replaced before it was Ready', () => {
    const stuck = { startedAtMs: null, podReady: false };
    const web = settled()
      .put('c', { ...V2, ...stuck })
      .run(20)
      .remove('c')
      .put('d', { templateHash: 'v3', ...stuck });
    expect(web.run(190).evidence).toMatchObject(blamed('never-ready', 'd'));
  });

  it.each([
    ['its startup probe', { state: 'Starting', startupMs: 900_000 }, {}, 900],
    ['its init containers', { state: 'Starting' }, { startedAtMs: null }, 600],
    ['a node', { state: 'Unschedulable' }, { startedAtMs: null }, 600],
  ] as const)('waits for %s only while previous pods serve', (_, trouble, facts, seconds) => {
    const podTrouble = { ...trouble, text: '', sinceMs: 0 };
    const starting = () => settled().put('c', { ...V2, ...facts, podReady: false, podTrouble });
    const web = starting();
    expect(web.run(seconds, { perSecond: 0 }).hasFired).toBe(false);
    expect(web.run(5).evidence).toMatchObject(blamed('never-ready'));
    expect(starting().remove('a', 'b').run(185).hasFired).toBe(true);
  });

  it.each([{ errorShare: 0.6 }, { ms: 900 }])(
    'does not blame it for %o of both templates, or from before',
    (fault) => {
      expect(settled().put('c', V2).run(20).run(120, fault).hasFired).toBe(false);
      expect(settled().run(10, fault).remove('a', 'b').put('c', V2).run(120, fault).hasFired).toBe(
        false,
      );
    },
  );

  it('lets new pods warm up, but not stay slow', () => {
    const web = new Watched('RolloutRegression')
      .run(90, { ms: 100, sigma: 0.1 })
      .remove('a', 'b')
      .put('c', V2);
    expect(web.run(100, { ms: 350, sigma: 0.1 }).hasFired).toBe(false);
    expect(web.run(60, { ms: 350, sigma: 0.1 }).state).toBe('firing');
  });

  it('gives each pod of a long rollout its own warm-up', () => {
    const web = new Watched('RolloutRegression').run(90, { ms: 100, sigma: 0.1 });
    const coldStart = ({ podCreatedAtMs }: { podCreatedAtMs: number }) => ({
      ms: web.nowMs - podCreatedAtMs < 110_000 ? 400 : 100,
      sigma: 0.1,
    });
    for (const uid of ['c', 'd', 'e', 'f'])
      expect(web.put(uid, V2).run(60, coldStart).hasFired).toBe(false);
  });

  it('never fires for a return, which is fine only when it has helped', () => {
    const web = settled().remove('a', 'b').put('c', V2).run(30, FAILS);
    web.put('d').put('c', { podLeaving: true, podReady: false }).run(60, { errorShare: 0.5 });
    expect(new Set(web.sent.map(({ classification }) => classification))).toEqual(
      new Set(['unknown']),
    );
    expect(web.run(40).state).toBe('fine');
  });

  it('takes a replaced pod of the former template for no return', () => {
    const web = settled().put('c', V2).run(30, FAILS).remove('a').put('d');
    expect(web.run(10, FAILS).evidence).toMatchObject(blamed('errors'));
  });

  it('judges a second try anew, and an attempt to mend it against the last good template', () => {
    const web = settled().put('c', V2).run(30, FAILS).remove('c').run(30).put('d', V2);
    expect(web.run(30, FAILS).evidence).toMatchObject(blamed('errors', 'd'));
    web.put('e', { templateHash: 'v3' }).remove('a', 'b', 'd').run(30, FAILS);
    expect(web.evidence).toMatchObject(blamed('errors', 'e'));
    expect(web.evidence?.measures['formerErrorShare']).toBeLessThan(0.02);
  });
});

describe('a fault that begins after the new pods have served well', () => {
  const FAULTS: readonly Behaviour[] = [{ errorShare: 0.4 }, { ms: 900 }];
  const replaced = (seed = 1) =>
    new Watched('RolloutRegression', { seed }).run(90).remove('a', 'b').put('c', V2);

  it.each(FAULTS)('is not the release: %o', (fault) => {
    for (const seed of [1, 2]) {
      const web = replaced(seed).run(35).put('d', V2).run(25).run(240, fault);
      expect([web.hasFired, web.state]).toEqual([false, 'fine']);
    }
  });

  it('is not the release, though its pods were still cold', () => {
    expect(replaced().run(40, { ms: 80 }).run(120, { ms: 3_000 }).hasFired).toBe(false);
  });

  it.each(FAULTS)('is the release where the previous pods stay fine: %o', (fault) => {
    expect(settled().put('c', V2).run(60).run(30, whenNew(fault)).state).toBe('firing');
  });

  it('is the release after a few good seconds, or requests too few to show it', () => {
    expect(replaced().run(10).run(30, FAILS).state).toBe('firing');
    expect(replaced().run(30, { perSecond: 0.2 }).run(30, FAILS).state).toBe('firing');
  });

  it('is not the release where latency only grows from then on', () => {
    const web = replaced()
      .run(40)
      .run(240, (_, seconds) => ({ ms: 150 + 3 * seconds }));
    expect(web.hasFired).toBe(false);
  });

  it('is the release where latency grows steadily', () => {
    const web = replaced().run(200, (_, seconds) => ({ ms: 20 + 1.5 * seconds }));
    expect(web.evidence).toMatchObject(blamed('slow'));
  });

  it.each(FAULTS)('is the release where each pod gets it at the same age: %o', (fault) => {
    const web = replaced();
    const leaks = ({ startedAtMs }: { startedAtMs: number | null }) =>
      web.nowMs - startedAtMs! > 80_000 ? fault : {};
    expect(web.run(50, leaks).put('d', V2).run(70, leaks).hasFired).toBe(false);
    expect(web.run(40, leaks).state).toBe('firing');
  });

  it('is the release again when its fault comes back', () => {
    expect(replaced().run(30, FAILS).run(60).run(30, FAILS).state).toBe('firing');
  });
});

describe('RolloutRegression by metrics', () => {
  const exported = () => new Watched('RolloutRegression', BY_METRICS).run(180);

  it('fires on the first export of the new pod', () => {
    const web = exported().remove('a', 'b').put('c', V2).run(125, FAILS);
    const { newestSampleMs } = web.sent.find(({ firing }) => firing)!;
    expect(newestSampleMs - web.pods.get('c')!.podCreatedAtMs).toBeLessThanOrEqual(60_000);
  });

  it.each([
    [95, 120],
    [240, 300],
    [950, 1_200],
  ])('takes a step from %i to %i ms, into the next bucket, for no doubling', (before, after) => {
    const web = new Watched('RolloutRegression', BY_METRICS).run(300, { ms: before, sigma: 0 });
    web.remove('a', 'b').put('c', V2);
    expect(web.run(600, { ms: after, sigma: 0 }).hasFired).toBe(false);
  });

  it.each([0, 20, 40])('waits for the previous pods, which fail too from %i s on', (at) => {
    const web = exported().put('c', V2);
    expect(web.run(300, (_, s) => ({ errorShare: s >= at ? 0.8 : 0 })).hasFired).toBe(false);
  });
});
