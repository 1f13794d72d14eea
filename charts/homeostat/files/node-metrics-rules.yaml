# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Whether a node has the memory that a resize or the raiseLimit action would let a pod use.
- apiGroups: [metrics.k8s.io]
  resources: [nodes]
  verbs: [get]
