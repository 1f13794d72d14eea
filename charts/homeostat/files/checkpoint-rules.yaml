# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The checkpoint of baselines, open faults and notified sources, written with server-side apply.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [LEASE_NAME-checkpoint-0, LEASE_NAME-checkpoint-1, LEASE_NAME-checkpoint-2, LEASE_NAME-unheard]
  verbs: [get, create, patch]
