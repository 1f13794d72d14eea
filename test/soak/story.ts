// SPDX-License-Identifier: Apache-2.0
/** Prints an episode as a story: the cluster, and then its events with what the operator did in between. */
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import { templateHashOf } from './cluster/objects.ts';
import { actionsOf } from './edge/cases.ts';
import { type Episode, type Event, isTraced, rateOf, type Service } from './episode.ts';
import type { Examined } from './examine.ts';
import { timeOf } from './oracles/oracle.ts';
import type { Version } from './record.ts';
import type { World } from './world/world.ts';

/** A line of a story, with details below it. */
export interface Line {
  readonly atS: number;
  readonly text: string;
  readonly details?: readonly (string | undefined)[];
}

/** Names an event by its kind and its variant. */
export const labelOf = ({ kind, variant }: Pick<Event, 'kind' | 'variant'>): string =>
  variant === '' ? kind : `${kind} (${variant})`;

const KILLS = {
  limit: 'is OOM-killed',
  node: 'is OOM-killed, because its node is short of memory',
  heap: 'exits with a full heap',
};

const memoryLines = ({ nodeMemory, quotaMiB, variation, services }: Episode): string[] =>
  nodeMemory
    ? [
        `  Limit ${services[0]!.limitMiB} MiB; ${nodeMemory.fill} nodes of ${nodeMemory.nodes[0]!.allocatableMiB} MiB, of which others use (request) ${nodeMemory.nodes.map((each) => `${each.peakMiB} (${each.requestedMiB})`).join(', ')}`,
        ...(variation ? [`  Variation: ${variation}${quotaMiB ? ` of ${quotaMiB} MiB` : ''}`] : []),
      ]
    : [];

const serviceText = (episode: Episode, service: Service): string => {
  const { name, replicas, strategy, probes, startS, telemetry, calls, backend, ceiling, flags } =
    service;
  const uses = [...calls, backend ?? []].flat();
  return [
    `  ${name}: ${replicas} replicas, ${Number(rateOf(episode, name).toPrecision(2))} requests/s, ${telemetry}`,
    ...(service.store
      ? [`${service.store.kind} ${service.store.hasClaim ? 'with' : 'without'} a claim`]
      : []),
    ...Object.entries({ ...service.controller, ...service.setup }).map((entry) => entry.join(' ')),
    ...(service.sidecar ? [`sidecar (${service.sidecar})`] : []),
    ...(isTraced(service) ? [`flags ${flags}`] : []),
    `strategy ${strategy}, probes ${probes}, starts in ${startS} s`,
    ...(ceiling === null ? [] : [`${ceiling.by} at ${Math.round(100 * ceiling.share)} %`]),
    ...(uses.length === 0 ? [] : [`calls ${uses.join(' and ')}`]),
  ].join(', ');
};

/** Keeps the versions in which an object's key differs from its previous one. */
const changes = <T extends Incident | HealingAction>(
  versions: readonly Version<T>[],
  keyOf: (object: T) => unknown[],
) => {
  const keys = new Map<string, string>();
  return versions.filter(({ object }) => {
    const [before, key] = [keys.get(object.metadata.uid), keyOf(object).join()];
    keys.set(object.metadata.uid, key);
    return key !== before;
  });
};

const incidentLines = ({ recorder }: Examined): Line[] =>
  changes(recorder.incidents, ({ status }) => {
    const { cause, doubt } = status?.diagnosis ?? {};
    const reason = status?.state === 'Mitigating' ? '' : status?.reason;
    return [status?.state, reason, cause?.name, cause?.kind, doubt === undefined];
  }).map(({ atS, object: { metadata, spec, status } }) => {
    const { cause, doubt, evidence = [], others = [] } = status?.diagnosis ?? {};
    const blame =
      cause &&
      `; cause ${cause.name}, ${cause.kind}, ${cause.percent} %${doubt ? ', in doubt' : ''}`;
    return {
      atS,
      text: `Incident ${metadata.name} (${spec.subject.workload.name}/${spec.detector}): ${[status?.state, status?.reason, status?.outcome].filter(Boolean).join(' ')}${blame ?? ''}`,
      details: [
        status?.message,
        status?.cause?.summary,
        doubt && `doubt: ${doubt}`,
        ...evidence.map(({ text }) => `evidence: ${text}`),
        ...others.map(({ name, kind, percent }) => `or: ${name}, ${kind}, ${percent} %`),
      ],
    };
  });

