# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The checkpoint of baselines and open faults, written with server-side apply.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [LEASE_NAME-checkpoint-0, LEASE_NAME-checkpoint-1, LEASE_NAME-checkpoint-2]
  verbs: [get, create, patch]
