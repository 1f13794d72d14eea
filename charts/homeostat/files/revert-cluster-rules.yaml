# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The approval of a revert counts only if these policies check the approver's permissions.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies]
  resourceNames: [OPERATOR_NAMESPACE-LEASE_NAME-approvals-objects, OPERATOR_NAMESPACE-LEASE_NAME-approvals-more-objects]
  verbs: [get]
# The approval of a revert counts only if these policies check the approver's permissions.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicybindings]
  resourceNames: [OPERATOR_NAMESPACE-LEASE_NAME-approvals-objects, OPERATOR_NAMESPACE-LEASE_NAME-approvals-more-objects]
  verbs: [get]