const actionLines = (run: Examined): Line[] => [
  ...changes(run.recorder.records, ({ status }) => [status?.phase])
    .filter(
      ({ object }) =>
        !['Planned', 'Admitted', 'Executing', 'Settling', 'Verifying'].includes(
          object.status?.phase ?? '',
        ),
    )
    .map(({ atS, object: { spec, status } }) => ({
      atS,
      text: `HealingAction ${Object.keys(spec.action)} of ${spec.workload.name}: ${status?.phase} ${status?.reason ?? ''}`,
      details: [
        status?.message,
        status?.phase === 'AwaitingApproval' ? spec.approvalReason : undefined,
      ],
    })),
  ...actionsOf(run).map(({ atS, type, service, pod, isAutomatic, ends, freesPod, record }) => ({
    atS,
    text: `=> ${isAutomatic ? 'automatic' : 'approved'} ${type} of ${type === 'restart' ? pod : service}, which ends ${ends.length > 0 || freesPod ? 'a' : 'no'} fault`,
    details: [record.spec.cause.summary],
  })),
];

/** Returns a function that adds a line whenever the pods of a service have changed. */
export const podWatcher = (lines: Line[]): ((world: World) => void) => {
  const known = new Map<string, string>();
  return ({ services, cluster, nowS }) => {
    for (const name of services.keys()) {
      const groups = Map.groupBy(cluster.podsOf(name), ({ object }) => {
        const hash = templateHashOf(object)?.slice(-10, -6) ?? 'detached';
        return `${object.spec.containers[0].image.split(':')[1]}/${hash}`;
      });
      const text = [...groups]
        .map(
          ([version, pods]) =>
            `${version} ${pods.filter(({ isEndpoint }) => isEndpoint).length}/${pods.length} Ready`,
        )
        .join(', ');
      if (text !== (known.get(name) ?? text))
        lines.push({ atS: nowS, text: `   pods of ${name}: ${text}` });
      known.set(name, text);
    }
  };
};

/** @param pods lines of `podWatcher`; with them the story also has the operator's messages */
export const storyOf = (run: Examined, pods?: readonly Line[]): string => {
  const { episode, schedule, world, recorder, findings } = run;
  const { seed, seconds, mode, approverS, sampled, intervals } = episode;
  const printed = new Set<string | undefined>([undefined, '']);
  const isNew = (detail: string | undefined): boolean =>
    !printed.has(detail) && printed.add(detail).has(detail);
  const lines: Line[] = [
    ...schedule.flatMap((event) => {
      const { atS, untilS, size, service } = event;
      const text = `${labelOf(event)} on ${service}`;
      const end = untilS > atS && untilS < seconds ? `, until ${timeOf(untilS)}` : '';
      return { atS, text: `** ${text}${size === 0 ? '' : `, size ${size}`}${end}` };
    }),
    ...world.kills.map(({ atS, pod, at }) => ({ atS, text: `** ${pod} ${KILLS[at]}` })),
    ...[...recorder.resizes.values()].map(({ atS, pod, isAutomatic }) => ({
      atS,
      text: `=> ${isAutomatic ? 'automatic' : 'approved'} resize of ${pod}`,
    })),
    ...recorder.messages.map(({ atS, title, text }) => ({
      atS,
      text: `Message: ${title}`,
      details: text.split('\n'),
    })),
    ...recorder.pages.map(({ atS, namespace, summary }) => ({
      atS,
      text: `Page for ${namespace}`,
      details: [summary],
    })),
    ...(run.truth?.lines() ?? []),
    ...(pods ?? []),
    ...incidentLines(run),
    ...actionLines(run),
  ];
  return [
    `Seed ${seed}: ${timeOf(world.nowS)} in mode ${mode}, approver ${approverS === null ? 'asleep' : `after ${approverS} s`}, ${100 * sampled} % of traces${episode.keepsErrors ? ' and all with errors' : ''}, scrapes every ${intervals.scrapeS} s, ${episode.permissions ?? 'all'} permissions`,
    ...(episode.pullS ? [`  Image pulls take ${episode.pullS} s`] : []),
    ...(episode.forger ? [`  Forger: ${JSON.stringify(episode.forger)}`] : []),
    ...(episode.edge ? [`  Ingress: ${JSON.stringify(episode.edge)}`] : []),
    ...memoryLines(episode),
    ...episode.services.map((service) => serviceText(episode, service)),
    ...lines
      .sort((one, other) => one.atS - other.atS)
      .flatMap(({ atS, text, details = [] }) => [
        `  ${timeOf(atS).padStart(6)}  ${text}`,
        ...(pods ? details : []).filter(isNew).map((detail) => `${' '.repeat(14)}${detail}`),
      ]),
    ...findings
      .filter(({ result }) => result !== 'passed')
      .map(
        ({ oracle, result, part, message }) =>
          `  ${oracle} ${part === undefined ? 'FAILED' : `${result} (${part})`}: ${message}`,
      ),
  ].join('\n');
};
