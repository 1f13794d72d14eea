# Generated from src/operator/rbac.ts and the registered actions by `npm run gen`; do not edit.
# Patroni's leader record; read only for quorum targets.
- apiGroups: [""]
  resources: [endpoints]
  verbs: [get]
# Who else scaled, evicted or restarted: kept for `kubectl homeostat why`. Why a pod is not Ready, for the trigger `unavailable`.
- apiGroups: [""]
  resources: [events]
  verbs: [list, watch]
# What changed before an Incident. The raiseLimit action. The resize action.
- apiGroups: [""]
  resources: [limitranges]
  verbs: [list, watch]
# Faults of the platform. The PersistentVolumeClaims of the pod that a decision is about.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list]
# Watched by the control loop. The steer action. Read live before each decision. The restart action. The restartWorkload action.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch]
# The steer action. The raiseLimit action. The restart action. The restartWorkload action. The revert action. The rollback action.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# The raiseLimit action. The resize action.
- apiGroups: [""]
  resources: [pods/resize]
  verbs: [patch]
# What changed before an Incident. The raiseLimit action. The resize action.
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list, watch]
# Watched by the control loop. Read live before each decision. Objects that InvariantSpecs bind; read only for those.
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch]
# The rollback action.
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [list]
# Their changes, and policies that target them. Objects that InvariantSpecs bind; read only for those.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [get, list, watch]
# Watched by the control loop. Read live before each decision. Objects that InvariantSpecs bind; read only for those.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch]
# The autoscale action, where no autoscaler owns the replicas.
- apiGroups: [apps]
  resources: [deployments/scale]
  verbs: [patch]
# Watched by the control loop. Read live before each decision. The restart action. The restartWorkload action. The rollback action.
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get, list, watch]
# Watched by the control loop. Read live before each decision. Objects that InvariantSpecs bind; read only for those.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch]
# The autoscale action, where no autoscaler owns the replicas.
- apiGroups: [apps]
  resources: [statefulsets/scale]
  verbs: [patch]
# Which commit a bad release came from, and whether Argo CD leaves the replicas to others.
- apiGroups: [argoproj.io]
  resources: [applications]
  verbs: [get]
# Their changes, and policies that target them. The rollback action.
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [get, list, watch]
# What changed before an Incident. Faults of the platform. The autoscale action raises their minimum. Objects that InvariantSpecs bind; read only for those.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [get, list, watch, patch]
# The condition Verified of a policy: whether a VPA conflicts with it or with an HPA.
- apiGroups: [autoscaling.k8s.io]
  resources: [verticalpodautoscalers]
  verbs: [list]
# Their changes, and policies that target them.
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [list, watch]
# Their changes, and policies that target them. The rollback action.
- apiGroups: [batch]
  resources: [jobs]
  verbs: [list, watch]
# Emitted on the target and the Incident; repeats become a series.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
# What changed before an Incident.
- apiGroups: [gateway.networking.k8s.io]
  resources: [httproutes]
  verbs: [list, watch]
# Which commit a bad release came from, and whether Argo CD leaves the replicas to others.
- apiGroups: [helm.toolkit.fluxcd.io]
  resources: [helmreleases]
  verbs: [get]
# Watched by the control loop. Read live before each decision. Each action is recorded before it is carried out. Finished ones are deleted when they expire.
- apiGroups: [homeostat.dev]
  resources: [healingactions]
  verbs: [get, list, watch, create, delete]
# The progress of an action; the epoch of a new leader.
- apiGroups: [homeostat.dev]
  resources: [healingactions/status]
  verbs: [patch]
# Decisions on actions that are waiting for approval. Old ones are deleted after the object that they refer to.
- apiGroups: [homeostat.dev]
  resources: [healingapprovals]
  verbs: [list, watch, delete]
# Whether an approval was counted.
- apiGroups: [homeostat.dev]
  resources: [healingapprovals/status]
  verbs: [patch]
# Watched by the control loop. Read live before each decision.
- apiGroups: [homeostat.dev]
  resources: [healingpolicies]
  verbs: [get, list, watch]
# The observed state.
- apiGroups: [homeostat.dev]
  resources: [healingpolicies/status]
  verbs: [patch]
# What models propose. The operator creates one only for an answer of its own endpoint.
- apiGroups: [homeostat.dev]
  resources: [healingproposals]
  verbs: [list, watch, create, delete]
# What became of a proposal.
- apiGroups: [homeostat.dev]
  resources: [healingproposals/status]
  verbs: [patch]
# Watched by the control loop. One for each detected problem. Finished ones are deleted when they expire.
- apiGroups: [homeostat.dev]
  resources: [incidents]
  verbs: [list, watch, create, delete]
# The observed state.
- apiGroups: [homeostat.dev]
  resources: [incidents/status]
  verbs: [patch]
# Watched by the control loop. Read live before each decision.
- apiGroups: [homeostat.dev]
  resources: [invariantspecs]
  verbs: [list, watch]
# The observed state.
- apiGroups: [homeostat.dev]
  resources: [invariantspecs/status]
  verbs: [patch]
# One for each quorum target.
- apiGroups: [homeostat.dev]
  resources: [quorumgroups]
  verbs: [get, list, watch, create, delete]
# The observed state; each leader transfer is recorded before it is sent.
- apiGroups: [homeostat.dev]
  resources: [quorumgroups/status]
  verbs: [patch]
# One for each selected workload.
- apiGroups: [homeostat.dev]
  resources: [releaseverdicts]
  verbs: [list, watch, create, delete]
# The verdict on each release.
- apiGroups: [homeostat.dev]
  resources: [releaseverdicts/status]
  verbs: [patch]
# One for each workload that is scaled.
- apiGroups: [homeostat.dev]
  resources: [replicaholds]
  verbs: [get, list, watch, create, delete]
# Each scaling change is recorded before it is sent.
- apiGroups: [homeostat.dev]
  resources: [replicaholds/status]
  verbs: [patch]
# The totals of each namespace.
- apiGroups: [homeostat.dev]
  resources: [trackrecords]
  verbs: [get, create]
# The totals of each namespace.
- apiGroups: [homeostat.dev]
  resources: [trackrecords/status]
  verbs: [patch]
# The autoscale action raises their minimum.
- apiGroups: [keda.sh]
  resources: [scaledobjects]
  verbs: [list, patch]
# Which commit a bad release came from, and whether Argo CD leaves the replicas to others.
- apiGroups: [kustomize.toolkit.fluxcd.io]
  resources: [kustomizations]
  verbs: [get]
# An independent source of memory metrics.
- apiGroups: [metrics.k8s.io]
  resources: [pods]
  verbs: [list]
# What changed before an Incident.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [list, watch]
# What changed before an Incident. Read live before each decision.
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, watch]
# What changed before an Incident. Faults of the platform. Read live before each decision. Objects that InvariantSpecs bind; read only for those.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch]
# Which commit a bad release came from, and whether Argo CD leaves the replicas to others.
- apiGroups: [source.toolkit.fluxcd.io]
  resources: [gitrepositories]
  verbs: [get]
# Which commit a bad release came from, and whether Argo CD leaves the replicas to others.
- apiGroups: [source.toolkit.fluxcd.io]
  resources: [helmcharts]
  verbs: [get]
# Which commit a bad release came from, and whether Argo CD leaves the replicas to others.
- apiGroups: [source.toolkit.fluxcd.io]
  resources: [ocirepositories]
  verbs: [get]
# What changed before an Incident.
- apiGroups: [traefik.io]
  resources: [ingressroutes]
  verbs: [list, watch]
