// SPDX-License-Identifier: Apache-2.0
/** Narrows what the leader of a shard may write to the namespaces that the shard owns. */

import { TRACK_RECORDS } from '../../../api/track-record.ts';
import type { ApiRequest, EventSink, Leadership } from '../../../base/domain/cluster/cluster.ts';
import type { Shard } from '../../../base/domain/cluster/shards.ts';
import { isPlatformIncident } from '../../../base/domain/evidence/platform.ts';
import { textAt } from '../../../kubernetes/objects/raw-json.ts';
import type { ShardOwnership } from './ownership.ts';

type Ownership = Pick<ShardOwnership, 'mayAct' | 'epoch' | 'enter'>;

/** The object of a GitOps tool is in the tool's namespace, and serves workloads of any shard. */
const targetsGitOpsTool = ({ group, resource }: ApiRequest): boolean =>
  group.endsWith('.toolkit.fluxcd.io') || (group === 'argoproj.io' && resource === 'applications');

const isSharedIncident = ({ resource, name, body }: ApiRequest): boolean =>
  resource === 'incidents' && isPlatformIncident(name ?? textAt(body, 'metadata', 'name'));

/** Returns the namespace that a shard must own to send a write; `undefined`: holding the Lease is enough. */
export const namespaceToOwn = (
  request: ApiRequest,
  operatorNamespace: string,
): string | undefined => {
  const isOwnState =
    request.namespace === operatorNamespace &&
    (request.group === '' ||
      isSharedIncident(request) ||
      request.resource === TRACK_RECORDS.resource);
  return isOwnState || targetsGitOpsTool(request) ? undefined : request.namespace;
};

/** Adds the claims to the Lease, for every question that names a namespace. */
export const shardLeadership = (lease: Leadership, ownership: Ownership): Leadership => ({
  ...lease,
  epoch: (namespace) => (namespace === undefined ? lease.epoch() : ownership.epoch(namespace)),
  mayWrite: (namespace) =>
    lease.mayWrite() && (namespace === undefined || ownership.mayAct(namespace)),
  enter: (namespace) => ownership.enter(namespace),
});

/** Drops Events about namespaces that have left the shard: to a controller their objects look deleted. */
export const shardEvents = (events: EventSink, shard: Shard): EventSink => ({
  emit: (event) => {
    const { namespace, kind } = event.regarding;
    // An Argo CD Application serves workloads of any shard.
    if (namespace === '' || kind === 'Application' || shard.namespaces().has(namespace))
      events.emit(event);
  },
});
