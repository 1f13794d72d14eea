// SPDX-License-Identifier: Apache-2.0
/**
 * An unrelated, noisy team. Its objects are in an API server of their own, which the operator sees as part of the
 * cluster. So the episode's objects get the same uids, nodes and versions with and without it.
 */
import {
  ModelApiServer,
  type ModelChange,
  PODS,
} from '../../../src/offline/simulate/api-server.ts';
import { timestamp } from '../cluster/objects.ts';
import { Forger } from '../forged/forger.ts';
import type { Surroundings } from '../operator.ts';
import type { Export } from '../telemetry/collector.ts';
import { ROUTES } from '../telemetry/histograms.ts';
import type { Scrapes } from '../telemetry/scrapes.ts';
import { addBystander } from '../world/bystander.ts';
import type { Operation } from '../world/traffic.ts';
import type { World } from '../world/world.ts';
import type { NeighborSpec } from './draw.ts';
import { NEIGHBOR, Noise } from './noise.ts';

const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;
/** The operator runs a round at these seconds anyway, so the neighbor causes no round of its own. */
const STEP_S = 5;
/** It fails for half of each such period, once the operator has learned its baselines. */
const FAILURES = { fromS: 200, periodS: 300 } as const;
/** Spans and series flood at so many of the episode's events, a little after each. */
const BURSTS = { events: 2, afterS: 15 } as const;
const MOVE_S = { before: 120, after: 90 } as const;

class Neighbor {
  /** The reasons that the conditions of each namespace's policy have had. */
  readonly reasons = new Map<string, Set<string>>();
  readonly #world: World;
  readonly #spec: NeighborSpec;
  readonly #scrapes: Scrapes | null;
  readonly #server: ModelApiServer;
  readonly #noise = new Noise();
  readonly #listeners = new Set<(change: ModelChange) => void>();
  /** By the name of the service. */
  readonly #pods: ReadonlyMap<string, string>;
  readonly #forger: Forger | undefined;
  #isWatched: boolean;
  #failedSteps = 0;

