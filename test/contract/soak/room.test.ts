// SPDX-License-Identifier: Apache-2.0
/** The soak's nodes run out of memory as real ones do, and the oracles of resizes catch planted bugs. */
import { describe, expect, it } from 'vitest';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { resizeRefusalOf } from '../../soak/cluster/admission.ts';
import { conditionOf, type Json } from '../../soak/cluster/objects.ts';
import { drawCache } from '../../soak/draw-memory.ts';
import type { Episode, Event, Service } from '../../soak/episode.ts';
import { scheduleEvents } from '../../soak/events/index.ts';
import { type Examined, examine } from '../../soak/examine.ts';
import { oraclesFor } from '../../soak/oracles/index.ts';
import { scheduleOf } from '../../soak/oracles/schedule.ts';
import { storyOf } from '../../soak/story.ts';
import { SUITES } from '../../soak/suites.ts';
import { CADVISOR_MEMORY, cadvisorMemory } from '../../soak/telemetry/sampling.ts';
import { World } from '../../soak/world/world.ts';

const { pullS: _, permissions: __, ...base } = drawCache(1);
const { store: ___, sidecar: ____, ...drawn } = base.services[0]!;
const GUARANTEED = { limitMillicores: 500, isGuaranteed: true };

const eventOf = (kind: string, variant: string, size: number, forS = size): Event => ({
  service: drawn.name,
  atS: 330,
  kind,
  variant,
  size,
  forS,
});
const FILES = eventOf('page-cache-fills', '', 0, 300);

/** One pod with 512 MiB on a node with 4 GiB. */
const episodeOf = (events: Event[], own: Partial<Service> = {}, othersMiB = 1_024): Episode => ({
  ...base,
  seconds: 900,
  approverS: 20,
  nodes: 1,
  nodeMemory: {
    fill: 'roomy',
    nodes: [{ allocatableMiB: 4_096, requestedMiB: othersMiB, peakMiB: othersMiB, swingMiB: 0 }],
  },
  services: [
    {
      ...drawn,
      replicas: 1,
      limitMiB: 512,
      usualMemory: 0.3,
      telemetry: 'prometheus',
      strategy: 'default',
      ...own,
    },
  ],
  events,
});

const resized = async (episode: Episode, fields: readonly string[], value = '1Gi') => {
  const world = new World(episode);
  await world.begin();
  scheduleEvents(world);
  const { server } = world.cluster;
  const pod = world.cluster.podsOf(drawn.name)[0]!;
  const request: ApiRequest = {
    ...PODS,
    version: 'v1',
    namespace: 'shop',
    name: pod.name,
    subresource: 'resize',
    verb: 'patch',
    patchType: 'json',
    body: fields.map((field) => ({
      op: 'replace',
      path: `/spec/containers/0/resources/${field}/memory`,
      value,
    })),
  };
  const { status } = resizeRefusalOf(server, request) ?? server.handle('test', request);
  for (; world.nowS < episode.seconds; await world.clock.advance(1_000)) world.step();
  const pending = conditionOf(pod.object, 'PodResizePending')?.reason;
  return { world, pod, status, pending, limit: pod.limits.memory };
};

describe('a resize', () => {
  const both = ['limits', 'requests'];

  it.each([
    [1_024, '1Gi', { limit: '1Gi', pending: undefined }],
    [3_400, '1Gi', { limit: '512Mi', pending: 'Deferred' }],
    [1_024, '5Gi', { limit: '512Mi', pending: 'Infeasible' }],
  ])('of a request beside %i MiB to %s', async (othersMiB, to, expected) => {
    expect(await resized(episodeOf([], GUARANTEED, othersMiB), both, to)).toMatchObject(expected);
  });

  it('is refused if it changes the QoS class, or exceeds a quota', async () => {
    expect((await resized(episodeOf([], GUARANTEED), ['limits'])).status).toBe(422);
    expect((await resized({ ...episodeOf([]), quotaMiB: 1_000 }, ['limits'])).status).toBe(403);
  });

  it('of a limit is granted on a full node, which then runs short', async () => {
    const { world } = await resized(episodeOf([FILES], {}, 3_400), ['limits']);
    expect(world.shortages[0]).toMatchObject({ isFromRoom: true });
    expect(world.kills[0]).toMatchObject({ at: 'node' });
  });

  it('is filled by page cache, which is not resident and kills nothing', async () => {
    const { world, pod } = await resized({ ...episodeOf([FILES]), seconds: 1_200 }, ['limits']);
    expect(world.memoryShare(pod, world.clock.wallMs())).toBeGreaterThan(1.9);
    expect(world.heldShare(pod, world.clock.wallMs())).toBeLessThan(0.31);
    expect(world.kills).toEqual([]);
  });

  it('does not postpone the exit of a process with a fixed heap', async () => {
    const episode = episodeOf([eventOf('leak-in-a-fixed-heap', 'exits', 300, 400)]);
    const { world } = await resized(episode, ['limits']);
    expect(world.kills).toMatchObject([{ at: 'heap', atS: (await scheduleOf(episode))[0]?.killS }]);
  });
});

