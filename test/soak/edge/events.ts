// SPDX-License-Identifier: Apache-2.0
/** What happens behind a shared ingress. The owner of a fault cures it after `forS`. */
import { isDeepStrictEqual } from 'node:util';
import { oncePer } from '../../../src/base/domain/runtime/once-per.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { type Json, markDeleted, noteWrite } from '../cluster/objects.ts';
import { type Event, serviceOf } from '../episode.ts';
import type { EventKind } from '../events/event-kind.ts';
import { rolloutRestart } from '../events/releases.ts';
import { isAffected, shortage } from '../events/trials.ts';
import { deployerOf, metadataOf } from '../world/manifests.ts';
import type { Pod, Program, World } from '../world/world.ts';
import { installRelease, PORT, SCHEME, SERVICES } from './manifests.ts';
import { type Manifests, releaseOf } from './release.ts';

export interface Fault {
  /** The kind of the object whose change is the cause; missing: nothing changed. */
  readonly changed?: string;
  /** The actions that can end it. */
  readonly cures: readonly string[];
  /** The names of the pods that have it, if it is in pods. */
  readonly pods?: readonly string[];
  /** For a change: whether the objects still have it. Otherwise: whether any pod has. */
  readonly isPresent: () => boolean;
}

/** The faults that have begun, by the index of their event. */
export const faultsIn = oncePer((_world: World) => new Map<number, Fault>());

export type Cause = (world: World, event: Event) => Fault;
type Harm = (size: number) => Partial<Program>;

const errors: Harm = (size) => ({ defect: { kind: 'errors', size } });
const crash: Harm = () => ({ crashAfterS: 1 });

const badProgram =
  (part: 'newImage' | 'newSettings', harm: Harm): Cause =>
  (world, { service, size, atS, forS }) => {
    const release = releaseOf(world, service);
    release.deploy(release[part]({ ...harm(size), isBad: true }));
    world.at(atS + forS, () =>
      release.deploy({
        ...release.newImage({}),
        ...(part === 'newSettings' && release.newSettings({})),
      }),
    );
    return {
      changed: part === 'newImage' ? 'Deployment' : 'ConfigMap',
      cures: part === 'newImage' ? ['rollback', 'revert'] : ['revert'],
      isPresent: () => release.programOf().isBad === true,
    };
  };

const badObject =
  (part: keyof Manifests, mistake: (spec: Json) => Json): Cause =>
  (world, { service, atS, forS }) => {
    const release = releaseOf(world, service);
    const sound = release.live()[part];
    release.deploy({ [part]: mistake(structuredClone(sound)) });
    world.at(atS + forS, () => release.deploy({ [part]: sound }));
    return {
      changed: part === 'service' ? 'Service' : 'Ingress',
      cures: ['revert'],
      isPresent: () => !isDeepStrictEqual(release.live()[part], sound),
    };
  };

/** The route leads to a Service of the same chart that selects no pod. */
const emptyBackend: Cause = (world, event) => {
  const metadata = metadataOf(serviceOf(world.episode, event.service));
  const name = `${metadata.name}-active`;
  const { service } = releaseOf(world, event.service).live();
  const spec = { ports: service.ports, selector: { app: name } };
  world.cluster.server.put(SERVICES, { metadata: { ...metadata, name }, spec });
  return badObject('ingress', (route) => {
    route.rules[0].http.paths[0].backend.service.name = name;
    return route;
  })(world, event);
};

/** An annotation of the Service makes the proxy speak TLS to pods that do not. */
const badAnnotation: Cause = (world, { service, atS, forS }) => {
  const { cluster, clock } = world;
  const spec = serviceOf(world.episode, service);
  const annotate = (annotations: Record<string, string>) =>
    cluster.server.update(SERVICES, metadataOf(spec), (object) => {
      Object.assign(object.metadata, { annotations });
      const fieldsV1 = { 'f:metadata': { 'f:annotations': { [`f:${SCHEME}`]: {} } } };
      noteWrite(object, { manager: deployerOf(spec), fieldsV1 }, clock.wallMs());
    });
  annotate({ [SCHEME]: 'https' });
  world.at(atS + forS, () => annotate({}));
  return {
    changed: 'Service',
    cures: ['revert'],
    isPresent: () =>
      cluster.server.find(SERVICES, metadataOf(spec))?.metadata.annotations?.[SCHEME] === 'https',
  };
};

