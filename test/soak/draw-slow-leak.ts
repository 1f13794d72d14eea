// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into one service that leaks for days in mode Auto, with deploys and restarts of the operator. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawStateless } from './draw.ts';
import type { Episode, Event, Service } from './episode.ts';
import type { EventKind } from './events/event-kind.ts';
import { operatorRestart } from './events/observation.ts';
import { soundRelease } from './events/releases.ts';
import { restartBlocked, slowLeak } from './events/slow-leaks.ts';
import { GARBAGE } from './world/memory.ts';

const WORKLOADS: readonly Partial<Service>[] = [
  { strategy: 'default' },
  { strategy: 'default' },
  { strategy: 'surge' },
  { strategy: 'in-place' },
  { strategy: 'recreate' },
  { strategy: 'default', store: { kind: 'StatefulSet', hasClaim: true } },
  { strategy: 'recreate', replicas: 1, store: { kind: 'Deployment', hasClaim: true } },
];

export const drawSlowLeak = (seed: number): Episode => {
  const dice = new Dice(seedOf(`slow leak ${seed}`));
  const { neighbor: _, services, ...base } = drawStateless(seed);
  let service: Service = {
    ...services[0]!,
    rps: 0,
    calls: [],
    ceiling: null,
    telemetry: dice.chance(0.85) ? 'traces' : 'none',
    replicas: dice.pick([1, 1, 2, 3, 3]),
    ...dice.pick(WORKLOADS),
  };
  const draw = (kind: EventKind, atS: number, variant = dice.pick(kind.variants)): Event => {
    const { forS = 0, size = 0, needs } = kind.draw(dice, variant, service);
    service = { ...service, ...needs };
    return { kind: kind.name, variant, service: service.name, atS: Math.round(atS), forS, size };
  };
  const leak = draw(slowLeak, 60);
  const lifeS =
    leak.size * (1 - (leak.variant === 'sawtooth' ? GARBAGE / (1 - service.usualMemory) : 0));
  const deploys = Array.from({ length: dice.whole(0, 2) }, () =>
    draw(soundRelease, lifeS * dice.between(0.02, 0.6), 'quick'),
  );
  const killS = Math.max(leak.atS, ...deploys.map(({ atS }) => atS)) + lifeS;
  const beforeKill = (): number => killS - lifeS * dice.scale(0.02, 0.5);
  const restarts = Array.from({ length: dice.whole(1, 3) }, () =>
    draw(operatorRestart, beforeKill()),
  );
  const blocks = dice.chance(0.4) ? [draw(restartBlocked, beforeKill())] : [];
  const seconds = Math.round(killS + 0.04 * lifeS);
  return {
    ...base,
    seconds,
    isAboutSlowLeak: true,
    mode: 'Auto',
    approverS: dice.pick([null, 120, 1_800]),
    intervals: { scrapeS: 60, sdkS: 60, kubeletS: 60, metricsServerS: 60 },
    services: [service],
    events: [{ ...leak, forS: seconds }, ...deploys, ...restarts, ...blocks].sort(
      (a, b) => a.atS - b.atS,
    ),
  };
};
