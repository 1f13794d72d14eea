// SPDX-License-Identifier: Apache-2.0
/** Reaches the API of a Service through the API server, which does not pass the user's credentials on. */
import { ApiFailure, type JsonApi } from '../../ingestion/prometheus/http-api.ts';
import { queryAt } from '../../ingestion/prometheus/query-api.ts';
import { ApiError, isTooLarge } from '../../kubernetes/client/api-error.ts';
import { BUILT_IN, objectPath } from '../../kubernetes/client/resource.ts';
import type { Cluster } from '../cluster.ts';
import type { ApiService } from './services.ts';

const PROBE_MS = 4_000;
/** Both a large query and a failing store end with these. */
const UNCLEAR_STATUSES = [422, 503, 504];

const failureOf = (error: ApiError): ApiFailure => {
  const isLarge = isTooLarge(error) || [413, 414].includes(error.code);
  const isUnclear = UNCLEAR_STATUSES.includes(error.code) || error.reason === 'DeadlineExceeded';
  return new ApiFailure(error.message, isLarge, isLarge || isUnclear);
};

/** A form is sent as the query of a GET, which needs only `get` on `services/proxy`. */
export const proxiedApi = (
  cluster: Cluster,
  { namespace, name, port, prefix }: ApiService,
  deadlineMs = 15_000,
): JsonApi => ({
  json: async (target, form) => {
    const [path = '', search = ''] = target.split('?');
    const service = objectPath(BUILT_IN.services, { namespace, name: `${name}:${port}` });
    const query = { ...Object.fromEntries(new URLSearchParams(search)), ...form };
    try {
      const place = { path: `${service}/proxy${prefix}${path}`, query };
      return await cluster.request({ method: 'GET', ...place, deadlineMs, retries: 0 });
    } catch (error) {
      throw error instanceof ApiError ? failureOf(error) : error;
    }
  },
});

/** Why a query API is of no use; `null`: it answers. */
export const problemOfStore = (api: JsonApi): Promise<string | null> =>
  queryAt(api, 'vector(1)', Date.now()).then(
    () => null,
    (error: unknown) => {
      if (error instanceof ApiFailure) return error.message;
      throw error;
    },
  );

/** The first store that answers, or else the first one, with its problem. */
export const chooseStore = async (cluster: Cluster, stores: readonly ApiService[]) => {
  const probed = await Promise.all(
    stores.map(async (service) => ({
      service,
      problem: await problemOfStore(proxiedApi(cluster, service, PROBE_MS)),
    })),
  );
  return probed.find(({ problem }) => problem === null) ?? probed[0];
};
