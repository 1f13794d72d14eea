// SPDX-License-Identifier: Apache-2.0
/** Reads what each screen needs, and hands it to the pure functions of `views`. */

import { z } from 'zod';
import type { HealingAction } from '../api/healing-action.ts';
import type { Incident } from '../api/incident.ts';
import { decodePlot } from '../api/incident-plot.ts';
import {
  fillFrom,
  MAX_POINTS,
  REQUEST_STEP_MS,
  type Series,
} from '../base/domain/messages/series.ts';
import { isFailure, isOpenedByTrigger } from '../control/incidents/text/facts.ts';
import { BUILT_IN, type KubeObject } from '../kubernetes/client/resource.ts';
import { isHelmReport } from '../kubernetes/objects/approval-request.ts';
import { linesAbout, PLOT_TAIL_MS, plotQuery } from '../kubernetes/objects/plot-query.ts';
import type { Missing, Part, PauseState, PauseTarget, WorkloadId } from './model/parts.ts';
import type { Plot } from './model/plot.ts';
import type { ViewName, Views } from './model/protocol.ts';
import { type ConsoleSettings, doctorCommand, type Reader } from './reader.ts';
import { ScreenData } from './screen-data.ts';
import { withHealth } from './screen-health.ts';
import { allRequests, fixOf, incidentRequests } from './screen-requests.ts';
import { approvalRow, decisionRow } from './views/approvals.ts';
import { faultsText } from './views/faults.ts';
import { extrasOf, incidentDetail } from './views/incident.ts';
import { listedIncident } from './views/incident-list.ts';
import { newestFirst } from './views/incident-row.ts';
import {
  type AnyIncident,
  actionsByIncident,
  diagnosisNames,
  isUnresolved,
} from './views/objects.ts';
import { overviewView } from './views/overview.ts';
import { firstRows, mapPart, missingIn, worstFirst } from './views/parts.ts';
import { annotationsOf } from './views/plots.ts';
import { policyRow } from './views/policies.ts';
import { holders } from './views/policy-state.ts';
import { quorumRow } from './views/quorum.ts';
import { serviceMap } from './views/service-map.ts';
import { trackRecordReport } from './views/track-record.ts';
import { memoryPlots, requestPlots, scalingPlots, timelineOf } from './views/workload.ts';
import { statesFrom, withPodless, workloadRow } from './views/workloads.ts';

const LIMITS = { pauses: 20, decided: 20, policies: 100, groups: 100 } as const;
/** The periods of a workload's plots: 30 minutes, and 6 hours where the operator has that much. */
const PERIODS = {
  short: { stepMs: REQUEST_STEP_MS, points: 180 },
  long: { stepMs: 72_000, points: MAX_POINTS },
} as const;

/** The name of a Kubernetes object. Names end up in request paths and in commands to copy. */
export const objectName = z.string().regex(/^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/i);
const filter = z.object({ namespace: objectName.optional() });
const objectId = z.object({ namespace: objectName, name: objectName });
/** A chat program may have cut or extended a link, and the screen then says that it names no request. */
const link = { request: z.string().max(512).optional(), id: z.string().max(512).optional() };
const zone = z.object({ utcOffset: z.coerce.number().min(-1_440).max(1_440).optional() });

const PARAMS = {
  session: filter,
  overview: filter.extend({
    search: z.string().max(512).optional(),
    sort: z.string().optional(),
    health: z.string().optional(),
  }),
  incident: objectId.extend({ ...link, live: z.enum(['false']).optional() }),
  'case-file': objectId,
  approvals: filter.extend(link),
  map: filter.extend({ focus: z.string().max(4_096).optional() }),
  workload: objectId.extend({ kind: objectName }),
  policies: filter,
  quorum: filter,
} as const;

type Screen<Name extends ViewName> = (
  data: ScreenData,
  params: z.output<(typeof PARAMS)[Name]>,
) => Promise<Views[Name]['view']>;

const absent = (
  what: string,
  reason: Missing['reason'],
  message: string,
  command: string | null,
) => ({
  missing: { what, reason, message, command },
});

