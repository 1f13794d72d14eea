// SPDX-License-Identifier: Apache-2.0
/** Finds that the cluster's DNS has no Ready server, and which workloads have begun to fail since. */

import { hasReplicas } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isProgramFailure } from '../../../../base/domain/evidence/outage.ts';
import { hasEnded } from '../availability/evictions.ts';
import { absenceOf, backendOf } from './backends.ts';
import { type ExaminedWorkload, explained, type PlatformFinding, type View } from './finding.ts';

interface DnsLocation {
  readonly namespace: string;
  readonly service: string;
  readonly label: string;
  readonly value: string;
}

/** Distributions name the Service differently, but all keep this label for CoreDNS, except OpenShift. */
const STANDARD: DnsLocation = {
  namespace: 'kube-system',
  service: 'kube-dns',
  label: 'k8s-app',
  value: 'kube-dns',
};
const OPENSHIFT: DnsLocation = {
  namespace: 'openshift-dns',
  service: 'dns-default',
  label: 'dns.operator.openshift.io/daemonset-dns',
  value: 'default',
};

/**
 * Where to list the servers, for a shard or a scan that does not see all pods. The second is needed only if the first
 * has none.
 */
export const DNS_LISTS = [STANDARD, OPENSHIFT].map(({ namespace, label, value }) => ({
  namespace,
  labelSelector: `${label}=${value}`,
}));

/** A server may have been failing for this long before its probe says so, so the outage is dated that much earlier. */
const PROBE_MS = 60_000;

/**
 * A workload that has worked for this long without these servers does not need them: they may be left over from
 * another DNS.
 */
export const DNS_HARMS_WITHIN_MS = 1_800_000;

const nodesHaveOwnDns = ({ objects }: View): boolean => {
  const nodes = objects.flatMap(({ node }) => node ?? []);
  return nodes.length > 0 && nodes.every(({ hasOwnDns }) => hasOwnDns);
};

/** Returns whether a workload's failure can be due to a DNS outage that began at `fromMs`. */
const isHarmedByDns = ({ finding, symptomMs = 0 }: ExaminedWorkload, fromMs: number): boolean => {
  const follows = (atMs: number): boolean => atMs >= fromMs && atMs - fromMs <= DNS_HARMS_WITHIN_MS;
  if (finding === undefined) return follows(symptomMs);
  const { reason, sinceMs } = finding;
  const fitsFailedLookup =
    reason === 'JobFailed' || (isProgramFailure(reason) && reason !== 'OOMKilled');
  return fitsFailedLookup && follows(sinceMs);
};

/** Returns the finding for one place where DNS servers may run, if it has servers and none of them is Ready. */
const findingsAt = (
  { namespace, service: name, label, value }: DnsLocation,
  view: View,
): readonly PlatformFinding[] => {
  const { state, subjects, nowMs, dnsPods = [] } = view;
  const service = { apiVersion: 'v1', kind: 'Service', namespace, name, uid: '' };
  const listed = dnsPods.filter(({ facts }) => facts.namespace === namespace);
  const pods = (listed.length > 0 ? listed : state.pods(namespace)).filter(
    ({ facts }) => facts.labels[label] === value && !hasEnded(facts),
  );
  // A workload named kube-dns that is scaled to zero is ignored: GKE leaves it so when it uses Cloud DNS.
  const workloads = state
    .workloads(namespace)
    .filter(
      ({ podLabels, ref, desiredReplicas }) =>
        podLabels[label] === value && (desiredReplicas > 0 || ref.name !== value),
    );
  // This distribution does not run its DNS here.
  if (pods.length === 0 && workloads.length === 0) return [];
  const absence = absenceOf(service, pods, workloads, view);
  // The Service may also select other pods than those with the label, and one of them may be Ready.
  if (!absence || backendOf(service, view).pods.some(({ facts }) => facts.ready)) return [];
  if (nodesHaveOwnDns(view)) return [];
  const isStopped =
    workloads.length > 0 &&
    workloads.every(({ ref, desiredReplicas }) => desiredReplicas === 0 && hasReplicas(ref.kind));
  const fromMs = (absence.sinceMs ?? view.seenSinceMs?.(service) ?? nowMs) - PROBE_MS;
  const isDnsServer = ({ workload, finding }: ExaminedWorkload): boolean =>
    workload.podLabels[label] === value ||
    pods.some(({ facts }) => facts.uid === finding?.pods?.[0]?.uid);
  const harmed = subjects.filter((each) => !isDnsServer(each) && isHarmedByDns(each, fromMs));
  return [
    {
      ...absence,
      object: service,
      reason: 'DnsUnavailable',
      message: `the cluster's DNS ${absence.message}`,
      level: 'Outage',
      impact: 'no pod can look up a name',
      fix: 'repair the DNS servers before anything else: what has failed since may recover with them',
      ...(harmed.length > 0 && { waitMs: 0 }),
      // Servers that were scaled to zero without harm may have been replaced by another DNS, so they are only noted.
      ...(isStopped && harmed.length === 0 && { note: 'DNS servers that are scaled to zero' }),
      victims: harmed.map(explained),
      forVictims: "the cluster's DNS was already down when this began",
    },
  ];
};

export const deadDns = (view: View): readonly PlatformFinding[] =>
  [STANDARD, OPENSHIFT].flatMap((location) => findingsAt(location, view));
