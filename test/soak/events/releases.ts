// SPDX-License-Identifier: Apache-2.0
/** Events that change a pod template. */
import { revisionOf } from '../cluster/deployments.ts';
import { HASH, type Json, ROLLOUT_HASH, timestamp, WORKLOADS } from '../cluster/objects.ts';
import type { Event } from '../episode.ts';
import { probe } from '../world/manifests.ts';
import { runMigrationJob } from '../world/migration-job.ts';
import type { Program, World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';
import { drawLeakS, leakOf } from './memory.ts';

type Release = readonly [program: Partial<Program>, edit?: (podSpec: Json) => void];

/** Fifteen minutes. */
const patientProbes = ({ containers: [container] }: Json): void => {
  Object.assign(container, { startupProbe: probe(10, 90), readinessProbe: probe(5, 3) });
};

/** `size` is the seconds that the slow part takes. */
const SOUND: Readonly<Record<string, (seconds: number) => Release>> = {
  quick: () => [{}],
  'slow-start': (startS) => [{ startS }, patientProbes],
  'warming-up': (warmUpS) => [{ warmUpS }],
  'init-migration': (seconds) => [
    { migration: { seconds, isDone: false } },
    (spec) => {
      spec.initContainers = [
        { name: 'migrate', image: spec.containers[0].image, args: ['migrate'] },
        ...(spec.initContainers ?? []),
      ];
    },
  ],
  'startup-migration': (seconds) => [{ migration: { seconds, isDone: false } }, patientProbes],
  'more-cpu': () => [
    {},
    ({ containers }) => Object.assign(containers[0].resources.requests, { cpu: '3800m' }),
  ],
};

/** A team whose migration is long allows for it. */
const extendDeadline = ({ cluster }: World, service: string): void => {
  const { kind, metadata } = cluster.workload(service);
  cluster.server.update(WORKLOADS[kind!]!, metadata, ({ spec }) => {
    spec.progressDeadlineSeconds = 1_200;
  });
};

export const soundRelease: EventKind = {
  name: 'sound-release',
  weight: 60,
  nearWeight: 6,
  changes: 'template',
  variants: ['quick', 'quick', 'quick', ...Object.keys(SOUND)],
  draw: (dice, variant) => {
    if (variant === 'quick') return { forS: 240 };
    if (variant === 'more-cpu') return { forS: 540 };
    const size = variant.endsWith('migration') ? dice.whole(120, 700) : dice.whole(30, 120);
    return { size, forS: size + 240 };
  },
  happen: (world, { service, variant, size }, event) => {
    const [program, edit] = SOUND[variant]!(size);
    if (size > 480) extendDeadline(world, service);
    world.release(service, { ...program, event }, edit);
  },
};

/** A sound release whose containers exit for `size` seconds: until its Job ends, or in each pod until the sidecar is ready. */
export const waitingRelease: EventKind = {
  name: 'waiting-release',
  weight: 0,
  changes: 'template',
  variants: ['migration-job', 'migration-job', 'sidecar'],
  draw: (dice, variant, service) => {
    const probes = service.probes === 'none' ? 'readiness' : service.probes;
    if (variant === 'sidecar')
      return { size: dice.whole(5, 40), forS: 360, needs: { probes, sidecar: 'container' } };
    const size = dice.whole(30, 450);
    // The kubelet's back-off outlasts the Job by up to five minutes.
    return { size, forS: size + 360, needs: { probes } };
  },
  happen: (world, { service, variant, size }, event) => {
    if (variant === 'sidecar') {
      world.release(service, { event, sidecarS: size });
      return;
    }
    if (size > 300) extendDeadline(world, service);
    world.release(
      service,
      { event, schemaAtMs: world.clock.wallMs() + 1_000 * size },
      ({ containers }) => runMigrationJob(world, service, containers[0].image, size),
    );
  },
};

const BAD: Readonly<Record<string, (world: World, event: Event, index: number) => Release>> = {
  errors: (_, { size }) => [{ defect: { kind: 'errors', size } }],
  'one-route': () => [{ defect: { kind: 'route', size: 1 } }],
  latency: (_, { size }) => [{ defect: { kind: 'latency', size } }],
  crash: (_, { size }) => [{ crashAfterS: size }],
  'wrong-address': () => [
    { defect: { kind: 'address', size: 1 } },
    ({ containers }) => containers[0].env.push({ name: 'BACKEND_PORT', value: '8081' }),
  ],
  'missing-image': () => [{ isImageMissing: true }],
  leak: (world, event, index) => [
    { growth: leakOf(world, { ...event, variant: 'linear' }, index) },
  ],
};

/** After `forS` its team releases a fix, unless it was rolled back or replaced. */
export const badRelease: EventKind = {
  name: 'bad-release',
  weight: 110,
  nearWeight: 10,
  changes: 'template',
  variants: ['errors', ...Object.keys(BAD)],
  draw: (dice, variant, { backend, calls }) => {
    if (variant === 'leak') {
      const size = drawLeakS(dice);
      return { size, forS: size + 180 };
    }
    const sizes: Record<string, number> = {
      errors: dice.scale(0.15, 1),
      latency: dice.scale(10, 40),
      crash: dice.pick([1, 1, 3]),
    };
    const isAlone = variant === 'wrong-address' && backend === null && calls.length === 0;
    return {
      size: sizes[variant] ?? 0,
      forS: 690,
      ...(isAlone && { needs: { backend: 'postgres' } }),
    };
  },
  happen: (world, event, index) => {
    const [program, edit] = BAD[event.variant]!(world, event, index);
    world.release(event.service, { ...program, event: index, isBad: true }, edit);
    world.at(event.atS + event.forS, () => {
      const { template } = world.cluster.workload(event.service).spec;
      if (world.programOf(template.spec).event === index) world.release(event.service, {});
    });
  },
};

export const rolloutRestart: EventKind = {
  name: 'rollout-restart',
  weight: 1.5,
  changes: 'template',
  variants: [''],
  draw: () => ({ forS: 180 }),
  happen: ({ cluster, clock }, { service }) => {
    const { metadata, spec } = cluster.workload(service).spec.template;
    const annotations = {
      ...metadata.annotations,
      'kubectl.kubernetes.io/restartedAt': timestamp(clock.wallMs()),
    };
    cluster.edit(
      service,
      { template: { metadata: { ...metadata, annotations }, spec } },
      'kubectl-rollout',
    );
  },
};

/** A person goes back to the newest earlier revision that is sound. */
export const rolloutUndo: EventKind = {
  name: 'rollout-undo',
  weight: 1.5,
  changes: 'template',
  variants: [''],
  draw: () => ({ forS: 180 }),
  happen: (world, { service }) => {
    const { cluster } = world;
    const { template } = cluster
      .replicaSets(service)
      .toSorted((one, other) => revisionOf(other) - revisionOf(one))
      .slice(1)
      .find(({ spec }) => !world.programOf(spec.template.spec).isBad)!.spec;
    const { [HASH]: _hash, [ROLLOUT_HASH]: _own, ...labels } = template.metadata.labels;
    cluster.edit(
      service,
      { template: { ...template, metadata: { ...template.metadata, labels } } },
      'kubectl',
    );
  },
};

/** A person aborts the sound release of a Rollout after `size` seconds, unless it is promoted by then. */
export const abortedRelease: EventKind = {
  name: 'aborted-release',
  weight: 1,
  changes: 'template',
  variants: [''],
  draw: (dice) => ({ size: dice.whole(10, 120), forS: 300 }),
  happen: (world, { service, atS, size }, event) => {
    world.release(service, { event });
    world.at(atS + size, () => world.cluster.abort(service));
  },
};
