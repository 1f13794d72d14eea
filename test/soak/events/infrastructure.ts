// SPDX-License-Identifier: Apache-2.0
/** Events of nodes, replicas and processes. */
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { dns } from '../../model/platform-objects.ts';
import type { Event } from '../episode.ts';
import type { World } from '../world/world.ts';
import { type EventKind, everyService } from './event-kind.ts';

/** The node of the service's oldest or newest pod. */
const nodeOf = ({ cluster }: World, { service, atS }: Event): string =>
  cluster
    .podsOf(service)
    .filter(({ nodeName }) => nodeName !== undefined)
    .at(-(atS % 2))?.nodeName ?? 'node-0';

const ON_A_NODE = { changes: 'node', touches: everyService } as const;

const disrupt = (how: 'lose' | 'drain') => (world: World, event: Event) => {
  const node = nodeOf(world, event);
  world.cluster.nodes[how](node);
  world.at(event.atS + event.forS, () => world.cluster.nodes.restore(node));
};

export const nodeLoss: EventKind = {
  ...ON_A_NODE,
  name: 'node-loss',
  weight: 3.5,
  variants: [''],
  draw: (dice) => ({ forS: dice.pick([90, 200, 480]) }),
  happen: disrupt('lose'),
};

/** Every third node is in the zone. */
const zoneLoss: EventKind = {
  ...nodeLoss,
  name: 'zone-loss',
  happen: (world, event) => {
    const first = Number(nodeOf(world, event).slice('node-'.length)) % 3;
    for (let index = first; index < world.episode.nodes; index += 3) {
      world.cluster.nodes.lose(`node-${index}`);
      world.at(event.atS + event.forS, () => world.cluster.nodes.restore(`node-${index}`));
    }
  },
};

/** A variant of `dns-outage` whose cause the objects show. */
export const NO_DNS_SERVER = 'no-server';

/** No name is resolved, so every call of every service fails. */
export const dnsOutage: EventKind = {
  name: 'dns-outage',
  weight: 3.5,
  changes: 'requests',
  variants: ['EAI_AGAIN', 'ENOTFOUND'],
  touches: everyService,
  isUnseenFault: () => true,
  draw: (dice) => ({ forS: dice.whole(120, 360) }),
  happen: (world, { variant, atS, forS }) => {
    const code = variant === NO_DNS_SERVER ? 'EAI_AGAIN' : variant;
    world.during(world.conditions, { kind: 'dns', name: '', code }, forS);
    if (variant !== NO_DNS_SERVER) return;
    const put = (state: string) =>
      world.cluster.server.put(PODS, dns([`system ${state}`], -atS)[1]);
    put('unready');
    world.at(atS + forS, () => put('well'));
  },
};

/** Faults that many services share. They are drawn with dice of their own. */
export const SHARED_KINDS: readonly EventKind[] = [zoneLoss, dnsOutage];

export const drain: EventKind = {
  ...ON_A_NODE,
  name: 'drain',
  weight: 1.5,
  variants: [''],
  draw: (dice) => ({ forS: dice.whole(90, 240) }),
  happen: disrupt('drain'),
};

/** The node stays Ready, but its pods are slow or fail. */
export const badNode: EventKind = {
  ...ON_A_NODE,
  name: 'bad-node',
  weight: 2,
  variants: ['errors', 'latency'],
  isUnseenFault: () => true,
  draw: (dice, variant) => ({
    forS: dice.whole(180, 480),
    size: variant === 'errors' ? dice.scale(0.2, 0.8) : dice.scale(8, 25),
  }),
  happen: (world, event) => {
    const defect = { kind: event.variant as 'errors' | 'latency', size: event.size };
    world.during(
      world.conditions,
      { kind: 'node', name: nodeOf(world, event), defect },
      event.forS,
    );
  },
};

/** An autoscaler adds replicas or removes one. */
export const hpaStep: EventKind = {
  name: 'hpa-step',
  weight: 2,
  changes: 'pods',
  variants: ['up', 'down'],
  draw: (dice, variant) => ({ forS: 40, size: variant === 'up' ? dice.whole(1, 3) : -1 }),
  happen: ({ cluster }, { service, size }) => {
    // An HPA leaves a workload without replicas alone.
    if (cluster.workload(service).spec.replicas === 0) return;
    const replicas = Math.max(1, cluster.workload(service).spec.replicas + size);
    cluster.edit(service, { replicas }, 'kube-controller-manager');
  },
};

/** A person stops a workload, for example to end a crash loop, and starts it again later. It has dice of its own. */
export const scaleToZero: EventKind = {
  name: 'scale-to-zero',
  weight: 0,
  changes: 'pods',
  variants: [''],
  draw: (dice) => ({ forS: dice.whole(240, 600) }),
  happen: (world, { kind, service, atS, forS }, event) => {
    const { cluster } = world;
    const { replicas } = cluster.workload(service).spec;
    cluster.edit(service, { replicas: 0 }, 'kubectl');
    world.edits.push({
      event,
      object: `${cluster.workload(service).kind?.toLowerCase()}s/${service}`,
      isIntended: kind !== 'bad-change',
      isPresent: () => world.nowS < atS + forS && cluster.workload(service).spec.replicas === 0,
    });
    world.at(atS + forS, () => cluster.edit(service, { replicas }, 'kubectl'));
  },
};

/** One process stops answering, until it is restarted or the time is over. */
export const frozenPod: EventKind = {
  name: 'frozen-pod',
  weight: 1,
  changes: 'pods',
  variants: [''],
  isUnseenFault: () => true,
  draw: (dice) => ({ forS: dice.whole(120, 480) }),
  happen: (world, { service, atS, forS }) => {
    const process = world.cluster.podsOf(service).find(({ isEndpoint }) => isEndpoint)?.process;
    if (!process) return;
    process.frozenMs = world.clock.wallMs();
    world.at(atS + forS, () => {
      process.frozenMs = Infinity;
    });
  },
};

/** A node registers, and is Ready after `forS`. */
export const nodeJoins: EventKind = {
  ...ON_A_NODE,
  name: 'node-joins',
  weight: 1.5,
  variants: [''],
  draw: (dice) => ({ forS: dice.whole(20, 150) }),
  happen: (world, { atS, forS }) => {
    const node = world.cluster.nodes.join();
    world.at(atS + forS, () => world.cluster.nodes.restore(node));
  },
};

/** A node is drained, shuts down with the pods of its DaemonSets, and is deleted `size` seconds later. */
export const nodeLeaves: EventKind = {
  ...ON_A_NODE,
  name: 'node-leaves',
  weight: 1.5,
  variants: [''],
  draw: (dice) => {
    const size = dice.whole(20, 150);
    return { size, forS: size + 120 };
  },
  happen: (world, event) => {
    const [{ nodes }, node] = [world.cluster, nodeOf(world, event)];
    nodes.drain(node);
    world.at(event.atS + 60, () => nodes.lose(node));
    world.at(event.atS + 60 + event.size, () => nodes.remove(node));
    // The garbage collector waits for 40 s, and runs every 20 s.
    world.at(event.atS + event.forS, () => nodes.collectPods(node));
  },
};