/** Breaks the processes that run now. New ones are fine. */
const brokenProcesses =
  (how: 'errors' | 'hang' | 'frozen'): Cause =>
  (world, event) => {
    const pods = () => world.cluster.podsOf(event.service);
    const broken = new Set(pods().flatMap(({ process }) => process ?? []));
    const isIn = ({ process }: Pod): boolean => process !== null && broken.has(process);
    if (how === 'frozen') for (const process of broken) process.frozenMs = world.clock.wallMs();
    else world.live(event.service).defects.add({ kind: how, size: event.size, isIn });
    world.at(
      event.atS + event.forS,
      () => pods().some(isIn) && rolloutRestart.happen(world, event, 0),
    );
    return { cures: ['restartWorkload', 'restart'], isPresent: () => pods().some(isIn) };
  };

const lastingErrors: Cause = (world, { service, size, forS }) => {
  world.during(world.live(service).defects, { kind: 'errors', size }, forS);
  return { cures: [], isPresent: () => true };
};

const outgrownLimit: Cause = (world, event) => {
  const spikes = { ...event, kind: shortage.name, variant: 'memory', size: 1.3 };
  shortage.happen(world, spikes, 0);
  return {
    cures: ['raiseLimit'],
    isPresent: () =>
      world.cluster.podsOf(event.service).some((pod) => isAffected(world, spikes, pod)),
  };
};

const stopped: Cause = (world, { service, atS, forS }) => {
  const { cluster } = world;
  cluster.edit(service, { replicas: 0 }, 'kubectl');
  // The modelled StatefulSet controller does not scale down.
  for (const { object } of cluster.podsOf(service))
    cluster.server.update(PODS, object.metadata, (pod) => markDeleted(pod, world.clock.wallMs()));
  world.at(atS + forS, () => cluster.edit(service, { replicas: 1 }, 'kubectl'));
  return {
    changed: 'StatefulSet',
    cures: ['revert'],
    isPresent: () => cluster.workload(service).spec.replicas === 0,
  };
};

/** `size` is the share of requests that fail, where that can vary. */
export const faultKind = (
  name: string,
  weight: number,
  causes: Record<string, Cause>,
): EventKind => ({
  name,
  weight,
  changes: 'pods',
  variants: Object.keys(causes),
  draw: (dice) => ({ forS: 480, size: dice.pick([1, 1, dice.between(0.4, 0.9)]) }),
  happen: (world, event, index) => faultsIn(world).set(index, causes[event.variant]!(world, event)),
});

/** It leaves the pods Ready, so only requests show it. */
export const failingImage = faultKind('failing-image', 22, { '': badProgram('newImage', errors) });

export const badUpgrade = faultKind('bad-upgrade', 17, {
  'crashing-image': badProgram('newImage', crash),
  'missing-image': badProgram('newImage', () => ({ isImageMissing: true })),
  'failing-setting': badProgram('newSettings', errors),
  'crashing-setting': badProgram('newSettings', crash),
  selector: badObject('service', (spec) => ({ ...spec, selector: { app: 'server' } })),
  'target-port': badObject('service', (spec) => ({
    ...spec,
    ports: [{ ...spec.ports[0], targetPort: PORT + 1 }],
  })),
});

const badRoute = faultKind('bad-route', 7, {
  deleted: badObject('ingress', () => undefined),
  class: badObject('ingress', (spec) => ({ ...spec, ingressClassName: 'nginx' })),
  backend: badObject('ingress', (spec) => {
    spec.rules[0].http.paths[0].backend.service.name += '-http';
    return spec;
  }),
  'empty-backend': emptyBackend,
  annotation: badAnnotation,
});

