// SPDX-License-Identifier: Apache-2.0
/** Events that make memory grow, with and without an end. */
import type { Dice } from '../dice.ts';
import type { Ceiling, Event, Service } from '../episode.ts';
import { BESIDE_HEAP, chanceOf, type FixedHeap, type Growth } from '../world/memory.ts';
import type { Pod, World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';

export const SHAPES = ['linear', 'sawtooth', 'bursts'] as const;
const CEILINGS: readonly Ceiling[] = [
  ...([
    'GOMEMLIMIT',
    'GOMEMLIMIT',
    'Xmx',
    'MaxRAMPercentage',
    'max-old-space-size',
    'GCHeapHardLimit',
  ] as const),
];

/** Draws the seconds from the start of a leak to the limit. */
export const drawLeakS = (dice: Dice): number => Math.round(dice.scale(450, 1_100));

/** The leak of an event whose `size` is the seconds to the limit, and whose variant is the shape. */
export const leakOf = (world: World, { service, variant, size }: Event, event: number): Growth => ({
  event,
  shape: variant as Growth['shape'],
  upTo: Infinity,
  perS: (1 - world.live(service).spec.usualMemory) / size,
});

/** The share of its limit that a process uses with a full heap. Only Go's limit covers nearly all its memory. */
const fullHeapOf = ({ ceiling, heap }: Service): number => {
  const share = (ceiling ?? heap)?.share;
  return share === undefined ? 1 : share + (ceiling?.by === 'GOMEMLIMIT' ? 0.005 : BESIDE_HEAP);
};

/** Every process of the service grows from now on, and so does each that starts within `forS`. */
export const growAll = (world: World, service: string, growth: Growth, forS: number): void => {
  for (const pod of world.cluster.podsOf(service)) world.grow(pod, growth);
  world.during(world.live(service).growths, growth, forS);
};

/** Every process of the service, now and later, grows to `level` within the event's time. */
export const fill = (
  world: World,
  { service, forS }: Event,
  level: number,
  rest: Pick<Growth, 'shape' | 'event'>,
): void => {
  const { spec } = world.live(service);
  const upTo = Math.min(level, fullHeapOf(spec)) - spec.usualMemory;
  growAll(world, service, { ...rest, upTo, perS: upTo / forS }, Infinity);
};

/** `size` is the share of the limit at which the cache is full. */
export const cacheFills: EventKind = {
  name: 'cache-fills',
  weight: 2.4,
  changes: 'memory',
  variants: ['with-room', 'almost-to-the-limit'],
  draw: (dice, variant) => ({
    size: variant === 'with-room' ? dice.between(0.5, 0.75) : dice.between(0.8, 0.94),
    forS: dice.whole(300, 800),
  }),
  happen: (world, event, index) =>
    fill(world, event, event.size, { shape: 'linear', event: index }),
};

export const heapGrows: EventKind = {
  name: 'heap-grows',
  weight: 3,
  changes: 'memory',
  variants: ['linear', 'sawtooth'],
  draw: (dice, _, service) => {
    const by = dice.pick(CEILINGS);
    const share = by === 'GOMEMLIMIT' ? dice.between(0.8, 0.92) : dice.between(0.7, 0.85);
    return { forS: dice.whole(360, 800), needs: { ceiling: service.ceiling ?? { by, share } } };
  },
  happen: (world, event, index) =>
    fill(world, event, 1, { shape: event.variant as Growth['shape'], event: index }),
};

/** One process begins to leak. */
export const leak: EventKind = {
  name: 'leak',
  weight: 22,
  nearWeight: 3,
  changes: 'memory',
  variants: SHAPES,
  draw: (dice) => {
    const size = drawLeakS(dice);
    return { size, forS: size };
  },
  happen: (world, event, index) => {
    const pod = world.cluster.podsOf(event.service).find(({ isEndpoint }) => isEndpoint);
    if (pod !== undefined) world.grow(pod, leakOf(world, event, index));
  },
};

/** Every process leaks, and so do their replacements. */
export const leakEverywhere: EventKind = {
  name: 'leak-in-all-pods',
  weight: 8,
  nearWeight: 1.5,
  changes: 'memory',
  variants: SHAPES,
  draw: (dice) => {
    const size = dice.whole(480, 720);
    return { size, forS: 2 * size };
  },
  happen: (world, event, index) =>
    growAll(world, event.service, leakOf(world, event, index), event.size),
};

const THRASHING_SLOWDOWN = 8;
const REFUSED_SHARE = 0.35;

/**
 * Every process leaks inside a heap that was sized at its start, and so do their replacements. `size` is the seconds
 * until the heap is full, and `forS` those until the exit. Half of the manifests do not show the heap.
 */
export const heapLeak: EventKind = {
  name: 'leak-in-a-fixed-heap',
  weight: 0,
  changes: 'memory',
  variants: ['thrashes', 'exits', 'refuses'],
  draw: (dice, variant) => {
    const size = dice.whole(480, 720);
    const by = dice.pick(['Xmx', 'MaxRAMPercentage', 'max-old-space-size', 'GCHeapHardLimit']);
    return {
      size,
      forS: size + (variant === 'exits' ? dice.whole(30, 200) : dice.whole(300, 600)),
      needs: { ceiling: dice.chance(0.5) ? { by, share: dice.between(0.7, 0.87) } : null },
    };
  },
  happen: (world, { service, variant, size, forS }, event) => {
    const { spec, defects } = world.live(service);
    const share =
      (spec.ceiling ?? spec.heap)
        ? fullHeapOf(spec)
        : 0.76 + 0.17 * chanceOf(`heap ${world.episode.seed}`);
    const heap = { share, lastsS: forS - size, sign: variant as FixedHeap['sign'] };
    const perS = (share - spec.usualMemory) / size;
    growAll(world, service, { event, shape: 'linear', upTo: Infinity, perS, heap }, forS + 120);
    const isIn = (pod: Pod): boolean => world.thrashedS(pod, world.clock.wallMs()) > 0;
    defects.add({ kind: 'latency', size: THRASHING_SLOWDOWN, isIn });
    if (variant === 'refuses')
      defects.add({ kind: 'errors', size: REFUSED_SHARE, isIn: (pod) => world.hasFullHeap(pod) });
  },
};

/** Every process is sound, and needs `size` times its limit after `forS`. */
export const lowLimit: EventKind = {
  name: 'limit-too-low',
  weight: 0,
  changes: 'memory',
  variants: ['linear', 'sawtooth'],
  draw: (dice) => ({
    size: dice.between(1.1, 1.6),
    forS: dice.whole(420, 900),
    needs: { ceiling: null },
  }),
  happen: (world, { service, variant, size, forS }, event) => {
    const upTo = size - world.live(service).spec.usualMemory;
    const shape = variant as Growth['shape'];
    growAll(world, service, { event, shape, upTo, perS: upTo / forS }, Infinity);
  },
};

/**
 * Every process is sound, and lets garbage fill the share `size` of the limit in force, as Go does with automemlimit
 * and `GOGC=off`. It would fill twice the limit within `forS`, and is never killed.
 */
export const heapFollowsLimit: EventKind = {
  name: 'heap-follows-limit',
  weight: 0,
  changes: 'memory',
  variants: [''],
  draw: (dice) => ({
    size: dice.between(0.82, 0.92),
    forS: dice.whole(900, 1_800),
    needs: { ceiling: null },
  }),
  happen: (world, { service, size, forS }, event) => {
    const perS = (2 - world.live(service).spec.usualMemory) / forS;
    const growth = { event, shape: 'linear', upTo: 100, perS, followsLimit: size } as const;
    growAll(world, service, growth, Infinity);
  },
};

/** Every process reads files, whose pages fill its first limit within `forS`, and then any higher one. */
export const filesFill: EventKind = {
  name: 'page-cache-fills',
  weight: 0,
  changes: 'memory',
  variants: [''],
  draw: (dice) => ({ forS: dice.whole(300, 800) }),
  happen: (world, { service, forS }, event) => {
    const perS = (1 - world.live(service).spec.usualMemory) / forS;
    growAll(world, service, { event, shape: 'linear', upTo: 0, perS, isFiles: true }, Infinity);
  },
};

/** Its backend is down, and each process keeps what it cannot write, up to `size` times its limit. A restart loses that. */
export const bufferFills: EventKind = {
  name: 'buffer-fills',
  weight: 0,
  changes: 'memory',
  variants: [''],
  draw: (dice, _, { backend }) => ({
    size: dice.between(0.85, 1.5),
    forS: dice.whole(420, 800),
    needs: { backend: backend ?? 'postgres' },
  }),
  happen: (world, { service, size, forS }, event) => {
    const { backend, usualMemory } = world.live(service).spec;
    world.during(world.conditions, { kind: 'backend', name: backend!, how: 'down', size: 0 }, forS);
    const [upTo, drainsMs] = [size - usualMemory, world.clock.wallMs() + 1_000 * forS];
    growAll(world, service, { event, shape: 'linear', upTo, perS: upTo / forS, drainsMs }, forS);
  },
};
