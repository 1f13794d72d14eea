// SPDX-License-Identifier: Apache-2.0
/** A route that loses all good responses, seen only in Traefik's counters: one request a second, a scrape every 30 s. */
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { markDeleted, timestamp } from '../../soak/cluster/objects.ts';
import { drawEdge } from '../../soak/edge/draw.ts';
import type { Event, Service } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import { JOBS } from '../../soak/world/batch.ts';
import type { World } from '../../soak/world/world.ts';

const [AT_S, FOR_S, SCRAPE_S] = [200, 130, 30];
/** One scrape has the onset and the next only losses. A poll and a round follow. */
const WITHIN_S = 2 * SCRAPE_S + 15;

const event = (label: string, more?: Partial<Event>): Event => {
  const [kind = '', variant = ''] = label.split(' ');
  return { kind, variant, size: 1, service: 'wiki', atS: AT_S, forS: FOR_S, ...more };
};
/** The operator gets its telemetry each second only from the first event on. */
const NOTHING = event('meanwhile jitter', { size: 0 });

interface Scene {
  readonly events?: Event[];
  /** Happens at `AT_S`. */
  readonly act?: (world: World) => void;
  readonly hasDatabase?: boolean;
}

const playScene = async ({ events = [NOTHING], act, hasDatabase }: Scene) => {
  const base = drawEdge(0);
  const proxy = { ...base.services[0]!, replicas: 1 };
  const setup = { ...proxy.setup!, namespace: 'wiki', hasChecksum: true };
  const database: Service = {
    ...proxy,
    name: 'wiki-db',
    setup,
    startS: 45,
    store: { kind: 'StatefulSet', hasClaim: true },
  };
  const wiki: Service = {
    ...proxy,
    name: 'wiki',
    rps: 1,
    setup,
    strategy: 'recreate',
    startS: 8,
    probes: 'readiness',
  };
  const { recorder, truth } = await play(
    {
      ...base,
      approverS: null,
      edge: { ...base.edge!, proxy: undefined, allowEmptyServices: true, addRoutersLabels: true },
      intervals: { ...base.intervals, scrapeS: SCRAPE_S },
      services: hasDatabase ? [proxy, { ...wiki, calls: ['wiki-db'] }, database] : [proxy, wiki],
      events,
      seconds: AT_S + FOR_S - 1,
    },
    { watch: (world) => world.nowS === AT_S && act?.(world) },
  );
  const [{ fromS = AT_S, toS = AT_S } = {}] = truth!.outages('wiki');
  const incidents = new Map(recorder.incidents.map(({ object }) => [object.metadata.uid, object]));
  return {
    lostS: toS - fromS,
    incidents: [...incidents.values()],
    pagedS: recorder.pages.map(({ atS }) => atS - fromS),
    askedS: recorder.records
      .filter(({ object }) => object.spec.revert)
      .map(({ atS }) => atS - fromS),
  };
};

const replacePod =
  (name: string, startS: number) =>
  (world: World): void => {
    Object.assign(world.deployed(name), { startS });
    for (const { object } of world.cluster.podsOf(name))
      world.cluster.server.update(PODS, object.metadata, (pod) =>
        markDeleted(pod, world.clock.wallMs()),
      );
  };

const failJob = ({ cluster, clock }: World): void => {
  const time = timestamp(clock.wallMs());
  const failed = { type: 'Failed', status: 'True', reason: 'BackoffLimitExceeded' };
  cluster.server.put(JOBS, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: 'reindex', namespace: 'wiki', creationTimestamp: time },
    spec: { template: { spec: { containers: [{ name: 'main', image: 'reindex:1' }] } } },
    status: { startTime: time, conditions: [{ ...failed, lastTransitionTime: time }] },
  });
};

const NOT_FOUND = event('denial expired-token', { size: 404 });

it('asks to undo a deploy after which every request is denied', async () => {
  const { askedS, pagedS } = await playScene({ events: [event('denial image', { size: 403 })] });
  expect(pagedS).toHaveLength(1);
  expect(askedS[0]).toBeLessThanOrEqual(WITHIN_S);
});

// The onset is right at a scrape here, so `errorRate` needs two whole ones.
it.each<[string, Scene, withinS: number]>([
  ['server errors', { events: [event('run-time revoked-login')] }, 3 * SCRAPE_S],
  ['requests that hang', { events: [event('run-time hanging')] }, 3 * SCRAPE_S],
  ['a new pod that does not become Ready', { act: replacePod('wiki', 1_000) }, 60],
])('pages once for %s', async (_, scene, withinS) => {
  const { incidents, pagedS } = await playScene(scene);
  expect(incidents).toMatchObject([{ status: { impactLevels: [{ level: 'Outage' }] } }]);
  expect(pagedS).toHaveLength(1);
  expect(pagedS[0]).toBeLessThanOrEqual(withinS);
});

it("pages with the Job's Incident if only 404 follows its failure", async () => {
  const { incidents, pagedS } = await playScene({ events: [NOT_FOUND], act: failJob });
  expect(incidents).toMatchObject([
    {
      spec: { subject: { workload: { kind: 'Job', name: 'reindex' } } },
      status: { problems: [{ workload: 'reindex' }, { workload: 'wiki', down: true }] },
    },
  ]);
  expect(pagedS).toHaveLength(1);
  expect(pagedS[0]).toBeLessThanOrEqual(60);
});

it.each<[string, Scene, lostS: number]>([
  ['404 without a change or a clue', { events: [NOT_FOUND] }, 60],
  ['a failed Job and a scanner', { events: [event('operation scanner')], act: failJob }, 0],
  ['a failed Job as traffic stops', { events: [event('operation no-traffic')], act: failJob }, 0],
  ['the restart of the only pod', { act: replacePod('wiki', 20) }, 20],
  ['the restart of its database', { act: replacePod('wiki-db', 45), hasDatabase: true }, 45],
])('pages nobody for %s', async (_, scene, leastLostS) => {
  const { pagedS, lostS } = await playScene(scene);
  expect(lostS).toBeGreaterThanOrEqual(leastLostS);
  expect(pagedS).toEqual([]);
});
