// SPDX-License-Identifier: Apache-2.0
/** Finds the kinds of other operators in the discovery documents, which every user may read. */
import { groupPath, type ResourceType } from '../../kubernetes/client/resource.ts';
import { isCustomGroup } from '../../kubernetes/objects/platform/kinds.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';

/** One answer for all groups. A server before Kubernetes 1.30 sends only their names. */
const AGGREGATED =
  'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json';
/** Reports are large and have no conditions. The others are credentials, or views of Secrets. */
const SKIPPED =
  /reports$|^(?:secrets|packagemanifests|sbom.*|cilium(?:endpoints|identities))$|tokens$/;

/** Reads an entry of either form. */
const typeOf = (group: string, version: string, raw: unknown): readonly ResourceType[] => {
  const resource = textAt(raw, 'resource') || textAt(raw, 'name');
  const kind = textAt(raw, 'responseKind', 'kind') || textAt(raw, 'kind');
  const namespaced = at(raw, 'scope') === 'Namespaced' || at(raw, 'namespaced') === true;
  // What cannot be watched is computed for each request, and has no controller.
  const isStored = ['list', 'watch'].every((verb) => listAt(raw, 'verbs').includes(verb));
  return isStored && /^[\w-]+$/.test(resource) && !SKIPPED.test(resource)
    ? [{ group, version, resource, kind, namespaced }]
    : [];
};

export const customKinds = async (cluster: Cluster, whyUnread: (error: unknown) => string) => {
  const unread = new Map<string, string>();
  const read = (what: string, path: string, accept?: string) =>
    cluster
      .request({ method: 'GET', path, accept, retries: 1 })
      .catch((error: unknown) => void unread.set(what, whyUnread(error)));
  const ofVersion = async (group: string, raw: unknown): Promise<readonly ResourceType[]> => {
    const version = textAt(raw, 'version');
    if (at(raw, 'freshness') === 'Stale') {
      unread.set(group, 'its API does not answer');
      return [];
    }
    const document = at(raw, 'groupVersion') ? await read(group, groupPath(group, version)) : raw;
    return listAt(document, 'resources').flatMap((entry) => typeOf(group, version, entry));
  };
  const ofGroup = async (raw: unknown): Promise<readonly ResourceType[]> => {
    const group = textAt(raw, 'metadata', 'name') || textAt(raw, 'name');
    const versions = isCustomGroup(group) ? listAt(raw, 'versions') : [];
    const types = await Promise.all(versions.map((each) => ofVersion(group, each)));
    // The preferred version comes first, but need not have every kind.
    return [
      ...new Map(
        types
          .flat()
          .reverse()
          .map((each) => [each.resource, each]),
      ).values(),
    ];
  };
  const all = await read('custom kinds', '/apis', AGGREGATED);
  const kinds = await Promise.all([...listAt(all, 'items'), ...listAt(all, 'groups')].map(ofGroup));
  return { kinds: kinds.flat(), unread };
};
