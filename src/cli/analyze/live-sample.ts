// SPDX-License-Identifier: Apache-2.0
/** Reads the requests of a workload from the operator, for a while. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RecentRequests } from '../../base/domain/messages/traced-requests.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { countedWithCommas } from '../../base/domain/text/format.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { RequestSample } from '../../offline/hazards/sample.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Asked } from '../subcommand.ts';
import { findWorkload, inNamespaceOf } from '../workload.ts';
import type { Sampled } from './hazard-report.ts';

/** The operator keeps a request for three times as long. */
const POLL_MS = 5_000;
const MAX_MS = 3_600_000;

const lengthOf = ({ options }: Asked): number => {
  const said = String(options['for'] ?? '1m');
  try {
    const lengthMs = durationMs(said);
    if (lengthMs > 0 && lengthMs <= MAX_MS) return lengthMs;
  } catch {
    // The message below covers this too.
  }
  throw new Failure(EXIT.usage, `--for must be a duration of up to 1h, such as 5m, not ${said}`);
};

/** @throws Failure when the workload is not found, or the operator does not answer at first */
export const liveSample = async (asked: Asked): Promise<Sampled> => {
  const lengthMs = lengthOf(asked);
  const [said = ''] = asked.args;
  const here = await asked.cluster();
  const cluster = asked.allNamespaces ? await inNamespaceOf(here, said) : here;
  const { type, object } = await findWorkload(cluster, said);
  const workload = { namespace: cluster.namespace, kind: type.kind, name: object.metadata.name };
  const sample = new RequestSample(`${workload.kind}/${workload.name}`);
  const place = String(asked.options['operator'] ?? DEFAULT_PLACE);
  const query = { path: `/requests?${new URLSearchParams(workload)}`, leader: '' };
  /** @returns why there was no answer */
  const poll = async (): Promise<string | null> => {
    const { page, problem, grant } = await askOneReplica(cluster, place, query);
    if (!Array.isArray(at(page, 'requests')))
      return [problem?.trim() ?? 'its response has no requests', grant].filter(Boolean).join(': ');
    sample.add(page as RecentRequests);
    return null;
  };
  const refusal = await poll();
  if (refusal !== null)
    throw new Failure(EXIT.unreachable, `cannot read requests from the operator: ${refusal}`);
  const problems: string[] = [];
  const endMs = performance.now() + lengthMs;
  for (let leftMs = lengthMs; leftMs > 0; leftMs = Math.floor(endMs - performance.now())) {
    asked.progress(
      `observing ${sample.workload}: ${countedWithCommas(sample.traces.length, 'trace')}, ${Math.ceil(leftMs / 1_000)} s left`,
    );
    await sleep(Math.min(POLL_MS, leftMs));
    const problem = await poll();
    if (problem !== null) problems.push(problem);
  }
  const gaps = problems
    .slice(-1)
    .map(
      (last) =>
        `The operator did not answer ${countedWithCommas(problems.length, 'time')}: ${last}`,
    );
  return { namespace: workload.namespace, sample, gaps, notes: [] };
};