it('lets a sound heap fill the limit in force, and a low limit kill only without room', async () => {
  const follows = episodeOf([eventOf('heap-follows-limit', '', 0.9, 400)]);
  const low = episodeOf([eventOf('limit-too-low', 'linear', 1.3, 400)]);
  for (const [episode, share, isKilled] of [
    [follows, 1.8, false],
    [low, 1.3, true],
  ] as const) {
    const { world, pod } = await resized(episode, ['limits']);
    expect(world.heldShare(pod, world.clock.wallMs())).toBeCloseTo(share, 1);
    expect(world.kills).toEqual([]);
    expect((await scheduleOf(episode))[0]!.killS < Infinity).toBe(isKilled);
  }
});

it('counts shared memory in the working set and the cache, and neither as resident nor as active files', async () => {
  const events = [eventOf('shared-buffers-fill', 'undeclared', 0.6, 300)];
  const { world, pod } = await resized(episodeOf(events, { shared: { share: 0.6, beside: 0.3 } }), [
    'limits',
  ]);
  const tenths = cadvisorMemory(world, pod).map((bytes) => Math.round((10 * bytes) / 2 ** 29));
  expect(Object.fromEntries(CADVISOR_MEMORY.map((name, at) => [name, tenths[at]]))).toMatchObject({
    container_memory_working_set_bytes: 9,
    container_memory_rss: 3,
    container_memory_cache: 6,
    container_memory_mapped_file: 6,
    container_memory_total_active_file_bytes: 0,
  });
});

it('never draws a node that is short without a resize', async () => {
  const episodes = Array.from({ length: 400 }, (_, seed) => SUITES.leaks(seed));
  const tight = episodes.filter(({ nodeMemory }) => nodeMemory?.fill === 'tight');
  for (const episode of tight.slice(0, 4)) {
    const world = new World(episode);
    await world.begin();
    scheduleEvents(world);
    for (; world.nowS < episode.seconds; await world.clock.advance(1_000)) world.step();
    expect(world.shortages).toEqual([]);
  }
  expect(new Set(episodes.flatMap(({ variation }) => variation ?? [])).size).toBe(16);
});

const resultOf = (run: Examined, name: string) =>
  oraclesFor(run.episode)
    .find((each) => each.name === name)!
    .check(run)
    .at(-1)?.result;

