// SPDX-License-Identifier: Apache-2.0
import { ClusterIndex } from '../../kubernetes/cache/cluster-index.ts';
import {
  type ClusterState,
  LOGGED,
  OPTIONAL,
  WATCHED,
} from '../../kubernetes/cache/cluster-state.ts';
import type { ModelApiServer, ModelObject } from '../simulate/api-server.ts';

const ALL = [...WATCHED, ...OPTIONAL, ...LOGGED];

/** What watches would have seen of a modelled API server; they are never late. */
export const watchedState = (
  server: Pick<ModelApiServer, 'all' | 'onChange' | 'nowMs'>,
  isRecorded: (resource: string) => boolean = () => true,
): ClusterState => {
  const sinceMs = server.nowMs();
  const index = new ClusterIndex('homeostat-system', {
    nowMs: () => server.nowMs(),
    watchedSince: (resource) => (isRecorded(resource) ? sinceMs : null),
  });
  const take = (kind: { group: string; resource: string }, object: ModelObject, isGone = false) => {
    const type = ALL.find(
      ({ group, resource }) => group === kind.group && resource === kind.resource,
    );
    if (type === undefined) return;
    const { namespace = '', name } = object.metadata;
    index.apply({ resource: type.resource, namespace, name, object: isGone ? null : object });
  };
  for (const type of ALL) for (const object of server.all(type)) take(type, object);
  server.onChange((change) => take(change, change.object, change.type === 'DELETED'));
  return index;
};
