# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The rollback action.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
# The rollback action.
- apiGroups: [""]
  resources: [serviceaccounts]
  verbs: [get]
# The rollback action.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [patch]
# The rollback action.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [patch]
# The rollback action.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [patch]
# The rollback action.
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [patch]
# The rollback action.
- apiGroups: [argoproj.io]
  resources: [rollouts/status]
  verbs: [patch]
