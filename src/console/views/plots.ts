// SPDX-License-Identifier: Apache-2.0
/** Turns series into plots. */

import type { HealingAction } from '../../api/healing-action.ts';
import {
  gridOver,
  type Line,
  type LineQuantity,
  resample,
  type Series,
  timesOf,
  type Values,
} from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { significant, wholeMib } from '../../base/domain/text/format.ts';
import { ordinaryNoun } from '../../kubernetes/objects/approval-request.ts';
import { actionIdOf } from '../../kubernetes/objects/healing-action.ts';
import type { Plot, PlotUnit } from '../model/plot.ts';
import { msOf } from './parts.ts';

const MAX_PLOT_POINTS = 400;

/** What is drawn over the lines. */
export type Annotations = Pick<Plot, 'markers' | 'windows'>;

/** The plots of requests, by quantity. */
export const REQUEST_PLOTS = {
  rate: { title: 'Request rate', unit: 'perSecond' },
  errors: { title: 'Failed requests', unit: 'ratio' },
  latency: { title: 'Latency (p95)', unit: 'milliseconds' },
} as const;

/** The plots of what detectors measure, by quantity. */
export const DETECTOR_PLOTS: Partial<Record<LineQuantity, Pick<Plot, 'title' | 'unit'>>> = {
  volume: { title: 'Volume usage', unit: 'ratio' },
  crashes: { title: 'Crashes in a row', unit: 'count' },
  logLines: { title: 'Log lines with the new pattern', unit: 'count' },
  stuckCalls: { title: 'Recent calls to it that timed out', unit: 'count' },
  races: { title: 'Recent pairs of overlapping requests', unit: 'count' },
  lag: { title: 'Replication lag', unit: 'milliseconds' },
};

const WRITERS: Readonly<Record<PlotUnit, (value: number) => string>> = {
  bytes: wholeMib,
  perSecond: (value) => `${significant(value, 3)}/s`,
  ratio: (value) => `${significant(100 * value, 3)} %`,
  milliseconds: (value) =>
    value < 1_000 ? `${significant(value, 3)} ms` : `${significant(value / 1_000, 3)} s`,
  count: (value) => String(significant(value, 3)),
};

/** Writes a value with its unit. */
export const valueText = (value: number, unit: PlotUnit): string => WRITERS[unit](value);

/** The values that are not gaps. */
export const knownValues = (values: Values): readonly number[] =>
  values.filter((value) => value !== null);

/** Describes a line in a sentence: its range and its last value. @param label empty: the title names the line */
export const rangeText = (label: string, values: Values, unit: PlotUnit): string => {
  const known = knownValues(values);
  const [low, high, last] = [Math.min(...known), Math.max(...known), known.at(-1) ?? 0].map(
    (value) => valueText(value, unit),
  );
  const head = label === '' ? '' : `${label}: `;
  if (low === high) return `${head}${low} throughout.`;
  return `${head}${low} to ${high}${last === high ? '' : `, last ${last}`}.`;
};

/** Cuts a series to the period that has values, extended to cover some times. */
export const framed = (series: Series, lines: readonly Line[], timesMs: readonly UnixMs[]) => {
  const measured = timesOf(series).filter((_, index) =>
    lines.some(({ values }) => (values[index] ?? null) !== null),
  );
  const all = [...measured, ...timesMs.flatMap((ms) => [ms, ms + series.stepMs - 1])];
  const size = { minStepMs: series.stepMs, maxPoints: MAX_PLOT_POINTS };
  return resample({ ...series, lines }, gridOver(Math.min(...all), Math.max(...all), size));
};

/** Moves each sum of requests to the end of its step: at the start, a failure would show before it began. */
export const atStepEnds = (series: Series): Series => ({
  ...series,
  fromMs: series.fromMs + series.stepMs,
});

/** The times that a plot must cover to show its annotations. */
export const timesIn = ({ markers, windows }: Annotations): readonly UnixMs[] => [
  ...markers.map(({ atMs }) => atMs),
  ...windows.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
];

const markerOf = (action: HealingAction): Annotations['markers'] => {
  const { metadata, status } = action;
  const what = ordinaryNoun(actionIdOf(action));
  if (status?.phase === 'Simulated') {
    const atMs = Date.parse(status.finishedAt ?? metadata.creationTimestamp);
    return [{ kind: 'action', label: `Dry run: ${what}`, atMs }];
  }
  const atMs = msOf(status?.doneAt?.[0] ?? status?.actedAt);
  return atMs === null ? [] : [{ kind: 'action', label: what, atMs }];
};

const windowOf = ({ status }: HealingAction, nowMs: UnixMs): Annotations['windows'] => {
  if (status?.verification === undefined) return [];
  const fromMs = Date.parse(status.verification.startedAt);
  const finishedMs = msOf(status.finishedAt);
  const result = status.verification.verdict ?? (finishedMs === null ? 'Running' : 'Inconclusive');
  return [{ label: 'Verification', fromMs, toMs: Math.max(fromMs, finishedMs ?? nowMs), result }];
};

/** A rollback by Homeostat creates its first pod within this time, and has a marker already. */
const OWN_ROLLOUT_MS = 15_000;

/** Adds a marker for each rollout. */
export const withRollouts = (
  { rolloutsMs = [] }: Series,
  { markers, windows }: Annotations,
): Annotations => {
  // Pods have creation times in whole seconds.
  const isOwn = (ms: UnixMs): boolean =>
    markers.some(
      ({ kind, atMs }) => kind === 'action' && ms >= atMs - 1_000 && ms < atMs + OWN_ROLLOUT_MS,
    );
  const rollouts = rolloutsMs
    .filter((ms) => !isOwn(ms))
    .map((atMs) => ({ kind: 'rollout', label: 'Rollout', atMs }) as const);
  return { markers: [...rollouts, ...markers].sort((a, b) => a.atMs - b.atMs), windows };
};

/** When actions were taken or simulated, and when they were verified. */
export const annotationsOf = (actions: readonly HealingAction[], nowMs: UnixMs): Annotations => ({
  markers: actions.flatMap(markerOf),
  windows: actions.flatMap((action) => windowOf(action, nowMs)),
});
