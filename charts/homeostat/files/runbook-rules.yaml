# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The runbook action.
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, create]
