// SPDX-License-Identifier: Apache-2.0
/** Reads the input of `verify --cluster`. */
import { isOptionalKind, WORKLOAD_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import { objectText } from '../../control/verify/finding.ts';
import { manifestOf } from '../../control/verify/manifest.ts';
import { apiVersionOf, BUILT_IN, type ResourceType } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { type Cluster, expectNamespace } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Written } from './documents.ts';

const namespaced = (group: string, version: string, resource: string, kind: string) => ({
  group,
  version,
  resource,
  kind,
  namespaced: true,
});

/** Without any of these a verdict would be wrong. */
const REQUIRED: readonly ResourceType[] = [
  KINDS.policies,
  KINDS.invariants,
  BUILT_IN.deployments,
  BUILT_IN.statefulSets,
  KINDS.autoscalers,
  BUILT_IN.podDisruptionBudgets,
];

/** Users of one namespace often may not list these, and a kind that is not installed is forbidden to them too. */
const OPTIONAL: readonly ResourceType[] = [
  KINDS.clusterPolicies,
  BUILT_IN.namespaces,
  ...WORKLOAD_KINDS.filter(({ kind }) => isOptionalKind(kind)),
  KINDS.scaledObjects,
  KINDS.verticalAutoscalers,
  namespaced('', 'v1', 'services', 'Service'),
  namespaced('', 'v1', 'persistentvolumeclaims', 'PersistentVolumeClaim'),
  namespaced('', 'v1', 'limitranges', 'LimitRange'),
  namespaced('networking.k8s.io', 'v1', 'networkpolicies', 'NetworkPolicy'),
];

/** They are usually in the namespace of Argo CD, not in that of their workloads. */
const APPLICATIONS = namespaced('argoproj.io', 'v1alpha1', 'applications', 'Application');

/**
 * Lists the objects of one namespace or of all, and the kinds that the user may not list.
 * @throws Failure if a required kind cannot be listed
 */
export const readClusterObjects = async (cluster: Cluster, allNamespaces: boolean) => {
  if (!allNamespaces) await expectNamespace(cluster);
  const unread: string[] = [];
  const lists = [...REQUIRED, ...OPTIONAL, APPLICATIONS].map(async (type) => {
    const isScoped = !allNamespaces && type.namespaced && type !== APPLICATIONS;
    const { items, missing } = await cluster.list({
      type,
      ...(isScoped && { namespace: cluster.namespace }),
    });
    if (missing !== '' && REQUIRED.includes(type))
      throw new Failure(EXIT.finding, `cannot list ${type.resource}: ${missing}`);
    if (missing !== '') unread.push(type.kind);
    return items.map((item): Written => {
      const raw = { ...item, apiVersion: apiVersionOf(type), kind: type.kind };
      return { raw, placeOf: () => ({ file: objectText(manifestOf(raw).id), line: 0 }) };
    });
  });
  const objects = (await Promise.all(lists)).flat();
  // Nothing but a policy's target makes a DaemonSet matter.
  const { kind } = KINDS.daemonSets;
  const isTargeted = objects.some(({ raw }) =>
    listAt(raw, 'spec', 'targets').some((each) => at(each, 'kind') === kind),
  );
  return {
    files: 0,
    objects,
    faults: [],
    unread: unread.filter((each) => isTargeted || each !== kind).toSorted(),
  };
};
