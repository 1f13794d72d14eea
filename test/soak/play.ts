// SPDX-License-Identifier: Apache-2.0
/** Plays an episode to the real operator. */

import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { ApiRequest } from '../../src/base/domain/cluster/cluster.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import type { Tape } from '../../src/offline/backtest/tape.ts';
import { RECOMMENDED_POLICY } from '../../tools/generate/recommended-policy.ts';
import { installAdmission, installRevert, installWaivers, say } from '../model/people.ts';
import { runProbes } from './backends/probes.ts';
import { resizeRefusalOf } from './cluster/admission.ts';
import { QUIET_S } from './draw.ts';
import type { Truth } from './edge/truth.ts';
import {
  type Episode,
  type Event,
  hasStrides,
  isRestartLoop,
  namespacesOf,
  PROXY,
  START_MS,
} from './episode.ts';
import { kindOf, scheduleEvents } from './events/index.ts';
import type { NeighborSpec } from './neighbor/draw.ts';
import { type Neighborhood, neighborOf } from './neighbor/neighbor.ts';
import { type Connect, Operator, type Surroundings } from './operator.ts';
import { refusalOf } from './permissions.ts';
import { Readings } from './readings.ts';
import { Recorder } from './record.ts';
import type { Export } from './telemetry/collector.ts';
import { UNTRUSTED_NAMESPACE } from './telemetry/scrapes.ts';
import { Telemetry } from './telemetry/telemetry.ts';
import { Failures } from './world/failures.ts';
import { Faults } from './world/faults.ts';
import { Logging } from './world/logging.ts';
import { Traffic } from './world/traffic.ts';
import { type Pod, World } from './world/world.ts';

const RECOMMENDED = parse(readFileSync(RECOMMENDED_POLICY.path, 'utf8'));

/** Commits follow each other faster than `startupGrace` would end. */
const UNDER_GIT = { git: 'Suspend', startupGrace: '1s' };

const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' } as const;
/** Longer than the slowest telemetry takes to open an Incident. */
const CALM_S = 150;
/** Twice the limit lasts less than three times as long as the original one. */
const OVERTIME = 3;
/** Before the first event the operator only learns, and gets its telemetry in larger batches. */
const WARM_UP_STEP_S = 15;

/** How a run differs from the usual one. */
export interface PlayOptions {
  /** Takes the history, for the console. */
  readonly tape?: Tape;
  /** Called after each second. */
  readonly watch?: (world: World) => void;
  /** Changes what the operator sends: the tests of the oracles plant bugs with it. */
  readonly tamper?: (request: ApiRequest) => ApiRequest;
  readonly neighbor?: NeighborSpec;
  readonly connect?: Connect;
}

/** An episode after its last second. */
export interface Played {
  readonly world: World;
  readonly traffic: Traffic;
  readonly recorder: Recorder;
  readonly faults: Faults;
  readonly failures: Failures;
  readonly readings: Readings;
  readonly neighbor: Neighborhood;
  /** Only with a shared ingress. */
  readonly truth: Truth | undefined;
}

/** Keeps the name of a trigger or step, and its choice without settings. */
const withoutSettings = ({ name, ...choice }: { name: string }) => ({
  name,
  ...Object.fromEntries(Object.keys(choice).map((field) => [field, {}])),
});

const BARE = {
  targets: RECOMMENDED.spec.targets,
  triggers: RECOMMENDED.spec.triggers.map(withoutSettings),
  actions: RECOMMENDED.spec.actions.map(withoutSettings),
};

const installPolicies = ({ cluster: { server }, episode }: World): void => {
  const given = episode.hasBarePolicy ? BARE : RECOMMENDED.spec;
  const steps = given.actions.filter(
    (step: object) =>
      !(episode.lacksRevert && 'revert' in step) && !(episode.lacksResize && 'resize' in step),
  );
  const spec = healingPolicySpecSchema.parse({
    ...given,
    mode: episode.mode,
    actions: steps.map((step: { rollback?: object }) => ({
      ...step,
      ...(episode.waive && { waive: episode.waive }),
      ...(episode.gitops && 'rollback' in step && { rollback: { ...step.rollback, ...UNDER_GIT } }),
    })),
  });
  for (const namespace of [...namespacesOf(episode), UNTRUSTED_NAMESPACE]) {
    if (server.find({ group: '', resource: 'namespaces' }, { name: namespace }) === undefined)
      continue;
    const metadata = { ...RECOMMENDED.metadata, namespace };
    server.put(
      { group: 'homeostat.dev', resource: 'healingpolicies' },
      { ...RECOMMENDED, metadata, spec },
    );
  }
  installAdmission(server);
  if (episode.waive) installWaivers(server);
  if (episode.reverts || episode.edge) installRevert(server);
};

