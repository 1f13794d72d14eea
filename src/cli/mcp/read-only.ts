// SPDX-License-Identifier: Apache-2.0
/**
 * The only way from a tool to the cluster. It lets through a list of reads, whatever the user's credentials would allow.
 * The one write that a flag can add creates a HealingProposal, which changes nothing until a person approves it.
 */
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { ApiRequest } from '../../kubernetes/client/transport/transport.ts';
import { Cluster } from '../cluster.ts';

/** These are sent as POST, but only ask who the caller is and what they may do. The API server stores nothing. */
const REVIEWS: ReadonlySet<string> = new Set([
  '/apis/authentication.k8s.io/v1/selfsubjectreviews',
  '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
]);

const PROPOSALS = /^\/apis\/homeostat\.dev\/v1alpha1\/namespaces\/[-a-z0-9]+\/healingproposals$/;
const POD_LOG = /\/pods\/[^/]+\/log$/;

/** What the user has allowed with a flag. */
export interface Consent {
  readonly mayPropose?: boolean;
  readonly readsLogs?: boolean;
}

const isPermitted = ({ method, path }: ApiRequest, { mayPropose, readsLogs }: Consent): boolean =>
  method === 'GET'
    ? readsLogs === true || !POD_LOG.test(path)
    : method === 'POST' && (REVIEWS.has(path) || (mayPropose === true && PROPOSALS.test(path)));

const refused = (what: string): Promise<never> =>
  Promise.reject(
    new ApiError({
      code: 0,
      reason: 'Fenced',
      message: `${what} was not sent: the MCP server does not allow it`,
      sent: 'no',
    }),
  );

/** @param signal ends the requests when the client cancels the call or goes away */
export const readOnly = (cluster: Cluster, signal: AbortSignal, consent: Consent = {}): Cluster => {
  const { transport } = cluster;
  return new Cluster(
    {
      request: (request) =>
        isPermitted(request, consent)
          ? transport.request({ ...request, signal })
          : refused(`${request.method} ${request.path}`),
      // With these fields alone, it is a GET.
      forward: ({ path, port, target, deadlineMs }) =>
        transport.forward({ path, port, target, deadlineMs }),
      watch: ({ path }) => refused(`a watch of ${path}`),
      // Other calls share the connection.
      close: async () => undefined,
    },
    cluster,
  );
};
