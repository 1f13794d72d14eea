// SPDX-License-Identifier: Apache-2.0
import { maskedLines } from '../base/domain/log-text.ts';
import { BUILT_IN, objectPath } from '../kubernetes/client/resource.ts';
import type { Cluster } from './cluster.ts';

/** The kubelet answers this with status 200 when the container has been removed. */
const GONE = /^(?:unable to retrieve container logs|failed to try resolving symlinks)/;

/**
 * Reads the last 200 lines of a container's log with the user's credentials, and masks them.
 * @param from `previous`: of the run before the present one
 * @throws ApiError: 403 without `get pods/log`, 400 if there is no such run
 */
export const readLogEnd = async (
  cluster: Pick<Cluster, 'request'>,
  from: {
    readonly namespace: string;
    readonly pod: string;
    readonly container: string;
    readonly previous: boolean;
  },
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
