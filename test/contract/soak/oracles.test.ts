// SPDX-License-Identifier: Apache-2.0
/** Each oracle of the soak passes the operator as it is, and catches a bug that is planted in its requests or in what it wrote. */
import { describe, expect, it } from 'vitest';
import type { IncidentStatus } from '../../../src/api/incident.ts';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { QUIET_S } from '../../soak/draw.ts';
import { drawDeploys } from '../../soak/draw-deploys.ts';
import type { Episode, Event, Service } from '../../soak/episode.ts';
import { examine, failuresOf, shrink } from '../../soak/examine.ts';
import { attributed, trulyResolved } from '../../soak/oracles/ended.ts';
import { isMaskedRollout, whyHardRelease } from '../../soak/oracles/expectations.ts';
import { notHidden } from '../../soak/oracles/hidden.ts';
import { ORACLES } from '../../soak/oracles/index.ts';
import type { Run } from '../../soak/oracles/oracle.ts';
import { scheduleOf } from '../../soak/oracles/schedule.ts';
import { storyOf } from '../../soak/story.ts';

const WEB: Service = {
  name: 'web',
  replicas: 2,
  rps: 2,
  calls: [],
  backend: null,
  protocol: 'http',
  routes: 1,
  workMs: 20,
  usualErrors: 0,
  timeoutMs: 1_000,
  retries: 0,
  startS: 4,
  probes: 'readiness',
  strategy: 'default',
  hasBudget: false,
  limitMiB: 256,
  usualMemory: 0.3,
  ceiling: null,
  telemetry: 'traces',
  flags: 'unreported',
};

const event = (kind: string, variant: string, atS: number, more?: Partial<Event>): Event => ({
  kind,
  variant,
  service: 'web',
  atS,
  forS: 690,
  size: 0.6,
  ...more,
});

const episodeOf = (seconds: number, ...events: Event[]): Episode => ({
  seed: 1,
  seconds,
  mode: 'Auto',
  approverS: null,
  nodes: 3,
  provisionS: 120,
  sampled: 1,
  intervals: { scrapeS: 30, sdkS: 30, kubeletS: 10, metricsServerS: 15 },
  services: [WEB],
  events,
});

const RELEASE = event('bad-release', 'errors', 240);
const BAD_RELEASE = episodeOf(570, RELEASE);
const LEAK = episodeOf(560, event('leak', 'linear', 60, { size: 480, forS: 480 }));
const BAD_FLAG = episodeOf(360 + QUIET_S, event('bad-flag', 'errors', 240, { forS: 120 }));
const FIXED = episodeOf(280, event('outage', 'ServiceSelector', 90, { forS: 125 }));

const FORBIDDEN: Episode = { ...episodeOf(480, RELEASE), permissions: 'default' };

type Bug = (request: ApiRequest) => ApiRequest;

const loses =
  (isLost: (request: ApiRequest) => boolean): Bug =>
  (request) =>
    isLost(request) ? { ...request, dryRun: true } : request;

const restartsInstead: Bug = (request) =>
  request.resource === 'deployments' && request.verb === 'patch'
    ? {
        ...request,
        patchType: 'merge',
        body: { spec: { template: { metadata: { annotations: { again: '1' } } } } },
      }
    : request;

const throwsAtIncidents: Bug = (request) => {
  if (request.resource === 'incidents' && request.verb === 'create') throw new TypeError('planted');
  return request;
};