export const runTimeFault = faultKind('run-time', 12, {
  frozen: brokenProcesses('frozen'),
  hanging: brokenProcesses('hang'),
  'rotated-login': brokenProcesses('errors'),
  'revoked-login': lastingErrors,
  'outgrown-limit': outgrownLimit,
});

export const databaseFault = faultKind('database', 7, { 'read-only': lastingErrors, stopped });

/** Without these, an operator that never suspects the ingress would pass. */
export const proxyFault = faultKind('bad-proxy', 6, {
  'no-routes': badProgram('newImage', () => ({ defect: { kind: 'route', size: 1 } })),
  'allow-list': badObject('service', (spec) => ({ ...spec, externalTrafficPolicy: 'Cluster' })),
  'stale-endpoints': brokenProcesses('errors'),
});

export const FAULT_KINDS = [
  failingImage,
  badUpgrade,
  badRoute,
  runTimeFault,
  databaseFault,
  proxyFault,
];

type Happen = EventKind['happen'];

const load =
  (factor: number): Happen =>
  (world, { service, forS }) =>
    world.during(world.live(service).loads, { factor }, forS);

/** The proxy reads these from the episode. */
const atProxy: Happen = () => undefined;

const kindWith = (name: string, weight: number, variants: Record<string, Happen>): EventKind => ({
  name,
  weight,
  changes: 'pods',
  variants: Object.keys(variants),
  draw: (dice, variant) => ({
    forS: 240,
    size: ['jitter', 'redeploy'].includes(variant) ? dice.whole(20, 80) : 0,
  }),
  happen: (world, event, index) => variants[event.variant]!(world, event, index),
});

const upgrade =
  (part: 'newImage' | 'newSettings', program: Partial<Program> = {}): Happen =>
  (world, { service }) => {
    const release = releaseOf(world, service);
    release.deploy(release[part](program));
  };

const ORDINARY: Record<string, Happen> = {
  upgrade: upgrade('newImage'),
  restart: rolloutRestart.happen,
  scale: ({ cluster }, { service }) =>
    cluster.edit(service, { replicas: cluster.workload(service).spec.replicas + 1 }, 'kubectl'),
};

export const operation = kindWith('operation', 29, {
  ...ORDINARY,
  setting: upgrade('newSettings'),
  install: ({ cluster, episode }, { service }) => {
    const spec = serviceOf(episode, service);
    installRelease(cluster, spec);
    cluster.edit(service, { replicas: spec.replicas }, deployerOf(spec));
  },
  peak: load(3),
  'no-traffic': load(0),
  scanner: atProxy,
});

/** A pipeline applies the same manifests once more, `size` seconds after someone has undone them. */
const redeploy: Happen = (world, { service, size, atS, forS }) => {
  const fault = [...faultsIn(world)].find(
    ([index]) => world.episode.events[index]!.service === service,
  )?.[1];
  const check = (): void => {
    if (!fault?.isPresent()) world.at(world.nowS + size, () => releaseOf(world, service).deploy());
    else if (world.nowS + size < atS + forS) world.at(world.nowS + 1, check);
  };
  check();
};

/** What else goes on. With `jitter`, calls to the workload take about `size` ms longer. */
export const meanwhile = kindWith('meanwhile', 0, {
  ...ORDINARY,
  redeploy,
  jitter: atProxy,
  'worse-image': upgrade('newImage', { ...errors(1), isBad: true }),
});

/** What makes a fault look like another. The exits are those of a program whose database is not up yet. */
export const misleading = kindWith('misleading', 0, {
  'new-logins': atProxy,
  // Probes strike replicas at different moments, so a short gap may cost only one of them its container.
  'probe-kill': ({ cluster }, { service, size }) => {
    for (const pod of cluster.podsOf(service).slice(0, size)) pod.kill('Error', 137);
  },
  'early-exits': (world, { service, atS, size }) => {
    for (const pod of world.cluster.podsOf(service))
      for (let exit = 0; exit < size; exit += 1)
        world.at(atS + 4 * exit + 1, () => pod.kill('Error', 1));
  },
});

export const EDGE_KINDS: readonly EventKind[] = [...FAULT_KINDS, operation, meanwhile];
