// SPDX-License-Identifier: Apache-2.0
/** The plots that show an Incident's failure, and whether its action helped. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident } from '../../api/incident.ts';
import {
  DETECTOR_LINES,
  endOf,
  gridOver,
  type Series,
  timesOf,
} from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isUnreachable } from '../../control/incidents/text/harm.ts';
import { detectorLineOf, isAboutMemory, onsetOf } from '../../kubernetes/objects/plot-query.ts';
import type { Plot, PlotSeries } from '../model/plot.ts';
import { beganMs } from './faults.ts';
import { msOf } from './parts.ts';
import {
  type Annotations,
  annotationsOf,
  atStepEnds,
  DETECTOR_PLOTS,
  framed,
  knownValues,
  REQUEST_PLOTS,
  rangeText,
  timesIn,
  valueText,
  withRollouts,
} from './plots.ts';

type RequestQuantity = keyof typeof REQUEST_PLOTS;

/** The plot that shows the failure, by the classification of the evidence, else by the detector; else errors. */
const SHOWN_FIRST: ReadonlyMap<string | undefined, RequestQuantity> = new Map([
  ['slow', 'latency'],
  ['Latency', 'latency'],
  ['SlowQuery', 'latency'],
  ['RequestRate', 'rate'],
]);

/** The measure of the evidence that is the detector's threshold. */
const THRESHOLDS = { errors: 'limitShare', latency: 'p95BoundMs', rate: '' } as const;
/** Fewer values before the onset say nothing about what is usual. */
const MIN_USUAL_VALUES = 3;
/** At each end. An earlier spike would otherwise make the failure look usual. */
const OUTLIER_SHARE = 0.15;
/** A lower share of failed requests looks like none. */
const VISIBLE_SHARE = 0.01;

/** A leak's evidence is refreshed until the Incident closes; an action keeps the evidence that led to it. */
export const asActedOn = (incident: Incident, actions: readonly HealingAction[]): Incident => {
  const cause = actions[0]?.spec.cause;
  const { status } = incident;
  if (cause === undefined || status === undefined || !isAboutMemory(incident)) return incident;
  const { type, summary, quantity, measures, observedAt } = cause;
  const evidence = [{ classification: type, summary, quantity, measures, observedAt }];
  return { ...incident, status: { ...status, cause: { type, summary }, evidence } };
};

const annotate = (incident: Incident, actions: readonly HealingAction[], nowMs: UnixMs) => {
  const { markers, windows } = annotationsOf(actions, nowMs);
  const { openedAt, closedAt, state = '' } = incident.status ?? {};
  const own = [
    { kind: 'onset', label: 'Onset', atMs: beganMs(incident) },
    { kind: 'detected', label: 'Detected', atMs: msOf(openedAt) },
    { kind: 'resolved', label: state, atMs: msOf(closedAt) },
  ] as const;
  const known = own.flatMap(({ atMs, ...marker }) => (atMs === null ? [] : { ...marker, atMs }));
  return { markers: [...known, ...markers].sort((a, b) => a.atMs - b.atMs), windows };
};

/** The detector's fitted line; `null` if the evidence has none. */
const trendOf = ({ status }: Incident) => {
  const [evidence] = status?.evidence ?? [];
  const measure = (name: string): number => Number(evidence?.measures[name]);
  const [bytes, perMs] = [measure('floorBytes'), measure('slopeBytesPerSecond') / 1_000];
  if (evidence === undefined || !(bytes >= 0 && perMs > 0 && Number.isFinite(bytes + perMs)))
    return null;
  const [atMs, limitBytes] = [Date.parse(evidence.observedAt), measure('limitBytes')];
  return {
    perMs,
    limitBytes,
    at: (timeMs: UnixMs): number => bytes + perMs * (timeMs - atMs),
    limitAtMs: limitBytes > 0 ? atMs + (limitBytes - bytes) / perMs : atMs,
  };
};

const memoryLimits = (series: Series, before: number | undefined): Plot['limits'] => {
  const value = series.lines.findLast(({ limitBytes }) => limitBytes)?.limitBytes ?? before;
  if (value === undefined || !(value > 0)) return [];
  const wasOther = before !== undefined && before > 0 && before !== value;
  return [
    { label: 'Memory limit', value },
    ...(wasOther ? [{ label: 'Previous limit', value: before }] : []),
  ];
};