const PLANTED: Record<string, readonly [Episode, Bug]> = {
  Needed: [BAD_RELEASE, restartsInstead],
  'Healed releases': [BAD_RELEASE, loses(({ resource }) => resource === 'deployments')],
  'Healed leaks': [LEAK, loses(({ resource }) => resource === 'pods')],
  Reported: [BAD_RELEASE, loses(({ resource }) => resource === 'incidents')],
  'Not hidden': [FORBIDDEN, loses(({ resource }) => resource === 'incidents')],
  'No dead end': [
    FORBIDDEN,
    loses(({ body }) => JSON.stringify(body ?? '').includes('"Escalated"')),
  ],
  Outages: [
    episodeOf(220, event('outage', 'ServiceSelector', 90, { forS: 125 })),
    loses(({ body }) => JSON.stringify(body ?? '').includes('ServiceSelector')),
  ],
  Platform: [
    episodeOf(160, event('dns-outage', 'no-server', 30, { forS: 125 })),
    loses(({ namespace }) => namespace === 'homeostat-system'),
  ],
  Jobs: [
    {
      ...episodeOf(480, event('cron-job', 'failing', 0, { size: 60 })),
      services: [{ ...WEB, rps: 0 }],
    },
    loses(({ body }) => JSON.stringify(body ?? '').includes('"Resolved"')),
  ],
  'Other kinds': [
    {
      ...episodeOf(180, event('crash-for-hours', 'passes', 30, { size: 1 })),
      services: [{ ...WEB, rps: 0, controller: { kind: 'Cluster' } }],
    },
    loses(({ resource }) => resource === 'incidents'),
  ],
  Resumed: [
    {
      ...episodeOf(
        400,
        event('bad-release', 'crash', 120, { size: 1 }),
        event('git-fix', 'variable', 320),
      ),
      gitops: { tool: 'flux', intervalS: 30 },
    },
    loses(({ body }) => JSON.stringify(body ?? '').includes('/reconcile":null')),
  ],
  Settled: [BAD_FLAG, loses(({ body }) => JSON.stringify(body ?? '').includes('"Resolved"'))],
  'Error-free': [BAD_RELEASE, throwsAtIncidents],
};

/** Nobody approves, so the leak kills twice before its team releases a fix. */
const NIGHT: Episode = {
  ...episodeOf(3_300, event('leak-for-hours', 'linear', 330, { size: 900, forS: 2_100 })),
  mode: 'Approve',
  services: [{ ...WEB, replicas: 1, rps: 0.5 }],
};

const recording = (run: Run, more: Partial<Run['recorder']>): Run => ({
  ...run,
  recorder: { ...run.recorder, ...more } as Run['recorder'],
});

const writes =
  (change: (status: IncidentStatus) => Partial<IncidentStatus>) =>
  (run: Run): Run =>
    recording(run, {
      incidents: run.recorder.incidents.map(({ atS, object }) => ({
        atS,
        object: { ...object, status: { ...object.status!, ...change(object.status!) } },
      })),
    });

/** These oracles read only what the operator wrote, so one run serves them all. */
const MISWRITTEN: Record<string, (run: Run) => Run> = {
  'One Incident': (run) =>
    recording(run, {
      incidents: run.recorder.incidents.map(({ atS, object }) => {
        const uid = `after ${object.status?.occurrences?.oomKills} kills`;
        return { atS, object: { ...object, metadata: { ...object.metadata, uid } } };
      }),
    }),
  'Few messages': (run) =>
    recording(run, { messages: run.recorder.messages.flatMap((each) => [each, each, each]) }),
  'Truly resolved': writes(({ occurrences }) =>
    occurrences?.oomKills ? { state: 'Resolved' } : {},
  ),
  Attributed: writes(({ outcome }) => (outcome ? { outcome: 'Healed' } : {})),
  Current: writes(({ occurrences }) => ({ occurrences: { ...occurrences!, oomKills: 1 } })),
  'Asked in time': (run) =>
    recording(run, {
      records: run.recorder.records.map((each) => ({ ...each, atS: each.atS + 600 })),
    }),
  'True numbers': (run) => {
    const all = run.readings.all.map((each) => ({ ...each, figures: { p95: 4.8 } }));
    return { ...run, readings: { all } as unknown as Run['readings'] };
  },
  Counted: writes(() => ({ outcome: 'Merged' })),
  'No false storm': writes(() => ({ reason: 'StormActive' })),
};

