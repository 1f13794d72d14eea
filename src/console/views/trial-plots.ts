// SPDX-License-Identifier: Apache-2.0
/** The trial pod beside the others. The HealingAction has the counts, so the plot outlasts the pods. */

import type { HealingAction } from '../../api/healing-action.ts';
import type { Outcomes } from '../../base/domain/actions/trial.ts';
import { gridOver, timesOf } from '../../base/domain/messages/series.ts';
import { sentences } from '../../control/incidents/text/words.ts';
import type { Plot } from '../model/plot.ts';
import { annotationsOf, knownValues, rangeText } from './plots.ts';

const TITLES = {
  Errors: 'failed requests',
  Latency: 'slow requests',
  Readiness: 'pods that are not Ready',
  Survival: 'pods that have restarted',
  Backlog: 'waiting messages',
} as const;

const RESULTS: Readonly<Record<string, 'Effective' | 'Ineffective'>> = {
  Better: 'Effective',
  NotBetter: 'Ineffective',
};

const shareOf = (one: Outcomes, other: Outcomes = { total: 0, bad: 0 }): number | null =>
  one.total + other.total > 0 ? (one.bad + other.bad) / (one.total + other.total) : null;

const trialPlot = (action: HealingAction): readonly Plot[] => {
  const { spec, status } = action;
  const { points = [], pod, verdict, summary } = status?.trial ?? {};
  const starts = points.map(({ time }) => Date.parse(time));
  const lastMs = starts.at(-1);
  if (spec.trial === undefined || pod === undefined || lastMs === undefined) return [];
  const untilMs = 2 * lastMs - (starts.at(-2) ?? lastMs - 10_000);
  const { markers } = annotationsOf([action], untilMs);
  const fromMs = Math.min(Date.parse(pod.since), untilMs);
  const firstMs = Math.min(fromMs, ...starts, ...markers.map(({ atMs }) => atMs));
  const grid = gridOver(firstMs, untilMs, { minStepMs: 1_000, maxPoints: 300 });
  const timesMs = timesOf({ ...grid, points: grid.points + 1 });
  const shares = (side: 'trial' | 'others') =>
    timesMs.map((ms) => {
      const point = points[starts.findLastIndex((start) => start <= ms)];
      if (point === undefined) return null;
      // Until it was resized, the trial pod was one of the others.
      if (ms < Date.parse(status?.actedAt ?? ''))
        return side === 'trial' ? null : shareOf(point.trial, point.others);
      return shareOf(point[side]);
    });
  const series = (
    [
      { label: 'Without the remedy', role: 'observed', values: shares('others') },
      { label: `${pod.name} (trial)`, role: 'replacement', values: shares('trial') },
    ] as const
  ).filter(({ values }) => knownValues(values).length > 0);
  if (series.length === 0) return [];
  const isRunning = verdict === undefined && status?.finishedAt === undefined;
  const result = isRunning ? 'Running' : ((verdict && RESULTS[verdict]) ?? 'Inconclusive');
  return [
    {
      title: `Trial: ${TITLES[spec.trial.measure]}`,
      unit: 'ratio',
      summary: summary
        ? sentences(summary)
        : series.map(({ label, values }) => rangeText(label, values, 'ratio')).join(' '),
      timesMs,
      series,
      limits: [],
      usual: null,
      markers,
      windows: [{ label: 'Comparison', fromMs, toMs: untilMs, result }],
    },
  ];
};

/** Draws the newest trial. @param actions oldest first */
export const trialPlots = (actions: readonly HealingAction[]): readonly Plot[] =>
  actions.flatMap(trialPlot).slice(-1);