const memoryPlot = (incident: Incident, series: Series, annotations: Annotations): Plot => {
  const { pod, container } = incident.spec.subject;
  const [trend, onsetMs] = [trendOf(incident), onsetOf(incident)];
  // The trend goes on to the limit, unless that would leave the samples little room.
  const reachMs = endOf(series) + (endOf(series) - series.fromMs) / 2;
  const ahead = trend === null ? [] : [Math.max(onsetMs, Math.min(trend.limitAtMs, reachMs))];
  const shown = framed(series, series.lines, [...timesIn(annotations), ...ahead]);
  const timesMs = timesOf(shown);
  const measured = shown.lines.map(
    ({ pod: name = '', podUid, values }): PlotSeries =>
      podUid === pod?.uid
        ? { label: name, role: 'observed', values }
        : { label: `${name} (replacement)`, role: 'replacement', values },
  );
  const fitted = timesMs.map((timeMs) =>
    trend !== null && timeMs >= onsetMs && timeMs <= trend.limitAtMs
      ? Math.max(0, trend.at(timeMs))
      : null,
  );
  const limits = memoryLimits(shown, trend?.limitBytes);
  return {
    title: `Memory of container ${container}`,
    unit: 'bytes',
    summary: [
      ...measured.map(({ label, values }) => rangeText(label, values, 'bytes')),
      ...limits.slice(0, 1).map(({ value }) => `The limit is ${valueText(value, 'bytes')}.`),
    ].join(' '),
    timesMs,
    series: [
      ...measured,
      ...(trend === null ? [] : [{ label: 'Trend', role: 'trend', values: fitted } as const]),
    ],
    limits,
    usual: null,
    ...annotations,
  };
};

const requestPlots = (incident: Incident, series: Series, annotations: Annotations): Plot[] => {
  const { spec, status } = incident;
  const own = (status?.evidence ?? []).filter(
    ({ workload = spec.subject.workload.name }) => workload === spec.subject.workload.name,
  );
  const first =
    SHOWN_FIRST.get(spec.detector) ?? SHOWN_FIRST.get(own[0]?.classification) ?? 'errors';
  const shown = framed(atStepEnds(series), series.lines, timesIn(annotations));
  const timesMs = timesOf(shown);
  // The onset is an estimate, so the step before it may contain the first failures.
  const usualPoints = timesMs.filter((ms) => ms <= onsetOf(incident) - shown.stepMs).length;
  // Requests that never arrive are not counted as failed. They are missing from the rate.
  const errors = knownValues(
    shown.lines.find(({ quantity }) => quantity === 'errors')?.values ?? [],
  );
  const wasDown = isUnreachable(status?.outage) || status?.harm?.pods?.downSince !== undefined;
  const quantities: readonly RequestQuantity[] =
    wasDown && errors.every((share) => share < VISIBLE_SHARE)
      ? ['rate', 'latency']
      : [first, 'errors', 'latency', 'rate'];
  return [...new Set(quantities)].flatMap((quantity) => {
    const values = shown.lines.find((line) => line.quantity === quantity)?.values;
    if (values === undefined) return [];
    const { title, unit } = REQUEST_PLOTS[quantity];
    const sorted = knownValues(values.slice(0, usualPoints)).toSorted((a, b) => a - b);
    const outliers = Math.floor(sorted.length * OUTLIER_SHARE);
    const before = sorted.slice(outliers, sorted.length - outliers);
    const usual =
      before.length < MIN_USUAL_VALUES
        ? null
        : { low: Math.min(...before), high: Math.max(...before) };
    const thresholds = own.map(({ measures }) => Number(measures[THRESHOLDS[quantity]]));
    const usualText =
      usual === null ? '' : ` ${rangeText('Usually', [usual.low, usual.high], unit)}`;
    return {
      title,
      unit,
      summary: rangeText('', values, unit) + usualText,
      timesMs,
      series: [{ label: spec.subject.workload.name, role: 'observed', values } as const],
      limits: thresholds
        .filter(Number.isFinite)
        .slice(0, 1)
        .map((value) => ({ label: 'Threshold', value })),
      usual,
      ...annotations,
    };
  });
};

