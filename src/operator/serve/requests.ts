// SPDX-License-Identifier: Apache-2.0
/** `/requests`: the recent requests of one workload, from which `analyze` learns its routes. */
import { z } from 'zod';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { json, type Page, text } from './page.ts';

const name = z.string().min(1).max(253);
const paramsSchema = z.object({ namespace: name, kind: name, name });

/** Answers a request for `/requests`. */
export const serveRequests = async (
  analysis: Pick<Analysis, 'query'>,
  { searchParams }: URL,
  nowMs: UnixMs,
): Promise<Page> => {
  const { data: workload } = paramsSchema.safeParse(Object.fromEntries(searchParams));
  if (workload === undefined)
    return text(400, 'required: `namespace`, `kind` and `name` of a workload\n');
  try {
    const { recent } = await analysis.query({ kind: 'requests', workload, nowMs });
    if (recent !== null) return json(200, recent);
    return text(404, 'the workload has no pods, or the operator does not watch its namespace\n');
  } catch (error) {
    return text(503, `${error instanceof Error ? error.message : String(error)}\n`);
  }
};
