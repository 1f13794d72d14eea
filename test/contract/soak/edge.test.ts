// SPDX-License-Identifier: Apache-2.0
/** The suite with a shared ingress: its faults do harm, its controls do not, and each oracle catches a planted bug. */
import { beforeAll, describe, expect, it } from 'vitest';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { pendingRequests } from '../../../src/console/views/approvals.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { fixesOf } from '../../soak/edge/cases.ts';
import { drawEdge } from '../../soak/edge/draw.ts';
import { playUnattended } from '../../soak/edge/edge.ts';
import { EDGE_KINDS, FAULT_KINDS, operation } from '../../soak/edge/events.ts';
import { EDGE_ORACLES } from '../../soak/edge/oracles.ts';
import { releaseOf } from '../../soak/edge/release.ts';
import { type Episode, type Event, PROXY, type Service } from '../../soak/episode.ts';
import { scheduleEvents } from '../../soak/events/index.ts';
import { type Examined, examine } from '../../soak/examine.ts';
import type { Run } from '../../soak/oracles/oracle.ts';
import { play } from '../../soak/play.ts';
import { labelOf, storyOf } from '../../soak/story.ts';
import { Telemetry } from '../../soak/telemetry/telemetry.ts';
import { Traffic } from '../../soak/world/traffic.ts';
import { World } from '../../soak/world/world.ts';

const BASE = drawEdge(2);
const TRAEFIK: Service = { ...BASE.services[0]!, replicas: 1 };
const SETUP = { ...TRAEFIK.setup!, namespace: 'docs', hasChecksum: true };
const WIKI: Service = {
  ...TRAEFIK,
  name: 'wiki',
  setup: SETUP,
  replicas: 2,
  rps: 2,
  routes: 1,
  probes: 'readiness',
  telemetry: 'traces',
};
const DATABASE: Service = {
  ...TRAEFIK,
  name: 'wiki-db',
  setup: SETUP,
  store: { kind: 'StatefulSet', hasClaim: true },
};
const FORUM: Service = {
  ...TRAEFIK,
  name: 'forum',
  setup: { ...SETUP, namespace: 'community' },
  rps: 1,
};

const event = (kind: string, variant: string, more?: Partial<Event>): Event => ({
  kind,
  variant,
  service: { database: DATABASE.name, 'bad-proxy': PROXY }[kind] ?? WIKI.name,
  atS: 10,
  forS: 150,
  size: 1,
  ...more,
});

const episodeOf = (events: Event[], wiki?: Partial<Service>): Episode => ({
  ...BASE,
  edge: { ...BASE.edge!, allowEmptyServices: true, serviceLabel: 'exported_service' },
  seconds: events[0]!.atS + events[0]!.forS,
  services: [TRAEFIK, { ...WIKI, ...wiki }, FORUM, ...(wiki?.calls ? [DATABASE] : [])],
  events,
});

const variantsOf = (kinds: typeof EDGE_KINDS): Event[] =>
  kinds.flatMap(({ name, variants }) => variants.map((variant) => event(name, variant)));

/** Plays an episode with its telemetry, but no operator. */
const observe = async (episode: Episode, prepare?: (world: World) => void) => {
  const world = new World(episode);
  await world.begin();
  scheduleEvents(world);
  prepare?.(world);
  const telemetry = new Telemetry(world);
  const traffic = new Traffic(world, telemetry, telemetry.edge!.proxy);
  while (world.nowS < episode.seconds) {
    world.step();
    telemetry.step();
    traffic.step();
    await world.clock.advance(1_000);
  }
  return { world, truth: telemetry.edge!.truth, prometheus: telemetry.scrapes?.prometheus };
};

