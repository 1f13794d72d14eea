// SPDX-License-Identifier: Apache-2.0
/** Cases in which the seeded generators of the unit tests and benchmarks feed the engine what no recording has. */

import { BURSTY_HEALTHY, BURSTY_LEAKS } from '../bench/leak/bursty.ts';
import { drawCourse, LEAKING } from '../bench/leak/course.ts';
import { NEGATIVE } from '../bench/leak/families.ts';
import { playCourse } from '../bench/leak/product.ts';
import { FAULTS } from '../bench/rca/shop.ts';
import { trial } from '../bench/rca/trials.ts';
import { Shop } from '../unit/analysis/concurrency/deadlock/shop.ts';
import {
  FAULTS as DEADLOCKS,
  LOOK_ALIKES,
  ROUTES,
} from '../unit/analysis/concurrency/deadlock/stories.ts';
import { LIMIT_BYTES, MINUTE_MS, playRuns, type Run } from '../unit/analysis/leaks/replica.ts';
import { recorded } from '../unit/analysis/recorded.ts';
import { Broker, type Instrumentation } from '../unit/analysis/symptoms/latency/broker.ts';
import { BY_METRICS, type Setting, volumeAt, Watched } from '../unit/analysis/watched.ts';
import { playCrowd, SMALL_LIMITS } from './crowd.ts';
import { DETECTOR_IDS } from './detectors.ts';
import type { Case } from './record.ts';

/** One symptom after the other, each followed by a calm time. */
const symptoms = (setting: Setting, stepS: number) => (): void => {
  const usual = {
    logs: { error: 'no user 17' },
    queries: [{ text: 'SELECT a FROM b WHERE c = #', ms: 3 }],
  };
  const web = new Watched(DETECTOR_IDS, { notesPresence: true, ...setting }).run(2 * stepS, usual);
  for (const fault of [
    { errorShare: 0.3 },
    { delayMs: 400 },
    { perSecond: 30 },
    { perSecond: 0.3 },
    { queries: [{ ...usual.queries[0]!, ms: 300 }] },
    { queries: [{ ...usual.queries[0]!, times: 20 }] },
    { logs: { error: 'cannot write block 4711' } },
    { isLost: true },
  ])
    web.run(stepS, { ...usual, ...fault }).run(stepS, usual);
  web.put('c', { templateHash: 'v2' });
  web.run(stepS, ({ templateHash }) => ({ ...usual, errorShare: templateHash === 'v2' ? 0.4 : 0 }));
  web.remove('c').run(stepS, usual).crash('b', 3).run(stepS, usual);
};

/** Errors that outlast a restart of the operator. */
export const errors = (params: object = {}): Case => ({
  name: 'errors',
  everyS: 60,
  play: () => {
    const web = new Watched('ErrorRate', { params }).run(120).run(90, { errorShare: 0.2 });
    web.restart(recorded(web.evidence)).run(60, { errorShare: 0.2 }).run(120);
  },
});

const volumes = (): void => {
  new Watched('VolumeFilling')
    .run(600, (_, s) => volumeAt(0.3 + (s % 200) / 1_000))
    .run(600, ({ ref }, s) => volumeAt(ref.pod.uid === 'b' ? 0.4 + s / 1_020 : 0.8))
    .run(300, volumeAt(0.2));
};

const alerts = (): void => {
  const web = new Watched('Alert');
  const steps: readonly (Record<string, string> | null)[] = [
    null,
    { pod: 'b' },
    { deployment: 'web' },
    { pod: 'other' },
    null,
  ];
  for (const labels of steps) {
    const alert = {
      name: 'Failing',
      summary: 'orders fail',
      sinceMs: web.nowMs,
      isSuppressed: false,
    };
    const firing =
      labels === null ? [] : [{ ...alert, labels: { severity: 'critical', ...labels } }];
    const reading = {
      byNamespace: new Map([['shop', firing]]),
      intervalMs: 15_000,
      mayLackAlerts: false,
    };
    for (let poll = 0; poll < 6; poll += 1) {
      web.engine.query({ kind: 'alerts', reading, nowMs: web.nowMs });
      web.run(15);
    }
  }
  web.run(180);
};