const session: Screen<'session'> = async (data) => {
  const { reader, settings } = data;
  const [source, incidents, pending, reach] = await Promise.all([
    reader.source(),
    data.incidents(),
    data.undecided(),
    reader.reach?.(),
  ]);
  return {
    ...(await data.base()),
    version: settings.version,
    source,
    scope: reach ? null : settings.scope,
    namespaces: reach?.namespaces ?? (await data.namespaceNames()),
    ...(reach && { login: { needsNamespace: !reach.isAll } }),
    pendingApprovals: pending.value?.length ?? null,
    openIncidents: incidents.value?.filter(isFailure).filter(isUnresolved).length ?? null,
  };
};

const policyPause = async ({ reader }: ScreenData, object: KubeObject): Promise<PauseState> => {
  const { namespace, name } = object.metadata;
  const place =
    namespace === undefined
      ? { kind: 'clusterPolicies' as const }
      : { kind: 'policies' as const, namespace };
  return {
    target: { scope: 'policy', namespace: namespace ?? null, name },
    by: holders({ object }),
    permission: await reader.may({ verb: 'patch', name, ...place }),
  };
};

const pausesOf = async (data: ScreenData, policies: readonly KubeObject[]) => {
  const { reader, settings, namespace: shown } = data;
  const home = settings.operatorNamespace;
  const namespaces = await reader.list('namespaces');
  const byName = new Map(namespaces.value?.map((object) => [object.metadata.name, object]));
  const pauseOf = async (name: string): Promise<PauseState> => {
    const object = byName.get(name);
    const target: PauseTarget =
      name === home ? { scope: 'everything' } : { scope: 'namespace', name };
    return {
      target,
      by: object === undefined ? [] : holders({ type: BUILT_IN.namespaces, object }),
      permission: await reader.may({ verb: 'patch', kind: 'namespaces', namespace: name, name }),
    };
  };
  const main = shown ?? home;
  const paused = [...byName]
    .filter(([name]) => name !== main && (shown === null || name === home))
    .filter(([, object]) => holders({ type: BUILT_IN.namespaces, object }).length > 0);
  const pausedPolicies = policies.filter((object) => holders({ object }).length > 0);
  const notFound = absent(
    'the pause switch',
    'NotFound',
    `Namespace ${main} was not found.${main === home ? ' If the operator runs in another one, name it with --operator.' : ''}`,
    'kubectl get namespaces',
  );
  return {
    pause: byName.has(main)
      ? { value: await pauseOf(main) }
      : { missing: namespaces.missing ?? notFound.missing },
    otherPauses: await Promise.all([
      ...paused.slice(0, LIMITS.pauses).map(([name]) => pauseOf(name)),
      ...pausedPolicies.slice(0, LIMITS.pauses).map((object) => policyPause(data, object)),
    ]),
  };
};

const overview: Screen<'overview'> = async (data, { search = '', sort, health }) => {
  const [incidents, pending, coverage, policies] = await Promise.all([
    data.incidents(),
    data.undecided(),
    data.coverage(),
    data.policies(),
  ]);
  data.note(...missingIn(policies));
  const { program, operatorNamespace } = data.settings;
  const pauses = await pausesOf(data, policies.value ?? []);
  const view = overviewView({
    ...(await data.base()),
    ...pauses,
    incidents,
    actionsOf: actionsByIncident((await data.actions()).value ?? []),
    waiting: mapPart(pending, (all) => all.map(approvalRow)),
    coverage,
    policies: policies.value ?? [],
    fleet: await data.fleet(),
    reading: data.reading,
    search,
    sort,
    collectorCommand: data.settings.isWatchOnly
      ? `${program} setup`
      : `${program} manifests collector --operator ${operatorNamespace} | kubectl apply -f -`,
  });
  return health ? withHealth(view, data.reader) : view;
};

