# Generated from src/rbac.ts and the registered actions by `npm run gen`; do not edit.
# When those of the cause of an Incident were edited; their data is not kept.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get]
