// SPDX-License-Identifier: Apache-2.0
/** The plot that an Incident keeps, so that it outlasts the pod and the operator's memory. */
import { z } from 'zod';
import { LINE_QUANTITIES, type Series } from '../base/domain/messages/series.ts';
import { timeText } from '../base/domain/runtime/clock.ts';
import { atomicList } from './rule.ts';
import { nameSchema, objectNameSchema, timeSchema, uidSchema } from './scalars.ts';

/** How much a plot holds: usually 1 to 2 KiB. */
export const PLOT_LIMITS = { points: 120, lines: 4, rollouts: 4 } as const;
const DIGITS = 4;
/** Of `1.234e-100` and its comma. */
const MAX_VALUE_LENGTH = 11;

/** Schema of `Incident.status.plot`. */
export const incidentPlotSchema = z
  .object({
    start: timeSchema.describe('Time of the first value of each line.'),
    stepSeconds: z.int32().min(1).describe('Time between two values.'),
    lines: atomicList(
      z.object({
        quantity: z
          .string()
          .max(63)
          .describe(
            'memory: bytes. rate: requests per second. errors: the share of requests that failed. latency: their 95th percentile in milliseconds. volume: the share of it that is used. crashes: terminations in a row. logLines: lines with a new pattern so far. stuckCalls: recent calls to the workload that timed out. races: recent pairs of overlapping requests. lag: replication lag in milliseconds.',
          ),
        pod: objectNameSchema.optional().describe('For memory: the name of the pod.'),
        podUid: uidSchema.optional().describe('For memory: the UID of the pod.'),
        container: nameSchema.optional().describe('For memory: the container.'),
        limitBytes: z.number().min(0).optional().describe('For memory: the latest limit.'),
        values: z
          .string()
          .max(PLOT_LIMITS.points * MAX_VALUE_LENGTH)
          .describe('Numbers separated by commas. An empty one is a gap.'),
      }),
      { max: PLOT_LIMITS.lines },
    ).describe('The measured quantities.'),
    rollouts: atomicList(timeSchema, { max: PLOT_LIMITS.rollouts })
      .optional()
      .describe('When rollouts of the workload began.'),
  })
  .describe('Samples from before the problem until its end, which the console plots.');

/** `Incident.status.plot`. */
export type IncidentPlot = z.output<typeof incidentPlotSchema>;

const valueText = (value: number | null): string => {
  if (value === null || !Number.isFinite(value)) return '';
  const rounded = Number(value.toPrecision(DIGITS));
  const [plain, exponential] = [String(rounded), rounded.toExponential()];
  return plain.length <= exponential.length ? plain : exponential;
};

/** Encodes a series whose grid has whole seconds and at most `PLOT_LIMITS.points` points. */
export const encodePlot = ({ fromMs, stepMs, lines, rolloutsMs }: Series): IncidentPlot => ({
  start: new Date(fromMs).toISOString().replace('.000', ''),
  stepSeconds: stepMs / 1_000,
  lines: lines
    .slice(0, PLOT_LIMITS.lines)
    .map((line) => ({ ...line, values: line.values.map(valueText).join(',') })),
  ...(rolloutsMs && { rollouts: rolloutsMs.slice(0, PLOT_LIMITS.rollouts).map(timeText) }),
});

/** Decodes a plot. Lines of a quantity that this version does not know are omitted. */
export const decodePlot = ({
  start,
  stepSeconds,
  lines: stored,
  rollouts,
}: IncidentPlot): Series => {
  const lines = stored.flatMap((line) => {
    const quantity = LINE_QUANTITIES.find((each) => each === line.quantity);
    const values = line.values
      .split(',', PLOT_LIMITS.points)
      .map((text) => (text !== '' && Number.isFinite(Number(text)) ? Number(text) : null));
    return quantity === undefined ? [] : [{ ...line, quantity, values }];
  });
  const points = Math.max(0, ...lines.map(({ values }) => values.length));
  return {
    fromMs: Date.parse(start),
    stepMs: stepSeconds * 1_000,
    points,
    lines,
    ...(rollouts && { rolloutsMs: rollouts.map(Date.parse) }),
  };
};