const wakeApprover = (world: World, afterS: number): void => {
  const asked = new Set<string>();
  world.cluster.onChange(({ group, resource, object: { metadata, status } }) => {
    if (status?.phase !== 'AwaitingApproval' || asked.has(metadata.uid)) return;
    asked.add(metadata.uid);
    world.at(world.nowS + afterS, () => {
      const record = world.cluster.server.find({ group, resource }, metadata);
      if (record?.status.phase === 'AwaitingApproval') say(world.cluster.server, record);
    });
  });
};

/** No quiet half hour is planned, every event has had its time or was cured, and the operator at most verifies an action. */
const mayEnd = (world: World, recorder: Recorder): boolean => {
  // A whole day of restarts would take minutes, and has failed its oracle already.
  if (isTrialOver(world) || isRestartLoop(world.episode, recorder.podsGone)) return true;
  const { episode, nowS, cluster } = world;
  const isOver = (event: Event): boolean =>
    nowS >
    event.atS + (kindOf(event).changes === 'template' || event.kind === 'leak' ? 0 : event.forS);
  const isWell = (pod: Pod): boolean =>
    pod.isEndpoint &&
    !pod.program.isBad &&
    nowS > (pod.program.warmUpS ?? 0) + ((pod.process?.listensMs ?? Infinity) - START_MS) / 1_000 &&
    world.growthsOf(pod).every(({ upTo }) => upTo < Infinity);
  return (
    episode.events.some(({ atS }) => atS + QUIET_S > episode.seconds) &&
    episode.events.every(isOver) &&
    !cluster.hasCanary() &&
    [...cluster.pods.values()].every(isWell) &&
    cluster.server
      .peek(INCIDENTS)
      .every(({ status }) => status?.state === 'Resolved' || status?.reason === 'Verifying')
  );
};

/** A kill that room has only postponed must count, so an episode goes on until those processes have ended. */
const timeKeeper = (world: World): (() => boolean) => {
  const { seconds, nodeMemory } = world.episode;
  let postponed: readonly unknown[] | undefined;
  return () => {
    if (world.nowS < seconds || !nodeMemory) return world.nowS < seconds;
    const processes = world.postponed().map(({ process }) => process);
    postponed ??= processes;
    return world.nowS < OVERTIME * seconds && processes.some((each) => postponed!.includes(each));
  };
};

/** No action is before its verification, and one has run, or none has been offered for minutes. */
const isTrialOver = ({ episode, cluster, nowS }: World): boolean => {
  const actions = cluster.server.peek({ ...INCIDENTS, resource: 'healingactions' });
  return (
    episode.isAboutTrial === true &&
    (actions.length > 0 || nowS > (episode.events[0]?.atS ?? 0) + 2 * CALM_S) &&
    actions.every(
      ({ status }) => status?.finishedAt || (status?.trial && status.phase === 'Verifying'),
    )
  );
};

/** A second trial would mostly follow at once, so only some episodes wait for a late one. */
const calmOf = ({ isAboutTrial, seed }: Episode): number =>
  isAboutTrial && seed % 5 !== 0 ? 30 : CALM_S;

/** While a slow leak is far from the limit, the operator gets its samples in batches too. */
const isFarFromLimit = (world: World): boolean =>
  world.strideS() === 60 &&
  [...world.cluster.pods.values()].every(
    (pod) => world.memoryShare(pod, world.clock.wallMs()) < 0.9 * world.memoryFactor(pod),
  );

const isOperatorDue = (world: World): boolean => {
  const { episode, nowS } = world;
  if (isFarFromLimit(world)) return nowS % 180 === 0;
  return nowS % WARM_UP_STEP_S === 0 || nowS >= (episode.events[0]?.atS ?? 0) - 2 * WARM_UP_STEP_S;
};

