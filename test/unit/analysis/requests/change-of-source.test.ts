// SPDX-License-Identifier: Apache-2.0
/** The load is steady throughout; only what reports it changes. */
import { describe, expect, it } from 'vitest';
import { learn } from '../../../../src/control/scaling/decide/learned.ts';
import { EMPTY_MODEL } from '../../../../src/theory/control/workload-model.ts';
import { Shop as Services } from '../../../bench/rca/shop.ts';
import { Shop } from './shop.ts';

const PER_STEP = 50;

/** Each pod keeps a tenth of its spans. Returns the counts that a reader has got, by basis. */
const serve = (shop: Shop, seconds: number, pods: Readonly<Record<string, boolean>>, got: Got) =>
  shop.run(seconds, (isDue) => {
    for (const [podUid, hasMetric] of Object.entries(pods)) {
      shop.send(shop.spans(PER_STEP / 10, { podUid }));
      if (isDue && hasMetric) shop.export(podUid, { count: 12 * PER_STEP });
    }
    for (const { basis, requests } of shop.store.requests.counts('web', shop.nowMs))
      got.set(basis, (got.get(basis) ?? new Set()).add(Math.round(requests)));
  });
type Got = Map<string, Set<number>>;

const [NONE, ONE, BOTH] = [
  { a: false, b: false },
  { a: true, b: false },
  { a: true, b: true },
];

describe('a change of the source that counts', () => {
  it('is no surge to the trigger or the diagnosis', async () => {
    const shop = new Services(1, { size: 3, sampling: 0.1 });
    shop.stage.watch(['RequestRate']);
    for (let seconds = 0; seconds < 200; seconds += 10) {
      await shop.run(10_000);
      expect([...shop.stage.firing]).toEqual([]);
      const { findings } = shop.stage.outcome().situation;
      expect(findings.filter(({ family }) => family === 'surge')).toEqual([]);
    }
  });

  it.each([
    ['a metric comes late', [NONE, BOTH], 2],
    ['a metric comes pod by pod', [NONE, ONE, BOTH], 2],
    ['a metric is removed', [BOTH, NONE, NONE], 3],
    ['a metric is removed pod by pod, and returns', [BOTH, ONE, NONE, NONE, BOTH], 3],
  ])('never changes the counts of one basis: %s', (_, phases, bases) => {
    const [shop, got] = [new Shop(), new Map() as Got];
    for (const pods of phases) serve(shop, 240, pods, got);
    expect([...got.values()].map(({ size }) => size)).toEqual(Array(bases).fill(1));
  });

  it('is no drop while new pods have not exported their metric', () => {
    const [shop, got] = [new Shop(), new Map() as Got];
    serve(shop, 240, BOTH, new Map());
    for (const uid of ['c', 'd']) shop.put(uid);
    shop.store.apply(['a', 'b'].map((podUid) => ({ kind: 'delete', podUid })));
    serve(shop, 240, { c: true, d: true }, got);
    expect([...got.values()]).toEqual([new Set([2 * PER_STEP])]);
  });

  it('is no change of load to the leak detector', () => {
    const shop = new Shop();
    for (const pods of [NONE, BOTH, NONE]) serve(shop, 300, pods, new Map());
    // The buckets at both ends are only partly reported.
    expect(new Set(shop.load('a').slice(1, -1).map(Math.round))).toEqual(new Set([6 * PER_STEP]));
  });

  it("lets the autoscaler take Prometheus' last day", () => {
    const value = { ...serve(new Shop(), 120, BOTH, new Map()).demand(), lastDay: [[90_000, 42]] };
    const params = { startup: '30s', slo: { concurrency: 1, errorPercent: 1 } };
    const facts = { demand: { kind: 'known', value }, step: { params }, pods: [] };
    const { demand } = learn(EMPTY_MODEL, facts as unknown as Parameters<typeof learn>[1]);
    expect(demand.day.slice(0, 3)).toEqual([null, 42, null]);
  });

  it('is no trend to the autoscaler, and no reason to remove replicas', () => {
    const shop = new Shop();
    const known = { model: EMPTY_MODEL };
    const follow = (steps: number, pods: typeof BOTH) => {
      for (let step = 0; step < steps; step += 1) {
        const value = serve(shop, 10, pods, new Map()).demand();
        if (value === null) continue;
        const params = { startup: '30s', slo: { concurrency: 1, errorPercent: 1 } };
        const facts = {
          demand: { kind: 'known', value },
          step: { params },
          pods: [{ ready: true }],
        };
        known.model = learn(known.model, facts as unknown as Parameters<typeof learn>[1]);
        expect(known.model.demand.said.at(-1)?.trend).toBeCloseTo(0);
      }
      return known.model.service.seconds;
    };
    const sampled = follow(24, NONE);
    const measured = follow(8, BOTH);
    expect(measured).toBeLessThan(0.8 * sampled);
    expect(follow(30, NONE)).toBeCloseTo(measured, 3);
    expect(shop.demand()?.doubt).not.toBeNull();
  });
});
