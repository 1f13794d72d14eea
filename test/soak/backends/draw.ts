// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into one application with a database, perhaps behind a pooler. Only the ingress counts its requests. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { Dice } from '../dice.ts';
import { drawSupporting, drawWorkload } from '../edge/draw.ts';
import { badUpgrade, databaseFault, meanwhile, misleading, operation } from '../edge/events.ts';
import { type Episode, type Event, PROXY, type Service } from '../episode.ts';
import type { EventKind } from '../events/event-kind.ts';
import {
  BACKEND_KINDS,
  BYSTANDER,
  badData,
  badReplica,
  badReplicas,
  besideBystander,
  keptFailure,
  lostMember,
  managedDatabase,
  stuckCalls,
  stuckPooler,
  stuckStore,
} from './events.ts';

const [NAMESPACE, APP, POOLER, STORE] = ['shop', 'web', 'pooler', 'db'];
const FAULT_S = 300;
const LASTS_S = 480;
const RECOVERY_S = 60;
const EARLIER_S = 220;

const PLACES = new Map([
  [stuckStore, STORE],
  [stuckPooler, POOLER],
  [badReplica, APP],
  [badReplicas, APP],
  [badData, STORE],
]);

type Choice = readonly [kind: EventKind, variant: string, service: string];

const BACKEND_EVENTS: readonly Choice[] = [
  ...BACKEND_KINDS.flatMap((kind) =>
    kind.variants.map((variant): Choice => [kind, variant, PLACES.get(kind)!]),
  ),
  [badUpgrade, 'failing-setting', POOLER],
  [badUpgrade, 'crashing-setting', POOLER],
  [badUpgrade, 'failing-setting', STORE],
  [databaseFault, 'stopped', STORE],
  [operation, 'restart', STORE],
  [operation, 'restart', POOLER],
];

export const backendEpisode = (seed: number, [kind, variant, service]: Choice): Episode => {
  const dice = new Dice(seedOf(`backends ${seed}`));
  const [hasPooler, hidesAddress] = [dice.chance(0.3) || service === POOLER, dice.chance(0.6)];
  const timeoutMs = dice.pick([5_000, 60_000, 60_000]);
  const shaped = (own: Service, calls: readonly string[]): Service => ({
    ...own,
    calls,
    timeoutMs,
    setup: { ...own.setup!, hasChecksum: true, hasAutoscaler: false, hidesAddress },
  });
  const supporting = (name: string) => drawSupporting(dice, name, NAMESPACE, 'cadvisor');
  const drawn = drawWorkload(dice, APP, NAMESPACE, 'cadvisor');
  const application: Service = {
    ...shaped(drawn, [hasPooler ? POOLER : STORE]),
    replicas: Math.max(drawn.replicas, kind === badReplica ? 2 : 1),
    hasScratch: true,
    probesBackend: dice.chance(0.4),
  };
  const { store: _, ...stateless } = supporting(POOLER);
  const asBackend = { role: 'backend', probes: 'readiness' } as const;
  // The modelled deploys write Deployments only.
  const isDeployment =
    kind === badUpgrade || variant === 'upgrade' || (kind !== databaseFault && dice.chance(0.3));
  const store: Service = {
    ...shaped(supporting(STORE), []),
    ...asBackend,
    ...(isDeployment && { store: { kind: 'Deployment', hasClaim: true }, strategy: 'recreate' }),
  };
  const main: Event = {
    kind: kind.name,
    variant,
    service,
    atS: FAULT_S + dice.whole(0, 29),
    forS: kind === operation ? 240 : LASTS_S,
    size: dice.pick([1, 1, 0.5]),
  };
  // Someone restarts the application, as people do.
  const restart = { ...main, kind: meanwhile.name, variant: 'restart', service: APP, size: 0 };
  const isRestarted = dice.chance(0.2) && service !== APP && kind !== operation;
  return {
    seed,
    seconds: main.atS + main.forS + RECOVERY_S,
    mode: 'Auto',
    approverS: dice.pick([5, 20]),
    nodes: 3,
    provisionS: 120,
    sampled: 1,
    intervals: { scrapeS: dice.pick([15, 30]), sdkS: 30, kubeletS: 20, metricsServerS: 15 },
    edge: {
      telemetry: 'prometheus',
      allowEmptyServices: true,
      addRoutersLabels: false,
      serviceLabel: 'service',
    },
    isAboutBackends: true,
    readsLogs: true,
    services: [
      drawSupporting(dice, PROXY, PROXY, 'cadvisor'),
      application,
      ...(hasPooler ? [{ ...shaped(stateless, [STORE]), ...asBackend }] : []),
      store,
    ],
    events: [main, ...(isRestarted ? [{ ...restart, atS: main.atS + dice.whole(10, 30) }] : [])],
  };
};

