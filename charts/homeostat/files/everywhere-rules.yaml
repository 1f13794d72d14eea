# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Watched by the control loop. Read live before each decision.
- apiGroups: [homeostat.dev]
  resources: [clusterhealingpolicies]
  verbs: [list, watch]
# The observed state.
- apiGroups: [homeostat.dev]
  resources: [clusterhealingpolicies/status]
  verbs: [patch]
