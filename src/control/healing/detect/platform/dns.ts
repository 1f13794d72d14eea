// SPDX-License-Identifier: Apache-2.0
/** Finds that the cluster's DNS has no server. Pure. */
import { isOfProgram } from '../../../../base/domain/outage.ts';
import { hasEnded } from '../availability/evictions.ts';
import { absenceOf, backendOf } from './backends.ts';
import { explained, type PlatformFinding, type View } from './finding.ts';

/** Distributions name the Service differently, but all keep this label for CoreDNS. */
export const DNS = { namespace: 'kube-system', label: 'k8s-app', name: 'kube-dns' } as const;
const SERVICE = {
  apiVersion: 'v1',
  kind: 'Service',
  namespace: DNS.namespace,
  name: DNS.name,
  uid: '',
};
/** A server fails before its probe says so. */
const PROBE_MS = 60_000;

/** What has worked for this long without these servers does not need them: they may be left over from another DNS. */
export const DNS_HARMS_WITHIN_MS = 1_800_000;

export const deadDns = (view: View): readonly PlatformFinding[] => {
  const { state, subjects, nowMs, dnsPods = state.pods(DNS.namespace) } = view;
  const pods = dnsPods.filter(
    ({ facts }) => facts.labels[DNS.label] === DNS.name && !hasEnded(facts),
  );
  // With Cloud DNS, GKE has its kube-dns scaled to zero.
  const workloads = state
    .workloads(DNS.namespace)
    .filter(
      ({ podLabels, ref, desiredReplicas }) =>
        podLabels[DNS.label] === DNS.name && (desiredReplicas > 0 || ref.name !== DNS.name),
    );
  const absence = pods.length + workloads.length > 0 && absenceOf(SERVICE, pods, workloads, view);
  if (!absence || backendOf(SERVICE, view).pods.some(({ facts }) => facts.ready)) return [];
  const fromMs = (absence.sinceMs ?? view.seenSinceMs?.(SERVICE) ?? nowMs) - PROBE_MS;
  const follows = (atMs: number): boolean => atMs >= fromMs && atMs - fromMs <= DNS_HARMS_WITHIN_MS;
  const harmed = subjects.filter(({ workload, finding, symptomMs = 0 }) => {
    if (
      workload.podLabels[DNS.label] === DNS.name ||
      pods.some(({ facts }) => facts.uid === finding?.pods?.[0]?.uid)
    )
      return false;
    if (finding === undefined) return follows(symptomMs);
    const { reason, sinceMs } = finding;
    return (
      follows(sinceMs) &&
      (reason === 'JobFailed' || (isOfProgram(reason) && reason !== 'OOMKilled'))
    );
  });
  return [
    {
      ...absence,
      object: SERVICE,
      reason: 'DnsUnavailable',
      message: `the cluster's DNS ${absence.message}`,
      level: 'Outage',
      impact: 'no pod can look up a name',
      fix: 'repair the DNS servers before anything else: what has failed since may recover with them',
      ...(harmed.length > 0 && { waitMs: 0 }),
      victims: harmed.map(explained),
      forVictims: "the cluster's DNS was already down when this began",
    },
  ];
};