/** Puts a sound deploy of the application first, which has been healthy for a while when the events begin. */
export const afterSoundDeploy = (episode: Episode, variant: 'setting' | 'upgrade'): Episode => ({
  ...episode,
  seconds: episode.seconds + EARLIER_S,
  events: [
    ...episode.events.map((each) => ({ ...each, atS: each.atS + EARLIER_S })),
    { kind: operation.name, variant, service: APP, atS: FAULT_S, forS: 60, size: 0 },
  ],
});

/** The application is a StatefulSet of four, whose probes do not notice a frozen member. */
export const lostMemberEpisode = (seed: number): Episode => {
  const episode = backendEpisode(seed, [lostMember, 'frozen', APP]);
  const size = new Dice(seedOf(`member ${seed}`)).between(0.1, 1);
  const members = {
    replicas: 4,
    probes: 'none',
    probesBackend: false,
    timeoutMs: 5_000,
    store: { kind: 'StatefulSet', hasClaim: true },
  } as const;
  return {
    ...withApplication(episode, members),
    events: episode.events.map((each) => ({ ...each, size })),
  };
};

const besides = (episode: Episode, more: Pick<Event, 'variant' | 'atS' | 'size'>): Episode => ({
  ...episode,
  events: [
    ...episode.events,
    { kind: misleading.name, service: APP, forS: episode.events[0]!.forS, ...more },
  ],
});

/** The application exits once or twice, and then serves for minutes until the events begin. */
export const afterEarlyExits = (episode: Episode, exits: number): Episode =>
  besides(episode, { variant: 'early-exits', atS: 30, size: exits });

const withApplication = (episode: Episode, fields: Partial<Service>): Episode => ({
  ...episode,
  services: episode.services.map((each) => (each.name === APP ? { ...each, ...fields } : each)),
});

/** Once the kubelet has killed the application, its new containers wait for the backend under a startup probe. */
export const withPatientStart = (episode: Episode): Episode =>
  withApplication(episode, {
    replicas: 2,
    probes: 'all',
    probesBackend: true,
    awaitsBackend: true,
  });

/** An ordinary restart of the store after a sound edit of the application, one of whose pods is killed meanwhile. */
export const restartAfterEdit = (seed: number, variant = 'restart'): Episode => {
  const dice = new Dice(seedOf(`restart ${seed}`));
  const drawn = afterSoundDeploy(backendEpisode(seed, [operation, variant, STORE]), 'setting');
  const startS = dice.whole(25, 45);
  const episode = {
    ...drawn,
    intervals: { ...drawn.intervals, scrapeS: dice.pick([15, 30, 30, 60]) },
    services: drawn.services.map((each) => (each.name === STORE ? { ...each, startS } : each)),
  };
  const atS = drawn.events[0]!.atS + startS + dice.whole(-10, 25);
  return besides(withApplication(episode, { replicas: 2, strategy: 'default' }), {
    variant: 'probe-kill',
    atS,
    size: 1,
  });
};