/** The stored plot, with the operator's newest samples until it is complete. */
const seriesOf = async (
  { reader }: ScreenData,
  incident: Incident,
  actions: readonly HealingAction[],
): Promise<Part<Series>> => {
  const { plot, closedAt } = incident.status ?? {};
  const earlier = plot === undefined ? null : decodePlot(plot);
  const endMs = closedAt === undefined ? reader.nowMs : Date.parse(closedAt) + PLOT_TAIL_MS;
  if (earlier !== null && reader.nowMs > endMs + PLOT_TAIL_MS) return { value: earlier };
  const untilMs = Math.min(reader.nowMs, endMs);
  const live = await reader.series(plotQuery(incident, actions, { earlier, untilMs }));
  if (live.missing && earlier !== null) return { value: earlier };
  return mapPart(live, (series) => fillFrom(linesAbout(incident, series), earlier));
};

const podsOf = ({ reader }: ScreenData, found: AnyIncident) => {
  const { metadata, spec, status } = found;
  const { kind, name } = spec.subject.workload;
  const isDown =
    status?.outage !== undefined ||
    status?.harm?.pods?.ready === 0 ||
    status?.harm?.contained ||
    status?.problems?.some(({ detector }) => detector === 'CrashLoop');
  return isDown ? reader.pods?.({ namespace: metadata.namespace, kind, name }) : null;
};

const wholeLinesOf = ({ reader }: ScreenData, found: AnyIncident) => {
  const workload = { ...found.spec.subject.workload, namespace: found.metadata.namespace };
  const errors = found.status?.investigation?.errors;
  return Promise.all((errors ?? []).flatMap((error) => reader.wholeLine?.(workload, error) ?? []));
};

const caseFileOffer = ({ reader, settings }: ScreenData) =>
  reader.caseFile && !settings.hidesValues ? ({ hasCaseFile: true } as const) : undefined;

const incident: Screen<'incident'> = async (data, { namespace, name, live: wanted, ...params }) => {
  const { reader, settings } = data;
  const [incidents, all] = await Promise.all([data.incidents(), data.actions()]);
  const found = incidents.value?.find(({ metadata }) => metadata.name === name);
  if (found === undefined) {
    const message = `Incident ${name} was not found in namespace ${namespace}. Closed Incidents are deleted after a while.`;
    const { missing } = absent('the Incident', 'NotFound', message, 'kubectl get incidents -A');
    return { ...(await data.base()), incident: { missing: incidents.missing ?? missing } };
  }
  const actions = mapPart(all, (each) => actionsByIncident(each)(found));
  // Present pods and logs say nothing about an Incident that is over.
  const isLive = wanted !== 'false' && isUnresolved(found) && !settings.hidesValues;
  const [series, coverage, { pending, outcomes }, live, fix, wholeLines] = await Promise.all([
    isOpenedByTrigger(found) ? seriesOf(data, found, actions.value ?? []) : null,
    found.status?.diagnosis?.chain.length ? reader.coverage() : null,
    incidentRequests(data, params, found, actions.value ?? []),
    isLive ? podsOf(data, found) : null,
    fixOf(data, found, actions.value ?? []),
    isLive ? wholeLinesOf(data, found) : [],
  ]);
  const facts = {
    incident: found,
    actions,
    approvals: pending.value?.rows ?? [],
    outcomes,
    series,
    workloads: coverage?.value?.rows.map(({ workload }) => workload) ?? [],
    skippedGuards: reader.skippedGuards?.({ namespace, name }) ?? {},
    reading: data.reading,
  };
  return {
    ...(await data.base()),
    incident: { value: incidentDetail(facts, settings) },
    extras: { ...extrasOf(found), fix },
    ...(live && { live }),
    ...(wholeLines.length > 0 && { wholeLines }),
    ...caseFileOffer(data),
  };
};

const caseFile: Screen<'case-file'> = async (data, id) => ({
  text:
    (caseFileOffer(data) && (await data.reader.caseFile?.(id))) ||
    absent('the case file', 'NotRecorded', 'Only a live cluster has case files.', null),
});

const approvals: Screen<'approvals'> = async (data, params) => {
  const [requests, decisions] = await Promise.all([allRequests(data, params), data.approvals()]);
  const { value: actions = [] } = await data.actions();
  return {
    ...(await data.base()),
    ...requests,
    decided: mapPart(decisions, (all) =>
      firstRows(
        all
          .filter((each) => !isHelmReport(each))
          .map((each) => decisionRow(each, actions))
          .sort((a, b) => b.atMs - a.atMs),
        LIMITS.decided,
      ),
    ),
  };
};

