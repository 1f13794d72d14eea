# Any kind with a scale subresource can be scaled, here an Argo Rollout. Name it by `resourceName` (a Rollout also by
# `selector`), and grant the operator permissions on it: the chart does not.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-payments
  namespace: shop
spec:
  mode: Auto # DryRun only shows what it would set
  targets:
    - name: payments
      apiVersion: argoproj.io/v1alpha1
      kind: Rollout
      resourceName: payments
  actions:
    - name: scale
      autoscale:
        slo:
          latency: 500ms # for 95% of requests
          concurrency: 4 # requests that one pod handles concurrently
        surge: true # adds pods at once while requests queue
        maxReplicas: 40
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: homeostat-rollouts
  namespace: shop
rules:
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get]
  - apiGroups: [argoproj.io]
    resources: [rollouts/scale]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: homeostat-rollouts
  namespace: shop
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: homeostat-rollouts }
subjects:
  - { kind: ServiceAccount, name: homeostat, namespace: homeostat-system }
