# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# The case file for the model endpoint.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
