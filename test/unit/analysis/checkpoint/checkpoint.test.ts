// SPDX-License-Identifier: Apache-2.0
// What one engine has learned, in another.
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../../src/analysis/registry.ts';
import { hasCleared } from '../../../../src/base/domain/evidence/evidence.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { isActedOn } from '../../../bench/rca/case.ts';
import { FAULTS, type Fault, Shop } from '../../../bench/rca/shop.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';
import { IS_LONG, ofLength } from '../../../length.ts';
import { savedBy } from '../recorded.ts';
import { type Behaviour, volumeAt, Watched } from '../watched.ts';

const restored = (web: Watched, text = savedBy(web.engine, web.nowMs)): Watched => {
  expect(web.restart().engine.query({ kind: 'restore', text, nowMs: web.nowMs }).invalid).toBe(0);
  return web;
};

const ORDER = { text: 'SELECT * FROM orders WHERE id = #', ms: 3 };
const USUAL: Behaviour = { perSecond: 2, queries: [ORDER], logs: { error: 'no user 17' } };
const CHANGES: Readonly<Record<string, Behaviour>> = {
  ErrorRate: { errorShare: 0.1 },
  Latency: { ms: 400 },
  RequestRate: { perSecond: 12, queries: [] },
  SlowQuery: { queries: [{ ...ORDER, ms: 80 }] },
  NewLogPattern: { logs: { error: 'cannot write block 4711' } },
};

/** The fixture of the format covers the others in the short form. */
const CASES = Object.entries(CHANGES).filter(([name]) => IS_LONG || /Latency|Log/.test(name));

describe.each(CASES)('restored state of %s', (detector, change) => {
  const fault = { ...USUAL, ...change };

  it('finds a fault again, with its onset, but fires for nothing that is over', () => {
    const web = new Watched(detector).run(120, USUAL);
    const healthy = savedBy(web.engine, web.nowMs);
    const { sinceMs } = web.run(120, fault).evidence!.symptom!;
    const faulty = savedBy(web.engine, web.nowMs);

    expect(restored(web, faulty).run(120, fault).evidence).toMatchObject({
      firing: true,
      symptom: { sinceMs: Math.round(sinceMs!) },
    });
    expect(web.sent.some(hasCleared)).toBe(false);
    expect(restored(web, healthy).run(120, fault).state).toBe('firing');

    expect(restored(web, faulty).run(30, { isLost: true }).hasFired).toBe(false);
    expect(web.run(200, USUAL).hasFired).toBe(false);
    expect(web.state).toBe('fine');
  });
});

describe('restored state', () => {
  const V2 = { templateHash: 'v2' };

  it('carries on a release that was found bad, and blames no other', () => {
    const released = () => new Watched('RolloutRegression').run(60).remove('a', 'b').put('c', V2);
    const bad = released().run(30, { errorShare: 0.5 });
    const text = savedBy(bad.engine, bad.nowMs);
    expect(restored(bad, text).run(30, { errorShare: 0.5 }).state).toBe('firing');
    expect(restored(bad, text).run(30).hasFired).toBe(false);
    expect(restored(released().run(60)).run(30, { errorShare: 0.5 }).hasFired).toBe(false);
  });

  it('keeps the trend of a volume', () => {
    const web = new Watched('VolumeFilling').remove('b');
    const filling = () => volumeAt(0.4 + 1e-8 * (web.nowMs - NOW_MS));
    expect(restored(web.run(4_000, filling)).run(30, filling).state).toBe('firing');
  });

  it('lets every namespace have its turn before a large one has another', () => {
    const engine = createEngine({ detectors: DETECTORS });
    const names = ['large/a', 'large/b', 'large/c', 'small/d'];
    const containers = names.map((name) => {
      const [namespace = '', uid = ''] = name.split('/');
      const named = { namespace, name: uid, uid };
      const workload = { ...named, apiVersion: 'apps/v1', kind: 'Deployment' };
      return { ...new Watched([]).pods.get('a')!, ref: { pod: named, workload, container: 'app' } };
    });
    engine.apply(
      containers.map((each) => ({ kind: 'upsert', podUid: each.ref.pod.uid, containers: [each] })),
    );
    engine.bind(
      containers.map(({ ref: { pod } }) => ({
        trigger: {
          policyUid: pod.uid,
          policyNamespace: pod.namespace,
          policyName: '',
          trigger: '',
        },
        detector: 'ErrorRate',
        params: {},
        containers: [`${pod.uid}/app`],
      })),
    );
    engine.tick(NOW_MS);
    const lines = savedBy(engine, NOW_MS).trim().split('\n');
    expect(lines.slice(0, 2).map((line) => JSON.parse(line).uid)).toContain('d');
  });

  it('never breaks the engine, whatever a line is changed to', () => {
    const web = new Watched([...Object.keys(CHANGES), 'RolloutRegression', 'VolumeFilling']);
    const usual = { ...volumeAt(0.5), ...USUAL };
    web
      .run(70, usual)
      .put('c', V2)
      .run(30, { ...usual, errorShare: 0.5 });
    const line = savedBy(web.engine, web.nowMs).trim();
    const tokens = [...line.matchAll(/"(?:[^"\\]|\\.)*"|-?[\d.e+-]+|true|false|null|\[\]/g)];
    const junk = [
      '0',
      '-1',
      '1e308',
      '9e15',
      '0.5',
      'null',
      '""',
      '"__proto__"',
      '[]',
      '{}',
      'true',
    ];
    const random = new Random(1);
    const pick = <T>(all: readonly T[]): T => all[Math.floor(random.uniform() * all.length)]!;
    const outcomes = new Set<number>();
    for (let round = 0; round < ofLength(25, 3_000); round += 1) {
      const { index, 0: token } = pick(tokens);
      const text = line.slice(0, index) + pick(junk) + line.slice(index + token.length);
      outcomes.add(web.restart().engine.query({ kind: 'restore', text, nowMs: web.nowMs }).invalid);
      expect(web.run(5, { isLost: true }).hasFired, text).toBe(false);
      web.run(10, usual).engine.query({ kind: 'disturbances', nowMs: web.nowMs });
      savedBy(web.engine, web.nowMs);
      expect(web.engine.failures()).toEqual([]);
    }
    expect(outcomes).toEqual(new Set([0, 1]));
  });
});

