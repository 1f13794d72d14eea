# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Before a resize: how much memory is promised to the pods of the node.
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
# Before a resize: how much memory is promised to the pods of the node.
- apiGroups: [homeostat.dev]
  resources: [healingactions]
  verbs: [list]
# Before a resize: how much memory is promised to the pods of the node.
- apiGroups: [metrics.k8s.io]
  resources: [pods]
  verbs: [list]
