# Generated from charts/homeostat by `make manifests`; do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: homeostat-query
  namespace: homeostat-system
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # A port-forward over WebSocket needs both verbs.
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  # For `kubectl port-forward deployment/homeostat`.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [homeostat]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: homeostat
  namespace: homeostat-system
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
rules:
  # Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
  # Each replica publishes its address on its own pod, and discovers the others that way.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, patch]
  # The operator's own Deployment, which has the same name as the Lease and owns a recreated Lease.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [homeostat]
    verbs: [get]
  # Leader election. The chart creates the Lease; the operator recreates it if it is deleted.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [homeostat]
    verbs: [get, watch, create, update, patch]
  # Emitted on the operator's own Deployment: which replica is the leader, or that there is none.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # Faults of the platform.
  - apiGroups: [homeostat.dev]
    resources: [incidents]
    verbs: [list, watch, create, delete]
  # Faults of the platform.
  - apiGroups: [homeostat.dev]
    resources: [incidents/status]
    verbs: [patch]
  # The totals of each namespace.
  - apiGroups: [homeostat.dev]
    resources: [trackrecords]
    verbs: [get, create]
  # The totals of each namespace.
  - apiGroups: [homeostat.dev]
    resources: [trackrecords/status]
    verbs: [patch]
  # Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
  # The checkpoint of baselines, open faults and notified sources, written with server-side apply.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [homeostat-checkpoint-0, homeostat-checkpoint-1, homeostat-checkpoint-2, homeostat-unheard]
    verbs: [get, create, patch]
