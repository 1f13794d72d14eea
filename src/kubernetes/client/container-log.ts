// SPDX-License-Identifier: Apache-2.0
import { LOG_PART, type LogRequest } from '../../base/domain/diagnosis/clue.ts';
import { type LogPlace, maskedLines } from '../../base/domain/telemetry/log-text.ts';
import { BUILT_IN, objectPath } from './resource.ts';
import type { ApiRequest } from './transport/transport.ts';

/** The kubelet answers this with status 200 when the container has been removed. */
const GONE = /^(?:unable to retrieve container logs|failed to try resolving symlinks)/;

export interface Requester {
  request(request: ApiRequest): Promise<unknown>;
}

const read = async (
  cluster: Requester,
  { namespace, pod: name, container, previous }: LogPlace,
  query: Readonly<Record<string, string>>,
): Promise<string | null> => {
  const body = await cluster.request({
    method: 'GET',
    path: `${objectPath(BUILT_IN.pods, { namespace, name })}/log`,
    query: { container, previous: String(previous), ...query },
    isText: true,
    // The node may be unreachable.
    deadlineMs: 3_000,
    retries: 0,
  });
  return typeof body !== 'string' || GONE.test(body) ? null : body;
};

/**
 * Reads the last 200 lines of a container's log, and masks them.
 * @throws ApiError: 403 without `get pods/log`, 400 if there is no such run
 */
export const readLogEnd = async (cluster: Requester, from: LogPlace): Promise<readonly string[]> =>
  maskedLines((await read(cluster, from, { tailLines: '200', limitBytes: '1048576' })) ?? '');

/** Reads a part of a log with the node's timestamps. It is not masked. @throws also if the log is gone */
export const readLogPart = async (cluster: Requester, from: LogRequest): Promise<string> => {
  const log = await read(cluster, from, {
    timestamps: 'true',
    limitBytes: String(LOG_PART.bytes),
    ...(from.sinceMs === undefined
      ? { tailLines: String(LOG_PART.lines) }
      : { sinceTime: new Date(from.sinceMs).toISOString() }),
  });
  if (log === null) throw new Error(`the node no longer has the log of pod ${from.pod}`);
  return log;
};