describe('the oracles catch', () => {
  const leak = { ...episodeOf([eventOf('leak', 'linear', 500)]), memory: 'leak' } as const;

  const losesEvictions = (request: ApiRequest): ApiRequest =>
    request.subresource === 'eviction' ? { ...request, dryRun: true } : request;

  it('a kill that a resize postpones beyond the end', async () => {
    const run = await examine(leak, { tamper: losesEvictions });
    expect(run.world.kills[0]?.atS, storyOf(run)).toBeGreaterThan(leak.seconds);
    expect(resultOf(run, 'Leaks replaced first')).toBe('failed');
    expect(resultOf(run, 'No node short of memory')).toBe('passed');
  });

  it('a resize that trusts wrong metrics of the node', async () => {
    const { nodeMemory } = episodeOf([], {}, 3_400);
    const run = await examine(
      { ...leak, nodeMemory: nodeMemory! },
      {
        tamper: losesEvictions,
        connect: (around) => ({
          ...around,
          port: {
            send: async (request) => {
              const reply: Json = await around.port.send(request, new AbortController().signal);
              const isUsage = request.group === 'metrics.k8s.io' && request.resource === 'nodes';
              return isUsage
                ? { ...reply, body: { ...reply.body, usage: { memory: '1Gi' } } }
                : reply;
            },
          },
        }),
      },
    );
    expect(resultOf(run, 'No node short of memory'), storyOf(run)).toBe('failed');
  });

  it('a page, the word leak and a restart for a cache with room', async () => {
    const run = await examine({
      ...episodeOf([eventOf('cache-fills', 'almost-to-the-limit', 0.94, 400)]),
      seconds: 1_500,
    });
    const { pages, incidents, removed, actions, resizes } = run.recorder;
    const results = () =>
      ['Caches with room not called leaks', 'Caches with room not restarted'].map((name) =>
        resultOf(run, name),
      );
    expect(results(), storyOf(run, [])).toEqual(['passed', 'passed']);
    pages.push({ key: '', namespace: 'shop', summary: '', atS: 700, untilS: 800 });
    expect(results()).toEqual(['failed', 'passed']);
    pages.length = 0;
    incidents.push({ atS: 700, object: { status: { reason: 'MemoryLeak' } } as Json });
    const { pod } = [...resizes.values()][0]!;
    removed.add(pod);
    actions.push({ pod, atS: 700 } as Json);
    expect(results()).toEqual(['failed', 'failed']);
  });

  it('a second restart and a kill of a template whose limit is too low', async () => {
    const episode = episodeOf([eventOf('limit-too-low', 'linear', 1.3, 100)]);
    const run = await examine({ ...episode, memory: 'leak', mode: 'DryRun', seconds: 500 });
    expect(resultOf(run, 'Low limits not killed')).toBe('failed');
    for (const result of ['passed', 'failed']) {
      run.recorder.removed.add(result);
      run.recorder.actions.push({ pod: result, atS: 400, ends: [], growths: [0] } as Json);
      expect(resultOf(run, 'Low limits restarted at most once')).toBe(result);
      expect(resultOf(run, 'Needed restarts')).toBe(result);
    }
  });

  it('a needless restart, a lost buffer, a second exit and a spare without a Service', async () => {
    const events = [
      { ...eventOf('leak-in-a-fixed-heap', 'exits', 100, 130), atS: 600 },
      eventOf('buffer-fills', '', 0.4, 100),
    ];
    const episode = episodeOf(events, {
      lacksService: true,
      backend: 'postgres',
      telemetry: 'traces',
    });
    const run = await examine({ ...episode, memory: 'leak', mode: 'DryRun', seconds: 1_000 });
    const restart = { pod: 'web-1', atS: 400, isAutomatic: true, ends: [], growths: [1] };
    for (const each of [restart, { ...restart, pod: 'web-2', growths: [] }]) {
      run.recorder.removed.add(each.pod);
      run.recorder.actions.unshift(each as Json);
    }
    expect(resultOf(run, 'No spare without a Service')).toBe('passed');
    run.faults.doubledS = 600;
    for (const name of [
      'Needed restarts',
      'Kept buffers',
      'No repeated exit',
      'No spare without a Service',
    ])
      expect(resultOf(run, name), name).toBe('failed');
  });
});

describe('a backend outside the cluster that is down', () => {
  const play = (events: Event[], telemetry: Service['telemetry']) => {
    const episode = episodeOf(events, { backend: 'postgres', telemetry, rps: 2, replicas: 2 });
    return examine({ ...episode, seconds: 1_100, memory: 'leak', sampled: 1, approverS: null });
  };

  it.each([
    ['traces', 'it cannot reach postgres.example.com'],
    ['prometheus', 'its requests fail'],
    ['ingress', 'its requests fail'],
  ] as const)('gives a buffer room, and asks before its restart, with %s', async (source, sign) => {
    const run = await play([eventOf('buffer-fills', '', 1.3, 600)], source);
    const { removed, resizes } = run.recorder;
    expect([removed.size, run.world.kills.length, resizes.size], storyOf(run)).toEqual([0, 0, 2]);
    expect(storyOf(run)).toContain(`grows while ${sign}`);
  });

  it('does not hold back the restart of a leak that is much older', async () => {
    const outage = { ...eventOf('buffer-fills', '', 0.3, 300), atS: 860 };
    const run = await play([eventOf('leak', 'linear', 600), outage], 'prometheus');
    expect(storyOf(run)).toContain('ErrorRate');
    expect([run.recorder.removed.size, run.world.kills.length], storyOf(run)).toEqual([1, 0]);
  });
});
