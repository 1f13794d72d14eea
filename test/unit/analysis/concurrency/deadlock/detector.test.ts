// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { isRootOf, isSure } from '../../../../../src/base/domain/diagnosis/disturbance.ts';
import { hasCleared } from '../../../../../src/base/domain/evidence/evidence.ts';
import { IS_LONG } from '../../../../length.ts';
import type { Language } from './program.ts';
import { Shop } from './shop.ts';
import { crossLocks, FAULTS, LOOK_ALIKES, ROUTES, type Story } from './stories.ts';

const FAST_MS = 5_000;
const DEFAULT_MS = 60_000;

const begin = (story: Story, language: Language, metricsEveryMs = FAST_MS): Shop =>
  new Shop({ ...story, seed: 1, language, metricsEveryMs, routes: ROUTES });

/** The short form has what the recordings in test/contract lack: one run for each rule that spares a pod. */
const SHORT: Readonly<Record<string, readonly [Language, number]>> = {
  'threads, with a tenth of the traces': ['python', FAST_MS],
  'threads, when requests to another route end': ['java', FAST_MS],
  'threads that park': ['java', DEFAULT_MS],
  'threads of a callee, whose callers pile up': ['python', FAST_MS],
  'the one row that all need, while the server answers for another database': ['python', FAST_MS],
  'a row lock of another workload': ['python', DEFAULT_MS],
  'a cycle of calls with timeouts': ['python', FAST_MS],
  'a cycle with timeouts, whose free moments serve calls that were given up': ['python', FAST_MS],
  'a cycle with timeouts and few workers': ['python', FAST_MS],
  'a cycle with timeouts that recovers from a burst': ['python', FAST_MS],
  'long polls instead of requests, one pod': ['python', FAST_MS],
  'a slow database behind a busy pool, two pods': ['java', FAST_MS],
  'a table that stays locked, one pod': ['java', FAST_MS],
  'a callee that hangs, one pod': ['python', FAST_MS],
  'a migration that holds the second table, two pods': ['node', FAST_MS],
  'a busy pod that is taken out of service': ['java', FAST_MS],
  'streams that stay in one pod when others are added': ['python', FAST_MS],
  'more and more streams in one pod of a service whose slow calls often fail': ['python', FAST_MS],
  'slow queries that fill the pool of one pod': ['java', FAST_MS],
  'a long job that has committed, while a migration holds a row': ['python', FAST_MS],
  'a start-up that holds requests for 100 s': ['java', FAST_MS],
  'two workloads that call each other in different requests': ['python', FAST_MS],
};

const casesOf = (stories: Readonly<Record<string, Story>>) =>
  Object.entries(stories).flatMap(([name, story]) =>
    (story.needsFastMetrics ? [FAST_MS] : [FAST_MS, DEFAULT_MS]).flatMap((everyMs) =>
      story.languages
        .filter((language) => IS_LONG || SHORT[name]?.join() === [language, everyMs].join())
        .map((language) => ({ name, story, language, everyMs })),
    ),
  );

const NAME = '$name ($language, metrics every $everyMs ms)';

describe('a deadlock', () => {
  it.each(casesOf(FAULTS))(NAME, ({ story, language, everyMs }) => {
    const shop = begin(story, language, everyMs);
    expect(shop.fired).toEqual([]);
    const untilMs =
      shop.nowMs + (everyMs === DEFAULT_MS ? 150_000 : story.lacksTimeouts ? 100_000 : 75_000);
    story.happens(shop);
    shop.run((untilMs - shop.nowMs) / 1_000);
    expect(shop.blamed).toEqual(story.blockers);
    const workload = shop.pods.get(story.blockers![0]!)!.workload;
    expect(shop.newest(workload)).toMatchObject({
      deadlock: { kind: story.kind },
      concurrency: expect.arrayContaining([expect.objectContaining({ certainty: 'Suspected' })]),
    });
    expect(story.blockers).toContain(shop.newest(workload).subject.pod.name);
    const caveat = shop.newest(workload).concurrency?.[0]?.caveat;
    expect(/sampled/.test(caveat ?? '')).toBe(story.sampled !== undefined);

    for (const name of story.blockers!) shop.replace(name);
    // The queue drains, and the timeouts leave their window of 30 s.
    shop.run(70);
    expect(shop.blamed).toEqual(story.blockers);
    expect(hasCleared(shop.newest(workload))).toBe(true);
    expect(shop.newest(workload).measures['callsStuck'] ?? 0).toBe(0);
  });
});

