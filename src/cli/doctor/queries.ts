// SPDX-License-Identifier: Apache-2.0
/** Warns while a pod of the operator serves its query routes to the whole pod network. */
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { DEFAULT_NAME, OWN_PODS } from '../operator-pages.ts';
import { queryListenerOf, settingOf } from '../operator-pod.ts';
import type { Check } from './check.ts';

/** The command that restricts the query routes, for the tool that installed the pod. */
const restrictCommand = (pod: KubeObject, namespace: string): string => {
  const labels = pod.metadata.labels ?? {};
  if (labels['app.kubernetes.io/managed-by'] === 'Helm') {
    const release = labels['app.kubernetes.io/instance'] ?? DEFAULT_NAME;
    return `helm upgrade ${release} charts/homeostat -n ${namespace} --reuse-values --set queries.restricted=true`;
  }
  // The Deployment has the name of the Lease.
  const deployment = settingOf(pod, 'lease-name') || DEFAULT_NAME;
  return `kubectl set env deployment/${deployment} -n ${namespace} HOMEOSTAT_QUERY_ADDRESS=127.0.0.1:8081`;
};

export const queries: Check = async ({ cluster, operator }) => {
  const { items, missing } = await cluster.list({
    type: BUILT_IN.pods,
    namespace: operator,
    labelSelector: OWN_PODS,
  });
  if (missing !== '') {
    return [{ state: 'unknown', says: `cannot check whether queries are restricted: ${missing}` }];
  }
  if (items.length === 0) return [];
  const open = items.find((pod) => !queryListenerOf(pod).isRestricted);
  if (open === undefined) {
    return [{ state: 'fine', says: 'queries are restricted to users who may port-forward' }];
  }
  const says = `queries are not restricted: any pod that reaches port ${queryListenerOf(open).port} of ${open.metadata.name} can read /history, /decisions and /telemetry/* for all namespaces. To restrict them, with the operator's image of this version or later`;
  return [{ state: 'warning', says, mend: [restrictCommand(open, operator)] }];
};
