# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The revert action.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, create, patch]
# The revert action.
- apiGroups: [""]
  resources: [services]
  verbs: [get, create, patch]
# The revert action.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [patch]
# The revert action.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [patch]
# The revert action.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [patch]
# The revert action.
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [patch]
# The revert action.
- apiGroups: [argoproj.io]
  resources: [rollouts/status]
  verbs: [patch]
# The revert action.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [get, patch]
# The revert action.
- apiGroups: [gateway.networking.k8s.io]
  resources: [httproutes]
  verbs: [get, create, patch]
# The revert action.
- apiGroups: [homeostat.dev]
  resources: [incidents]
  verbs: [get]
# The revert action.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, create, patch]