const map: Screen<'map'> = async (data, { focus = null }) => {
  const [graph, incidents] = await Promise.all([data.reader.graph(), data.incidents()]);
  data.note(...missingIn(incidents));
  if (graph.value?.gap) data.note(graph.value.gap);
  if (graph.value?.omittedEdges) data.noteTruncated('edges', graph.value.omittedEdges);
  const facts = { incidents: incidents.value ?? [], namespace: data.namespace, focus };
  const built = mapPart(graph, (each) => serviceMap({ graph: each, ...facts }));
  const empty = absent(
    'the service map',
    'NoTelemetry',
    `${data.settings.isWatchOnly ? '`watch` receives no spans' : 'No spans have arrived in the last minute'}. The map is built from the traces that workloads send to the operator.`,
    doctorCommand(data.settings),
  );
  return { ...(await data.base()), map: built.value?.totalNodes === 0 ? empty : built };
};

const periodsOf = async ({ reader }: ScreenData, workload: WorkloadId) => {
  const read = ({ stepMs, points }: (typeof PERIODS)[keyof typeof PERIODS]) => {
    const fromMs = (Math.floor(reader.nowMs / stepMs) - points + 1) * stepMs;
    return reader.series({ workload, fromMs, stepMs, points });
  };
  const [short, long] = await Promise.all([read(PERIODS.short), read(PERIODS.long)]);
  /** The long period if its plots reach back further than the short one. */
  return (draw: (series: Series) => readonly Plot[]): Part<readonly Plot[]> => {
    const longer = mapPart(long, draw);
    const fromMs = longer.value?.[0]?.timesMs[0] ?? reader.nowMs;
    return fromMs < (short.value?.fromMs ?? 0) - PERIODS.long.stepMs
      ? longer
      : mapPart(short, draw);
  };
};

const workload: Screen<'workload'> = async (data, id) => {
  const { reader, settings } = data;
  const [why, incidents, actions, holds, coverage, plotted, pods] = await Promise.all([
    reader.why(id),
    data.incidents(),
    data.actions(),
    data.holds(),
    data.coverage(),
    periodsOf(data, id),
    reader.podRows?.(id),
  ]);
  data.note(...missingIn(incidents, actions), ...(why.value?.missing ?? []));
  const isThis = ({ kind, name }: Omit<WorkloadId, 'namespace'>): boolean =>
    kind === id.kind && name === id.name;
  const own = (actions.value ?? []).filter(({ spec }) => isThis(spec.workload));
  const annotations = annotationsOf(own, reader.nowMs);
  const noData = (what: string, message: string) =>
    absent(what, 'NoTelemetry', message, doctorCommand(settings));
  const plots = (draw: typeof memoryPlots, what: string, message: string) => {
    const part = plotted((series) => draw(series, annotations));
    return part.value?.length === 0 ? noData(what, message) : part;
  };
  const fleet = await data.fleet();
  const covered = withPodless(coverage.value?.rows ?? [], fleet).find((each) =>
    isThis(each.workload),
  );
  const infer = statesFrom(fleet);
  const actionsOf = actionsByIncident((await data.actions()).value ?? []);
  const noPods = noData('its health', 'The operator sees no pod of this workload.');
  return {
    ...(await data.base()),
    workload: id,
    ...(pods && { pods }),
    row: covered
      ? { value: workloadRow(covered, infer) }
      : { missing: coverage.missing ?? coverage.value?.gap ?? noPods.missing },
    timeline: mapPart(why, ({ facts }) =>
      timelineOf({ ...facts, utcOffset: data.reading.utcOffset }),
    ),
    memory: plots(
      memoryPlots,
      'the memory plot',
      'Memory is not plotted for this workload: the operator keeps its history only for containers that a `memoryLeak` trigger watches.',
    ),
    requests: plots(
      requestPlots,
      'requests',
      'No requests were reported yet. Unless a trigger watches them, they are counted from when this screen is first opened.',
    ),
    scaling: holds.value?.some(({ spec }) => isThis(spec.workload))
      ? plots(scalingPlots, 'demand and replicas', 'The operator has not measured the demand yet.')
      : holds.missing
        ? { missing: holds.missing }
        : null,
    incidents: (incidents.value ?? [])
      .filter(
        (each) =>
          isFailure(each) &&
          (isThis(each.spec.subject.workload) || diagnosisNames(each, covered?.workload.uid)),
      )
      .map((each) => listedIncident(each, { actionsOf, reading: data.reading }))
      .sort(newestFirst)
      .slice(0, LIMITS.decided),
  };
};

