# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Watched by the control loop. Faults of the platform. Read live before each decision.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
# What changed before an Incident. Where replicas are and could be; read only for InvariantSpecs that ask for spread, for pods that find no node or fail only on some, and to find the zone of a fault. Those of the members of a quorum target, and those on which alone a release crashes.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
# Faults of the platform.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations]
  verbs: [list]
# Approvals, waivers and proposals count only if the admission policies verify their author.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies]
  resourceNames: [OPERATOR_NAMESPACE-LEASE_NAME-approvals, OPERATOR_NAMESPACE-LEASE_NAME-approvals-waivers, OPERATOR_NAMESPACE-LEASE_NAME-approvals-proposals]
  verbs: [get]
# Approvals, waivers and proposals count only if the admission policies verify their author.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicybindings]
  resourceNames: [OPERATOR_NAMESPACE-LEASE_NAME-approvals, OPERATOR_NAMESPACE-LEASE_NAME-approvals-waivers, OPERATOR_NAMESPACE-LEASE_NAME-approvals-proposals]
  verbs: [get]
# Faults of the platform.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  verbs: [list]
# Faults of the platform.
- apiGroups: [apiregistration.k8s.io]
  resources: [apiservices]
  verbs: [list]
