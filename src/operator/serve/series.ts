// SPDX-License-Identifier: Apache-2.0
/** `/series`: memory, requests and scaling of one workload over time. */
import { z } from 'zod';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import { MAX_CONTAINERS, MAX_POINTS } from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { json, type Page, text } from './page.ts';
import type { ScalingHistory } from './scaling-history.ts';

const name = z.string().min(1).max(253);
const whole = (min: number, max: number) => z.coerce.number().int().min(min).max(max);

const paramsSchema = z.object({
  namespace: name,
  kind: name,
  name,
  fromMs: whole(0, Number.MAX_SAFE_INTEGER),
  stepMs: whole(1_000, Number.MAX_SAFE_INTEGER),
  points: whole(1, MAX_POINTS),
  podUids: z
    .string()
    .transform((list) => list.split(',').filter(Boolean))
    .pipe(z.array(name).max(MAX_CONTAINERS))
    .optional(),
});

const USAGE = `required: \`namespace\`, \`kind\` and \`name\` of a workload, \`fromMs\`, \`stepMs\` (at least 1000) and \`points\` (1 to ${MAX_POINTS}); optional: up to ${MAX_CONTAINERS} \`podUids\`, separated by commas\n`;

/** Answers a request for `/series`. */
export const serveSeries = async (
  sources: { readonly analysis: Pick<Analysis, 'query'>; readonly scaling: ScalingHistory },
  { searchParams }: URL,
  nowMs: UnixMs,
): Promise<Page> => {
  const params = paramsSchema.safeParse(Object.fromEntries(searchParams));
  if (!params.success) return text(400, USAGE);
  const { fromMs, stepMs, points, podUids, ...workload } = params.data;
  const query = { workload, fromMs, stepMs, points, podUids };
  try {
    const { series } = await sources.analysis.query({ kind: 'series', ...query, nowMs });
    return json(200, { ...series, lines: [...series.lines, ...sources.scaling.read(query)] });
  } catch (error) {
    return text(503, `${error instanceof Error ? error.message : String(error)}\n`);
  }
};
