// SPDX-License-Identifier: Apache-2.0
// A process that starts during a fault, without a checkpoint. Each case first shows that it gives a false all-clear
// when it is not told of the Incident.
import { describe, expect, it } from 'vitest';
import { LivelockWatch } from '../../../../src/analysis/concurrency/livelock/detector.ts';
import { race } from '../../../../src/analysis/concurrency/race/detector.ts';
import { staleRead } from '../../../../src/analysis/concurrency/stale-read/detector.ts';
import type { Watch } from '../../../../src/analysis/triggers/symptom.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import { type Evidence, hasCleared } from '../../../../src/base/domain/evidence/evidence.ts';
import { podNamed, sendSpans, request as traced } from '../../../fixtures/traces/requests.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';
import { IS_LONG } from '../../../length.ts';
import { Analysis } from '../../../rig/concurrency-replay.ts';
import { Shop } from '../concurrency/deadlock/shop.ts';
import { FAULTS, ROUTES } from '../concurrency/deadlock/stories.ts';
import { play, request, step } from '../concurrency/livelock/observed.ts';
import { recorded } from '../recorded.ts';
import { Broker } from '../symptoms/latency/broker.ts';
import { type Behaviour, volumeAt, Watched } from '../watched.ts';

type Phase = (web: Watched) => Watched;

interface Story {
  readonly detector: string;
  readonly begins: Phase;
  readonly goesOn: Phase;
  readonly ends: Phase;
}

const story = (detector: string, usual: Behaviour, fault: Behaviour, endS = 60): Story => ({
  detector,
  begins: (web) => web.run(90, usual).run(90, { ...usual, ...fault }),
  goesOn: (web) => web.run(200, { ...usual, ...fault }),
  ends: (web) => web.run(endS, usual),
});

const V2 = { templateHash: 'v2' };
const release = (fault: Behaviour): Story => ({
  detector: 'RolloutRegression',
  begins: (web) => web.run(90).remove('a', 'b').put('c', V2).run(60, fault),
  goesOn: (web) => web.run(120, fault),
  ends: (web) => web.put('d').remove('c').run(60),
});

const ORDER = { text: 'SELECT * FROM orders WHERE id = #', ms: 3 };
const REPORT = { text: 'SELECT sum(x) FROM sales', ms: 80 };
const USUAL_LINE = 'no user 17';
const logs =
  (line: string) =>
  ({ ref }: ContainerFacts) => ({
    perSecond: 1,
    logs: { error: ref.pod.uid === 'b' ? line : USUAL_LINE },
  });
const filling = (web: Watched) => () => volumeAt(0.4 + 1e-8 * (web.nowMs - NOW_MS));

const STORIES: Readonly<Record<string, Story>> = {
  'errors below an outage': story('ErrorRate', {}, { errorShare: 0.08 }, 120),
  'slow requests': story('Latency', {}, { ms: 400 }),
  'a surge': story('RequestRate', { perSecond: 2 }, { perSecond: 12 }, 120),
  'a drop': story('RequestRate', { perSecond: 8 }, { perSecond: 1 }, 120),
  'a slow statement beside one that always was': story(
    'SlowQuery',
    { queries: [ORDER, REPORT] },
    { queries: [{ ...ORDER, ms: 80 }, REPORT] },
  ),
  'a slow statement that is then removed': story(
    'SlowQuery',
    { queries: [ORDER] },
    { queries: [ORDER, { ...REPORT, ms: 600 }] },
    150,
  ),
  'a log pattern beside usual errors': {
    detector: 'NewLogPattern',
    begins: (web) => web.run(90, logs(USUAL_LINE)).run(40, logs('cannot write block 4711')),
    goesOn: (web) => web.run(200, logs('cannot write block 4712')),
    ends: (web) => web.run(150, logs(USUAL_LINE)),
  },
  'a release that fails': release({ errorShare: 0.5 }),
  'a release that is slow': release({ ms: 600 }),
  'a release that is never Ready': {
    ...release({}),
    begins: (web) =>
      web
        .run(30)
        .remove('a', 'b')
        .put('c', { ...V2, podReady: false })
        .run(70),
  },
  'a release that crashes': {
    ...release({}),
    begins: (web) => web.run(30).remove('a', 'b').put('c', V2).run(40).crash('c', 1, 40).crash('c'),
    goesOn: (web) => web.run(35),
  },
  'a container that crashes every two minutes': {
    detector: 'CrashLoop',
    begins: (web) => web.crash('a', 2, 120).crash('a'),
    goesOn: (web) => web.run(115, { isLost: true }),
    ends: (web) => web.run(150, { isLost: true }),
  },
  'a volume that fills in a day': {
    detector: 'VolumeFilling',
    begins: (web) => web.remove('b').run(4_000, filling(web)),
    goesOn: (web) => web.run(1_500, filling(web)),
    ends: (web) => web.run(12_000, filling(web)()),
  },
};

const SLOW = /volume|removed|is slow|a drop/;

const cleared = (sent: readonly Evidence[]): boolean => sent.some(hasCleared);