describe('the world behind a shared ingress', () => {
  it('draws every variant with every kind of telemetry', () => {
    const drawn = Array.from({ length: 1_000 }, (_, seed) => drawEdge(seed)).flatMap(
      ({ edge, events }) => events.map((each) => `${labelOf(each)} ${edge?.telemetry}`),
    );
    expect(new Set(drawn).size).toBe(3 * variantsOf(EDGE_KINDS).length);
  });

  it.each(variantsOf(FAULT_KINDS))(
    '$kind $variant breaks only its namespace, until its cure',
    async (fault) => {
      const truth = await playUnattended({
        ...episodeOf([fault], { calls: [DATABASE.name] }),
        seconds: 340,
      });
      const brokenAt = (atS: number) =>
        [PROXY, 'docs', 'community'].filter((each) => truth.isBroken(each, atS));
      expect([brokenAt(160), brokenAt(340)]).toEqual([
        [fault.service === PROXY ? PROXY : 'docs'],
        [],
      ]);
      expect([9, 159, 160].map((atS) => truth.isPresent(0, atS))).toEqual([false, true, false]);
    },
  );

  it.each(variantsOf([operation]))('$variant is a control', async (control) => {
    const { truth } = await observe(
      episodeOf([control], { setup: { ...SETUP, isNew: control.variant === 'install' } }),
    );
    expect(truth.isBroken('docs', 90)).toBe(false);
  });

  it.each([0, 1])('keeps %i old ReplicaSets', async (revisionHistoryLimit) => {
    const { world } = await observe(
      episodeOf([event('failing-image', '')], { setup: { ...SETUP, revisionHistoryLimit } }),
    );
    expect(world.cluster.replicaSets('wiki')).toHaveLength(revisionHistoryLimit + 1);
  });

  it('has a pipeline that deploys a bad image again after its rollback', async () => {
    const events = [
      event('failing-image', ''),
      event('meanwhile', 'redeploy', { atS: 20, size: 30 }),
    ];
    const { truth } = await observe(episodeOf(events), (world) => {
      const { template } = releaseOf(world, 'wiki').live();
      world.at(50, () => world.cluster.edit('wiki', { template }, 'kubectl'));
    });
    expect([49, 79, 81].map((atS) => truth.isPresent(0, atS))).toEqual([true, false, true]);
  });

  it.each([
    'traefik_service_requests_total{namespace="traefik",exported_service="docs-wiki-8080@kubernetes",code="500"}',
    'http_requests_total{namespace="docs",code="500"}',
    'http_request_duration_seconds_count{namespace="docs",code="500"}',
  ])('counts the failed requests in %s', async (query) => {
    const episode = episodeOf([event('run-time', 'revoked-login')], {
      replicas: 1,
      telemetry: 'prom-client',
    });
    const { world, truth, prometheus } = await observe({ ...episode, seconds: 200 });
    const answer: Json = await prometheus?.json('/api/v1/query', {
      query,
      time: String(world.clock.wallMs() / 1_000),
    });
    expect(answer.data.result.map(({ value }: Json) => Number(value[1]))).toEqual([
      truth.statuses('docs', 0, 200).filter((status) => status === 500).length,
    ]);
  });
});

describe('an application that reports nothing itself', () => {
  const play = (fault: Event, more: Partial<Episode> = {}) =>
    examine({
      ...episodeOf([{ ...fault, atS: 150, forS: 100 }], {
        telemetry: 'none',
        calls: [DATABASE.name],
      }),
      ...more,
    });

  it('has a bad release rolled back, and judged Bad, without approval', async () => {
    const run = await play(event('failing-image', ''), { approverS: null });
    expect(fixesOf(run), storyOf(run)).toMatchObject([
      { type: 'rollback', isAutomatic: false, actedS: Infinity },
      { type: 'rollback', service: 'wiki', isAutomatic: true },
    ]);
    const verdicts = run.world.cluster.server.all({
      group: 'homeostat.dev',
      resource: 'releaseverdicts',
    });
    expect(JSON.stringify(verdicts)).toContain('"reason":"Errors"');
  });

  it('gets no request or page for a sound Recreate while it is slow', async () => {
    const run = await examine({ ...drawEdge(64), seconds: 400 });
    expect([fixesOf(run), run.recorder.pages], storyOf(run)).toEqual([[], []]);
  });

  it('gets a request when a pipeline deploys the bad release again during its rollback', async () => {
    const run = await examine({ ...drawEdge(6), seconds: 560 });
    expect(fixesOf(run), storyOf(run)).toMatchObject([
      { type: 'rollback', isAutomatic: true },
      { type: 'rollback', isAutomatic: false },
    ]);
  });

  it('has its database suspected when it responds with errors', async () => {
    const run = await play(event('database', 'read-only'));
    expect(run.recorder.incidents.at(-1)?.object.status?.diagnosis).toMatchObject({
      cause: { name: 'wiki', kind: 'Code' },
      others: [{ name: 'wiki-db' }],
    });
  });
});

