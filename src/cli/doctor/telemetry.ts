// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that memory metrics arrive from the workloads that policies watch, which is all that finding leaks needs.
 * Also repeats warnings about ignored telemetry. The facts come from the statuses of the policies.
 */
import { TELEMETRY_IGNORED } from '../../base/domain/telemetry/cluster-labels.ts';
import { LISTEN_MS, type WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import { counted } from '../../base/domain/text/format.ts';
import { selectsNothing } from '../../console/views/policy-state.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { KINDS } from '../kinds.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { metricsServer } from './metrics-server.ts';
import { nameList } from './name-list.ts';

const MAX_WARNINGS = 5;

/** If metrics-server cannot verify the kubelets' certificates, the Collector cannot either. */
const insecureFlag = async (cluster: Cluster): Promise<string> => {
  const { items } = await cluster.list({
    type: BUILT_IN.deployments,
    namespace: 'kube-system',
    labelSelector: 'k8s-app=metrics-server',
  });
  const args = items.flatMap((each) =>
    listAt(each, 'spec', 'template', 'spec', 'containers').flatMap((one) => listAt(one, 'args')),
  );
  return args.includes('--kubelet-insecure-tls') ? ' --insecure-kubelet' : '';
};

/** A URL needs brackets around an IPv6 address, and Go refuses them around any other. */
const ipv6Flag = async ({ cluster, operator: namespace }: CheckContext): Promise<string> => {
  const { items } = await cluster.list({ type: BUILT_IN.pods, namespace });
  return items.some((pod) => textAt(pod, 'status', 'hostIP').includes(':')) ? ' --ipv6' : '';
};

/** The command that makes a Collector send the memory of all containers. */
export const collectorCommand = async (context: CheckContext): Promise<string> => {
  const place = context.operator === DEFAULT_PLACE ? '' : ` --operator ${context.operator}`;
  return `${context.program} manifests collector${place}${await insecureFlag(context.cluster)}${await ipv6Flag(context)} | kubectl apply -f -`;
};

const tooEarly = (kind: string): Finding => ({
  state: 'unknown',
  says: `cannot check for memory metrics yet: the operator must first watch the workloads of a ${kind} for ${counted(LISTEN_MS / 60_000, 'minute')}. The wait starts with a workload's first pod, and starts again when the operator restarts or all pods of the workload are replaced`,
});

const hasMetricsServer = async (context: CheckContext): Promise<boolean> => {
  try {
    return (await metricsServer(context)).every(({ state }) => state === 'fine');
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
};

/** Says what works without memory metrics, and how to send them. @param whose such as `shop/Deployment/web` */
const missingMemory = async (whose: string, context: CheckContext): Promise<Finding> => {
  const meanwhile = (await hasMetricsServer(context))
    ? 'Leaks are already found through metrics-server, but a restart for one needs approval, even in mode Auto. '
    : '';
  return {
    state: 'problem',
    says: `no memory metrics arrive from Prometheus or a Collector for ${whose}. ${meanwhile}To send them, connect Prometheus, or run a Collector on each node`,
    mend: [await collectorCommand(context)],
  };
};

/** Lists the watched workloads without memory metrics; empty if the operator cannot be asked. */
const silentWorkloads = async ({ cluster, operator }: CheckContext): Promise<readonly string[]> => {
  const query = { path: '/telemetry/coverage?limit=5000', leader: '' };
  const { page } = await askOneReplica(cluster, operator, query);
  return (listAt(page, 'workloads') as readonly WatchedCoverage[])
    .filter(({ triggers }) => triggers.total > 0)
    .filter(({ signals }) => ['Absent', 'Stale'].includes(signals.resources.state))
    .map(({ workload: { namespace, kind, name } }) => `${namespace}/${kind}/${name}`)
    .toSorted();
};

/** A ClusterHealingPolicy has no row for each workload: its status has a count of namespaces, and a condition. */
const clusterPolicyFindings = async (
  policies: readonly KubeObject[],
  context: CheckContext,
): Promise<readonly Finding[]> => {
  if (policies.length === 0) return [];
  const isEvaluated = (policy: KubeObject): boolean => {
    const conditions = listAt(policy, 'status', 'conditions');
    const covered = conditions.find((each) => textAt(each, 'type') === 'TelemetryCovered');
    return ['True', 'False'].includes(textAt(covered, 'status'));
  };
  const missingCount = (policy: KubeObject) => at(policy, 'status', 'namespacesMissingMemory');
  const silent = policies.filter((each) => Number(missingCount(each)) > 0);
  if (silent.length > 0) {
    const names = silent.map(({ metadata }) => metadata.name).join(', ');
    const workloads = await silentWorkloads(context);
    const whose =
      workloads.length > 0
        ? nameList(workloads)
        : `some workloads of ClusterHealingPolicy ${names} (\`kubectl describe clusterhealingpolicy\` names them under TelemetryCovered)`;
    return [await missingMemory(whose, context)];
  }
  return policies.some((each) => missingCount(each) === 0 && isEvaluated(each))
    ? [{ state: 'fine', says: 'no ClusterHealingPolicy is missing memory metrics' }]
    : [tooEarly('ClusterHealingPolicy')];
};

const namespacedPolicyFindings = async (
  policies: readonly KubeObject[],
  context: CheckContext,
): Promise<readonly Finding[]> => {
  if (policies.length === 0) return [];
  const rows = policies.flatMap((policy) =>
    listAt(policy, 'status', 'telemetry').map((row) => ({
      workload: `${policy.metadata.namespace}/${textAt(row, 'workload')}`,
      state: textAt(row, 'resources'),
    })),
  );
  const unique = [...new Map(rows.map((row) => [row.workload, row])).values()];
  const workloadsIn = (wanted: string): readonly string[] =>
    unique.filter(({ state }) => state === wanted).map(({ workload }) => workload);
  const absent = workloadsIn('Absent');
  const stale = workloadsIn('Stale');
  const findings: Finding[] = [];
  if (absent.length > 0) findings.push(await missingMemory(nameList(absent), context));
  if (stale.length > 0) {
    const says = `memory metrics are no longer received from ${nameList(stale)}. If a Collector sends them, check its logs`;
    const command = `kubectl logs -n ${context.operator} -l app.kubernetes.io/name=node-collector --tail=20`;
    findings.push({ state: 'problem', says, mend: [command] });
  }
  if (findings.length > 0) return findings;
  const present = workloadsIn('Present').length;
  if (present === 0) return [tooEarly('HealingPolicy')];
  return [
    { state: 'fine', says: `memory metrics are received from ${counted(present, 'workload')}` },
  ];
};

/** Repeats the conditions about ignored telemetry, each once: all policies of a namespace have the same message. */
const ignoredFindings = (policies: readonly KubeObject[]): readonly Finding[] => {
  const messages = policies.flatMap((policy) => {
    const { namespace } = policy.metadata;
    return listAt(policy, 'status', 'conditions')
      .filter((each) => textAt(each, 'type') === TELEMETRY_IGNORED)
      .map((each) => `${namespace ? `${namespace}: ` : ''}${textAt(each, 'message')}`);
  });
  return [...new Set(messages)].slice(0, MAX_WARNINGS).map((says) => ({ state: 'warning', says }));
};

export const telemetry: Check = async (context) => {
  const policies = await context.cluster.list({ type: KINDS.policies });
  if (policies.missing !== '') return [{ state: 'unknown', says: policies.missing }];
  const clusterPolicies = await context.cluster.list({ type: KINDS.clusterPolicies });
  // No telemetry is expected for a policy that selects nothing.
  const selecting = policies.items.filter((each) => !selectsNothing(each));
  const findings: Finding[] = [
    ...ignoredFindings([...policies.items, ...clusterPolicies.items]),
    ...(await namespacedPolicyFindings(selecting, context)),
    ...(await clusterPolicyFindings(clusterPolicies.items, context)),
  ];
  if (clusterPolicies.missing !== '')
    findings.push({ state: 'unknown', says: clusterPolicies.missing });
  if (findings.length > 0) return findings;
  const says = 'no HealingPolicy selects a workload, so no telemetry is expected';
  return [{ state: 'unknown', says, mend: ['kubectl explain healingpolicy.spec'] }];
};