/** The calls of the application to an identity provider hang, and the new logins of its users multiply the requests. */
export const stuckCallsEpisode = (seed: number): Episode => {
  const episode = backendEpisode(seed, [stuckCalls, 'outside', APP]);
  const { atS } = episode.events[0]!;
  return besides(
    {
      ...withApplication(episode, { probesBackend: false }),
      events: episode.events.map((each) => ({ ...each, size: 1 })),
    },
    { variant: 'new-logins', atS, size: 0 },
  );
};

/** The only pod of the application, which cannot be replaced first, fails a part of its requests. */
export const onlyPodEpisode = (seed: number): Episode => {
  const episode = backendEpisode(seed, [keptFailure, 'after-outage', APP]);
  const size = new Dice(seedOf(`only pod ${seed}`)).between(0.22, 0.4);
  return {
    ...withApplication(episode, { replicas: 1, strategy: 'recreate', probesBackend: false }),
    events: episode.events.map((each) => ({ ...each, size })),
  };
};

/** The application has a managed database, and its only backend in the cluster is a Redis. */
export const managedDatabaseEpisode = (seed: number, variant: string): Episode => {
  const episode = backendEpisode(seed, [managedDatabase, variant, APP]);
  const shaped = (each: Service): Service => {
    if (each.name === APP) return { ...each, calls: [STORE], hasManagedDatabase: true };
    return each.name === STORE ? { ...each, portName: 'redis' } : each;
  };
  return {
    ...episode,
    services: episode.services.filter(({ name }) => name !== POOLER).map(shaped),
  };
};

/** Beside the application runs a workload that it never calls, but that reads the same Secret. */
export const bystanderEpisode = (seed: number): Episode => {
  const episode = backendEpisode(seed, [besideBystander, 'no-files', APP]);
  const { store: _, ...bystander } = drawSupporting(
    new Dice(seed),
    BYSTANDER,
    NAMESPACE,
    'cadvisor',
  );
  const services = [...episode.services, { ...bystander, probes: 'readiness' as const }].map(
    (each) =>
      each.name === PROXY ? each : { ...each, setup: { ...each.setup!, hidesAddress: true } },
  );
  return { ...episode, services };
};

/** Replaces some faults of the data or of all replicas with one that tempts to blame the wrong workload. */
const wrongLinkEpisode = (seed: number, kind: EventKind): Episode | undefined => {
  const dice = new Dice(seedOf(`links ${seed}`));
  if (!dice.chance(0.25)) return undefined;
  if (kind === badData) return managedDatabaseEpisode(seed, dice.pick(managedDatabase.variants));
  return kind === badReplicas ? bystanderEpisode(seed) : undefined;
};

/** Consecutive seeds go through all events. */
export const drawBackends = (seed: number): Episode => {
  const choice = BACKEND_EVENTS[seed % BACKEND_EVENTS.length]!;
  const [episode, dice] = [backendEpisode(seed, choice), new Dice(seedOf(`earlier ${seed}`))];
  const withWrongLink = wrongLinkEpisode(seed, choice[0]);
  if (withWrongLink) return withWrongLink;
  if (choice[0] === badReplica && new Dice(seedOf(`lost ${seed}`)).chance(0.3))
    return lostMemberEpisode(seed);
  const history = new Dice(seedOf(`history ${seed}`));
  if (choice[0] === badReplicas && history.chance(0.3)) return stuckCallsEpisode(seed);
  if (choice[0] === badReplicas && history.chance(0.25)) return onlyPodEpisode(seed);
  if ([stuckStore, stuckPooler].includes(choice[0]) && history.chance(0.2))
    return afterEarlyExits(episode, history.whole(1, 2));
  if (choice[0] === stuckStore && history.chance(0.2)) return withPatientStart(episode);
  if (choice[0] === operation && choice[2] === STORE && history.chance(0.5))
    return restartAfterEdit(seed, history.pick(['restart', 'upgrade']));
  return PLACES.has(choice[0]) && dice.chance(0.2)
    ? afterSoundDeploy(episode, dice.pick(['setting', 'upgrade'] as const))
    : episode;
};