/** Two members of etcd, one of which loses its peer for a while. */
const peers = (): void => {
  new Watched('CrashLoop').run(180, ({ ref: { pod } }, s) => ({
    perSecond: 0,
    levels: { etcd_network_active_peers: Number(pod.uid === 'a' || s < 50 || s > 130) },
    attributes: { Local: pod.uid, Remote: pod.uid === 'a' ? 'b' : 'a' },
  }));
};

const queue = (name: string, how: Instrumentation): Case => ({
  name: `queue-${name}`,
  everyS: 180,
  play: () =>
    new Broker(how)
      .run(300)
      .run(300, { frozen: ['worker'] })
      .run(240)
      .run(600, { capacity: 1 }),
});

/** Containers of one template, of which the later ones are judged by the fate of the earlier. */
const leakHistory = (): void => {
  const bursty: Run = {
    lengthMs: 5 * MINUTE_MS,
    memory: (ageMs) => 0.2 + 0.21 * Math.floor(ageMs / 75_000) + 0.001 * Math.sin(ageMs),
    endsWith: 'OOMKilled',
  };
  const warming: Run = {
    lengthMs: 20 * MINUTE_MS,
    memory: (ageMs) => 0.8 - 0.7 * Math.exp(-ageMs / 60_000),
  };
  const hidden: Run = {
    lengthMs: 20 * MINUTE_MS,
    memory: () => 0.85,
    heap: [
      {
        gauge: 'jvm.memory.used_after_last_gc',
        at: (ageMs) => 0.1 + (0.62 * ageMs) / (20 * MINUTE_MS),
      },
    ],
    facts: { heapCeiling: { setting: '-Xmx', bytes: 0.75 * LIMIT_BYTES } },
  };
  playRuns([bursty, bursty, warming, hidden], { sampleMs: 10_000 });
};

const leaks = (name: string, families: readonly Parameters<typeof drawCourse>[0][]): Case => ({
  name,
  everyS: 3_600,
  play: () => {
    for (const family of families) playCourse(drawCourse(family, 1));
  },
});

const deadlocks = (name: string, stories: typeof DEADLOCKS): Case => ({
  name,
  everyS: 60,
  play: () => {
    for (const [seed, story] of Object.values(stories).entries()) {
      const language = story.languages[seed % story.languages.length]!;
      const shop = new Shop({ ...story, seed, language, metricsEveryMs: 10_000, routes: ROUTES });
      story.happens(shop);
      shop.run(120);
    }
  },
});

export const GENERATED_CASES: readonly Case[] = [
  errors(),
  { name: 'symptoms-spans', everyS: 90, play: symptoms({}, 75) },
  { name: 'symptoms-metrics', everyS: 300, play: symptoms(BY_METRICS, 240) },
  {
    name: 'symptoms-sampled',
    everyS: 180,
    play: symptoms({ metricsEveryMs: 30_000, keepsSpan: ({ trace }) => trace % 10 === 0 }, 120),
  },
  { name: 'crowd', everyS: 30, play: () => playCrowd({}) },
  { name: 'crowd-small-limits', everyS: 30, play: () => playCrowd(SMALL_LIMITS) },
  { name: 'volumes', everyS: 150, play: volumes },
  { name: 'alerts', everyS: 90, play: alerts },
  { name: 'peers', everyS: 30, play: peers },
  queue('parent', {}),
  queue('links', { by: 'batch', sampling: 0.5, groups: [['worker'], ['audit']] }),
  queue('lag', {
    by: 'name',
    lagBy: { podUid: 'worker' },
    metric: 'messaging.client.consumed.messages',
  }),
  { name: 'leak-history', everyS: 300, play: leakHistory },
  leaks('leak-shapes', [...LEAKING, ...BURSTY_LEAKS]),
  leaks('leak-look-alikes', [...NEGATIVE, ...BURSTY_HEALTHY]),
  deadlocks('deadlock-stories', DEADLOCKS),
  deadlocks('deadlock-look-alikes', LOOK_ALIKES),
  ...Object.keys(FAULTS).map((fault, seed) => ({
    name: `cause-${fault}`,
    everyS: 60,
    play: () => trial(seed),
  })),
];
