// SPDX-License-Identifier: Apache-2.0
/** What every detector of workloads must hold. */

import { globSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { detectorFile } from '../../tools/generate/detector-files.ts';
import { type Behaviour, stateOf, volumeAt, Watched } from '../unit/analysis/watched.ts';

const QUERY = { text: 'SELECT * FROM orders WHERE id = #', ms: 3 };
const HEALTHY: Behaviour = {
  ...volumeAt(0.3),
  levels: { ...volumeAt(0.3).levels, 'jvm.threads.deadlocked': 0 },
  perSecond: 5,
  queries: [QUERY],
  logs: { error: 'no such user' },
};
const V2 = { templateHash: 'v2' };

type Story = (web: Watched) => Watched;
const suffers =
  (fault: Behaviour): Story =>
  (web) =>
    web.run(30, { ...HEALTHY, ...fault });

/** A gross fault of 30 s for each detector. */
const FAULTS: Readonly<Record<string, Story>> = {
  CrashLoop: (web) => web.crash('a', 3),
  Deadlock: suffers({ levels: { 'jvm.threads.deadlocked': 2 } }),
  ErrorRate: suffers({ errorShare: 0.4 }),
  Latency: suffers({ ms: 400 }),
  NewLogPattern: suffers({ logs: { error: 'the disk is gone' } }),
  RequestRate: suffers({ perSecond: 40 }),
  RolloutRegression: (web) =>
    suffers({ errorShare: 0.4 })(web.remove('a', 'b').put('c', V2).put('d', V2)),
  SlowQuery: suffers({ queries: [{ ...QUERY, ms: 400 }] }),
  VolumeFilling: suffers(volumeAt(0.97)),
};

/** For each parameter a value with which a story ends otherwise; missing: that of the gross fault. */
const PARAMETERS: Readonly<Record<string, readonly [unknown, Story?]>> = {
  'CrashLoop.crashes': [4],
  'ErrorRate.minIncreasePercent': [60],
  'Latency.factor': [50],
  'Latency.minIncreaseMilliseconds': [2_000],
  'NewLogPattern.minLines': [100],
  'NewLogPattern.warnings': [true, suffers({ logs: { warning: 'the disk is slow' } })],
  'RequestRate.factor': [20],
  'RolloutRegression.within': [
    '30s',
    (web) => web.remove('a', 'b').put('c', V2).run(60).crash('c', 2),
  ],
  'RolloutRegression.readyWithin': [
    '10s',
    (web) => web.put('c', { ...V2, podReady: false }).run(20),
  ],
  'SlowQuery.slowMilliseconds': [2, suffers({})],
  'SlowQuery.repeats': [3, suffers({ queries: [{ ...QUERY, times: 3 }] })],
  'VolumeFilling.horizon': ['1m', (web) => web.run(120, (_, s) => volumeAt(0.3 + s / 1_000))],
  'VolumeFilling.fullPercent': [99],
};

const OF_WORKLOADS = DETECTORS.filter(({ evaluatesWorkloads }) => evaluatesWorkloads);
const TIMED = OF_WORKLOADS.filter(({ id }) => id in FAULTS);

// Not all fire and clear in 30 s: a livelock is known only by lasting, and a race is reported for a while after the last one.
it.each(OF_WORKLOADS.filter((each) => !TIMED.includes(each)))(
  '$id has a test of its own for each parameter',
  ({ id, params }) => {
    const folder = dirname(detectorFile(id)).replace(/^src/, 'test/unit');
    const tests = globSync(`${folder}/*.test.ts`).map((file) => readFileSync(file, 'utf8'));
    expect(Object.keys(params.shape).filter((name) => !tests.join().includes(name))).toEqual([]);
  },
);

describe.each(TIMED)('$id', ({ id, params, needs }) => {
  const settled = (given = {}) => new Watched(id, { params: given }).run(90, HEALTHY);
  const fault = FAULTS[id]!;

  it('knows a workload after 90 s, fires within 30 s and clears within 30 s', () => {
    const web = settled();
    expect([web.hasFired, web.state]).toEqual([false, 'fine']);
    const onsetMs = web.nowMs;
    expect(fault(web).state).toBe('firing');
    expect(Math.abs(web.evidence!.symptom!.sinceMs! - onsetMs)).toBeLessThanOrEqual(10_000);
    expect(web.run(30, HEALTHY).state).toBe('fine');
    expect(web.engine.failures()).toEqual([]);
  });

  it('says little while all is well, and all that the proof of an action needs after a fault', () => {
    const web = settled();
    expect(web.run(120, HEALTHY).sent).toHaveLength(2);
    expect(fault(web).run(120, HEALTHY).sent).toHaveLength(24);
    expect(web.evidence?.samples).toBeGreaterThanOrEqual(5);
    expect(web.nowMs - web.evidence!.newestSampleMs).toBeLessThanOrEqual(10_000);
  });

  it('gives plain evidence with finite numbers, the same for the same history', () => {
    const { sent } = fault(settled());
    expect(JSON.parse(JSON.stringify(sent))).toEqual(fault(settled()).sent);
    for (const each of sent) expect(each).toMatchObject({ detector: id, symptom: {} });
  });

  it.runIf(needs.length > 0)('takes silence for no recovery', () => {
    const web = fault(settled()).run(900, { isLost: true });
    expect(web.sent.map(stateOf)).not.toContain('fine');
    expect(web.state).toBe('unknown');
  });

  it('keeps what it has learned while the workload has no pod', () => {
    const web = settled().remove('a', 'b').run(60);
    expect(web.evidence).toBeNull();
    expect(fault(web.put('a').put('b')).state).toBe('firing');
  });

  it('turns to a pod that exists, and keeps no window of memory', () => {
    const { evidence, engine, nowMs } = settled().remove('a').run(5, HEALTHY);
    expect(evidence?.subject.pod.uid).toBe('b');
    engine.observe([{ podUid: 'b', container: 'app', timeMs: nowMs, bytes: 1 }], nowMs);
    expect(engine.counters().containers).toBe(0);
  });

  it('heeds each parameter, and refuses others', () => {
    // `reportOnly` changes nothing that fires, and has a test beside its detector.
    for (const name of Object.keys(params.shape).filter((each) => each !== 'reportOnly')) {
      const [value, story = fault] = PARAMETERS[`${id}.${name}`]!;
      const changed = story(settled({ [name]: value }));
      expect(changed.engine.failures()).toEqual([]);
      expect(changed.hasFired, name).toBe(!story(settled()).hasFired);
    }
    expect(new Watched(id, { params: { noSuch: 1 } }).engine.failures()).toHaveLength(1);
  });
});
