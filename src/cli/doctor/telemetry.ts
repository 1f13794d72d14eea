// SPDX-License-Identifier: Apache-2.0
/** Whether the workloads that policies watch send what is needed to judge them, as the statuses of the policies say. */

import { TELEMETRY_IGNORED } from '../../base/domain/telemetry/cluster-labels.ts';
import { LISTEN_MS } from '../../base/domain/telemetry/coverage.ts';
import { counted } from '../../base/domain/text/format.ts';
import { selectsNothing } from '../../console/views/policy-state.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import type { Check, Finding, Patient } from './check.ts';

interface Silent {
  readonly workload: string;
  readonly isStale: boolean;
}

/** Names that fit into a sentence. */
const MAX_NAMED = 5;

const named = (all: readonly Silent[]): string => {
  const names = all.slice(0, MAX_NAMED).map(({ workload }) => workload);
  return `${names.join(', ')}${all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : ''}`;
};

/** Where metrics-server must take any certificate of a kubelet, the Collector must, too. */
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
const ipv6Flag = async ({ cluster, operator: namespace }: Patient): Promise<string> => {
  const { items } = await cluster.list({ type: BUILT_IN.pods, namespace });
  return items.some((pod) => textAt(pod, 'status', 'hostIP').includes(':')) ? ' --ipv6' : '';
};

/** The command that makes a Collector send the memory of all containers. */
const sendMemory = async (patient: Patient): Promise<string> =>
  `${patient.program} manifests collector${await insecureFlag(patient.cluster)}${await ipv6Flag(patient)} | kubectl apply -f -`;

const tooEarly = (kind: string): Finding => ({
  state: 'unknown',
  says: `cannot check for memory metrics yet: the operator must first watch the workloads of a ${kind} for ${counted(LISTEN_MS / 60_000, 'minute')}`,
});

/** A ClusterHealingPolicy has no row for each workload: its condition tells. */
const ofClusterPolicies = async (
  policies: readonly KubeObject[],
  patient: Patient,
): Promise<readonly Finding[]> => {
  if (policies.length === 0) return [];
  const coverage = (policy: KubeObject, field: string): string => {
    const conditions = listAt(policy, 'status', 'conditions');
    return textAt(
      conditions.find((each) => textAt(each, 'type') === 'TelemetryCovered'),
      field,
    );
  };
  const missing = (policy: KubeObject) => at(policy, 'status', 'namespacesMissingMemory');
  const silent = policies.filter((each) => Number(missing(each)) > 0);
  if (silent.length > 0) {
    const names = silent.map(({ metadata }) => metadata.name).join(', ');
    const says = `memory metrics are missing under ClusterHealingPolicy ${names}; its TelemetryCovered condition says where. A Collector on each node can send them for all containers`;
    return [{ state: 'problem', says, mend: [await sendMemory(patient)] }];
  }
  return policies.some(
    (each) => missing(each) === 0 && ['True', 'False'].includes(coverage(each, 'status')),
  )
    ? [{ state: 'fine', says: 'no ClusterHealingPolicy is missing memory metrics' }]
    : [tooEarly('ClusterHealingPolicy')];
};

const ofPolicies = async (
  policies: readonly KubeObject[],
  patient: Patient,
): Promise<readonly Finding[]> => {
  if (policies.length === 0) return [];
  const rows = policies.flatMap((policy) =>
    listAt(policy, 'status', 'telemetry').map((row) => ({
      workload: `${policy.metadata.namespace}/${textAt(row, 'workload')}`,
      state: textAt(row, 'resources'),
    })),
  );
  const unique = [...new Map(rows.map((row) => [row.workload, row])).values()];
  const silent = unique
    .filter(({ state }) => state === 'Absent' || state === 'Stale')
    .map(({ workload, state }): Silent => ({ workload, isStale: state === 'Stale' }));
  const [stale, absent] = [
    silent.filter((each) => each.isStale),
    silent.filter((each) => !each.isStale),
  ];
  const findings: Finding[] = [];
  if (absent.length > 0) {
    const says = `no memory metrics were ever received from ${named(absent)}. A Collector on each node can send them for all containers`;
    findings.push({ state: 'problem', says, mend: [await sendMemory(patient)] });
  }
  if (stale.length > 0) {
    const says = `memory metrics are no longer received from ${named(stale)}. If a Collector sends them, check its logs`;
    const mend = ['kubectl logs -n telemetry -l app.kubernetes.io/name=node-collector --tail=20'];
    findings.push({ state: 'problem', says, mend });
  }
  if (findings.length > 0) return findings;
  const heard = unique.filter(({ state }) => state === 'Present').length;
  return heard === 0
    ? [tooEarly('HealingPolicy')]
    : [
        {
          state: 'fine',
          says: `memory metrics are received from ${counted(heard, 'workload')}`,
        },
      ];
};

/** The policies of a namespace all have the same message. */
const ofIgnored = (policies: readonly KubeObject[]): readonly Finding[] => {
  const messages = policies.flatMap((policy) => {
    const { namespace } = policy.metadata;
    return listAt(policy, 'status', 'conditions')
      .filter((each) => textAt(each, 'type') === TELEMETRY_IGNORED)
      .map((each) => `${namespace ? `${namespace}: ` : ''}${textAt(each, 'message')}`);
  });
  return [...new Set(messages)].slice(0, MAX_NAMED).map((says) => ({ state: 'warning', says }));
};

/** Looks from whom the figures of memory are missing: nothing else is needed to find leaks. */
export const telemetry: Check = async (patient) => {
  const policies = await patient.cluster.list({ type: KINDS.policies });
  if (policies.missing !== '') return [{ state: 'unknown', says: policies.missing }];
  const wide = await patient.cluster.list({ type: KINDS.clusterPolicies });
  const findings: readonly Finding[] = [
    ...ofIgnored([...policies.items, ...wide.items]),
    // Waiting does not help a policy that selects nothing.
    ...(await ofPolicies(
      policies.items.filter((each) => !selectsNothing(each)),
      patient,
    )),
    ...(await ofClusterPolicies(wide.items, patient)),
    ...(wide.missing === '' ? [] : [{ state: 'unknown', says: wide.missing } as const]),
  ];
  if (findings.length > 0) return findings;
  const says = 'no HealingPolicy selects a workload, so no telemetry is expected';
  return [{ state: 'unknown', says, mend: ['kubectl explain healingpolicy.spec'] }];
};
