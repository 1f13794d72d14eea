// SPDX-License-Identifier: Apache-2.0
import type { ResourceType } from '../kubernetes/client/resource.ts';

const type = (
  group: string,
  version: string,
  [resource, kind]: readonly [string, string],
  namespaced = true,
): ResourceType => ({ group, version, resource, kind, namespaced });

const own = (resource: string, kind: string, namespaced = true): ResourceType =>
  type('homeostat.dev', 'v1alpha1', [resource, kind], namespaced);

const admission = (resource: string, kind: string): ResourceType =>
  type('admissionregistration.k8s.io', 'v1', [resource, kind], false);

/** What the command line reads besides the built-in resources that everything here knows. */
export const KINDS = {
  actions: own('healingactions', 'HealingAction'),
  approvals: own('healingapprovals', 'HealingApproval'),
  proposals: own('healingproposals', 'HealingProposal'),
  policies: own('healingpolicies', 'HealingPolicy'),
  clusterPolicies: own('clusterhealingpolicies', 'ClusterHealingPolicy', false),
  invariants: own('invariantspecs', 'InvariantSpec'),
  holds: own('replicaholds', 'ReplicaHold'),
  groups: own('quorumgroups', 'QuorumGroup'),
  verdicts: own('releaseverdicts', 'ReleaseVerdict'),
  trackRecords: own('trackrecords', 'TrackRecord'),
  incidents: own('incidents', 'Incident'),
  daemonSets: type('apps', 'v1', ['daemonsets', 'DaemonSet']),
  secrets: type('', 'v1', ['secrets', 'Secret']),
  events: type('', 'v1', ['events', 'Event']),
  autoscalers: type('autoscaling', 'v2', ['horizontalpodautoscalers', 'HorizontalPodAutoscaler']),
  verticalAutoscalers: type('autoscaling.k8s.io', 'v1', [
    ...(['verticalpodautoscalers', 'VerticalPodAutoscaler'] as const),
  ]),
  admissionPolicies: admission('validatingadmissionpolicies', 'ValidatingAdmissionPolicy'),
  admissionBindings: admission(
    'validatingadmissionpolicybindings',
    'ValidatingAdmissionPolicyBinding',
  ),
  scaledObjects: type('keda.sh', 'v1alpha1', ['scaledobjects', 'ScaledObject']),
} as const;
