# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clusterhealingpolicies.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Cluster
  names:
    kind: ClusterHealingPolicy
    listKind: ClusterHealingPolicyList
    plural: clusterhealingpolicies
    singular: clusterhealingpolicy
    shortNames:
      - chpol
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Mode
          type: string
          jsonPath: .status.effectiveMode
          description: Effective mode after the operator's cap.
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          description: Whether the operator has accepted the policy.
        - name: Namespaces
          type: integer
          jsonPath: .status.namespaces
          description: Namespaces currently selected.
        - name: Workloads
          type: integer
          jsonPath: .status.targets.workloads
          description: Workloads selected in those namespaces.
        - name: Active
          type: string
          jsonPath: .status.triggers[?(@.state=="Firing")].name
          description: The trigger that is firing.
        - name: Last
          type: string
          jsonPath: .status.lastAction.phase
          description: Phase of the newest action.
        - name: Overridden
          type: string
          jsonPath: .status.conditions[?(@.type=="Overridden")].message
          description: Workloads for which a HealingPolicy in their own namespace takes precedence.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      selectableFields:
        - jsonPath: .spec.mode
      schema:
        openAPIV3Schema:
          type: object
          description: ClusterHealingPolicy applies a HealingPolicy to every namespace that a selector matches. All limits are counted per namespace. A HealingPolicy that targets the same workload takes precedence.
          required:
            - spec
          properties:
            apiVersion:
              type: string
              description: homeostat.dev/v1alpha1
            kind:
              type: string
              description: Kind of the object.
            metadata:
              type: object
            spec:
              type: object
              properties:
                mode:
                  type: string
                  enum:
                    - Observe
                    - DryRun
                    - Approve
                    - Auto
                  default: DryRun
                  description: "Observe: detect and report. DryRun: also plan, run a server-side dry run and record the result. Approve: also act, after a user approves each action. Auto: act alone where that is known to be safe, and otherwise ask for approval, as most fixes still do (docs/reference/approval-reasons.md). The operator's cap and the namespace annotation `homeostat.dev/max-mode` may lower the mode."
                suspend:
                  type: boolean
                  default: false
                  description: "Advanced: No new action starts while this is true."
                pauseRequests:
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 253
                  maxItems: 16
                  x-kubernetes-list-type: set
                  default: []
                  description: "Advanced: Who has paused the policy. No new action starts while the list is not empty."
                priority:
                  type: integer
                  format: int32
                  minimum: -1000
                  maximum: 1000
                  default: 0
                  description: "Advanced: If two policies target one workload, the one with the higher priority acts. If they are equal, neither does."
                additive:
                  type: boolean
                  description: "Advanced: The policy neither conflicts with nor overrides one that watches other alerts, log texts or invariants. A policy with only rules also stands beside one that has the same trigger without a rule, except for `memoryLeak`. It is enough that one of the two sets this. By default, triggers of the same kind compete."
                targets:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Name of the target, unique in the policy.
                      apiVersion:
                        type: string
                        maxLength: 64
                        pattern: ^([a-z0-9][-a-z0-9.]*\/)?v[0-9][a-z0-9]*$
                        default: apps/v1
                        description: API version of the workloads.
                      kind:
                        type: string
                        minLength: 1
                        maxLength: 63
                        description: With its API version, one of apps/v1 Deployment, apps/v1 StatefulSet, argoproj.io/v1alpha1 Rollout, apps/v1 DaemonSet, batch/v1 CronJob, batch/v1 Job, v1 Pod. Pod stands for the pods of any other controller, grouped by their owner. A policy that only scales supports any kind with the scale subresource.
                      resourceName:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Selects one workload by name. Mutually exclusive with `selector`.
                      selector:
                        type: object
                        properties:
                          matchLabels:
                            type: object
                            additionalProperties:
                              type: string
                              maxLength: 63
                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                            maxProperties: 16
                            x-kubernetes-validations:
                              - rule: self.all(key, key.size() <= 317)
                                message: every key must have at most 317 characters
                            description: Labels that must all be present with these values.
                          matchExpressions:
                            type: array
                            items:
                              type: object
                              properties:
                                key:
                                  type: string
                                  minLength: 1
                                  maxLength: 317
                                  pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?\/)?([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$
                                  description: Key of the label.
                                operator:
                                  type: string
                                  enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                  description: How the label is compared; NotIn also selects objects without the label.
                                values:
                                  type: array
                                  items:
                                    type: string
                                    maxLength: 63
                                    pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                  maxItems: 32
                                  x-kubernetes-list-type: atomic
                                  description: Values for In and NotIn. Omit for Exists and DoesNotExist.
                              required:
                                - key
                                - operator
                              x-kubernetes-validations:
                                - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && self.values.size() > 0 : !has(self.values) || self.values.size() == 0"
                                  message: must have `values` with In and NotIn, and none with Exists and DoesNotExist
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            description: "Advanced: Requirements that must all be met."
                        description: Selects workloads by their own labels, not those of their pods; `{}` selects all of the kind. Mutually exclusive with `resourceName`.
                      exclude:
                        type: object
                        properties:
                          names:
                            type: array
                            items:
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            maxItems: 32
                            x-kubernetes-list-type: set
                            description: Names of workloads.
                        required:
                          - names
                        description: "Advanced: Workloads to exclude from the selection."
                      containers:
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxItems: 16
                        minItems: 1
                        x-kubernetes-list-type: set
                        description: "Advanced: Containers to watch. Defaults to all."
                      quorum:
                        type: object
                        properties:
                          system:
                            type: string
                            enum:
                              - etcd
                              - patroni
                              - sentinel
                            description: "The database system: `etcd`, `patroni` for PostgreSQL, or `sentinel` for Redis and Valkey with a Sentinel in each pod. Members of etcd and Patroni must have the names of their pods. For another database, leave `quorum` out, and write a rule with a `runbook` on its alerts."
                          managedBy:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: Another manager of the members, such as an operator. If set, repairs are prepared but never run. A controller that owns the StatefulSet counts even if it is not named here.
                          port:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 65535
                            description: Client port of each pod, or that of Patroni's REST API. Defaults to 2379 for etcd. For the others it is found in the pod template.
                          sentinelPort:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 65535
                            description: "For `sentinel`: the port of each pod's Sentinel. By default it is found in the pod template."
                          clusterName:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: Patroni's `scope`, or the name under which the Sentinels monitor the primary. Needed only if it is ambiguous.
                          allowWithoutFailover:
                            type: boolean
                            description: "For `patroni` and `sentinel`: lets replicas be restarted, added and removed under the verdict CannotFailOver, if all have caught up. The primary is still not stopped. Defaults to false."
                          readMetrics:
                            type: boolean
                            description: No effect. The operator always reads etcd's peer metrics.
                          serverName:
                            type: string
                            maxLength: 253
                            pattern: ^(\{pod\}|[a-z0-9])[-a-z0-9.]*$
                            description: "Enables TLS: the name in each member's certificate, such as `{pod}.etcd.db.svc`. It is never resolved in DNS."
                        required:
                          - system
                        description: "Advanced: Declares that the pods are members of a quorum-based database. No policy restarts or scales it unless it is Healthy and keeps its majority."
                    required:
                      - name
                      - kind
                    x-kubernetes-validations:
                      - rule: has(self.resourceName) != has(self.selector)
                        message: "must have exactly one of `resourceName` and `selector`: name one workload, or select several by labels"
                      - rule: "!has(self.quorum) || self.kind == 'StatefulSet' && self.apiVersion == 'apps/v1'"
                        message: "must have `kind: StatefulSet` for `quorum`"
                      - rule: "!has(self.quorum) || !has(self.quorum.sentinelPort) || self.quorum.system in ['sentinel']"
                        message: "must have `quorum.system` sentinel for `quorum.sentinelPort`: remove the field, which no other database has"
                      - rule: "!has(self.quorum) || !has(self.quorum.allowWithoutFailover) || self.quorum.system in ['patroni', 'sentinel']"
                        message: "must have `quorum.system` patroni or sentinel for `quorum.allowWithoutFailover`: remove the field, which no other database has"
                      - rule: "!has(self.quorum) || !has(self.quorum.clusterName) || self.quorum.system in ['patroni', 'sentinel']"
                        message: "must have `quorum.system` patroni or sentinel for `quorum.clusterName`: remove the field, which no other database has"
                      - rule: (self.apiVersion + ' ' + self.kind) in ['apps/v1 Deployment', 'apps/v1 StatefulSet', 'argoproj.io/v1alpha1 Rollout', 'apps/v1 DaemonSet', 'batch/v1 CronJob', 'batch/v1 Job', 'v1 Pod'] || self.apiVersion != 'apps/v1' && has(self.resourceName)
                        message: "`apiVersion` and `kind` must be one of apps/v1 Deployment, apps/v1 StatefulSet, argoproj.io/v1alpha1 Rollout, apps/v1 DaemonSet, batch/v1 CronJob, batch/v1 Job, v1 Pod; for `autoscale`, name one of any kind by its `apiVersion` and `resourceName`; instead of a Node, target a DaemonSet that runs on it"
                      - rule: "!has(self.resourceName) || !has(self.exclude) || !(self.resourceName in self.exclude.names)"
                        message: "must not exclude the workload that `resourceName` names: remove one of the two"
                  maxItems: 32
                  minItems: 1
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: Workloads in each selected namespace. A HealingPolicy in the namespace that targets the same workload with the same detector takes precedence.
                triggers:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Name of the trigger, unique in the policy.
                      alert:
                        type: object
                        properties:
                          names:
                            type: array
                            items:
                              type: string
                              minLength: 1
                              maxLength: 253
                            minItems: 1
                            maxItems: 32
                            x-kubernetes-list-type: atomic
                            description: "Advanced: Names of the alerts that count. One of these that names only the namespace counts for every target, and a rule then asks unless the policy names its one target. Defaults to all alerts that name the workload, one of its pods or its Service."
                          severities:
                            type: array
                            items:
                              type: string
                              minLength: 1
                              maxLength: 253
                            minItems: 1
                            maxItems: 8
                            x-kubernetes-list-type: atomic
                            description: Values of the label `severity` that count. Defaults to any if `names` is set, otherwise to all but `info` and `none`.
                          matchLabels:
                            type: object
                            additionalProperties:
                              type: string
                              maxLength: 253
                            maxProperties: 16
                            x-kubernetes-validations:
                              - rule: self.all(key, key.size() <= 253)
                                message: every key must have at most 253 characters
                            description: "Advanced: Labels that an alert must have, such as `queue: orders`."
                          workloadLabel:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: "Advanced: The label whose value is the name of the workload, such as `consumergroup`. It takes the place of `pod`, `service` and `deployment`."
                          about:
                            type: string
                            enum:
                              - Target
                              - Backend
                            description: "Advanced: Lets a rule act without approval on the series of another program. Target: every alert that matches is about the policy's one target, even with the `pod` of a broker or an exporter. Backend: an alert on a proxy's series is about the workload behind the route."
                          reportOnly:
                            type: boolean
                            description: If true, an alert is listed in the Incident of its workload, and opens one only if there is none. No diagnosis or action depends on it, not even a rule. Without Alertmanager the trigger does nothing. Defaults to false.
                        description: Watches for alerts in Alertmanager. Needs the chart value `alertmanager.url`.
                        x-kubernetes-validations:
                          - rule: "!has(self.about) || self.about != 'Target' || (has(self.names) && !has(self.workloadLabel))"
                            message: "must have `names` and no `workloadLabel` for `about: Target`: list the alerts that are about the target"
                        x-kubernetes-map-type: atomic
                      backlog:
                        type: object
                        properties:
                          allowedWait:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('30s') && duration(self) <= duration('24h')
                                message: must be a duration from 30s to 24h, such as 90s or 1h30m
                            description: "Advanced: For how long a queue may keep its messages. Raise it for a consumer that works in batches. Defaults to 50s."
                        description: Watches the queues that a workload names in the annotation `homeostat.dev/queue` or in a KEDA ScaledObject. Needs the chart value `prometheus.url`.
                        x-kubernetes-map-type: atomic
                      crashLoop:
                        type: object
                        properties:
                          crashes:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 10
                            description: "Advanced: Number of terminations of one container, each within 15 minutes of the last, that make a crash loop. Defaults to 3."
                        description: Watches for containers that keep crashing.
                        x-kubernetes-map-type: atomic
                      deadlock:
                        type: object
                        description: Watches for deadlocks, and finds the pods that block the others. It has no settings.
                        x-kubernetes-map-type: atomic
                      errorRate:
                        type: object
                        properties:
                          minIncreasePercent:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 80
                            description: "Advanced: Percentage of requests that may fail above twice the usual error rate. Defaults to 2."
                        description: Watches for workloads whose error rate is higher than usual.
                        x-kubernetes-map-type: atomic
                      latency:
                        type: object
                        properties:
                          factor:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 100
                            description: "Advanced: A request is slow if it takes this many times the usual duration. Defaults to 2."
                          minIncreaseMilliseconds:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 600000
                            description: "Advanced: A smaller increase never counts as slow. Defaults to 50."
                        description: Watches for workloads that respond more slowly than usual.
                        x-kubernetes-map-type: atomic
                      livelock:
                        type: object
                        description: Watches for retry storms, for a consumer that processes the same offset again and again, and for two controllers that keep reverting one field. While one lasts, the workload is not restarted for a symptom, and autoscaling is held back.
                        x-kubernetes-map-type: atomic
                      logText:
                        type: object
                        properties:
                          contains:
                            type: string
                            minLength: 3
                            maxLength: 200
                            description: Required. Plain text, in any case, within the first 512 bytes of a log record or of its exception.
                          minLines:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 100
                            description: How many records must have it. Defaults to 1.
                          within:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('1h')
                                message: must be a duration from 1m to 1h, such as 90s or 1h30m
                            description: The time in which they are counted. The trigger ends after as long without one, or with the pods that logged them. Defaults to 5m.
                        required:
                          - contains
                        description: "Advanced: Watches for a text in OTLP logs. Only a rule acts on it, and always asks for approval."
                        x-kubernetes-map-type: atomic
                      memoryLeak:
                        type: object
                        properties:
                          horizon:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('720h')
                                message: must be a duration from 1s to 720h, such as 90s or 1h30m
                            description: "Advanced: Act when the container would run out of memory within this time. By default, as late as still lets the replacement be Ready in time; 30m if `resolution` is set."
                          resolution:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')
                                message: must be a duration from 1s to 24h, such as 90s or 1h30m
                            description: "Advanced: Length of one bucket of samples; all other durations of the detector are multiples of it. Set it only for a leak that kills within about three minutes: by default, both leaks that take minutes and leaks that take weeks are found. 5m with a horizon of 30m is treated as unset."
                          minSlopeBytesPerHour:
                            type: integer
                            format: int64
                            minimum: 0
                            maximum: 1099511627776
                            description: "Advanced: Minimum growth that counts as a leak, in bytes per hour. Defaults to 0."
                        description: Watches for containers whose memory grows towards their limit.
                        x-kubernetes-validations:
                          - rule: "!has(self.resolution) || !(has(self.horizon) ? self.horizon : '30m').matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.resolution.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration((has(self.horizon) ? self.horizon : '30m')) >= duration(self.resolution)"
                            message: "`horizon` must be at least `resolution`, or the leak is found too late: lengthen `horizon` or shorten `resolution`"
                        x-kubernetes-map-type: atomic
                      newLogPattern:
                        type: object
                        properties:
                          minLines:
                            type: integer
                            format: int64
                            minimum: 4
                            maximum: 100000
                            description: Minimum number of lines with a new pattern. Defaults to 10.
                          warnings:
                            type: boolean
                            description: Whether new warnings count too. By default, only errors count.
                        description: "Advanced: Watches for log lines with a new pattern. For a known text, use `logText`."
                        x-kubernetes-map-type: atomic
                      race:
                        type: object
                        description: "Advanced: Watches for lost updates and check-then-act races. No action follows."
                        x-kubernetes-map-type: atomic
                      requestRate:
                        type: object
                        properties:
                          factor:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 100
                            description: Factor above the usual request rate that counts as a surge, or below it as a drop. Defaults to 3.
                        description: "Advanced: Watches for workloads that get far more or far fewer requests than usual."
                        x-kubernetes-map-type: atomic
                      rolloutRegression:
                        type: object
                        properties:
                          within:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('30s') && duration(self) <= duration('24h')
                                message: must be a duration from 30s to 24h, such as 90s or 1h30m
                            description: "Advanced: A fault that begins later than this after the rollout has finished is not attributed to it. Defaults to 5m."
                          readyWithin:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('5s') && duration(self) <= duration('24h')
                                message: must be a duration from 5s to 24h, such as 90s or 1h30m
                            description: "Advanced: Time from creation within which the first new pod must be Ready. Defaults to three times what previous pods took, between 1m and 10m, counted from its start; 2m more if it does not start. While previous pods serve, also at least what its startup probe allows, or 10m for init containers and scheduling."
                        description: Watches for rollouts whose pods perform worse than those of the previous template.
                        x-kubernetes-map-type: atomic
                      slowQuery:
                        type: object
                        properties:
                          slowMilliseconds:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 3600000
                            description: "Advanced: A statement that takes this long is slow even if it always did. Defaults to 1000."
                          repeats:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 100000
                            description: "Advanced: Number of executions of one statement in one trace that counts as an N+1. Defaults to 10."
                        description: Watches for slow and repeated database statements, and for exhausted pools.
                        x-kubernetes-map-type: atomic
                      staleRead:
                        type: object
                        properties:
                          maxLagSeconds:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 86400
                            description: The lag that a replica may have even if no stale read is seen. Defaults to 30.
                        description: "Advanced: Watches for reads from a PostgreSQL replica that lags. No action follows."
                        x-kubernetes-map-type: atomic
                      volumeFilling:
                        type: object
                        properties:
                          horizon:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('720h')
                                message: must be a duration from 1m to 720h, such as 90s or 1h30m
                            description: "Advanced: Fire when a volume would be full within this time. Defaults to 24h."
                          fullPercent:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 100
                            description: "Advanced: Fire at this usage, whether or not it is growing. Defaults to 95."
                          reportOnly:
                            type: boolean
                            description: If true, a volume only opens a warning, which is merged into any other Incident of its workload. No diagnosis or action depends on it, not even a rule. A workload without volume metrics is left out. Defaults to false.
                        description: Watches for volumes that run out of space or inodes.
                        x-kubernetes-map-type: atomic
                      quorumLoss:
                        type: object
                        description: "Advanced: A `quorum` target has lost quorum or cannot commit: NoMajority, Stalled, NoPrimary or WritesRefused. Also if no etcd member serves for a minute, for an unknown reason."
                        x-kubernetes-map-type: atomic
                      networkPartition:
                        type: object
                        description: "Advanced: Members of a `quorum` target are partitioned from each other: Isolated, Partial, Asymmetric, MinorityView, NoMajority among running members, or TwoPrimaries that cannot reach each other. Also if an etcd member does not serve for a minute, for an unknown reason."
                        x-kubernetes-map-type: atomic
                      replicationFailure:
                        type: object
                        description: "Advanced: A primary with replicas is at risk of losing writes or serving old data: TwoPrimaries, DataLost, NotReplicating, Lagging or CannotFailOver."
                        x-kubernetes-map-type: atomic
                      invariantViolated:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Name of an InvariantSpec in the workload's namespace.
                        required:
                          - name
                        description: "Advanced: Fires while an InvariantSpec does not hold for a target, once its `for` has passed."
                        x-kubernetes-map-type: atomic
                      unavailable:
                        type: object
                        properties:
                          after:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                                message: must be a duration from 10s to 24h, such as 90s or 1h30m
                            description: "Advanced: How long a replica may be missing, in addition to the time that it needs to start. Defaults to 1m."
                          afterChange:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                                message: must be a duration from 10s to 24h, such as 90s or 1h30m
                            description: "Advanced: Shortens `after` if no request can reach a workload that served until a change. A start that the manifest explains, as with the strategy Recreate or a startup probe, still gets its time. Defaults to 10s, unless you set `after` or a rule names the trigger."
                          nodeWithin:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('24h')
                                message: must be a duration from 10s to 24h, such as 90s or 1h30m
                            description: "Advanced: How long a pod may wait for a node, if a node autoscaler has announced one, or if other replicas are Ready and one more node would help. Defaults to 10m."
                          platform:
                            type: boolean
                            description: "Advanced: No effect. Faults of the platform are always reported."
                          shifts:
                            type: boolean
                            description: "Advanced: No effect. Shifts to 3xx or 4xx are always reported."
                        description: Watches for workloads that lack Ready replicas, or whose Service no longer leads to them, and for Jobs that fail, hang or do not start. It also reports faults of the platform, and good responses that turn into 3xx or 4xx. Most of this needs no telemetry. It leads only to a `revert`, or to a request to restart the one pod that is no longer Ready.
                        x-kubernetes-map-type: atomic
                      detector:
                        type: object
                        properties:
                          type:
                            type: string
                            enum:
                              - MemoryLeak
                            description: The detector to use.
                          params:
                            type: object
                            properties:
                              horizon:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('720h')
                                    message: must be a duration from 1s to 720h, such as 90s or 1h30m
                                description: Act when the container would run out of memory within this time. By default, as late as still lets the replacement be Ready in time; 30m if `resolution` is set.
                              resolution:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')
                                    message: must be a duration from 1s to 24h, such as 90s or 1h30m
                                description: "Length of one bucket of samples; all other durations of the detector are multiples of it. Set it only for a leak that kills within about three minutes: by default, both leaks that take minutes and leaks that take weeks are found. 5m with a horizon of 30m is treated as unset."
                              minSlopeBytesPerHour:
                                type: integer
                                format: int64
                                minimum: 0
                                maximum: 1099511627776
                                description: Minimum growth that counts as a leak, in bytes per hour. Defaults to 0.
                            description: Watches for containers whose memory grows towards their limit.
                            x-kubernetes-validations:
                              - rule: "!has(self.resolution) || !(has(self.horizon) ? self.horizon : '30m').matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.resolution.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration((has(self.horizon) ? self.horizon : '30m')) >= duration(self.resolution)"
                                message: "`horizon` must be at least `resolution`, or the leak is found too late: lengthen `horizon` or shorten `resolution`"
                            x-kubernetes-map-type: atomic
                        required:
                          - type
                        description: "Advanced: Another way to write `memoryLeak`."
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: "[has(self.alert), has(self.backlog), has(self.crashLoop), has(self.deadlock), has(self.errorRate), has(self.latency), has(self.livelock), has(self.logText), has(self.memoryLeak), has(self.newLogPattern), has(self.race), has(self.requestRate), has(self.rolloutRegression), has(self.slowQuery), has(self.staleRead), has(self.volumeFilling), has(self.quorumLoss), has(self.networkPartition), has(self.replicationFailure), has(self.invariantViolated), has(self.unavailable), has(self.detector)].filter(isSet, isSet).size() == 1"
                        message: "must have exactly one detector: `alert`, `backlog`, `crashLoop`, `deadlock`, `errorRate`, `latency`, `livelock`, `logText`, `memoryLeak`, `newLogPattern`, `race`, `requestRate`, `rolloutRegression`, `slowQuery`, `staleRead`, `volumeFilling`, `quorumLoss`, `networkPartition`, `replicationFailure`, `invariantViolated`, `unavailable` or `detector`; without settings write `memoryLeak: {}`"
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  default: []
                  description: Failures to detect; any one of them triggers the policy. `autoscale` and the quorum actions need no trigger.
                actions:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Name of the step, unique in the policy.
                      raiseLimit:
                        type: object
                        properties:
                          resource:
                            type: string
                            enum:
                              - memory
                              - cpu
                            description: "Advanced: Raises only this limit. By default, the one that the container has run into; in a rule, CPU if `maxCpu` is the only ceiling, and otherwise memory."
                          byPercent:
                            type: integer
                            format: int32
                            minimum: 10
                            maximum: 900
                            description: "Advanced: How much the limit is raised, if the ceiling, quotas, LimitRanges and the node allow it. Defaults to 100 for memory and 300 for CPU."
                          maxMemory:
                            type: string
                            maxLength: 16
                            pattern: ^[0-9]+(\.[0-9]+)?[MG]i?$
                            description: Ceiling of a container's memory limit. Defaults to 4Gi.
                          maxCpu:
                            type: string
                            maxLength: 16
                            pattern: ^[0-9]+(m|\.[0-9]+)?$
                            description: Ceiling of a container's CPU limit, as a string. Defaults to 4000m.
                          method:
                            type: string
                            enum:
                              - InPlace
                              - Template
                            description: "Advanced: InPlace: resizes one pod, and the others if that helps. Template: changes the pod template, which needs the chart value `rbac.rollback`. By default InPlace, and Template where that cannot work."
                        description: Offers a higher memory limit after repeated OOM kills, or a higher CPU limit when throttling makes a workload slow. It waits for approval, except as a rule or with the waiver `RaisesMemory`.
                        x-kubernetes-map-type: atomic
                      resize:
                        type: object
                        properties:
                          when:
                            type: string
                            enum:
                              - Leaking
                              - NearLimit
                            description: "Advanced: No effect. Room is always given before a restart."
                          byPercent:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 400
                            description: How much the limit is raised. Defaults to 50.
                          maxMemory:
                            type: string
                            maxLength: 16
                            pattern: ^[0-9]+(\.[0-9]+)?[MG]i?$
                            description: Maximum memory limit, such as 2Gi. If omitted, `byPercent` and the free memory of the node are the ceilings.
                        description: "Gives room to a container whose memory nears its limit: raises that limit in place, once. The restart then waits until the memory outgrows the original limit. Before a template is restarted a second time, a pod keeps its room, and stays if its memory levels off."
                        x-kubernetes-map-type: atomic
                      restart:
                        type: object
                        properties:
                          order:
                            type: string
                            enum:
                              - ReplacementFirst
                              - EvictFirst
                            description: "Advanced: ReplacementFirst: the pod is evicted only once its replacement is Ready. EvictFirst: it is evicted immediately. By default, the replacement starts first where possible; otherwise the pod is evicted first, unless the Deployment sets `maxUnavailable: 0`. A pod that holds a database lock is evicted first where possible, and the pods of a call cycle always are."
                          metricsServerOnly:
                            type: string
                            enum:
                              - RequireApproval
                              - AllowAfterOOMKill
                            description: "Advanced: What mode Auto does about a leak that only metrics-server shows, which may be page cache. RequireApproval (the default): the restart waits for approval. AllowAfterOOMKill: it needs none while a pod of the same template reports an OOM kill of that container."
                          stateful:
                            type: string
                            enum:
                              - RequireApproval
                              - Allow
                            description: "Advanced: What mode Auto does with a pod that may hold data: one of a StatefulSet or of a known data store, or with a writable volume claim, `emptyDir` or `hostPath` that is no scratch space. RequireApproval (the default): its restart waits for approval, unless a policy names its workload as a `quorum` target. Allow: it is restarted like any other pod."
                          criticalDaemonSets:
                            type: string
                            enum:
                              - RequireApproval
                              - Allow
                            description: "Advanced: What mode Auto does with a DaemonSet that has a host port or a critical priority class. RequireApproval (the default): it asks first. Allow: it does not. One that is privileged or uses the host's network always needs approval."
                          argoRollouts:
                            type: string
                            enum:
                              - RequireApproval
                              - Allow
                            description: "What mode Auto does with a pod of an Argo Rollout. RequireApproval (the default): its restart waits for approval. Allow: it is restarted like a pod of a Deployment."
                        description: Evicts the pod through the API server, after its replacement is Ready where possible.
                        x-kubernetes-map-type: atomic
                      restartWorkload:
                        type: object
                        properties:
                          automatic:
                            type: string
                            enum:
                              - Never
                              - WhenNotReady
                            description: "Advanced: No effect. To run a trial without approval, waive TrialRestart."
                          onlyPod:
                            type: string
                            enum:
                              - RequireApproval
                              - Refuse
                            description: "Advanced: No effect. A trial that has to stop the only pod always asks."
                        description: Replaces one pod of a workload whose pods all fail, and the others only if the new one does clearly better. With `triggers`, it replaces all pods one by one.
                        x-kubernetes-map-type: atomic
                      revert:
                        type: object
                        properties:
                          healthyFor:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('1h')
                                message: must be a duration from 1s to 1h, such as 90s or 1h30m
                            description: "Advanced: How long a workload must be healthy with a version of an object before a revert may return to it. Defaults to 3m."
                          fewReplicas:
                            type: string
                            enum:
                              - RequireApproval
                              - Refuse
                            description: "Advanced: No effect. A revert asks if a failing workload has to stop a pod first."
                          afterHook:
                            type: string
                            enum:
                              - RequireApproval
                              - Refuse
                            description: "Advanced: No effect. An undo always asks after a hook that shows no migration."
                          workers:
                            type: string
                            enum:
                              - RequireApproval
                              - Refuse
                            description: "Advanced: No effect. A revert asks if a worker has to stop its pods first."
                          restartPods:
                            type: boolean
                            description: "Advanced: Restarts the workload if one of its containers has started with the changed ConfigMap. Defaults to true."
                          automatic:
                            type: boolean
                            description: "Advanced: No effect. A revert asks unless its step waives `UndoesDeploy`."
                          git:
                            type: string
                            enum:
                              - Advise
                              - Override
                              - Suspend
                            description: "Advanced: What to do when Argo CD or Flux has made the change. Advise (the default): report the commit to revert. Override: revert anyway, which lasts until the next sync. Suspend: suspend reconciliation, revert, and resume when Git has a fix. Without a listed repository only a plain revert is recognized."
                          suspendFor:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                                message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                            description: "Advanced: With `git: Suspend`: the Incident is escalated if Git still has the bad values after this long. Reconciliation stays suspended. Defaults to 4h."
                          requireRecognizableFix:
                            type: boolean
                            description: "Advanced: No effect. The condition `FixRecognizable` warns of an unlisted repository."
                          pullRequest:
                            type: boolean
                            description: "Advanced: Opens a pull request that reverts the commits of the deploy, if the administrator has listed its repository for this namespace. Defaults to false."
                        description: Undoes a deploy, the change of a ConfigMap or Service, a scaling to zero or the recreation of a workload, after approval unless the step waives that. It does nothing without the chart value `revert.enabled`.
                        x-kubernetes-map-type: atomic
                      rollback:
                        type: object
                        properties:
                          within:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                                message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                            description: "Advanced: A failure that begins later than this after a rollout is not attributed to it. Defaults to 1h."
                          startupGrace:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('1h')
                                message: must be a duration from 1s to 1h, such as 90s or 1h30m
                            description: "Advanced: For this long after a rollout begins, pods that exit before they have been Ready are not rolled back automatically, as long as the previous pods serve and no requests fail. Defaults to 5m."
                          git:
                            type: string
                            enum:
                              - Advise
                              - Override
                              - Suspend
                            description: "Advanced: What to do when Argo CD or Flux owns the template. Advise (the default): report what to revert. Override: roll back anyway, which lasts until the next sync. Suspend: suspend reconciliation, roll back, and resume when Git changes the pod template or its configuration. Without a listed repository only a plain revert is recognized."
                          suspendFor:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                                message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                            description: "Advanced: With `git: Suspend`: the Incident is escalated if Git still holds the bad template after this long. Reconciliation stays suspended. Defaults to 4h."
                          requireRecognizableFix:
                            type: boolean
                            description: "Advanced: No effect. The condition `FixRecognizable` warns of an unlisted repository."
                          unreadConfigMaps:
                            type: string
                            enum:
                              - RequireApproval
                              - Allow
                            description: "Advanced: What mode Auto does if a ConfigMap of the workload could not be read since the failure began, so that an edit of it may be the cause. RequireApproval (the default): it asks first."
                          afterMigration:
                            type: string
                            enum:
                              - Refuse
                              - Allow
                            description: "Advanced: What to do if the new image may have migrated data: on the volume claim of a pod or, once new pods have taken over, in a Job or an init container. Refuse (the default): there is no rollback; after a mere hook, or a migration in the log of a new pod, it asks. Allow: none of these counts."
                          afterHook:
                            type: string
                            enum:
                              - RequireApproval
                              - Refuse
                            description: "Advanced: No effect. An undo always asks after a hook that shows no migration."
                          criticalDaemonSets:
                            type: string
                            enum:
                              - RequireApproval
                              - Allow
                            description: "Advanced: What mode Auto does with a DaemonSet that has a host port or a critical priority class. RequireApproval (the default): it asks first. Allow: it does not. One that is privileged or uses the host's network always needs approval."
                          argoRollouts:
                            type: string
                            enum:
                              - RequireApproval
                              - Allow
                            description: "What mode Auto does with an Argo Rollout whose bad update is already promoted. RequireApproval (the default): the rollback waits for approval. Allow: it is rolled back like a Deployment. With either value, an abort asks while the analysis of the Rollout runs."
                          pullRequest:
                            type: boolean
                            description: "Advanced: Opens a pull request that reverts the release, if the administrator has listed its repository for this namespace. Defaults to false."
                        description: Returns to the template before a rollout that is the cause; aborts an update of an Argo Rollout that is in progress. In Approve and Auto it needs the chart value `rbac.rollback`.
                        x-kubernetes-map-type: atomic
                      runbook:
                        type: object
                        properties:
                          cronJob:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: "A CronJob in the workload's namespace, with the annotation `homeostat.dev/runbook: Approve`, or `Auto` to allow a run without approval. It must be suspended, unless it is the target, which is then run again."
                          anyOwner:
                            type: boolean
                            description: Lets mode Auto run it for a Job, a CronJob or the pods of another operator too. By default, that needs approval.
                        required:
                          - cronJob
                        description: "Advanced: Runs one Job from the template of a CronJob, for at most the step's `timeout`. Needs `triggers`, and in Approve and Auto the chart value `runbooks.namespaces`."
                        x-kubernetes-map-type: atomic
                      addReplicas:
                        type: object
                        properties:
                          maxReplicas:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 10000
                            description: Maximum number of replicas. The maximum of an HPA or ScaledObject also applies.
                          by:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 10000
                            description: Replicas to add at a time. By default, their number is doubled.
                          every:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('30s') && duration(self) <= duration('24h')
                                message: must be a duration from 30s to 24h, such as 90s or 1h30m
                            description: Time between two increases. Defaults to 2m.
                        required:
                          - maxReplicas
                        description: "Advanced: Adds replicas while one of the `triggers` of the step fires, and removes them when all have ended. With an HPA or ScaledObject, it raises the minimum of that. To keep replicas, scale with a `runbook` instead."
                        x-kubernetes-map-type: atomic
                      autoscale:
                        type: object
                        properties:
                          slo:
                            type: object
                            properties:
                              latency:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1ms') && duration(self) <= duration('10m')
                                    message: must be a duration from 1ms to 10m, such as 90s or 1h30m
                                description: Target response time.
                              percentile:
                                type: number
                                minimum: 50
                                maximum: 99.99
                                description: Percentage of requests that must meet `latency`. Defaults to 95.
                              errorRate:
                                type: string
                                maxLength: 8
                                pattern: ^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$')
                                    message: must be a percentage with its sign, such as 1% or 0.5%
                                description: Scale-down is blocked while the error rate is above this. Defaults to 5%.
                              concurrency:
                                type: number
                                minimum: 1
                                maximum: 10000
                                description: "Requests that one pod handles concurrently before others queue: its workers, threads or connections."
                            required:
                              - latency
                              - concurrency
                            description: The service level objective, and the capacity of one pod.
                          minReplicas:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 10000
                            description: Minimum number of replicas. Defaults to the minimum of the HPA or ScaledObject, which always applies; without one, to the replicas that the workload had.
                          maxReplicas:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 10000
                            description: Maximum number of replicas. The maximum of the HPA or ScaledObject also applies; without one, this field is required.
                          startup:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('15m')
                                message: must be a duration from 1s to 15m, such as 90s or 1h30m
                            description: Time from pod creation to Ready, which is how far the forecast looks ahead. Defaults to the startup time observed for the workload.
                          expiry:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('30s') && duration(self) <= duration('1h')
                                message: must be a duration from 30s to 1h, such as 90s or 1h30m
                            description: A raised minimum that is not renewed for this long is restored to its original value. Defaults to 5m.
                          surge:
                            type: boolean
                            description: Adds pods at once while requests queue because more arrive, and removes them when the queue is gone. They have a cost limit of their own, and are exempt from the defaults of `behavior`, but not from what you set there. Also shortens the default scale-down window once a queue has been seen, and adds no pods while a dependency is slow. Defaults to false.
                          surgeCostLimit:
                            type: boolean
                            description: With `surge`, makes surges smaller, or leaves them out, to stay near 1.4 times the pod-hours of an HPA at 70 %. Defaults to true.
                          behavior:
                            type: object
                            properties:
                              scaleUp:
                                type: object
                                properties:
                                  stabilizationWindowSeconds:
                                    type: integer
                                    format: int32
                                    minimum: 0
                                    maximum: 3600
                                    description: How long the recommendation must last before it is applied. Defaults to 0 when scaling up and 600 when scaling down, or 300 while the cost limit applies.
                                  selectPolicy:
                                    type: string
                                    enum:
                                      - Max
                                      - Min
                                      - Disabled
                                    description: Max picks the policy that allows the largest change, Min the smallest, Disabled allows none. Defaults to Max.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        type:
                                          type: string
                                          enum:
                                            - Pods
                                            - Percent
                                          description: What `value` counts.
                                        value:
                                          type: integer
                                          format: int32
                                          minimum: 1
                                          description: Maximum change within the period.
                                        periodSeconds:
                                          type: integer
                                          format: int32
                                          minimum: 1
                                          maximum: 1800
                                          description: Length of the period.
                                      required:
                                        - type
                                        - value
                                        - periodSeconds
                                    maxItems: 8
                                    minItems: 1
                                    x-kubernetes-list-type: atomic
                                    description: Scaling rate limits. Defaults to 4 pods or 100% in 15s.
                                description: Rules for scaling up.
                              scaleDown:
                                type: object
                                properties:
                                  stabilizationWindowSeconds:
                                    type: integer
                                    format: int32
                                    minimum: 0
                                    maximum: 3600
                                    description: How long the recommendation must last before it is applied. Defaults to 0 when scaling up and 600 when scaling down, or 300 while the cost limit applies.
                                  selectPolicy:
                                    type: string
                                    enum:
                                      - Max
                                      - Min
                                      - Disabled
                                    description: Max picks the policy that allows the largest change, Min the smallest, Disabled allows none. Defaults to Max.
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      properties:
                                        type:
                                          type: string
                                          enum:
                                            - Pods
                                            - Percent
                                          description: What `value` counts.
                                        value:
                                          type: integer
                                          format: int32
                                          minimum: 1
                                          description: Maximum change within the period.
                                        periodSeconds:
                                          type: integer
                                          format: int32
                                          minimum: 1
                                          maximum: 1800
                                          description: Length of the period.
                                      required:
                                        - type
                                        - value
                                        - periodSeconds
                                    maxItems: 8
                                    minItems: 1
                                    x-kubernetes-list-type: atomic
                                    description: Scaling rate limits. Defaults to 4 pods or 100% in 15s.
                                description: Rules for scaling down.
                            description: How fast replicas may change, as in a HorizontalPodAutoscaler.
                        required:
                          - slo
                        x-kubernetes-validations:
                          - rule: "!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas"
                            message: "`minReplicas` must not be above `maxReplicas`: swap them"
                          - rule: "!has(self.surgeCostLimit) || has(self.surge)"
                            message: "`surgeCostLimit` limits only surges: add `surge: true`, or remove it"
                        description: "Advanced: Scales the workload ahead of forecast demand, through its HPA or ScaledObject if it has one. Needs no trigger."
                        x-kubernetes-map-type: atomic
                      moveLeader:
                        type: object
                        properties:
                          cooldown:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('8760h')
                                message: must be a duration from 10s to 8760h, such as 90s or 1h30m
                            description: Minimum time between two leader transfers in one group. A handover before a restart does not delay the transfer for a partition. Defaults to 15m.
                        description: "Advanced: Transfers leadership of a `quorum` target to a member that has caught up: when a follower is partitioned from the leader only, and before the leader’s pod is restarted. Asynchronous Patroni always needs approval, and Redis is left to you. Needs no trigger."
                        x-kubernetes-map-type: atomic
                      steer:
                        type: object
                        properties:
                          healthyDelay:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                                message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                            description: How long a member must be serving again before it gets clients. Defaults to 10s.
                          stoppedReplicas:
                            type: boolean
                            description: No effect. A Patroni replica whose PostgreSQL stays down is always withdrawn.
                          evictIsolated:
                            type: boolean
                            description: Also evicts an etcd member that is `Isolated` and withdrawn, which ends the connections that clients keep. At most once for each partition, and only if its pod starts etcd without a script, and its data and membership outlast the pod. Defaults to false.
                        description: 'Advanced: Removes a member of a `quorum` target that cannot serve from the Services that select `homeostat.dev/serving: "true"`. Needs no trigger.'
                        x-kubernetes-map-type: atomic
                      fence:
                        type: object
                        properties:
                          disconnectClients:
                            type: boolean
                            description: Also ends the connections that clients keep to that primary, and tells the Sentinel beside it which primary the majority has chosen, unless a sidecar could act on that. Defaults to false.
                        description: "Advanced: Makes a Redis or Valkey primary refuse writes once a majority of the Sentinels has replaced it, until it is a replica again. Needs no trigger."
                        x-kubernetes-map-type: atomic
                      reload:
                        type: object
                        properties:
                          restart:
                            type: boolean
                            description: Whether to restart PostgreSQL on a `Stuck` replica if the reload did not help. Defaults to true.
                        description: "Advanced: Reloads a Patroni replica that has stopped replicating although it reaches its store and is not cut from its primary. Needs no trigger."
                        x-kubernetes-map-type: atomic
                      replaceMember:
                        type: object
                        properties:
                          after:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('8760h')
                                message: must be a duration from 10s to 8760h, such as 90s or 1h30m
                            description: How long the failure must last before a repair is proposed. Defaults to 10m.
                        description: "Advanced: Prepares to replace a member of a `quorum` target that stays crashed or isolated with a new one on an empty volume. Runs only after approval, even in Auto mode."
                        x-kubernetes-map-type: atomic
                      recoverQuorum:
                        type: object
                        properties:
                          after:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('10s') && duration(self) <= duration('8760h')
                                message: must be a duration from 10s to 8760h, such as 90s or 1h30m
                            description: How long the failure must last before a repair is proposed. Defaults to 10m.
                        description: "Advanced: Prepares to rebuild a `quorum` target that has lost its majority from the survivor with the newest log. Writes can be lost. Runs only after approval, even in Auto mode."
                        x-kubernetes-map-type: atomic
                      triggers:
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxItems: 8
                        minItems: 1
                        x-kubernetes-list-type: set
                        description: "Advanced: Makes the step a rule: it runs when one of these triggers fires, without a diagnosis, and only then. The steps of one trigger are tried in order. A rule asks for approval unless its own `mode` is Auto."
                      causes:
                        type: array
                        items:
                          type: string
                          enum:
                            - OOMKilled
                            - KilledByProbe
                            - Crashing
                            - NotReady
                            - Evicted
                            - ImageUnavailable
                            - ConfigMissing
                            - VolumeUnavailable
                            - Volume
                            - Memory
                            - Cpu
                            - PoolExhausted
                            - SlowQuery
                            - NoSpace
                            - BadStatement
                            - ReadOnly
                            - LoginDisabled
                            - LoginRefused
                            - PermissionDenied
                            - Locked
                            - TooManyConnections
                        maxItems: 8
                        minItems: 1
                        x-kubernetes-list-type: set
                        description: "Advanced: Limits a rule to problems for which Homeostat has found one of these causes. Volume (it is full), Memory, Cpu, PoolExhausted, SlowQuery and the error classes from NoSpace on, which a backend may log too, come from the diagnosis, and always need approval. OOMKilled is found with any trigger, Crashing with `crashLoop` or `unavailable`, and the others only with `unavailable`."
                      mode:
                        type: string
                        enum:
                          - Observe
                          - DryRun
                          - Approve
                          - Auto
                        description: "Mode of this step. The lower of this and the policy's mode applies. Observe: the step is skipped. DryRun: it is simulated, unless a step that acts fits the problem too."
                      timeout:
                        type: string
                        maxLength: 32
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('60s') && duration(self) <= duration('8760h')
                            message: must be a duration from 60s to 8760h, such as 90s or 1h30m
                        default: 10m
                        description: "Advanced: How long to retry an eviction and wait for a new pod, including its wait for a node, an image, a volume, init containers and readiness gates."
                      settle:
                        type: string
                        maxLength: 32
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                            message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                        default: 2m
                        description: "Advanced: How long the replacement may take to become Ready once its containers have started, or the kubelet to resize."
                      waive:
                        type: array
                        items:
                          type: string
                          enum:
                            - UndoesDeploy
                            - NotSideBySide
                            - TrialRestart
                            - RaisesMemory
                        maxItems: 16
                        x-kubernetes-list-type: set
                        description: Reasons for which this step does not ask in mode Auto. It still asks if it has any other reason. See docs/reference/approval-reasons.md.
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: "[has(self.raiseLimit), has(self.resize), has(self.restart), has(self.restartWorkload), has(self.revert), has(self.rollback), has(self.runbook), has(self.addReplicas), has(self.autoscale), has(self.moveLeader), has(self.steer), has(self.fence), has(self.reload), has(self.replaceMember), has(self.recoverQuorum)].filter(isSet, isSet).size() == 1"
                        message: "must have exactly one action: `raiseLimit`, `resize`, `restart`, `restartWorkload`, `revert`, `rollback`, `runbook`, `addReplicas`, `autoscale`, `moveLeader`, `steer`, `fence`, `reload`, `replaceMember` or `recoverQuorum`; without settings write `restart: {}`"
                      - rule: "!has(self.triggers) || has(self.raiseLimit) || has(self.restart) || has(self.restartWorkload) || has(self.revert) || has(self.rollback) || has(self.runbook) || has(self.addReplicas)"
                        message: "must have one of `raiseLimit`, `restart`, `restartWorkload`, `revert`, `rollback`, `runbook`, `addReplicas` to name `triggers`: write `addReplicas` for `autoscale`, and `raiseLimit` for `resize`"
                      - rule: "!has(self.runbook) || has(self.triggers)"
                        message: "must have `triggers` for `runbook`: name those that start it"
                      - rule: "!has(self.addReplicas) || has(self.triggers)"
                        message: "must have `triggers` for `addReplicas`: name those that start it"
                      - rule: "!has(self.causes) || (has(self.triggers) && !has(self.addReplicas))"
                        message: must have `triggers`, such as one with `unavailable`, and no `addReplicas` for `causes`
                  maxItems: 8
                  minItems: 1
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-validations:
                    - rule: self.filter(step, has(step.raiseLimit) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.resize) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.restart) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.restartWorkload) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.revert) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.rollback) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.runbook) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.addReplicas) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.autoscale) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.moveLeader) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.steer) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.fence) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.reload) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.replaceMember) && !has(step.triggers)).size() <= 1 && self.filter(step, has(step.recoverQuorum) && !has(step.triggers)).size() <= 1
                      message: "must not name the same action in two steps: remove one of them"
                  description: Remediation steps, each action at most once in those without `triggers`. Of those that fit the cause, an undo is tried first, then a higher limit, then a restart.
                approval:
                  type: object
                  properties:
                    timeout:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                          message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                      description: How long an action waits for approval. Defaults to 24h. The action then ends, and approval is requested again if it is still needed.
                  description: "Advanced: Settings of approval requests, in the modes Approve and Auto."
                windows:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Name of the window, for messages and status.
                      kind:
                        type: string
                        enum:
                          - allow
                          - deny
                        description: "deny: no new action starts while the window is open. allow: new actions start only while an allow window is open. deny takes precedence."
                      schedule:
                        type: string
                        maxLength: 100
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9A-Z*/,-]+ ){4}[0-9A-Z*/,-]+$') && self.findAll(r'[0-9]+-[0-9]+').all(range, int(range.split('-')[0]) <= int(range.split('-')[1]))
                            message: "must be a schedule of five fields: minute, hour, day of month, month and day of week, such as `0 22 * * MON-FRI`"
                        description: "When the window opens, in cron format: minute, hour, day of month, month and day of week."
                      duration:
                        type: string
                        maxLength: 32
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('744h')
                            message: must be a duration from 1m to 744h, such as 90s or 1h30m
                        description: How long the window stays open.
                      timeZone:
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                          - rule: self.matches('^[A-Z]') && self != 'Local' && timestamp('2026-01-01T12:00:00Z').getFullYear(self) > 0
                            message: must be the name of a time zone, such as Europe/Berlin
                        default: UTC
                        description: Time zone of the schedule.
                      actions:
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxItems: 16
                        minItems: 1
                        x-kubernetes-list-type: set
                        description: Names of the actions that the window applies to. Defaults to all.
                    required:
                      - name
                      - kind
                      - schedule
                      - duration
                  maxItems: 16
                  minItems: 1
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: "Advanced: Maintenance windows, which deny or allow new actions at certain times. If omitted, actions may start at any time."
                safety:
                  type: object
                  properties:
                    maxConcurrent:
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                      description: Maximum number of workloads that this policy acts on at once, from the decision until the replacement is Ready; verification does not count. Defaults to 1 workload that loses a ready replica, and 10 that lose none.
                    minHealthy:
                      x-kubernetes-int-or-string: true
                      maxLength: 10
                      pattern: ^((100|[0-9]{1,2})%|[0-9]+)$
                      minimum: 0
                      maximum: 2147483647
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? int(self) >= 0 : string(self).matches(r'^((100|[0-9]{1,2})%|[0-9]+)$')"
                          message: must be a count such as 2 or a percentage from 0% to 100%, such as "40%"
                      default: 51%
                      description: Ready replicas that must remain throughout an action. A percentage refers to the desired replicas and is rounded up. A pod that holds a database lock or is stuck in a call cycle does not count as ready. With the default, a leaking pod of one or two that cannot be replaced first is restarted after approval, and an approved rollback or revert may stop pods of which nearly all requests fail.
                    storm:
                      type: object
                      properties:
                        unhealthyAbove:
                          x-kubernetes-int-or-string: true
                          maxLength: 10
                          pattern: ^((100|[0-9]{1,2})%|[0-9]+)$
                          minimum: 0
                          maximum: 2147483647
                          x-kubernetes-validations:
                            - rule: "type(self) == int ? int(self) >= 0 : string(self).matches(r'^((100|[0-9]{1,2})%|[0-9]+)$')"
                              message: must be a count such as 2 or a percentage from 0% to 100%, such as "40%"
                          default: 40%
                          description: A storm is in progress while more than this many target pods have become unhealthy in the last 10 minutes, or on a lost node in the last hour. OOM-killed pods do not count, and a percentage needs at least two pods.
                        cooldown:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          default: 5m
                          description: How long actions stay blocked after a storm. Rollbacks, restarts for a deadlock, and actions on a leak that keep every ready replica do not wait for it.
                      default:
                        unhealthyAbove: 40%
                        cooldown: 5m
                      description: Blocks actions while many pods newly fail together, which suggests that the cause is elsewhere. A rollback or revert that needs approval is not blocked.
                    budgets:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            description: Name of the budget, for messages and status.
                          max:
                            type: integer
                            format: int32
                            minimum: 0
                            maximum: 1000
                            description: Maximum number of actions in the window, each counted from when it made its change. 0 allows none.
                          window:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                                message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                            default: 1h
                            description: Length of the sliding window.
                          scope:
                            type: string
                            enum:
                              - Policy
                              - Workload
                              - Namespace
                            description: "Which actions count: those of this policy, or those of all policies on the workload or in the namespace."
                        required:
                          - name
                          - max
                          - scope
                      maxItems: 20
                      minItems: 1
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      description: Limits on the number of actions; the most restrictive applies. Defaults to 5 actions per hour in the namespace that remove a ready replica.
                    cooldown:
                      type: object
                      properties:
                        perTarget:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          description: Minimum time between two actions on one workload, by any policy. A second action never starts before the first one's replacement is Ready. Defaults to 10m between actions that remove a ready replica.
                        perAction:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          description: Minimum time between two actions of the same kind by this policy. Defaults to 5m between actions that remove a ready replica.
                      default: {}
                      description: Minimum time between actions.
                    breaker:
                      type: object
                      properties:
                        failures:
                          type: integer
                          format: int32
                          minimum: 1
                          maximum: 100
                          default: 3
                          description: Number of failed or inconclusive actions in the window that opens the breaker. After a failure, actions that are not yet verified also count toward this number, until a later one has succeeded.
                        window:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                              message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                          default: 4h
                          description: Window in which failures are counted.
                        openFor:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                              message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                          default: 1h
                          description: How long the breaker stays open. One trial action is then allowed, and no other until its outcome is known.
                      default:
                        failures: 3
                        window: 4h
                        openFor: 1h
                      description: "Circuit breaker that stops actions when they do not help: for the whole policy if they remove a ready replica, otherwise for that kind of action on the one workload."
                    recurrence:
                      type: object
                      properties:
                        max:
                          type: integer
                          format: int32
                          minimum: 1
                          maximum: 100
                          description: Maximum consecutive restarts of a container and its replacements for one cause before the Incident is escalated. Defaults to 3 if a restart removes a ready replica. Otherwise, by default, restarts continue while each pod runs at least ten times as long as it took to replace, or three times if it leaks.
                        window:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                              message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                          default: 6h
                          description: How far back restarts count.
                      default:
                        window: 6h
                      description: Stops restarts when the problem keeps coming back, even though each restart helped.
                  x-kubernetes-validations:
                    - rule: "!has(self.cooldown.perTarget) || !self.recurrence.window.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.cooldown.perTarget.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.recurrence.window) > duration(self.cooldown.perTarget)"
                      message: "`recurrence.window` must be longer than `cooldown.perTarget`, or no restart is ever counted: lengthen the window or shorten the cooldown"
                    - rule: "!has(self.cooldown.perAction) || !self.breaker.window.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.cooldown.perAction.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.breaker.window).getSeconds() > duration(self.cooldown.perAction).getSeconds() * (self.breaker.failures - 1)"
                      message: "`breaker.window` must be longer than `cooldown.perAction` x (`breaker.failures` - 1), or that many failures never fit in one window: lengthen the window or lower the number"
                  default:
                    minHealthy: 51%
                    storm:
                      unhealthyAbove: 40%
                      cooldown: 5m
                    cooldown: {}
                    breaker:
                      failures: 3
                      window: 4h
                      openFor: 1h
                    recurrence:
                      window: 6h
                  description: "Advanced: Safety limits on the actions."
                verify:
                  type: object
                  properties:
                    initialDelay:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      default: 30s
                      description: Delay after the replacement is Ready before verification samples count.
                    window:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                          message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                      default: 10m
                      description: Length of the verification window.
                    interval:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('100ms') && duration(self) <= duration('8760h')
                          message: must be a duration from 100ms to 8760h, such as 90s or 1h30m
                      default: 15s
                      description: Interval between verification checks.
                    minSamples:
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 10000
                      default: 5
                      description: Minimum number of samples. With fewer, the action ends as Inconclusive.
                  x-kubernetes-validations:
                    - rule: "!self.window.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.interval.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.window) >= duration(self.interval)"
                      message: "`window` must be at least `interval`, or the action is never verified: lengthen `window` or shorten `interval`"
                  default:
                    initialDelay: 30s
                    window: 10m
                    interval: 15s
                    minSamples: 5
                  description: "Advanced: How to verify that an action helped."
                history:
                  type: object
                  properties:
                    successfulActionsLimit:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                      default: 20
                      description: Number of successful HealingActions to keep.
                    failedActionsLimit:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                      default: 50
                      description: Number of other finished HealingActions to keep.
                    ttl:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                          message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                      default: 168h
                      description: Finished HealingActions older than this are deleted.
                  default:
                    successfulActionsLimit: 20
                    failedActionsLimit: 50
                    ttl: 168h
                  description: "Advanced: How many HealingActions to keep. Those inside a budget, breaker or recurrence window are always kept."
                namespaceSelector:
                  type: object
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      maxProperties: 16
                      x-kubernetes-validations:
                        - rule: self.all(key, key.size() <= 317)
                          message: every key must have at most 317 characters
                      description: Labels that must all be present with these values.
                    matchExpressions:
                      type: array
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                            minLength: 1
                            maxLength: 317
                            pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?\/)?([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$
                            description: Key of the label.
                          operator:
                            type: string
                            enum:
                              - In
                              - NotIn
                              - Exists
                              - DoesNotExist
                            description: How the label is compared; NotIn also selects objects without the label.
                          values:
                            type: array
                            items:
                              type: string
                              maxLength: 63
                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                            maxItems: 32
                            x-kubernetes-list-type: atomic
                            description: Values for In and NotIn. Omit for Exists and DoesNotExist.
                        required:
                          - key
                          - operator
                        x-kubernetes-validations:
                          - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && self.values.size() > 0 : !has(self.values) || self.values.size() == 0"
                            message: must have `values` with In and NotIn, and none with Exists and DoesNotExist
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      description: "Advanced: Requirements that must all be met."
                  description: "Selects namespaces by label; use `kubernetes.io/metadata.name` to select by name. Required: `{}` selects all. Kubernetes system namespaces, the operator's namespace and protected namespaces are not selected, but see `watchKubeSystem`."
                watchKubeSystem:
                  type: boolean
                  description: "Advanced: Lets `namespaceSelector` select `kube-system` too. Its workloads get Incidents, and never an action. Defaults to false."
              required:
                - targets
                - actions
                - namespaceSelector
              x-kubernetes-validations:
                - rule: "!self.verify.initialDelay.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || self.actions.all(step, !step.settle.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !step.timeout.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(step.settle) + duration(self.verify.initialDelay) < duration(step.timeout))"
                  message: "`settle` + `verify.initialDelay` must be less than `timeout` of every action: lengthen the timeout or shorten the others"
                - rule: self.triggers.all(t, has(t.quorumLoss) || has(t.networkPartition) || has(t.replicationFailure)) == self.actions.all(step, has(step.autoscale) || has(step.moveLeader) || has(step.steer) || has(step.fence) || has(step.reload) || has(step.replaceMember) || has(step.recoverQuorum))
                  message: must have `triggers` for actions that heal, such as `restart`, and such an action for `triggers`; `autoscale` and `moveLeader` take none
                - rule: "!self.actions.exists(step, has(step.moveLeader) || has(step.steer) || has(step.fence) || has(step.reload) || has(step.replaceMember) || has(step.recoverQuorum)) || self.targets.exists(target, has(target.quorum))"
                  message: "must have a target with `quorum` for `moveLeader` and the other quorum actions: add `quorum: { system: etcd }`"
                - rule: "!self.actions.exists(step, has(step.replaceMember) || has(step.recoverQuorum)) || self.targets.all(t, !has(t.quorum)) || self.targets.exists(t, has(t.quorum) && t.quorum.system == 'etcd')"
                  message: "must have a target with `quorum.system: etcd` for `replaceMember` or `recoverQuorum`: remove the action, which no other database has"
                - rule: "!self.actions.exists(step, has(step.reload)) || self.targets.all(t, !has(t.quorum)) || self.targets.exists(t, has(t.quorum) && t.quorum.system == 'patroni')"
                  message: "must have a target with `quorum.system: patroni` for `reload`: remove the action, which no other database has"
                - rule: "!self.actions.exists(step, has(step.fence)) || self.targets.all(t, !has(t.quorum)) || self.targets.exists(t, has(t.quorum) && t.quorum.system == 'sentinel')"
                  message: "must have a target with `quorum.system: sentinel` for `fence`: remove the action, which no other database has"
                - rule: "!self.triggers.exists(t, has(t.quorumLoss) || has(t.networkPartition) || has(t.replicationFailure)) || self.targets.exists(target, has(target.quorum))"
                  message: "must have a target with `quorum` for `networkPartition` and the other quorum triggers: add `quorum: { system: etcd }`"
                - rule: self.triggers.size() == 0 || self.targets.all(t, (t.apiVersion + ' ' + t.kind) in ['apps/v1 Deployment', 'apps/v1 StatefulSet', 'argoproj.io/v1alpha1 Rollout', 'apps/v1 DaemonSet', 'batch/v1 CronJob', 'batch/v1 Job', 'v1 Pod'])
                  message: "must have one of apps/v1 Deployment, apps/v1 StatefulSet, argoproj.io/v1alpha1 Rollout, apps/v1 DaemonSet, batch/v1 CronJob, batch/v1 Job, v1 Pod in all `targets` to heal: other kinds are only scaled, by a policy without `triggers`; instead of a Node, target a DaemonSet that runs on it"
                - rule: "!self.actions.exists(step, has(step.autoscale)) || self.targets.all(t, t.apiVersion == 'apps/v1' ? t.kind != 'DaemonSet' : has(t.resourceName) || t.kind == 'Rollout')"
                  message: "must not have `autoscale` for a DaemonSet, or for Jobs and Pods: move that target to another policy"
                - rule: "!has(self.windows) || self.windows.all(w, !has(w.actions) || w.actions.all(name, self.actions.exists(step, step.name == name)))"
                  message: must name in `windows[].actions` only actions of the policy, by their `name`
                - rule: self.actions.all(step, !has(step.triggers) || step.triggers.all(name, self.triggers.exists(t, t.name == name && !has(t.quorumLoss) && !has(t.networkPartition) && !has(t.replicationFailure))))
                  message: "must name in `actions[].triggers` only triggers of the policy, by their `name`, and none for a quorum, where a rule could disturb a failover: use a step such as `moveLeader`"
                - rule: self.actions.all(step, !has(step.triggers) || !(has(step.revert) || (has(step.rollback) && ((has(step.rollback.git) && step.rollback.git == "Suspend") || (has(step.rollback.pullRequest) && step.rollback.pullRequest)))) || !self.triggers.exists(t, (has(t.memoryLeak) || has(t.detector)) && t.name in step.triggers))
                  message: "must not name a `memoryLeak` trigger in a step with `revert`, `rollback.git: Suspend` or `rollback.pullRequest`, because a leak is not traced to a deploy or commit: use a plain `rollback`"
                - rule: self.actions.all(step, !has(step.triggers) || !(has(step.restart) || has(step.raiseLimit) || has(step.addReplicas) || has(step.causes)) || !self.triggers.exists(t, (has(t.memoryLeak) || has(t.detector)) && t.name in step.triggers))
                  message: "must not name a `memoryLeak` trigger in a step with `restart`, `raiseLimit`, `addReplicas` or `causes`: write `restart` or `resize` without `triggers`, which act in time before each OOM kill"
                - rule: "!self.actions.exists(step, has(step.addReplicas)) || self.actions.filter(step, has(step.addReplicas) || has(step.autoscale)).size() == 1"
                  message: "must have at most one step with `addReplicas` or `autoscale`: list all its triggers in one step"
                - rule: "!self.actions.exists(step, has(step.addReplicas)) || self.targets.all(t, t.kind in ['Deployment', 'StatefulSet', 'Rollout'])"
                  message: "must have only Deployments, StatefulSets and Rollouts as `targets` for `addReplicas`: move the others to another policy"
              description: The desired behavior.
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  minimum: 0
                  description: Generation of the spec that this status was computed from.
                effectiveMode:
                  type: string
                  enum:
                    - Observe
                    - DryRun
                    - Approve
                    - Auto
                  description: Effective mode after the operator's cap. A namespace annotation may lower it in that namespace.
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        maxLength: 316
                        description: Type of the condition, in CamelCase.
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: Status of the condition. Unknown does not mean False.
                      observedGeneration:
                        type: integer
                        format: int64
                        minimum: 0
                        description: Generation of the object that the condition was computed from.
                      lastTransitionTime:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the status last changed.
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        description: Machine-readable reason, in CamelCase.
                      message:
                        type: string
                        maxLength: 32768
                        description: Human-readable explanation.
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  description: Conditions of the policy. A condition that reports a problem names the affected namespaces.
                namespacesMissingMemory:
                  type: integer
                  format: int32
                  minimum: 0
                  description: Namespaces in which a selected workload sends no memory metrics. The TelemetryCovered condition names them.
                namespaces:
                  type: integer
                  format: int32
                  minimum: 0
                  description: Namespaces currently selected.
                targets:
                  type: object
                  properties:
                    workloads:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Workloads selected.
                    pods:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods of those workloads.
                    healthy:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods that are Ready.
                    protected:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Protected pods, which are never acted on.
                  required:
                    - workloads
                    - pods
                    - healthy
                    - protected
                  description: What the targets currently select, across all namespaces.
                triggers:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Name of the trigger.
                      state:
                        type: string
                        enum:
                          - Unknown
                          - Inactive
                          - Firing
                        description: "Unknown: there is not enough telemetry to decide."
                      message:
                        type: string
                        maxLength: 1024
                        description: What is observed.
                      since:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the state last changed.
                    required:
                      - name
                      - state
                      - message
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: "State of each trigger: Firing if it fires in any namespace."
                windows:
                  type: array
                  items:
                    type: object
                    properties:
                      action:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Name of the action.
                      state:
                        type: string
                        enum:
                          - Open
                          - Closed
                        description: "Closed: the maintenance windows do not currently allow the action."
                      opensAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the action is next allowed. Unset while Closed if no such time was found.
                    required:
                      - action
                      - state
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - action
                  description: Whether the maintenance windows currently allow each action.
                storms:
                  type: array
                  items:
                    type: object
                    properties:
                      namespace:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: The namespace.
                      since:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the storm began.
                      until:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the storm ended; the cooldown starts at this time.
                    required:
                      - namespace
                  maxItems: 256
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - namespace
                  description: The current or most recent storm in each namespace, until its cooldown ends.
                lastAction:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the HealingAction.
                    phase:
                      type: string
                      maxLength: 32
                      description: Phase of the HealingAction.
                    time:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the HealingAction was created.
                    namespace:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The namespace.
                  required:
                    - name
                    - phase
                    - time
                    - namespace
                  description: The most recent HealingAction of the policy.
                counts:
                  type: object
                  properties:
                    planned:
                      type: integer
                      format: int32
                      minimum: 0
                      description: HealingActions created.
                    executed:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Actions that made a change.
                    effective:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Actions that helped.
                    ineffective:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Actions that failed or were inconclusive.
                    blocked:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Actions refused before they made a change.
                  required:
                    - planned
                    - executed
                    - effective
                    - ineffective
                    - blocked
                  description: HealingActions that currently exist.
                shards:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: The shard.
                      observedGeneration:
                        type: integer
                        format: int64
                        minimum: 0
                        description: Generation of the spec that this status was computed from.
                      conditions:
                        type: array
                        items:
                          type: object
                          properties:
                            type:
                              type: string
                              maxLength: 316
                              description: Type of the condition, in CamelCase.
                            status:
                              type: string
                              enum:
                                - "True"
                                - "False"
                                - Unknown
                              description: Status of the condition. Unknown does not mean False.
                            observedGeneration:
                              type: integer
                              format: int64
                              minimum: 0
                              description: Generation of the object that the condition was computed from.
                            lastTransitionTime:
                              type: string
                              maxLength: 40
                              pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                              format: date-time
                              description: When the status last changed.
                            reason:
                              type: string
                              minLength: 1
                              maxLength: 1024
                              description: Machine-readable reason, in CamelCase.
                            message:
                              type: string
                              maxLength: 32768
                              description: Human-readable explanation.
                          required:
                            - type
                            - status
                            - lastTransitionTime
                            - reason
                            - message
                        maxItems: 16
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                          - type
                        description: Conditions of the policy. A condition that reports a problem names the affected namespaces.
                      namespacesMissingMemory:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Namespaces in which a selected workload sends no memory metrics. The TelemetryCovered condition names them.
                      namespaces:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Namespaces currently selected.
                      targets:
                        type: object
                        properties:
                          workloads:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Workloads selected.
                          pods:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Pods of those workloads.
                          healthy:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Pods that are Ready.
                          protected:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Protected pods, which are never acted on.
                        required:
                          - workloads
                          - pods
                          - healthy
                          - protected
                        description: What the targets currently select, across all namespaces.
                      triggers:
                        type: array
                        items:
                          type: object
                          properties:
                            name:
                              type: string
                              minLength: 1
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              description: Name of the trigger.
                            state:
                              type: string
                              enum:
                                - Unknown
                                - Inactive
                                - Firing
                              description: "Unknown: there is not enough telemetry to decide."
                            message:
                              type: string
                              maxLength: 1024
                              description: What is observed.
                            since:
                              type: string
                              maxLength: 40
                              pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                              format: date-time
                              description: When the state last changed.
                          required:
                            - name
                            - state
                            - message
                        maxItems: 32
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                          - name
                        description: "State of each trigger: Firing if it fires in any namespace."
                      windows:
                        type: array
                        items:
                          type: object
                          properties:
                            action:
                              type: string
                              minLength: 1
                              maxLength: 63
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              description: Name of the action.
                            state:
                              type: string
                              enum:
                                - Open
                                - Closed
                              description: "Closed: the maintenance windows do not currently allow the action."
                            opensAt:
                              type: string
                              maxLength: 40
                              pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                              format: date-time
                              description: When the action is next allowed. Unset while Closed if no such time was found.
                          required:
                            - action
                            - state
                        maxItems: 8
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                          - action
                        description: Whether the maintenance windows currently allow each action.
                      storms:
                        type: array
                        items:
                          type: object
                          properties:
                            namespace:
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              description: The namespace.
                            since:
                              type: string
                              maxLength: 40
                              pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                              format: date-time
                              description: When the storm began.
                            until:
                              type: string
                              maxLength: 40
                              pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                              format: date-time
                              description: When the storm ended; the cooldown starts at this time.
                          required:
                            - namespace
                        maxItems: 256
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys:
                          - namespace
                        description: The current or most recent storm in each namespace, until its cooldown ends.
                      lastAction:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Name of the HealingAction.
                          phase:
                            type: string
                            maxLength: 32
                            description: Phase of the HealingAction.
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: When the HealingAction was created.
                          namespace:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: The namespace.
                        required:
                          - name
                          - phase
                          - time
                          - namespace
                        description: The most recent HealingAction of the policy.
                      counts:
                        type: object
                        properties:
                          planned:
                            type: integer
                            format: int32
                            minimum: 0
                            description: HealingActions created.
                          executed:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Actions that made a change.
                          effective:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Actions that helped.
                          ineffective:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Actions that failed or were inconclusive.
                          blocked:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Actions refused before they made a change.
                        required:
                          - planned
                          - executed
                          - effective
                          - ineffective
                          - blocked
                        description: HealingActions that currently exist.
                    required:
                      - name
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: "Only with shards: the status over the namespaces of each, written by that shard. The first shard adds them up into the other fields."
              description: The observed state. Limits are never computed from it.
              default:
                observedGeneration: 0
