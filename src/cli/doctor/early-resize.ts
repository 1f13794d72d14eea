// SPDX-License-Identifier: Apache-2.0
/** Checks what a `resize` step needs. Without it, a leaking pod is only restarted, which may be too late. */
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import { chartUpgrade } from '../../console/views/policy-state.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { type Grant, rbac } from '../../operator/rbac.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { installationOf } from './installation.ts';
import { nameList } from './name-list.ts';
import { isAllowed } from './permissions.ts';
import { allPolicies } from './policies.ts';
import { collectorCommand } from './telemetry.ts';

const CANNOT = 'a container near its memory limit cannot be given room';

const resizes = (policy: KubeObject): boolean =>
  textAt(policy, 'spec', 'mode') !== 'Observe' &&
  listAt(policy, 'spec', 'actions').some((each) => at(each, 'resize'));

const versionFindings = async ({ cluster }: CheckContext): Promise<readonly Finding[]> => {
  const served = await cluster.request({ method: 'GET', path: '/api/v1' });
  if (listAt(served, 'resources').some((each) => textAt(each, 'name') === 'pods/resize')) return [];
  const says = `${CANNOT}: the API server does not serve pods/resize. Upgrade the cluster to Kubernetes 1.33 or later; until then a leaking pod is only restarted`;
  return [{ state: 'note', says }];
};

const permissionFindings = async (
  context: CheckContext,
  policies: readonly KubeObject[],
): Promise<readonly Finding[]> => {
  const installation = await installationOf(context);
  const lacks = async (grants: readonly Grant[]): Promise<boolean> => {
    const reviews = grants.map((grant) =>
      isAllowed(context, installation, { grant, namespace: '', verb: grant.verbs[0] ?? '' }),
    );
    return (await Promise.all(reviews)).includes(false);
  };
  const missing: { readonly value: string; readonly what: string }[] = [];
  const lacksNodeMetrics = await lacks(rbac.nodeMetrics);
  if (lacksNodeMetrics)
    missing.push({ value: 'rbac.nodeMetrics=true', what: 'read the memory usage of nodes' });
  if (installation.watched.length > 0 && (await lacks(rbac.nodePods)))
    missing.push({ value: 'rbac.nodePods=true', what: 'list the pods of all namespaces' });
  if (missing.length === 0) return [];
  const values = missing.map(({ value }) => value).join(',');
  const ofChart = policies.find(isRenderedByChart);
  const command = ofChart && chartUpgrade(ofChart, values);
  const says = `${CANNOT}: the operator may not ${missing.map(({ what }) => what).join(' or ')}, so it cannot tell how much is free. Set ${values} in the chart`;
  // `rbac.nodePods` shows the pods of other teams, so it is a choice.
  return [
    { state: lacksNodeMetrics ? 'warning' : 'note', says, ...(command && { mend: [command] }) },
  ];
};

/** A workload that sends no memory at all is reported in telemetry.ts. */
const rssFindings = async (
  context: CheckContext,
  policies: readonly KubeObject[],
): Promise<readonly Finding[]> => {
  const query = { path: '/telemetry/coverage?limit=1000', leader: '' };
  const { page, problem } = await askOneReplica(context.cluster, context.operator, query);
  if (page === undefined)
    return [{ state: 'unknown', says: `cannot check for the RSS of containers: ${problem}` }];
  // A ClusterHealingPolicy has no namespace.
  const isCovered = (namespace: string): boolean =>
    policies.some(({ metadata }) => (metadata.namespace ?? namespace) === namespace);
  const lacking = (listAt(page, 'workloads') as readonly WatchedCoverage[])
    .filter(({ workload, lacksRss }) => lacksRss && isCovered(workload.namespace))
    .filter(({ signals }) => signals.resources.newestMs !== null)
    .map(({ workload }) => `${workload.namespace}/${workload.name}`);
  if (lacking.length === 0) return [];
  const says = `no RSS is received from ${nameList(lacking.toSorted())}. They can be given room, but their restart needs approval, since the working set includes page cache. Let Prometheus keep container_memory_rss, or run a Collector on each node`;
  return [{ state: 'warning', says, mend: [await collectorCommand(context)] }];
};

export const earlyResize: Check = async (context) => {
  const policies = (await allPolicies(context)).policies.filter(resizes);
  if (policies.length === 0) return [];
  const tooOld = await versionFindings(context);
  if (tooOld.length > 0) return tooOld;
  const denied = await permissionFindings(context, policies);
  const says = 'a container near its memory limit can be given room, if its node has enough free';
  return [
    ...(denied.length === 0 ? [{ state: 'fine', says } as const] : denied),
    ...(await rssFindings(context, policies)),
  ];
};