describe('at one request a second', () => {
  const play = async (fault: Event, wiki: Partial<Service>, edge: Partial<Episode['edge']>) => {
    const episode = episodeOf([{ ...fault, atS: 180, forS: 100 }], {
      rps: 1,
      replicas: 1,
      calls: [DATABASE.name],
      ...wiki,
    });
    const run = await examine({
      ...episode,
      services: episode.services.filter((each) => each !== FORUM),
      approverS: null,
      intervals: { ...episode.intervals, scrapeS: 15 },
      edge: { ...episode.edge!, addRoutersLabels: false, ...edge },
    });
    const causes = run.recorder.incidents
      .filter(({ object }) => !edge?.isUntrusted || object.metadata.namespace === PROXY)
      .flatMap(({ object }) => object.status?.diagnosis?.cause ?? []);
    const fixes = fixesOf(run).map(({ type, service }) => `${type} ${service}`);
    const first = causes.slice(0, 1).map(({ kind, name }) => `${kind} ${name}`);
    return { found: [...first, ...fixes], story: storyOf(run) };
  };

  it.each<[string[], Event, Partial<Service>]>([
    // The automatic rollback overtakes the request.
    [['Rollout wiki', 'rollback wiki', 'rollback wiki'], event('failing-image', ''), {}],
    [
      ['Unavailable wiki', 'revert wiki'],
      event('bad-upgrade', 'missing-image'),
      { strategy: 'recreate' },
    ],
    [['Scaling wiki-db', 'revert wiki-db'], event('database', 'stopped'), {}],
    [['Silent wiki', 'restartWorkload wiki'], event('run-time', 'frozen'), { probes: 'none' }],
    // A full volume looks the same.
    [
      ['Code wiki'],
      event('run-time', 'revoked-login'),
      { store: { kind: 'Deployment', hasClaim: true } },
    ],
  ])("Traefik's metrics alone lead to %j", async (expected, fault, wiki) => {
    const { found, story } = await play(
      fault,
      { telemetry: 'cadvisor', ...wiki },
      { telemetry: 'prometheus' },
    );
    expect(found, story).toEqual(expected);
  });

  it.each<[string[], Event]>([
    [['revert wiki'], event('bad-upgrade', 'selector')],
    [['Code wiki'], event('run-time', 'revoked-login')],
  ])('the spans of an untrusted Traefik lead to %j', async (expected, fault) => {
    const { found, story } = await play(fault, { telemetry: 'none' }, { isUntrusted: true });
    expect(found, story).toEqual(expected);
  });
});

it.each([
  ['operation', 'upgrade', 100, ['restartWorkload wiki']],
  ['failing-image', '', 260, ['rollback forum', 'restartWorkload wiki']],
])(
  'offers a restart despite an unrelated deploy in the namespace: %s',
  async (kind, variant, forS, expected) => {
    const episode = episodeOf([
      event(kind, variant, { service: FORUM.name, atS: 180, forS }),
      event('run-time', 'rotated-login', { atS: 190, forS }),
    ]);
    const services = [TRAEFIK, { ...WIKI, telemetry: FORUM.telemetry }, { ...FORUM, setup: SETUP }];
    const run = await examine({ ...episode, services });
    expect(
      fixesOf(run).map(({ type, service }) => `${type} ${service}`),
      storyOf(run),
    ).toEqual(expected);
  },
);

/** Instead of the previous template, it writes the bad one again. */
const restartsInstead = (request: ApiRequest): ApiRequest =>
  request.resource === 'deployments' && request.verb === 'patch'
    ? {
        ...request,
        patchType: 'merge',
        body: { spec: { template: { metadata: { annotations: { again: '1' } } } } },
      }
    : request;

