# Generated from charts/homeostat by `make manifests`; do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: homeostat-system-homeostat
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
rules:
  # Generated from src/rbac.ts and the registered actions by `npm run gen`; do not edit.
  # Who else scaled, evicted or restarted: remembered for `kubectl homeostat why`.
  - apiGroups: [""]
    resources: [events]
    verbs: [list, watch]
  # The volume claims of the pod that a decision is about.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # The loop watches them. The action steer. Read live before each decision. The action restart.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
  # The action restart. The action rollback.
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  # The action resize.
  - apiGroups: [""]
    resources: [pods/resize]
    verbs: [patch]
  # The loop watches them. Read live before each decision. What InvariantSpecs are bound to; read only for these.
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch]
  # The action rollback.
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [list]
  # What InvariantSpecs are bound to; read only for these.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get, list]
  # The loop watches them. Read live before each decision. What InvariantSpecs are bound to; read only for these.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get, list, watch]
  # The action autoscale, where no autoscaler owns the replicas.
  - apiGroups: [apps]
    resources: [deployments/scale]
    verbs: [patch]
  # The loop watches them. Read live before each decision. The action restart. The action rollback.
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get, list, watch]
  # The loop watches them. Read live before each decision. What InvariantSpecs are bound to; read only for these.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch]
  # The action autoscale, where no autoscaler owns the replicas.
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    verbs: [patch]
  # The action rollback.
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [get, list, watch]
  # The action autoscale raises their minimum. What InvariantSpecs are bound to; read only for these.
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [get, list, patch]
  # Told on the target and the Incident; repeats become a series.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The loop watches them. Read live before each decision. The record is written before the effect. Ended ones expire.
  - apiGroups: [homeostat.dev]
    resources: [healingactions]
    verbs: [get, list, watch, create, delete]
  # How far an action has come; the epoch of a new leader.
  - apiGroups: [homeostat.dev]
    resources: [healingactions/status]
    verbs: [patch]
  # What people say to actions that wait for them. Old ones expire after their record.
  - apiGroups: [homeostat.dev]
    resources: [healingapprovals]
    verbs: [list, watch, delete]
  # What became of an approval.
  - apiGroups: [homeostat.dev]
    resources: [healingapprovals/status]
    verbs: [patch]
  # The loop watches them. Read live before each decision.
  - apiGroups: [homeostat.dev]
    resources: [healingpolicies]
    verbs: [get, list, watch]
  # What is seen.
  - apiGroups: [homeostat.dev]
    resources: [healingpolicies/status]
    verbs: [patch]
  # The loop watches them. One for each finding. Ended ones expire.
  - apiGroups: [homeostat.dev]
    resources: [incidents]
    verbs: [list, watch, create, delete]
  # What is seen.
  - apiGroups: [homeostat.dev]
    resources: [incidents/status]
    verbs: [patch]
  # The loop watches them. Read live before each decision.
  - apiGroups: [homeostat.dev]
    resources: [invariantspecs]
    verbs: [list, watch]
  # What is seen.
  - apiGroups: [homeostat.dev]
    resources: [invariantspecs/status]
    verbs: [patch]
  # One for each quorum target.
  - apiGroups: [homeostat.dev]
    resources: [quorumgroups]
    verbs: [get, list, watch, create, delete]
  # What is seen; each move of a leader is written before it is sent.
  - apiGroups: [homeostat.dev]
    resources: [quorumgroups/status]
    verbs: [patch]
  # One for each workload that is scaled.
  - apiGroups: [homeostat.dev]
    resources: [replicaholds]
    verbs: [get, list, watch, create, delete]
  # Each change of replicas is written before it is sent.
  - apiGroups: [homeostat.dev]
    resources: [replicaholds/status]
    verbs: [patch]
  # The action autoscale raises their minimum.
  - apiGroups: [keda.sh]
    resources: [scaledobjects]
    verbs: [list, patch]
  # The independent witness of memory figures.
  - apiGroups: [metrics.k8s.io]
    resources: [pods]
    verbs: [list]
  # Read live before each decision.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list]
  # Read live before each decision. What InvariantSpecs are bound to; read only for these.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: homeostat-system-homeostat-cluster
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
rules:
  # Generated from src/rbac.ts and the registered actions by `npm run gen`; do not edit.
  # The loop watches them. Read live before each decision.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch]
  # Where replicas are and could be; read only for InvariantSpecs that ask for spread. Those of the members of a quorum target.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  # No approval counts unless it is proven who makes it.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies]
    resourceNames: [homeostat-system-homeostat-approvals]
    verbs: [get]
  # No approval counts unless it is proven who makes it.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicybindings]
    resourceNames: [homeostat-system-homeostat-approvals]
    verbs: [get]
  # Generated from src/rbac.ts and the registered actions by `npm run gen`; do not edit.
  # The loop watches them. Read live before each decision.
  - apiGroups: [homeostat.dev]
    resources: [clusterhealingpolicies]
    verbs: [list, watch]
  # What is seen.
  - apiGroups: [homeostat.dev]
    resources: [clusterhealingpolicies/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: homeostat-system-homeostat-view
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [homeostat.dev]
    resources:
      - clusterhealingpolicies
      - healingactions
      - healingapprovals
      - healingpolicies
      - incidents
      - invariantspecs
      - quorumgroups
      - replicaholds
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: homeostat-system-homeostat-edit
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [homeostat.dev]
    resources: [clusterhealingpolicies, healingpolicies, invariantspecs]
    verbs: [create, update, patch, delete]
