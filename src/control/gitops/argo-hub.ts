// SPDX-License-Identifier: Apache-2.0
/**
 * Argo CD outside this cluster. Its Applications for this cluster read as local ones, and all its others as absent: what
 * a hub deploys `in-cluster`, or to another cluster, may have the same names as our workloads.
 */
import type { ApiReply, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { GITOPS_KINDS, IN_CLUSTER } from './application.ts';

const withoutSlash = (server: string): string => server.replace(/\/$/, '');

const asLocal = (reply: ApiReply, destinations: readonly string[]): ApiReply | undefined => {
  if (reply.kind !== 'ok') return undefined;
  const spec = Object(at(reply.body, 'spec'));
  const named = textAt(spec, 'destination', 'server') || textAt(spec, 'destination', 'name');
  if (!destinations.map(withoutSlash).includes(withoutSlash(named))) return undefined;
  const destination = { ...spec.destination, name: IN_CLUSTER };
  return { ...reply, body: { ...Object(reply.body), spec: { ...spec, destination } } };
};

/**
 * @param destinations what Argo CD calls this cluster
 * @param hub gets nothing but reads of single Applications that this cluster does not show
 */
export const withArgoHub = (
  cluster: ClusterPort,
  destinations: readonly string[],
  hub?: ClusterPort,
): ClusterPort => {
  const read: ClusterPort['send'] = async (request, signal) => {
    const own = await cluster.send(request, signal);
    if (hub === undefined || own.kind !== 'refused' || ![403, 404].includes(own.status))
      return asLocal(own, destinations) ?? own;
    const remote = await hub.send(request, signal);
    if (remote.kind === 'unknown' || remote.kind === 'notSent') return remote;
    return asLocal(remote, destinations) ?? own;
  };
  const { group, resource } = GITOPS_KINDS.Application;
  return {
    send: (request, signal) =>
      request.verb === 'get' && request.group === group && request.resource === resource
        ? read(request, signal)
        : cluster.send(request, signal),
  };
};