describe('a fault that an Incident records', () => {
  const stories = Object.entries(STORIES).filter(([name]) => IS_LONG || !SLOW.test(name));

  it.each(stories)('is not over until it ends: %s', (_, each) => {
    const { detector, begins, goesOn, ends } = each;
    expect(goesOn(begins(new Watched(detector)).restart()).state).toBe('fine');
    const web = begins(new Watched(detector));
    expect(cleared(goesOn(web.restart(recorded(web.evidence))).sent)).toBe(false);
    expect(web.state).toBe('suspect');
    expect(ends(web).state).toBe('fine');
  });

  const slow = STORIES['slow requests']!;

  it('never fires by the record alone', () => {
    const web = slow.begins(new Watched('Latency'));
    slow.goesOn(web.restart(recorded(web.evidence)));
    expect(web.hasFired).toBe(false);
    expect(web.evidence).toMatchObject({ classification: 'slow', symptom: { isRecalled: true } });
  });

  it('is the new baseline after three days', () => {
    const web = slow.begins(new Watched('Latency'));
    const old = recorded(web.evidence).map((each) => ({ ...each, sinceMs: NOW_MS - 26e7 }));
    expect(slow.goesOn(web.restart(old)).state).toBe('fine');
  });

  it('says nothing about a workload in another namespace', () => {
    const web = slow.begins(new Watched('Latency'));
    const copied = recorded(web.evidence).map((each) => ({ ...each, namespace: 'other' }));
    expect(slow.goesOn(web.restart(copied)).state).toBe('fine');
  });

  it('is not over while a consumer that still answers requests consumes nothing', () => {
    const STALLED = { capacity: 0, hasHeartbeat: true };
    const broker = new Broker().run(240).run(100, STALLED);
    expect(cleared(broker.restart(recorded(broker.evidence)).run(200, STALLED).sent)).toBe(false);
    expect(broker.run(400).state).toBe('fine');
  });

  it.runIf(IS_LONG)('is not over while threads are stuck in a pod that serves other routes', () => {
    const threads = FAULTS['threads that park']!;
    const restarted = (isTold: boolean): Shop => {
      const setting = { seed: 1, language: 'java', metricsEveryMs: 5_000 } as const;
      const shop = new Shop({ ...threads, ...setting, routes: ROUTES });
      threads.happens(shop);
      shop.run(75).load = { 'api/list': 2 };
      shop.analysis.restart(isTold ? recorded(shop.fired.at(-1)) : []);
      return shop.run(60);
    };
    expect(hasCleared(restarted(false).newest())).toBe(true);
    const shop = restarted(true);
    expect(hasCleared(shop.newest())).toBe(false);
    expect(hasCleared(shop.replace('api-1').run(30).newest())).toBe(true);
  });

  it('is not over while a route needs as many attempts, though no span shows a conflict', () => {
    const watch: Watch = new LivelockWatch();
    const requests = Array.from({ length: 400 }, (_, at) => {
      const attempt = [step('SELECT bids', 500 * at), step('UPDATE bids', 500 * at + 1)];
      const steps = Array.from({ length: at < 240 ? 4 : 1 }, () => attempt).flat();
      return request(500 * at, 500 * at + 100, { steps });
    });
    const isOver = watch.recheck!({
      classification: 'retry-storm',
      sinceMs: NOW_MS,
      summary: '',
      key: 'POST /bid',
      measures: { usualAttemptsPerRequest: 1 },
    })!;
    const look: Watch['look'] = (view, nowMs) => {
      const finding = watch.look(view, nowMs);
      return { ...finding, measures: { isOver: Number(isOver({ view, finding }, nowMs)) } };
    };
    const found = play({ look }, requests, 200);
    expect(found[22]?.finding).toMatchObject({ state: 'fine', measures: { isOver: 0 } });
    expect(found.at(-1)?.finding.measures).toEqual({ isOver: 1 });
  });

  it.each([
    ['lost-update', race, 'db.client.operation.duration'],
    ['stale-read', staleRead, 'postgresql.wal.delay'],
  ])('is not over before a rare %s could have come again', async (classification, by, quantity) => {
    const [pod, analysis] = [podNamed('web-a'), new Analysis([by], NOW_MS)];
    analysis.put(pod);
    const place = { id: 'i', namespace: pod.namespace, workloadUid: `${pod.namespace}/web` };
    const fault = { classification, quantity, sinceMs: NOW_MS, summary: '', measures: {} };
    analysis.restart([{ ...place, ...fault }]);
    for (let minute = 1; minute <= 17; minute += 1) {
      analysis.advanceTo(NOW_MS + 60_000 * minute);
      await sendSpans(
        analysis,
        pod,
        traced(minute, 'GET /', analysis.nowMs - 9, [['SELECT 1', 0, 1]]),
      );
    }
    const first = analysis.said.find(({ evidence }) => hasCleared(evidence));
    expect(Math.floor((first!.atMs - NOW_MS) / 60_000)).toBe(16);
  });

  it('is not over before two controllers could have reverted a field three times', () => {
    const place = { id: 'i', namespace: 'shop', workloadUid: 'web', quantity: 'livelock' };
    const fault = {
      classification: 'controller-fight',
      sinceMs: NOW_MS,
      summary: '',
      measures: {},
    };
    const web = new Watched('Livelock').restart([{ ...place, ...fault }]);
    expect(cleared(web.run(1_000, { isLost: true }).sent)).toBe(false);
    expect(web.run(200, { isLost: true }).state).toBe('fine');
  });
});