  /** To be created after the episode's policy. */
  constructor(world: World, spec: NeighborSpec, scrapes: Scrapes | null) {
    [this.#world, this.#spec, this.#scrapes] = [world, spec, scrapes];
    const server = new ModelApiServer(world.clock, {
      unaudited: true,
      unchecked: true,
      firstUid: 1e9,
    });
    const names = world.episode.services.slice(0, 3).map(({ name }) => name);
    this.#server = server;
    this.#pods = new Map(names.map((name) => [name, addBystander(server, NEIGHBOR, name)]));
    const [pod = ''] = this.#pods.values();
    this.#forger = spec.forger && new Forger(world, spec.forger, pod);
    const { metadata, ...policy } = world.cluster.server.all(POLICIES)[0]!;
    server.put(POLICIES, {
      ...policy,
      // The Incident of a shared fault has to name one policy, and takes the oldest.
      metadata: {
        name: metadata.name,
        namespace: NEIGHBOR,
        creationTimestamp: new Date(world.clock.wallMs() + 1_000).toISOString(),
      },
      spec: { ...policy.spec, mode: 'Approve' },
    });
    this.#isWatched = spec.shard === 'same';
    world.cluster.onChange((change) => this.#noteReasons(change));
    server.onChange((change) => {
      this.#noteReasons(change);
      if (this.#isWatched) this.#emit(change);
    });
  }

  /** Adds its objects to what an operator sees, and takes the requests and notifications about them. */
  join(around: Surroundings): Surroundings {
    const { cluster, port, notifier } = around;
    const server = this.#server;
    return {
      ...around,
      cluster: {
        clock: cluster.clock,
        server: {
          all: (kind) => [
            ...(this.#isWatched ? server.all(kind) : []),
            ...cluster.server.all(kind),
          ],
        },
        onChange: (listener, until) => {
          cluster.onChange(listener, until);
          this.#listeners.add(listener);
          until?.addEventListener('abort', () => this.#listeners.delete(listener));
        },
      },
      // Not `async`: further microtasks would change which of two writes to one Incident comes first.
      port: {
        send: (request) =>
          (request.namespace ?? request.name) === NEIGHBOR
            ? Promise.resolve(server.handle('homeostat', request))
            : port.send(request),
      },
      notifier: {
        ...notifier,
        post: (post) =>
          (post.body as { namespace: string }).namespace === NEIGHBOR
            ? Promise.resolve({ kind: 'taken', body: '' })
            : notifier.post(post),
      },
    };
  }

  /** Hears of a request or a call in the episode. */
  operation(operation: Operation): void {
    this.#forger?.operation(operation);
  }

  /** Does what is due in this second, and returns its OTLP requests. */
  step(): readonly Export[] {
    const { nowS, episode, clock } = this.#world;
    if (nowS % STEP_S !== 0) return [];
    const [noise, { noises, shard }] = [this.#noise, this.#spec];
    const firstS = episode.events[0]?.atS ?? 0;
    if (shard === 'moving')
      this.#setWatched(nowS >= firstS - MOVE_S.before && nowS < firstS + MOVE_S.after);
    const isFailing =
      nowS >= FAILURES.fromS && (nowS - FAILURES.fromS) % FAILURES.periodS < FAILURES.periodS / 2;
    noise.nowMs = clock.wallMs();
    for (const [service, pod] of this.#pods)
      noise.serve(service, pod, isFailing && noises.includes('failures'));
    this.#flood();
    if (noises.includes('crashes') && isFailing && nowS % 60 === 0) this.#crash();
    if (noises.includes('counters') && nowS % 30 === 0) this.#scrape(isFailing);
    return [...noise.take(), ...(this.#forger?.step() ?? [])];
  }

  #flood(): void {
    const [{ nowS, episode }, { noises }] = [this.#world, this.#spec];
    const isNow = (atS: number): boolean => nowS >= atS && nowS < atS + STEP_S;
    // After the operator has got the pods, and before the episode's services have sent much.
    if (noises.includes('names') && isNow(STEP_S)) this.#noise.floodNames();
    if (!episode.events.slice(0, BURSTS.events).some(({ atS }) => isNow(atS + BURSTS.afterS)))
      return;
    if (noises.includes('spans')) this.#noise.floodSpans();
    if (noises.includes('series')) this.#noise.floodSeries();
  }

  #emit(change: ModelChange): void {
    for (const listener of this.#listeners) listener(change);
  }

  /** To a shard, the objects of a namespace that leaves it look deleted. */
  #setWatched(isWatched: boolean): void {
    if (isWatched === this.#isWatched) return;
    this.#isWatched = isWatched;
    for (const change of this.#server.everything())
      this.#emit({ ...change, type: isWatched ? 'ADDED' : 'DELETED' });
  }

  #noteReasons({ resource, object: { metadata, status } }: ModelChange): void {
    if (resource !== POLICIES.resource) return;
    const reasons = this.reasons.get(metadata.namespace ?? '') ?? new Set();
    for (const { reason } of status?.conditions ?? []) reasons.add(reason);
    this.reasons.set(metadata.namespace ?? '', reasons);
  }

  #crash(): void {
    const nowMs = this.#world.clock.wallMs();
    for (const name of this.#pods.values())
      this.#server.update(PODS, { namespace: NEIGHBOR, name }, ({ status }) => {
        const [container] = status.containerStatuses;
        const [{ startedAt }, finishedAt] = [container.state.running, timestamp(nowMs)];
        container.restartCount += 1;
        container.lastState = {
          terminated: { reason: 'Error', exitCode: 1, startedAt, finishedAt },
        };
        container.state = { running: { startedAt: finishedAt } };
      });
  }

  /** The first pod adds the time in nanoseconds to its counters, where it should add 1. */
  #scrape(isFailing: boolean): void {
    if (this.#scrapes === null) return;
    const { prometheus, matchLabels } = this.#scrapes;
    const { nowS, clock } = this.#world;
    this.#failedSteps += Number(isFailing);
    for (const [index, [job, pod]] of [...this.#pods].entries()) {
      const totals = {
        200: nowS * (index === 0 ? 1e6 * clock.wallMs() : 5),
        500: 100 * this.#failedSteps,
      };
      for (const [status, total] of Object.entries(totals))
        for (const part of ['count', 'sum']) {
          const labels = {
            ...matchLabels,
            namespace: NEIGHBOR,
            pod,
            job,
            instance: pod,
            uri: ROUTES[0]!,
            status,
          };
          prometheus
            .series(`http_server_requests_seconds_${part}`, labels)
            .append(clock.wallMs(), total);
        }
    }
  }
}

/** What an episode needs of its neighbor. */
export type Neighborhood = Pick<Neighbor, 'reasons' | 'join' | 'step' | 'operation'>;

/** Without a spec, nobody is there. */
export const neighborOf = (
  world: World,
  spec: NeighborSpec | undefined,
  scrapes: Scrapes | null,
): Neighborhood =>
  spec === undefined
    ? { reasons: new Map(), join: (around) => around, step: () => [], operation: () => undefined }
    : new Neighbor(world, spec, scrapes);