describe('the oracles of the soak', () => {
  const sound = new Map<Episode, ReturnType<typeof examine>>();

  // Isolated needs two runs, and has a file of its own. The others need reverts, and are tested below.
  const apart = ['Isolated', 'Healed changes', 'Whole deploys', 'Helpful requests'];
  // These are tried in slow-leaks.test.ts.
  apart.push('No silent kill', 'Healed slow leaks');
  // These have their planted bugs in trials.test.ts.
  apart.push('Healed by a trial', 'Useless trials', 'Harmless trials');
  it.each(ORACLES.filter(({ name }) => !(name in PLANTED) && !apart.includes(name)))(
    '$name catches a wrong record',
    async ({ name, check }) => {
      sound.set(NIGHT, sound.get(NIGHT) ?? examine(NIGHT));
      const run = await sound.get(NIGHT)!;
      const resultsOf = (each: Run) => new Set(check(each).map(({ result }) => result));
      expect(resultsOf(run), storyOf(run)).toEqual(new Set(['passed']));
      expect(resultsOf(MISWRITTEN[name]!(run))).toContain('failed');
    },
  );

  it.each([
    [2, ['ScaledToZero']],
    [0.02, []],
  ])('a stopped entry service with %d requests a second has %j', async (rps, reasons) => {
    const { recorder } = await examine({
      ...episodeOf(490, event('scale-to-zero', '', 370)),
      services: [{ ...WEB, rps, telemetry: 'ingress' }],
    });
    expect([
      ...new Set(recorder.incidents.flatMap(({ object }) => object.status?.outage?.reason ?? [])),
    ]).toEqual(reasons);
  });

  it.each(Object.keys(PLANTED))('%s catches a planted bug', async (name) => {
    const [episode, tamper] = PLANTED[name]!;
    sound.set(episode, sound.get(episode) ?? examine(episode));
    const resultsOf = async (run: ReturnType<typeof examine>) =>
      (await run).findings.filter(({ oracle }) => oracle === name).map(({ result }) => result);
    // Platform checks both that the fault is named and that its Incident is true.
    expect(await resultsOf(sound.get(episode)!)).toEqual(
      Array(name === 'Platform' ? 2 : 1).fill('passed'),
    );
    expect(await resultsOf(examine(episode, { tamper }))).toContain('failed');
  });

  it.each([
    ['FixedBySomeone', 'passed'],
    ['GoneByItself', 'failed'],
    ['NoLongerObserved', 'failed'],
    [undefined, 'failed'],
  ] as const)(
    'Attributed gives %s after the fix of a Service the result %s',
    async (outcome, result) => {
      sound.set(FIXED, sound.get(FIXED) ?? examine(FIXED));
      const run = await sound.get(FIXED)!;
      expect(failuresOf(run), storyOf(run)).toEqual([]);
      expect(attributed.check(writes(() => ({ outcome }))(run))).toMatchObject([{ result }]);
    },
  );

  const soundRun = (episode: Episode) =>
    sound.set(episode, sound.get(episode) ?? examine(episode)).get(episode)!;

  it('counts a bad release that the default permissions cannot heal', async () => {
    const run = await soundRun(FORBIDDEN);
    expect(run.recorder.actions).toEqual([]);
    expect(failuresOf(run)).toEqual([]);
    expect(run.findings.filter(({ oracle }) => oracle === 'Healed releases')).toMatchObject([
      { result: 'missed' },
    ]);
  });

  it('Not hidden catches an Incident that claims a recovery, or blames what has been removed', async () => {
    const run = await soundRun(FORBIDDEN);
    const cleared = writes(({ problems }) => ({
      problems: problems?.map((each) => ({ ...each, state: 'Clear' })),
    }));
    expect(notHidden.check(cleared(run))).toMatchObject([
      { about: 'unreported', result: 'failed' },
    ]);
    const release = run.schedule[0]!;
    const schedule = [
      { ...release, index: 1, untilS: 280 },
      { ...release, index: 2, kind: 'bad-flag', changes: 'requests', atS: 280 } as const,
    ];
    expect(notHidden.check({ ...run, schedule })).toMatchObject([
      { about: 'removed cause', result: 'failed' },
    ]);
  });

  it.each([trulyResolved, attributed])(
    '$name does not pass what two events could explain',
    async ({ check }) => {
      const run = await soundRun(FIXED);
      const other = { ...run.schedule[0]!, index: 1, kind: 'dependency', untilS: Infinity };
      expect(check({ ...run, schedule: [...run.schedule, other] })).toMatchObject([
        { result: 'unchecked' },
      ]);
    },
  );

  it('shrinks a failing episode to what it needs', async () => {
    const options = { tamper: restartsInstead };
    const services = [WEB, { ...WEB, name: 'cart', rps: 0.1 }];
    const episode = {
      ...episodeOf(
        360,
        event('hpa-step', 'up', 60, { service: 'cart', size: 1, forS: 40 }),
        RELEASE,
      ),
      services,
    };
    const failure = failuresOf(await examine(episode, options)).find(
      ({ oracle }) => oracle === 'Needed',
    )!;
    expect(await shrink(episode, failure, options)).toMatchObject({
      services: [WEB],
      events: [RELEASE],
    });
  });

  it('plays an episode the same way each time', async () => {
    const [one, other] = [
      await (sound.get(BAD_RELEASE) ?? examine(BAD_RELEASE)),
      await examine(BAD_RELEASE),
    ];
    expect(storyOf(one, [])).toBe(storyOf(other, []));
    expect(one.recorder.actions).toEqual(other.recorder.actions);
  });
});