/** The line on which the detector expects a volume to become full; `null` if it does not grow. */
const fillingOf = ({ status }: Incident) => {
  const evidence = status?.evidence?.find(({ measures }) => measures['fullInMs'] !== undefined);
  const [share, inMs] = [
    Number(evidence?.measures['usedShare']),
    Number(evidence?.measures['fullInMs']),
  ];
  if (evidence === undefined || !(inMs > 0 && share >= 0)) return null;
  const fromMs = Date.parse(evidence.observedAt);
  return {
    fullAtMs: fromMs + inMs,
    at: (ms: UnixMs) =>
      ms < fromMs || ms > fromMs + inMs ? null : share + ((1 - share) * (ms - fromMs)) / inMs,
  };
};

const detectorPlots = (incident: Incident, series: Series, annotations: Annotations): Plot[] => {
  const line = series.lines.find(({ quantity }) => quantity === detectorLineOf(incident));
  const style = line && DETECTOR_PLOTS[line.quantity];
  // A line of zeros shows nothing, as that of stuck calls for deadlocks which the database ends.
  if (style === undefined || !line?.values.some(Boolean)) return [];
  const isVolume = line.quantity === 'volume';
  const filling = isVolume ? fillingOf(incident) : null;
  const reachMs = 2 * endOf(series) - series.fromMs;
  const ahead = filling === null ? [] : [Math.min(filling.fullAtMs, reachMs)];
  const shown = framed(series, [line], [...timesIn(annotations), ...ahead]);
  const [timesMs, values] = [timesOf(shown), shown.lines[0]?.values ?? []];
  const measured: PlotSeries = {
    label: incident.spec.subject.workload.name,
    role: line.quantity === 'crashes' ? 'steps' : 'observed',
    values,
  };
  return [
    {
      ...style,
      summary: rangeText(
        '',
        style.unit === 'count' ? knownValues(values).map(Math.round) : values,
        style.unit,
      ),
      timesMs,
      series:
        filling === null
          ? [measured]
          : [measured, { label: 'Trend', role: 'trend', values: timesMs.map(filling.at) }],
      limits: isVolume ? [{ label: 'Capacity', value: 1 }] : [],
      usual: null,
      ...annotations,
    },
  ];
};

/** Draws the replicas of an outage, from a while before its onset. It needs no telemetry. */
export const replicaPlots = (
  incident: Incident,
  actions: readonly HealingAction[],
  nowMs: UnixMs,
): readonly Plot[] => {
  const { outage, state, closedAt } = incident.status ?? {};
  const counts = (outage?.replicas ?? []).map((each) => ({ ...each, atMs: Date.parse(each.time) }));
  const last = counts.at(-1);
  // A Job has no replicas.
  if (last === undefined || outage?.desired === 0) return [];
  const annotations = annotate(incident, actions, nowMs);
  const endMs = (state === 'Resolved' && msOf(closedAt)) || nowMs;
  const times = [...timesIn(annotations), endMs];
  const [fromMs, untilMs] = [Math.min(...times), Math.max(...times, last.atMs)];
  const grid = gridOver(fromMs - (untilMs - fromMs) / 4, untilMs, {
    minStepMs: 1_000,
    maxPoints: 300,
  });
  const timesMs = timesOf({ ...grid, points: grid.points + 1 });
  const valuesOf = (field: 'ready' | 'desired') =>
    timesMs.map((ms) => counts.findLast(({ atMs }) => atMs <= ms)?.[field] ?? null);
  const series = [
    { label: 'Ready', role: 'steps', values: valuesOf('ready') },
    { label: 'Desired', role: 'forecast', values: valuesOf('desired') },
  ] as const;
  const summary = series.map(({ label, values }) => rangeText(label, values, 'count')).join(' ');
  const title = `Replicas of ${outage?.workload}`;
  return [
    { title, unit: 'count', summary, timesMs, series, limits: [], usual: null, ...annotations },
  ];
};

/** Draws an Incident; none if the series has no lines. @param actions its own, oldest first */
export const incidentPlots = (
  incident: Incident,
  actions: readonly HealingAction[],
  series: Series,
  nowMs: UnixMs,
): readonly Plot[] => {
  if (series.lines.length === 0) return [];
  const annotations = withRollouts(series, annotate(incident, actions, nowMs));
  if (isAboutMemory(incident)) return [memoryPlot(incident, series, annotations)];
  const own = detectorPlots(incident, series, annotations);
  const requests = requestPlots(incident, series, annotations);
  return DETECTOR_LINES.has(incident.spec.detector) ? [...own, ...requests] : [...requests, ...own];
};
