# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Which shard owns which namespace. The chart creates it; the operator recreates it if it is deleted.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [LEASE_NAME-shards]
  verbs: [get, create, patch]