describe('what the soak expects', () => {
  const isPlainRelease: typeof isMaskedRollout = (plan, each) =>
    whyHardRelease(plan, each) === null;
  const applies = async (rule: typeof isPlainRelease, episode: Episode): Promise<boolean> => {
    const schedule = await scheduleOf(episode);
    return rule({ episode, schedule }, schedule[0]!);
  };

  it('calls a bad release plain only if it is alone, and has enough traffic', async () => {
    const withFlagAt = (atS: number) =>
      episodeOf(900, RELEASE, event('harmless-change', 'flag', atS, { forS: 0 }));
    expect(await applies(isPlainRelease, withFlagAt(400))).toBe(true);
    expect(await applies(isPlainRelease, withFlagAt(340))).toBe(false);
    expect(await applies(isPlainRelease, { ...withFlagAt(400), sampled: 0.1 })).toBe(false);
  });

  it('calls a rollout masked only if an unseen fault begins as its last old pod goes', async () => {
    const release = event('sound-release', 'quick', 240);
    const { oldGoneS } = (await scheduleOf(episodeOf(400, release)))[0]!;
    const withFlagAt = (atS: number) => episodeOf(400, release, event('bad-flag', 'errors', atS));
    expect(await applies(isMaskedRollout, withFlagAt(oldGoneS + 2))).toBe(true);
    expect(await applies(isMaskedRollout, withFlagAt(oldGoneS + 30))).toBe(false);
    const reported = {
      ...withFlagAt(oldGoneS + 2),
      services: [{ ...WEB, flags: 'spans' as const }],
    };
    expect(await applies(isMaskedRollout, reported)).toBe(false);
  });
});

it.each([
  ['bad-change', 'setting', 20, []],
  ['bad-change', 'recreated', 20, []],
  ['bad-change', 'selector', null, ['Healed changes']],
  ['intended-change', 'quarantine', 20, ['Helpful requests']],
])(
  'with reverts, a %s (%s) and an approver after %s s fail %j',
  async (kind, variant, approverS, oracles) => {
    const run = await examine({
      ...episodeOf(420, event(kind, variant, 270)),
      reverts: true,
      approverS,
    });
    expect(failuresOf(run).map(({ oracle }) => oracle)).toEqual(oracles);
  },
);

describe('a deploy of a chart', () => {
  const deploying = (seconds: number, kind: string, variant: string): Episode => ({
    ...episodeOf(seconds, event(kind, variant, 240, { size: 0.4 })),
    services: [{ ...WEB, replicas: 4, rps: 4 }],
    reverts: true,
    approverS: 20,
  });

  it('fails Whole deploys if its ConfigMap does not go back', async () => {
    const tamper = loses(({ resource }) => resource === 'configmaps');
    const run = await examine(deploying(480, 'bad-deploy', 'failing-setting'), { tamper });
    expect(failuresOf(run).map(({ oracle }) => oracle)).toContain('Whole deploys');
  });

  it('gets no second request for the failures that a caller reports after its undo', async () => {
    const run = await examine({ ...drawDeploys(79_100_047), seconds: 450 });
    expect(run.recorder.actions, storyOf(run)).toHaveLength(1);
  });

  it('is written again, after approval, if more requests fail without it', async () => {
    const run = await examine(deploying(600, 'one-way-deploy', ''));
    const [undo, back, ...others] = run.recorder.actions;
    expect([back?.record.spec.revert?.takesBack, back?.isAutomatic, others], storyOf(run)).toEqual([
      undo?.record.metadata.name,
      false,
      [],
    ]);
    expect(back!.atS - undo!.atS).toBeLessThan(120);
    expect(run.world.cluster.podsOf('web').map(({ program }) => program.defect?.size)).toEqual([
      0.4, 0.4, 0.4, 0.4,
    ]);
    expect([...run.world.mixedAfter.values()].flatMap(({ mixed }) => mixed)).toEqual([]);
    expect(run.recorder.incidents.at(-1)?.object.status?.state).toBe('Escalated');
  });
});