/** The operator's round ends first, because an action that it starts ends the strides. */
const pass = async (world: World): Promise<void> => {
  if (hasStrides(world.episode)) await world.clock.advance(0);
  await world.clock.advance(1_000 * world.strideS());
};

/**
 * The batches of a round arrive in the same millisecond, and the first one settles the spans that have waited long
 * enough for their counterpart, which in a real operator the passing time does. So the neighbor's batches come last,
 * except at the start: no span waits yet, and its flood must find the tables empty.
 */
const neighborQueue = ({ nowS }: World, queues: Record<'first' | 'last', Export[]>): Export[] =>
  nowS <= WARM_UP_STEP_S ? queues.first : queues.last;

const sourcesOf = (episode: Episode) => ({
  trustedNamespaces: episode.edge?.isUntrusted ? [] : [PROXY],
});

const connectedBy = ({ connect }: PlayOptions, around: Surroundings): Surroundings =>
  connect?.(around) ?? around;

/** Runs an episode. It ends early when all has been calm for a while. */
export const play = async (episode: Episode, options: PlayOptions = {}): Promise<Played> => {
  const world = new World(episode);
  await world.begin();
  scheduleEvents(world);
  const { cluster, clock } = world;
  const [telemetry, recorder] = [new Telemetry(world), new Recorder(world)];
  const [faults, readings] = [new Faults(world), new Readings(world)];
  const [failures, logging] = [new Failures(world), new Logging(world)];
  const traffic = new Traffic(
    world,
    {
      entered: (...request) => {
        telemetry.entered(...request);
        failures.entered(...request);
      },
      operation: (operation) => {
        for (const each of [telemetry, failures, logging, neighbor]) each.operation(operation);
        readings.add(operation);
      },
    },
    telemetry.edge?.proxy,
  );
  installPolicies(world);
  const neighbor = neighborOf(world, options.neighbor, telemetry.scrapes);
  if (episode.approverS !== null) wakeApprover(world, episode.approverS);
  options.tape?.follow(cluster.server, () => clock.wallMs());
  const send = async (request: ApiRequest) =>
    request.group === 'metrics.k8s.io'
      ? telemetry.metricsServer.reply(request)
      : (refusalOf(episode, request) ??
        resizeRefusalOf(cluster.server, request) ??
        recorder.send(options.tamper?.(request) ?? request));
  const around = {
    cluster,
    port: { send },
    notifier: recorder.notifier,
    git: world.git?.hosts,
    scrapes: telemetry.scrapes,
    sources: sourcesOf(episode),
    readPodLog: logging.read,
    readMigrationLog: async () => '',
    storesPlots: options.tape !== undefined,
    complain: (message: string) =>
      recorder.complaints.set(message, recorder.complaints.get(message) ?? world.nowS),
  };
  const connected = connectedBy(options, around);
  let operator: Operator | null = null;
  let [epoch, baselines] = [0, [] as readonly string[]];
  // The Collector retries while the operator is away.
  const queue: Export[] = [];
  const last: Export[] = [];
  const hasTime = timeKeeper(world);
  for (let calmS = 0; hasTime() && calmS < calmOf(episode);) {
    world.step(runProbes);
    faults.step();
    logging.step();
    neighborQueue(world, { first: queue, last }).push(...neighbor.step());
    queue.push(...telemetry.step());
    traffic.step();
    if (world.condition('away', 'operator') === undefined) {
      operator ??= new Operator(neighbor.join(connected), ++epoch, baselines);
      if (isOperatorDue(world)) await operator.step([...queue.splice(0), ...last.splice(0)]);
      readings.step(operator.engine);
      options.tape?.sample(operator.engine, clock.wallMs());
    } else if (operator !== null) {
      baselines = world.condition('away', 'checkpoint') ? [] : operator.save();
      operator.kill();
      operator = null;
    }
    options.watch?.(world);
    calmS = mayEnd(world, recorder) ? calmS + 1 : 0;
    await pass(world);
  }
  operator?.kill();
  return {
    world,
    traffic,
    recorder,
    faults,
    failures,
    readings,
    neighbor,
    truth: telemetry.edge?.truth,
  };
};
