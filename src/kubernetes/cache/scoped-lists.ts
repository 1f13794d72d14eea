// SPDX-License-Identifier: Apache-2.0

import type { ApiReply, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { PLATFORM_KINDS } from '../objects/platform/kinds.ts';
import { listAt } from '../objects/raw-json.ts';

/** Cluster-scoped resources, whose lists are passed through. */
const CLUSTER_SCOPED: ReadonlySet<string> = new Set([
  ...PLATFORM_KINDS.flatMap(({ resource, namespaced }) => (namespaced ? [] : resource)),
  'nodes',
  'clusterhealingpolicies',
]);

/**
 * Answers lists over all namespaces from the watched ones, for an operator that has permissions only
 * there. The first refusal is returned, because a partial list would look complete.
 * @param namespaces empty: all, and nothing is changed
 * @param forbidden `skip`: a namespace that answers 403 is left out, unless all do
 */
export const scopedLists = (
  cluster: ClusterPort,
  namespaces: readonly string[],
  forbidden: 'refuse' | 'skip' = 'refuse',
): ClusterPort => {
  if (namespaces.length === 0) return cluster;
  return {
    send: async (request, signal) => {
      const isWide =
        request.verb === 'list' &&
        request.namespace === undefined &&
        !CLUSTER_SCOPED.has(request.resource) &&
        // The pods of a node share its memory, whichever namespace they are in.
        !request.fieldSelector?.startsWith('spec.nodeName=');
      if (!isWide) return cluster.send(request, signal);
      const replies = await Promise.all(
        namespaces.map((namespace) => cluster.send({ ...request, namespace }, signal)),
      );
      const items = replies.flatMap((reply) =>
        reply.kind === 'ok' ? listAt(reply.body, 'items') : [],
      );
      const skips = forbidden === 'skip' && replies.some(({ kind }) => kind === 'ok');
      const isSkipped = (reply: ApiReply): boolean =>
        skips && reply.kind === 'refused' && reply.status === 403;
      return (
        replies.find((reply) => reply.kind !== 'ok' && !isSkipped(reply)) ??
        ({ kind: 'ok', status: 200, body: { items } } satisfies ApiReply)
      );
    },
  };
};
