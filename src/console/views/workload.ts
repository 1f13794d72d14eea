// SPDX-License-Identifier: Apache-2.0
/** The timeline and the plots of one workload. */
import {
  endOf,
  type Line,
  type LineQuantity,
  type Series,
  timesOf,
} from '../../base/domain/messages/series.ts';
import { withClockTimes } from '../../control/incidents/text/time.ts';
import type { Plot, PlotSeries, PlotUnit } from '../model/plot.ts';
import type { TimelineEntry, WorkloadView } from '../model/workload.ts';
import type { WhyFacts } from '../timeline/activity.ts';
import { storyOf } from '../timeline/story.ts';
import { firstRows } from './parts.ts';
import {
  type Annotations,
  atStepEnds,
  framed,
  REQUEST_PLOTS,
  rangeText,
  valueText,
  withRollouts,
} from './plots.ts';

const SHOWN_ENTRIES = 200;
const HEALTH = { good: 'ok', bad: 'critical', asks: 'warning', plain: 'neutral' } as const;

/** The story of `kubectl homeostat why`, in lanes. */
export const timelineOf = (facts: WhyFacts): NonNullable<WorkloadView['timeline']['value']> => {
  const { now, activities } = storyOf(facts);
  const { namespace = '' } = facts.workload.metadata;
  const reading = { nowMs: facts.nowMs, utcOffset: facts.utcOffset, medium: 'screen' } as const;
  const entries = activities.map((entry): TimelineEntry => {
    const { lane, atMs, sinceMs, times, who, did, because, mark, see, incident } = entry;
    return {
      lane,
      atMs,
      sinceMs,
      times,
      who,
      what: withClockTimes(did, reading),
      because: withClockTimes(because, reading),
      health: HEALTH[mark],
      source: see,
      incident: incident ? { namespace, name: incident } : null,
    };
  });
  return { now, ...firstRows(entries, SHOWN_ENTRIES) };
};

interface Drawing {
  readonly title: string;
  readonly unit: PlotUnit;
  readonly lines: readonly Line[];
  readonly styleOf: (line: Line, index: number) => Omit<PlotSeries, 'values'>;
}

/** Each plot ends now, so that silence shows as a gap. */
const draw = (series: Series, drawing: Drawing, annotations: Annotations): Plot[] => {
  const { markers, windows } = withRollouts(series, annotations);
  const { title, unit, lines, styleOf } = drawing;
  if (lines.length === 0) return [];
  const shown = framed(series, lines, [endOf(series)]);
  const drawn = shown.lines.map((line, index) => ({
    ...styleOf(line, index),
    values: line.values,
  }));
  const limits = [...new Set(lines.flatMap(({ limitBytes }) => limitBytes ?? []))];
  const isShown = (timeMs: number): boolean => timeMs >= shown.fromMs && timeMs <= endOf(shown);
  return [
    {
      title,
      unit,
      summary: [
        ...drawn
          .slice(0, 2)
          .map(({ label, values }) => rangeText(label === title ? '' : label, values, unit)),
        ...limits.slice(0, 1).map((value) => `The limit is ${valueText(value, unit)}.`),
      ].join(' '),
      timesMs: timesOf(shown),
      series: drawn,
      limits: limits.map((value) => ({ label: 'Memory limit', value })),
      usual: null,
      markers: markers.filter(({ atMs }) => isShown(atMs)),
      windows: windows
        .filter(({ fromMs }) => isShown(fromMs))
        .map((window) => ({ ...window, toMs: Math.min(window.toMs, endOf(shown)) })),
    },
  ];
};

const linesOf = ({ lines }: Series, ...quantities: readonly LineQuantity[]): readonly Line[] =>
  lines.filter(({ quantity }) => quantities.includes(quantity));

/** One plot for each container. */
export const memoryPlots = (series: Series, annotations: Annotations): readonly Plot[] =>
  [...Map.groupBy(linesOf(series, 'memory'), ({ container }) => container)].flatMap(
    ([container, lines]) => {
      const styleOf: Drawing['styleOf'] = ({ pod = '' }, index) => ({
        label: pod,
        role: index === 0 ? 'observed' : 'peer',
      });
      const title = `Memory of container ${container}`;
      return draw(series, { title, unit: 'bytes', lines, styleOf }, annotations);
    },
  );

/** Rate, errors and latency. */
export const requestPlots = (series: Series, annotations: Annotations): readonly Plot[] =>
  (['rate', 'errors', 'latency'] as const).flatMap((quantity) => {
    const { title, unit } = REQUEST_PLOTS[quantity];
    const styleOf: Drawing['styleOf'] = () => ({ label: title, role: 'observed' });
    return draw(
      atStepEnds(series),
      { title, unit, lines: linesOf(series, quantity), styleOf },
      annotations,
    );
  });

const SCALING_STYLES: Partial<Record<LineQuantity, Omit<PlotSeries, 'values'>>> = {
  demand: { label: 'Demand', role: 'observed' },
  forecast: { label: 'Forecast peak', role: 'forecast' },
  replicas: { label: 'Replicas', role: 'steps' },
  wanted: { label: 'Wanted by Homeostat', role: 'steps' },
};

/** Demand with its forecast, and replicas. */
export const scalingPlots = (series: Series, annotations: Annotations): readonly Plot[] => {
  const styleOf: Drawing['styleOf'] = ({ quantity }) =>
    SCALING_STYLES[quantity] ?? { label: quantity, role: 'observed' };
  const drawings = [
    { title: 'Demand', unit: 'perSecond', lines: linesOf(series, 'demand', 'forecast'), styleOf },
    { title: 'Replicas', unit: 'count', lines: linesOf(series, 'replicas', 'wanted'), styleOf },
  ] as const;
  return drawings.flatMap((drawing) => draw(series, drawing, annotations));
};
