// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into one application behind Traefik, under the recommended waivers. A third of the episodes each has a fault, an intended outage, and a sound release before an unrelated fault. */
import { RECOMMENDED_WAIVERS } from '../../../src/base/domain/reasons/approval.ts';
import { seedOf } from '../../../src/theory/series/random.ts';
import { badReplica } from '../backends/events.ts';
import { Dice } from '../dice.ts';
import { drawSupporting, drawWorkload } from '../edge/draw.ts';
import {
  badUpgrade,
  databaseFault,
  failingImage,
  meanwhile,
  operation,
  runTimeFault,
} from '../edge/events.ts';
import { type Episode, type Event, PROXY, type Service } from '../episode.ts';
import type { EventKind } from '../events/event-kind.ts';
import { intended } from './events.ts';

const [NAMESPACE, APP, STORE] = ['shop', 'web', 'web-db'];
const FIRST_EVENT_S = 270;
const LASTS_S = 300;

export type Choice = readonly [kind: EventKind, variant: string];

const choicesOf = (...kinds: readonly EventKind[]): readonly Choice[] =>
  kinds.flatMap((kind) => kind.variants.map((variant): Choice => [kind, variant]));

const UNRELATED = choicesOf(runTimeFault, badReplica, databaseFault);
const DEPLOYS = choicesOf(failingImage, badUpgrade);

/** @param before a sound release, and by how many seconds it precedes the event */
export const waiverEpisode = (
  seed: number,
  [kind, variant]: Choice,
  before?: readonly [variant: string, seconds: number],
): Episode => {
  const dice = new Dice(seedOf(`waivers ${seed}`));
  const telemetry = dice.pick([
    'prometheus',
    'prometheus',
    'ingress traces',
    'all traces',
  ] as const);
  const style = telemetry === 'prometheus' ? 'cadvisor' : 'none';
  const drawn = drawWorkload(dice, APP, NAMESPACE, telemetry === 'all traces' ? 'traces' : style);
  const hasStore = kind === databaseFault;
  const application: Service = {
    ...drawn,
    // Without a history, a revert takes the place of the rollback.
    setup: { ...drawn.setup!, revisionHistoryLimit: dice.pick([0, 10]) },
    replicas: Math.max(drawn.replicas, kind === badReplica ? 2 : 1),
    rps: 1,
    calls: hasStore ? [STORE] : [],
  };
  const firstS = FIRST_EVENT_S + dice.whole(0, 29);
  const main: Event = {
    kind: kind.name,
    variant,
    service: hasStore ? STORE : APP,
    atS: firstS + (before?.[1] ?? 0),
    forS: LASTS_S,
    size: dice.pick([1, 1, 0.5]),
  };
  const ofApp = { ...main, service: APP, size: 20 };
  const isRepeated = DEPLOYS.some(([each]) => each === kind) && dice.chance(0.2);
  return {
    seed,
    seconds: main.atS + LASTS_S,
    mode: 'Auto',
    waive: RECOMMENDED_WAIVERS,
    approverS: dice.pick([5, null]),
    nodes: 3,
    provisionS: 120,
    sampled: 1,
    intervals: { scrapeS: dice.pick([15, 30]), sdkS: 30, kubeletS: 20, metricsServerS: 15 },
    edge: { telemetry, allowEmptyServices: true, addRoutersLabels: false, serviceLabel: 'service' },
    isAboutBackends: telemetry === 'prometheus',
    readsLogs: true,
    services: [
      { ...drawSupporting(dice, PROXY, PROXY, style), replicas: 1 },
      application,
      ...(hasStore ? [drawSupporting(dice, STORE, NAMESPACE, style)] : []),
    ],
    events: [
      ...(before ? [{ ...ofApp, kind: operation.name, variant: before[0], atS: firstS }] : []),
      main,
      ...(isRepeated
        ? [{ ...ofApp, kind: meanwhile.name, variant: 'redeploy', atS: main.atS + 10 }]
        : []),
    ],
  };
};

export const drawWaivers = (seed: number): Episode => {
  const dice = new Dice(seedOf(`waivers ${seed} event`));
  if (seed % 3 === 0) return waiverEpisode(seed, dice.pick(dice.chance(0.6) ? DEPLOYS : UNRELATED));
  if (seed % 3 === 1) return waiverEpisode(seed, dice.pick(choicesOf(intended)));
  const before = [dice.pick(['upgrade', 'setting', 'setting']), dice.whole(20, 180)] as const;
  return waiverEpisode(seed, dice.pick(UNRELATED), before);
};