const policies: Screen<'policies'> = async (data) => {
  const [all, records, approvals, incidents, actions, holds, groups] = await Promise.all([
    data.policies(),
    data.trackRecords(),
    data.approvals(),
    data.incidents(),
    data.actions(),
    data.holds(),
    data.groups(),
  ]);
  data.note(...missingIn(incidents, actions, holds, groups));
  const byPolicy = Map.groupBy(
    (incidents.value ?? []).filter(isOpenedByTrigger),
    ({ spec }) => spec.policyRef.uid,
  );
  const incidentsOf = ({ metadata }: KubeObject) => byPolicy.get(metadata.uid ?? '') ?? [];
  const shared = {
    reading: data.reading,
    actionsOf: actionsByIncident(actions.value ?? []),
    holds: holds.value ?? [],
    groups: groups.value ?? [],
    isComplete: missingIn(incidents, actions).length === 0,
  };
  const sorted = (all.value ?? []).toSorted(
    (a, b) =>
      incidentsOf(b).length - incidentsOf(a).length ||
      a.metadata.name.localeCompare(b.metadata.name),
  );
  const { rows, omitted } = firstRows(sorted, LIMITS.policies);
  const described = await Promise.all(
    rows.map(async (policy) => {
      const pause = await policyPause(data, policy);
      return policyRow({ policy, pause, incidents: incidentsOf(policy), ...shared });
    }),
  );
  const trackRecord = mapPart(records, (value) =>
    trackRecordReport({
      records: value,
      incidents: incidents.value ?? [],
      actions: actions.value ?? [],
      approvals: approvals.value ?? [],
      policies: rows,
      hasAllNamespaces: data.namespace === null,
      isComplete: shared.isComplete && !data.hasUnreadable,
      nowMs: data.reader.nowMs,
    }),
  );
  return {
    ...(await data.base()),
    trackRecord,
    faults: faultsText(incidents.value ?? []),
    policies: mapPart(all, () => ({ rows: described, omitted })),
  };
};

const quorum: Screen<'quorum'> = async (data) => {
  const [groups, pending] = await Promise.all([data.groups(), data.pending()]);
  const requests = (pending.value ?? []).map(approvalRow);
  return {
    ...(await data.base()),
    groups: mapPart(groups, (all) => {
      const rows = all.map((group) => quorumRow(group, requests, data.reader.nowMs));
      rows.sort((a, b) => worstFirst(a.verdict.health, b.verdict.health));
      return firstRows(rows, LIMITS.groups);
    }),
  };
};

const SCREENS: { readonly [Name in ViewName]: Screen<Name> } = {
  session,
  overview,
  incident,
  'case-file': caseFile,
  approvals,
  map,
  workload,
  policies,
  quorum,
};

/** Returns whether a name is that of a view. */
export const isViewName = (name: string): name is ViewName => Object.hasOwn(SCREENS, name);

/** Builds a view. @throws ZodError if its parameters are invalid */
export const readView = <Name extends ViewName>(
  name: Name,
  params: Readonly<Record<string, string>>,
  { reader, settings }: { readonly reader: Reader; readonly settings: ConsoleSettings },
): Promise<Views[Name]['view']> => {
  const parsed = PARAMS[name].parse(params) as z.output<(typeof PARAMS)[Name]>;
  const { utcOffset } = zone.parse(params);
  return SCREENS[name](new ScreenData(reader, settings, parsed.namespace, utcOffset), parsed);
};