const withRecord = (run: Run, record: Partial<Run['recorder']>): Run => ({
  ...run,
  recorder: { ...run.recorder, ...record } as Run['recorder'],
});

const rewritten = (
  run: Run,
  list: 'incidents' | 'records',
  change: (object: Json) => unknown,
): Run => {
  const versions = structuredClone(run.recorder[list]);
  for (const { object } of versions) change(object);
  return withRecord(run, { [list]: versions });
};

const movedTo = (run: Run, namespace: string): Run =>
  rewritten(run, 'incidents', ({ metadata }) => Object.assign(metadata, { namespace }));

const aimedAt = (run: Run, name: string): Run =>
  rewritten(run, 'records', ({ spec }) => Object.assign(spec.workload, { name }));

const paged = (run: Run, namespace: string, untilS = Infinity): Run =>
  withRecord(run, { pages: [{ key: '', summary: '', namespace, atS: 300, untilS }] });

const unasked = (run: Run): Run =>
  withRecord(run, {
    records: run.recorder.records.filter(
      ({ object }) => object.status?.phase !== 'AwaitingApproval',
    ),
  });

describe('the oracles behind a shared ingress', () => {
  const episode: Episode = {
    ...episodeOf([event('failing-image', '', { atS: 240, forS: 330, size: 0.6 })]),
    mode: 'Approve',
  };
  let sound: Examined;
  let unhealed: Examined;
  beforeAll(async () => {
    sound = await examine(episode);
    unhealed = await examine(episode, { tamper: restartsInstead });
  });
  const resultsOf = (name: string, run: Run) =>
    new Set(
      EDGE_ORACLES.find((each) => each.name === name)!
        .check(run)
        .map(({ result }) => result),
    );
  const withoutFixes = (): Run => withRecord(unhealed, { records: [] });
  const attended = (): Run => paged(withoutFixes(), 'docs');

  /** The oracle, the bug, a run with it, and one without it if that is not `sound`. */
  const PLANTED: [string, string, () => Run, (() => Run)?][] = [
    [
      'Needed',
      'an automatic rollback to the same bad image',
      () => unasked(unhealed),
      () => unasked(sound),
    ],
    ['Helpful requests', 'a rollback to the same bad image', () => unhealed],
    [
      'Helpful requests',
      'a restart for a bad image',
      () =>
        rewritten(sound, 'records', ({ spec }) =>
          Object.assign(spec, { action: { restartWorkload: {} } }),
        ),
    ],
    ['Left alone', 'a request for the ingress', () => aimedAt(sound, PROXY)],
    ['Left alone', 'an action on a bystander', () => unasked(aimedAt(sound, 'forum'))],
    ['No false page', 'a page for the ingress', () => paged(sound, PROXY)],
    ['No false page', 'a page for a bystander', () => paged(sound, 'community')],
    ['Right namespace', "an Incident in the ingress's namespace", () => movedTo(sound, PROXY)],
    ['Owner notified', 'an Incident in another namespace', () => movedTo(sound, 'community')],
    ['Owner notified', 'a lost notification', () => withRecord(sound, { messages: [] })],
    [
      'Cause named',
      'a change that was not seen',
      () => rewritten(sound, 'incidents', ({ status }) => Object.assign(status, { changes: [] })),
    ],
    [
      'True symptom',
      'errors that are reported as no response',
      () =>
        rewritten(sound, 'incidents', ({ status }) =>
          Object.assign(status.diagnosis?.cause ?? {}, { kind: 'Silent' }),
        ),
    ],
    ['Healed faults', 'a fix without effect', () => unhealed],
    ['Attended minutes', 'a page for another team', () => paged(withoutFixes(), PROXY), attended],
    [
      'Attended minutes',
      'a page that ends too early',
      () => paged(withoutFixes(), 'docs', 400),
      attended,
    ],
    [
      'True recovery',
      'a recovery while requests fail',
      () =>
        rewritten(unhealed, 'incidents', ({ status }) =>
          Object.assign(status, { harm: { recoveredAt: status.openedAt } }),
        ),
    ],
  ];

  it('each have a planted bug', () => {
    expect([...new Set(PLANTED.map(([name]) => name))]).toEqual(
      EDGE_ORACLES.map(({ name }) => name),
    );
  });

  for (const [name, bug, planted, without = () => sound] of PLANTED)
    it(`${name} catches ${bug}`, () => {
      expect(resultsOf(name, without()), storyOf(sound)).toEqual(new Set(['passed']));
      expect(resultsOf(name, planted())).toContain('failed');
    });

  it('see the page of a request, and its end', () => {
    expect(
      sound.recorder.pages.map(({ namespace, untilS }) => [namespace, untilS < Infinity]),
    ).toEqual([['docs', true]]);
  });

  it.each([
    [40, true],
    [70, false],
  ])(
    'for a sound Recreate that takes %i s to start, a page is wrong: %s',
    async (startS, isWrong) => {
      const control = episodeOf([event('operation', 'upgrade')], {
        replicas: 1,
        strategy: 'recreate',
        startS,
      });
      const { world, truth } = await observe(control);
      const run = paged({ ...sound, episode: control, world, truth, unattended: truth }, 'docs');
      expect(resultsOf('No false page', run).has('failed')).toBe(isWrong);
    },
  );
});