describe('what only looks like a deadlock', () => {
  it.each(casesOf(LOOK_ALIKES))(NAME, ({ story, language, everyMs }) => {
    const shop = begin(story, language, everyMs);
    const untilMs = shop.nowMs + (everyMs === DEFAULT_MS ? 170_000 : 110_000);
    story.happens(shop);
    shop.run((untilMs - shop.nowMs) / 1_000);
    expect(shop.blamed).toEqual([]);
    expect(shop.fired.filter(({ deadlock }) => deadlock?.kind !== story.kind)).toEqual([]);
  });
});

describe('the evidence', () => {
  const threads = FAULTS['threads in one pod']!;

  it('names the callers as witnesses, is proven by the JVM, and does not clear when the metrics stop', () => {
    const shop = crossLocks(begin(threads, 'java'), 'api-1').run(65);
    const { deadlock, measures, symptom } = shop.newest();
    expect(deadlock?.witnesses).toEqual(['shop/api', 'shop/gateway']);
    expect(measures['callsStuck']).toBeGreaterThan(10);
    expect(shop.newest('gateway').firing).toBe(false);

    shop.pods.get('api-1')!.deadlocked = 2;
    expect(shop.run(15).newest()).toMatchObject({
      symptom: { ...symptom, key: 'api-1 deadlocked' },
      concurrency: [{ certainty: 'Proven' }],
    });

    shop.lost = ['metrics'];
    expect(shop.run(30).newest().classification).toBe('unknown');
  });

  it('does not take the requests of an earlier stall for long polls', () => {
    const shop = begin(threads, 'python');
    shop.database.frozen.add('catalog');
    shop.run(80);
    shop.database.frozen.delete('catalog');
    expect(crossLocks(shop.run(45), 'api-1').run(75).blamed).toEqual(['api-1']);
  });

  it('keeps the diagnosis from naming the only replica of a workload that waits for a row', () => {
    const story = FAULTS['a row lock of another workload']!;
    const shop = begin({ ...story, pods: ['api-1', 'admin-1'] }, 'node');
    story.happens(shop);
    const diagnoses = Array.from({ length: 14 }, () => {
      const { analysis, nowMs } = shop.run(5);
      return analysis.engine.query({ kind: 'disturbances', nowMs }).disturbances;
    });
    const ofWaiter = diagnoses.flat().filter((each) => isRootOf(each, 'shop/api'));
    expect(ofWaiter).not.toEqual([]);
    expect(ofWaiter.filter(isSure)).toEqual([]);
  });

  it('draws who waits for a row, and reports the waiters of an unknown holder', () => {
    const story = FAULTS['a row lock']!;
    const shop = begin(story, 'node');
    shop.database.rows.set('stock/2', {});
    expect(shop.run(60).newest()).toMatchObject({
      classification: 'lock-wait',
      deadlock: { blockers: [] },
    });
    shop.database.rows.delete('stock/2');
    story.happens(shop.run(30));
    const { nodes, edges } = shop.run(65).newest().concurrency![0]!.waitFor!;
    expect(nodes.map(({ name, isBlocker }) => [name, isBlocker])).toEqual([
      ['stock', undefined],
      ['api-1', true],
      ['api-2', false],
    ]);
    expect(edges).toHaveLength(3);
    expect(shop.newest().symptom?.traceIds).toHaveLength(1);
  });
});
