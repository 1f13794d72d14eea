// SPDX-License-Identifier: Apache-2.0
import { type LogPlace, maskedLines } from '../../base/domain/log-text.ts';
import { BUILT_IN, objectPath } from './resource.ts';
import type { ApiRequest } from './transport/transport.ts';

/** The kubelet answers this with status 200 when the container has been removed. */
const GONE = /^(?:unable to retrieve container logs|failed to try resolving symlinks)/;

/**
 * Reads the last 200 lines of a container's log, and masks them.
 * @throws ApiError: 403 without `get pods/log`, 400 if there is no such run
 */
export const readLogEnd = async (
  cluster: { request(request: ApiRequest): Promise<unknown> },
  from: LogPlace,
): Promise<readonly string[]> => {
  const { namespace, pod: name, container, previous } = from;
  const body = await cluster.request({
    method: 'GET',
    path: `${objectPath(BUILT_IN.pods, { namespace, name })}/log`,
    query: { container, previous: String(previous), tailLines: '200', limitBytes: '1048576' },
    isText: true,
    // The node may be unreachable.
    deadlineMs: 3_000,
    retries: 0,
  });
  return typeof body !== 'string' || GONE.test(body) ? [] : maskedLines(body);
};