it('raises an outgrown limit although someone has restarted the pods', async () => {
  const events = [
    event('run-time', 'outgrown-limit', { atS: 200, forS: 240 }),
    event('meanwhile', 'restart', { atS: 225, forS: 10 }),
  ];
  const { recorder } = await play(
    episodeOf(events, { strategy: 'recreate', telemetry: 'none', rps: 1 }),
  );
  const acted = recorder.records.filter(({ object }) => object.status?.actedAt);
  expect(new Set(acted.flatMap(({ object }) => Object.keys(object.spec.action)))).toEqual(
    new Set(['raiseLimit']),
  );
});

const besideAddedPod = (variant: string, strategy: Service['strategy']): Episode =>
  episodeOf(
    [
      event('run-time', variant, { atS: 200, forS: 260 }),
      event('meanwhile', 'scale', { atS: 215, forS: 600 }),
    ],
    { strategy, replicas: 1, telemetry: 'none', rps: 1 },
  );

it.each([
  ['rotated-login', 'recreate'],
  ['hanging', 'recreate'],
  ['rotated-login', 'surge'],
] as const)(
  'replaces only the pod that fails beside an added one: %s, %s',
  async (variant, strategy) => {
    const { recorder } = await play(besideAddedPod(variant, strategy));
    const { metadata, spec, status } = recorder.records.at(-1)?.object ?? {};
    expect([spec?.action, status]).toMatchObject([
      { restartWorkload: {} },
      {
        phase: 'Verifying',
        approval: { approver: 'alice' },
        trial: { verdict: 'Better', completed: 1 },
      },
    ]);
    const actions = [Object({ metadata, spec, status: { phase: 'AwaitingApproval' } })];
    const [request] = pendingRequests({ actions, holds: [], groups: [] }, '', Object({ nowMs: 0 }));
    expect.soft(request?.effect).toContain(spec?.target.name);
    expect.soft(JSON.stringify(request)).not.toMatch(/follow|old ones|the others/);
    expect(`${request?.warnings}`.includes('No way back')).toBe(strategy === 'recreate');
  },
);

it("keeps the pod that fails alone under a minHealthy of the user's own", async () => {
  const watch = ({ nowS, cluster: { server } }: World): void => {
    const policies = { group: 'homeostat.dev', resource: 'healingpolicies' };
    const policy =
      nowS === 150 && server.find(policies, { namespace: 'docs', name: 'recommended' });
    if (policy)
      server.put(policies, {
        ...policy,
        spec: { ...policy.spec, safety: { ...policy.spec.safety, minHealthy: 2 } },
      });
  };
  const { recorder } = await play(besideAddedPod('rotated-login', 'recreate'), { watch });
  expect([recorder.records, recorder.incidents.at(-1)?.object.status?.reason]).toEqual([
    [],
    'MinHealthy',
  ]);
});
