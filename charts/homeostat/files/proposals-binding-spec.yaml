# Generated from src/control/change/approval/admission-policy.ts by `npm run gen`; do not edit, nor change what is
# installed: no approval counts when anything differs.
policyName: OPERATOR_NAMESPACE-LEASE_NAME-approvals-proposals
validationActions:
  - Deny