describe('the memory of a container', () => {
  const MIB = 2 ** 20;

  /** Samples a container once a minute. @returns the classes of the evidence */
  const sample = (web: Watched, minutes: number, bytes: (minute: number) => number) =>
    Array.from({ length: minutes }, () => {
      web.nowMs += 60_000;
      const [timeMs, value] = [web.nowMs, bytes((web.nowMs - NOW_MS) / 60_000)];
      const claim = { podUid: 'a', container: 'app' };
      const gauges = [{ claim, quantity: 'container.memory.working_set', timeMs, value } as const];
      const rest = { items: 1, rejected: 0, rejectionMessage: '' };
      web.engine.ingest({ signal: 'metrics', receivedAtMs: timeMs, gauges, ...rest }, timeMs);
      return web.engine.tick(timeMs);
    }).flat();

  it('shows a slow leak again within minutes, but not in the next run of the container', () => {
    const leaking = (minute: number) => (300 + minute / 4 + 8 * Math.sin(minute ** 2)) * MIB;
    const web = new Watched('MemoryLeak').remove('b').put('a', { memoryLimitBytes: 512 * MIB });
    sample(web, 400, leaking);
    const text = savedBy(web.engine, web.nowMs);
    const trendHours = (each: Watched, minutes: number): number => {
      const { classification, measures } = sample(each, minutes, leaking).at(-1)!;
      return classification === 'leak' ? measures['trendAgeMs']! / 3_600_000 : 0;
    };
    expect(trendHours(restored(web, text), 2)).toBe(0);
    expect(trendHours(web, 15)).toBeGreaterThan(5);
    expect(trendHours(web.restart(), 17)).toBeLessThan(1);
    web.put('a', { restartCount: 1, startedAtMs: NOW_MS });
    expect(trendHours(restored(web, text), 17)).toBeLessThan(1);
  });
});

describe('the diagnosis after a restart', () => {
  const faults = IS_LONG ? Object.keys(FAULTS).filter((each) => each !== 'skips') : ['query'];

  it.each(faults as Fault[])('names the same cause of %s, and none before', async (fault) => {
    const shop = new Shop(1, { size: 4, perSecond: 2 });
    const { stage, services } = shop;
    for (const [index, callees] of [[3, 1], [2], [], []].entries()) {
      const calls = callees.map((callee) => ({ service: services[callee]!, chance: 1 }));
      services[index]!.callees.splice(0, 4, ...calls);
    }
    const named = () =>
      stage
        .disturbances()
        .filter(isActedOn)
        .map(({ suspects: [{ party, kind }], victims }) => [party.name, kind, victims.length]);
    await shop.run(90_000);
    shop.inject(fault, services[2]!, { share: 1, delayMs: 600 });
    await shop.run(90_000);
    const [before, text] = [named(), savedBy(stage.engine, stage.nowMs)];
    expect(before).toHaveLength(1);
    stage.restart();
    expect(stage.engine.query({ kind: 'restore', text, nowMs: stage.nowMs }).invalid).toBe(0);
    for (let seconds = 0; seconds < 120; seconds += 10) {
      expect(named()).toEqual([]);
      await shop.run(10_000);
    }
    await shop.run(10_000);
    expect(named()).toEqual(before);
  });
});
