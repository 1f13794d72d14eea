// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that memory metrics arrive from the workloads that policies watch, which is all that finding leaks needs.
 * Also repeats warnings about ignored telemetry. The facts come from the statuses of the policies.
 */
import { TELEMETRY_IGNORED } from '../../base/domain/telemetry/cluster-labels.ts';
import { LISTEN_MS } from '../../base/domain/telemetry/coverage.ts';
import { counted } from '../../base/domain/text/format.ts';
import { selectsNothing } from '../../console/views/policy-state.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import type { Check, CheckContext, Finding } from './check.ts';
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
export const collectorCommand = async (context: CheckContext): Promise<string> =>
  `${context.program} manifests collector${await insecureFlag(context.cluster)}${await ipv6Flag(context)} | kubectl apply -f -`;

const tooEarly = (kind: string): Finding => ({
  state: 'unknown',
  says: `cannot check for memory metrics yet: the operator must first watch the workloads of a ${kind} for ${counted(LISTEN_MS / 60_000, 'minute')}`,
});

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
    const says = `memory metrics are missing under ClusterHealingPolicy ${names}; its TelemetryCovered condition says where. A Collector on each node can send them for all containers`;
    return [{ state: 'problem', says, mend: [await collectorCommand(context)] }];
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
  if (absent.length > 0) {
    const says = `no memory metrics were ever received from ${nameList(absent)}. A Collector on each node can send them for all containers`;
    findings.push({ state: 'problem', says, mend: [await collectorCommand(context)] });
  }
  if (stale.length > 0) {
    const says = `memory metrics are no longer received from ${nameList(stale)}. If a Collector sends them, check its logs`;
    const command = 'kubectl logs -n telemetry -l app.kubernetes.io/name=node-collector --tail=20';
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
