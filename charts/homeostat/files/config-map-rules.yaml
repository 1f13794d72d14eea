# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Which keys change in those that pods refer to, whether those that a rollback needs exist, and Patroni's leader record; their data is kept only for a revert.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get]
