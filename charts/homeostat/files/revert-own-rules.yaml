# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The values of reverts and recent deploys. The chart creates it.
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [LEASE_NAME-revert]
  verbs: [get, patch]
