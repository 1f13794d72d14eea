# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: healingpolicies.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: HealingPolicy
    listKind: HealingPolicyList
    plural: healingpolicies
    singular: healingpolicy
    shortNames:
      - hpol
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
          description: The mode in force after every cap.
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
          description: Whether the policy is at work.
        - name: Active
          type: string
          jsonPath: .status.triggers[?(@.state=="Firing")].name
          description: The trigger that fires.
        - name: Last
          type: string
          jsonPath: .status.lastAction.phase
          description: Phase of the newest action.
        - name: Breaker
          type: string
          jsonPath: .status.breaker.state
          description: State of the circuit breaker.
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
          description: HealingPolicy says what to watch in the workloads of its namespace, what to do about it, and how far that may go.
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
                  description: "Observe: detect and report. DryRun: also plan, rehearse on the API server and record. Approve: also act, each time after a person has said yes. Auto: also act by itself. The operator and the namespace annotation `homeostat.dev/max-mode` may lower it."
                suspend:
                  type: boolean
                  default: false
                  description: Nothing new is done while true.
                pauseRequests:
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 253
                  maxItems: 16
                  x-kubernetes-list-type: set
                  default: []
                  description: Who wants a pause; nothing new is done while anybody does.
                priority:
                  type: integer
                  format: int32
                  minimum: -1000
                  maximum: 1000
                  default: 0
                  description: Of two policies for one workload the higher acts; of equals neither does.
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
                        description: Name of the target inside the policy.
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
                        description: Deployment or StatefulSet; for `rollback` also a Rollout of Argo; in a policy that only scales, any kind with the scale subresource.
                      resourceName:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Selects one workload by name; instead of `selector`.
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
                            description: Labels that must all be there with these values.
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
                                  description: Values for In and NotIn; left out for Exists and DoesNotExist.
                              required:
                                - key
                                - operator
                              x-kubernetes-validations:
                                - rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && self.values.size() > 0 : !has(self.values) || self.values.size() == 0"
                                  message: must have `values` with In and NotIn, and none with Exists and DoesNotExist
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            description: Requirements that must all hold.
                        description: Selects workloads by their own labels, not by those of their pods; `{}` selects all of the kind. Instead of `resourceName`.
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
                        description: Workloads that are left alone although they are selected.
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
                        description: Containers that are watched; all when left out.
                      quorum:
                        type: object
                        properties:
                          system:
                            type: string
                            enum:
                              - etcd
                            description: The database. Each member must have the name of its pod.
                          managedBy:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: "Who else manages its members, such as another operator: repairs are then prepared and never run. A controller of the StatefulSet counts without being named."
                          port:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 65535
                            description: Where each pod serves clients; 2379 when left out.
                          serverName:
                            type: string
                            maxLength: 253
                            pattern: ^(\{pod\}|[a-z0-9])[-a-z0-9.]*$
                            description: "Turns TLS on: the name in the certificate of each member, such as `{pod}.etcd.db.svc`. It is never looked up."
                        required:
                          - system
                        description: Its pods are the members of a database that votes. No policy restarts or scales it unless it is Healthy and keeps its majority.
                    required:
                      - name
                      - kind
                    x-kubernetes-validations:
                      - rule: has(self.resourceName) != has(self.selector)
                        message: "must have exactly one of `resourceName` and `selector`: name one workload, or select several by labels"
                      - rule: "!has(self.quorum) || self.kind == 'StatefulSet' && self.apiVersion == 'apps/v1'"
                        message: "must have `kind: StatefulSet` for `quorum`"
                      - rule: "self.apiVersion == 'apps/v1' ? self.kind in ['Deployment', 'StatefulSet'] : has(self.resourceName)"
                        message: '`kind` must be "Deployment" or "StatefulSet"; name an Argo Rollout, or for `autoscale` one of any kind, by its `apiVersion` and `resourceName`'
                      - rule: "!has(self.resourceName) || !has(self.exclude) || !(self.resourceName in self.exclude.names)"
                        message: "must not exclude the workload that `resourceName` names: remove one of the two"
                  maxItems: 32
                  minItems: 1
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: Workloads of the namespace of the policy.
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
                        description: Name of the trigger inside the policy.
                      crashLoop:
                        type: object
                        properties:
                          crashes:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 10
                            description: So many ends of one container, each within 15 minutes of the last, are a loop; 3 when left out.
                        description: Watches for containers that end again and again.
                      errorRate:
                        type: object
                        properties:
                          minIncreasePercent:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 80
                            description: Percent of requests that may fail beyond twice the usual share; 2 when left out.
                        description: Watches for workloads of whose requests more fail than usual.
                      latency:
                        type: object
                        properties:
                          factor:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 100
                            description: So many times the usual duration is slow; 2 when left out.
                          minIncreaseMilliseconds:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 600000
                            description: A smaller increase is never slow; 50 when left out.
                        description: Watches for workloads that answer more slowly than usual.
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
                            description: "Act when the container would run out of memory within this time. Left out: as late as its replacement can still be there in time; 30m beside a resolution."
                          resolution:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')
                                message: must be a duration from 1s to 24h, such as 90s or 1h30m
                            description: "Length of one bucket of samples; every other duration of the detector is a multiple of it. Left out: leaks that take minutes and leaks that take weeks are found. 5m with a horizon of 30m means left out."
                          minSlopeBytesPerHour:
                            type: integer
                            format: int64
                            minimum: 0
                            maximum: 1099511627776
                            description: Slower growth than this is no leak, in bytes per hour; 0 when left out.
                        description: Watches for containers whose memory grows towards their limit.
                        x-kubernetes-validations:
                          - rule: "!has(self.resolution) || !(has(self.horizon) ? self.horizon : '30m').matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.resolution.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration((has(self.horizon) ? self.horizon : '30m')) >= duration(self.resolution)"
                            message: "`horizon` must be at least `resolution`, or the leak is found too late: lengthen the one or shorten the other"
                      newLogPattern:
                        type: object
                        properties:
                          minLines:
                            type: integer
                            format: int64
                            minimum: 4
                            maximum: 100000
                            description: Fewer lines of a new template are no fault; 10 when left out.
                          warnings:
                            type: boolean
                            description: New warnings count too; only errors when left out.
                        description: Watches for log lines of a new template.
                      requestRate:
                        type: object
                        properties:
                          factor:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 100
                            description: So many times more requests than usual are a surge, so many times fewer a drop; 3 when left out.
                        description: Watches for workloads that get far more or far fewer requests than usual.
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
                            description: A fault that begins later than this after the rollout has ended is not blamed on it; 5m when left out.
                          readyWithin:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('5s') && duration(self) <= duration('24h')
                                message: must be a duration from 5s to 24h, such as 90s or 1h30m
                            description: "Time from its creation in which a first new pod must be Ready. Left out: three times what former pods took, from 1m to 10m, counted from its start; 2m more if it does not start."
                        description: Watches for rollouts whose pods do worse than those of the former template.
                      slowQuery:
                        type: object
                        properties:
                          slowMilliseconds:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 3600000
                            description: A statement that takes so long is slow even if it always did; 1000 when left out.
                          repeats:
                            type: integer
                            format: int64
                            minimum: 2
                            maximum: 100000
                            description: So many runs of one statement in one trace are an N+1; 10 when left out.
                        description: Watches for slow and repeated database statements, and for exhausted pools.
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
                            description: Fire when a volume would be full within this time; 24h when left out.
                          fullPercent:
                            type: integer
                            format: int64
                            minimum: 1
                            maximum: 100
                            description: Fire when so much is used, growing or not; 95 when left out.
                        description: Watches for volumes that run out of space or inodes.
                      quorumLoss:
                        type: object
                        description: "A `quorum` target confirms nothing: NoMajority or Stalled."
                      networkPartition:
                        type: object
                        description: "Members of a `quorum` target are cut from each other: Isolated, Partial, Asymmetric, MinorityView, or NoMajority among members that run."
                      detector:
                        type: object
                        properties:
                          type:
                            type: string
                            enum:
                              - MemoryLeak
                            description: Which detector watches.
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
                                default: 30m
                                description: Act when the container would run out of memory within this time.
                              resolution:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')
                                    message: must be a duration from 1s to 24h, such as 90s or 1h30m
                                default: 5m
                                description: Length of one bucket of samples; every other duration of the detector is a multiple of it.
                              minSlopeBytesPerHour:
                                type: integer
                                format: int64
                                minimum: 0
                                maximum: 1099511627776
                                default: 0
                                description: Slower growth than this is no leak, in bytes per hour.
                            x-kubernetes-validations:
                              - rule: "!self.horizon.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.resolution.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.horizon) >= duration(self.resolution)"
                                message: "`horizon` must be at least `resolution`, or the leak is found too late: lengthen the one or shorten the other"
                            default:
                              horizon: 30m
                              resolution: 5m
                              minSlopeBytesPerHour: 0
                            description: Parameters of the detector.
                        required:
                          - type
                        description: The older form of `memoryLeak`, for this one detector; it stays.
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: "[has(self.crashLoop), has(self.errorRate), has(self.latency), has(self.memoryLeak), has(self.newLogPattern), has(self.requestRate), has(self.rolloutRegression), has(self.slowQuery), has(self.volumeFilling), has(self.quorumLoss), has(self.networkPartition), has(self.detector)].filter(isSet, isSet).size() == 1"
                        message: "must have exactly one detector: `crashLoop`, `errorRate`, `latency`, `memoryLeak`, `newLogPattern`, `requestRate`, `rolloutRegression`, `slowQuery`, `volumeFilling`, `quorumLoss`, `networkPartition` or `detector`; without settings write `memoryLeak: {}`"
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  default: []
                  description: What to watch for; any of them suffices. `autoscale` and the actions on a quorum need none.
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
                        description: Name of the step inside the policy.
                      resize:
                        type: object
                        properties:
                          byPercent:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 400
                            description: By how much the limit is raised; 50 when left out.
                          maxMemory:
                            type: string
                            maxLength: 16
                            pattern: ^[0-9]+(\.[0-9]+)?[MG]i?$
                            description: "No limit is raised above this, such as 2Gi. Left out: `byPercent` is the only ceiling."
                        description: Raises the memory limit of the container in place, once, when it would run out of memory before it is replaced.
                      restart:
                        type: object
                        properties:
                          order:
                            type: string
                            enum:
                              - ReplacementFirst
                              - EvictFirst
                            description: "ReplacementFirst: the pod is evicted when its replacement is Ready, or not at all. EvictFirst: it is evicted at once. Left out: the replacement first where that can be done, else the eviction, unless the Deployment says `maxUnavailable: 0`."
                        description: Evicts the pod through the API server, once its replacement is Ready if that can be.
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
                            description: Trouble that begins later than this after a rollout is not laid to it; 1h when left out.
                          git:
                            type: string
                            enum:
                              - Advise
                              - Override
                            description: "Where Argo CD or Flux owns the template. Advise, also when left out: say what to revert. Override: roll back all the same, which lasts until the next sync."
                        description: Returns to the template before a rollout that is the cause; aborts the update of an Argo Rollout. Needs the chart value `rbac.rollback`.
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
                                description: Time within which requests are answered.
                              percentile:
                                type: number
                                minimum: 50
                                maximum: 99.99
                                description: "Per cent of the requests that keep `latency`. Left out: 95."
                              errorRate:
                                type: string
                                maxLength: 8
                                pattern: ^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$')
                                    message: must be a percentage with its sign, such as 1% or 0.5%
                                description: "No replica goes while a larger share of the requests fails. Left out: 5%."
                              concurrency:
                                type: number
                                minimum: 1
                                maximum: 10000
                                description: "Requests that one pod works on at once before the next has to wait: its workers, threads or connections."
                            required:
                              - latency
                              - concurrency
                            description: What users are promised, and what one pod can do.
                          minReplicas:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 10000
                            description: "Fewest replicas. Left out: the minimum of the HPA or ScaledObject, which holds in any case; without one, the replicas that the workload had."
                          maxReplicas:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 10000
                            description: Most replicas that are asked for. The maximum of the HPA or ScaledObject holds too; without one this must be set.
                          startup:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('15m')
                                message: must be a duration from 1s to 15m, such as 90s or 1h30m
                            description: "From the creation of a pod until it is Ready: so far the forecast looks ahead. Left out: as long as its pods took."
                          expiry:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('30s') && duration(self) <= duration('1h')
                                message: must be a duration from 30s to 1h, such as 90s or 1h30m
                            description: "A floor that is not renewed for so long is given back. Left out: 5m."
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
                                    description: "How long the need must have lasted. Left out: 0 up, 600 down."
                                  selectPolicy:
                                    type: string
                                    enum:
                                      - Max
                                      - Min
                                      - Disabled
                                    description: "Takes the policy that allows most, or least, or allows no change. Left out: Max."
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
                                          description: Greatest change within the period.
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
                                    description: "Greatest changes. Left out: 4 pods or 100 % in 15 s."
                                description: When replicas are added.
                              scaleDown:
                                type: object
                                properties:
                                  stabilizationWindowSeconds:
                                    type: integer
                                    format: int32
                                    minimum: 0
                                    maximum: 3600
                                    description: "How long the need must have lasted. Left out: 0 up, 600 down."
                                  selectPolicy:
                                    type: string
                                    enum:
                                      - Max
                                      - Min
                                      - Disabled
                                    description: "Takes the policy that allows most, or least, or allows no change. Left out: Max."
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
                                          description: Greatest change within the period.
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
                                    description: "Greatest changes. Left out: 4 pods or 100 % in 15 s."
                                description: When replicas go.
                            description: How fast replicas may change, as in a HorizontalPodAutoscaler.
                        required:
                          - slo
                        x-kubernetes-validations:
                          - rule: "!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas"
                            message: "`minReplicas` must not be above `maxReplicas`: swap them"
                        description: Holds as many replicas ready as the requests to come will need, through whoever owns the replicas. Needs no trigger.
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
                            description: Least time between two moves in one group; 15m when left out.
                        description: Moves the leader of a `quorum` target to a voter that reaches all, when a follower is cut off from the leader alone, and before the leader’s pod is restarted. Needs no trigger.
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
                            description: How long it must serve again before it gets clients; 10s when left out.
                        description: 'Takes a member of a `quorum` target that cannot serve out of the Services that select `homeostat.dev/serving: "true"`. Needs no trigger.'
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
                            description: How long the loss must have lasted; 10m when left out.
                        description: Prepares a new member, on an empty volume, for one of a `quorum` target that stays crashed or isolated. Runs only after approval, also in mode Auto.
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
                            description: How long the loss must have lasted; 10m when left out.
                        description: Prepares a new start of a `quorum` target whose majority is dead, from the survivor with the newest log. Writes can be lost. Runs only after approval, also in mode Auto.
                      timeout:
                        type: string
                        maxLength: 32
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('60s') && duration(self) <= duration('8760h')
                            message: must be a duration from 60s to 8760h, such as 90s or 1h30m
                        default: 10m
                        description: How long an eviction is tried again and its replacement waited for.
                      settle:
                        type: string
                        maxLength: 32
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                            message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                        default: 2m
                        description: How long the replacement may take to become Ready, or the kubelet to resize.
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: "[has(self.resize), has(self.restart), has(self.rollback), has(self.autoscale), has(self.moveLeader), has(self.steer), has(self.replaceMember), has(self.recoverQuorum)].filter(isSet, isSet).size() == 1"
                        message: "must have exactly one action: `resize`, `restart`, `rollback`, `autoscale`, `moveLeader`, `steer`, `replaceMember` or `recoverQuorum`; without settings write `restart: {}`"
                  maxItems: 8
                  minItems: 1
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-validations:
                    - rule: self.filter(step, has(step.resize)).size() <= 1 && self.filter(step, has(step.restart)).size() <= 1 && self.filter(step, has(step.rollback)).size() <= 1 && self.filter(step, has(step.autoscale)).size() <= 1 && self.filter(step, has(step.moveLeader)).size() <= 1 && self.filter(step, has(step.steer)).size() <= 1 && self.filter(step, has(step.replaceMember)).size() <= 1 && self.filter(step, has(step.recoverQuorum)).size() <= 1
                      message: "must not name the same action in two steps: remove one of them"
                  description: What to do about it; each action at most once. Of those that fit the cause the first is taken, and the next when that has not helped.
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
                      description: How long an action waits for a person; 24h when left out. Then it ends, and is asked for anew while it is still needed.
                  description: How a person is asked, in mode Approve.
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
                        description: "deny: nothing new is done while the window is open. allow: it is done only while such a window is open. deny wins."
                      schedule:
                        type: string
                        maxLength: 100
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9A-Z*/,-]+ ){4}[0-9A-Z*/,-]+$') && self.findAll(r'[0-9]+-[0-9]+').all(range, int(range.split('-')[0]) <= int(range.split('-')[1]))
                            message: "must be a schedule of five fields: minute, hour, day of month, month and day of week, such as `0 22 * * MON-FRI`"
                        description: "When the window opens: minute, hour, day of month, month and day of week, as cron writes them."
                      duration:
                        type: string
                        maxLength: 32
                        pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                        x-kubernetes-validations:
                          - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('744h')
                            message: must be a duration from 1m to 744h, such as 90s or 1h30m
                        description: How long it stays open.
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
                        description: Names of the actions that the window is about; all when left out.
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
                  description: "Maintenance windows: when nothing new is done, or when alone. Left out: any time will do."
                safety:
                  type: object
                  properties:
                    maxConcurrent:
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                      description: "How many workloads this policy may act on at a time: from the decision until the replacement is Ready. Verification does not count. Left out: 1 that loses a ready replica by it, and 10 that lose none."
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
                      description: Ready replicas that must remain in every state an action passes through; a percentage of the desired replicas, rounded up.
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
                          description: A storm is on while more pods of the targets than this are unhealthy.
                        cooldown:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          default: 5m
                          description: How long nothing is done after a storm.
                      default:
                        unhealthyAbove: 40%
                        cooldown: 5m
                      description: "Nothing is done while many pods are unhealthy: the cause lies elsewhere then."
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
                            description: How many actions may be taken in the window, each counted from the moment it acted; 0 permits none.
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
                            description: "Whose actions count: those of this policy, or those of all policies on the workload or in the namespace."
                        required:
                          - name
                          - max
                          - scope
                      maxItems: 20
                      minItems: 1
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      description: "Limits on the number of actions; the most restrictive wins. Left out: 5 an hour in the namespace that take a ready replica away."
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
                          description: "Least time between two actions on one workload, by whatever policy; never does a second begin before the replacement of the first is Ready. Left out: 10m between two that take a ready replica away."
                        perAction:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          description: "Least time between two actions of the same kind by this policy. Left out: 5m between two that take a ready replica away."
                      default: {}
                      description: Least time between actions.
                    breaker:
                      type: object
                      properties:
                        failures:
                          type: integer
                          format: int32
                          minimum: 1
                          maximum: 100
                          default: 3
                          description: Failed or inconclusive actions in the window that open the breaker. After the first of them, actions that are not verified yet take up the rest of the number.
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
                          description: How long nothing is done then; after it one action is let through, and no other before its outcome is known.
                      default:
                        failures: 3
                        window: 4h
                        openFor: 1h
                      description: "Stops when acting does not help: the policy where that takes a ready replica away, else the one workload."
                    recurrence:
                      type: object
                      properties:
                        max:
                          type: integer
                          format: int32
                          minimum: 1
                          maximum: 100
                          description: "How many times in a row a container and its replacements may be restarted for one cause; then the incident escalates. Left out: 3 where a restart takes a ready replica away, else as long as each life lasts ten times as long as its replacement took."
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
                      description: Stops when the trouble comes back after acting, even though acting helped.
                  x-kubernetes-validations:
                    - rule: "!has(self.cooldown.perTarget) || !self.recurrence.window.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.cooldown.perTarget.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.recurrence.window) > duration(self.cooldown.perTarget)"
                      message: "`recurrence.window` must be longer than `cooldown.perTarget`, or no restart is ever counted: lengthen the window or shorten the cooldown"
                    - rule: "!has(self.cooldown.perAction) || !self.breaker.window.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.cooldown.perAction.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.breaker.window).getSeconds() > duration(self.cooldown.perAction).getSeconds() * (self.breaker.failures - 1)"
                      message: "`breaker.window` must be longer than `cooldown.perAction` x (`breaker.failures` - 1), or so many failures never fall into one window: lengthen the window or lower the number"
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
                  description: How far that may go.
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
                      description: Time after the replacement is Ready before samples count.
                    window:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                          message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                      default: 10m
                      description: How long the effect is watched.
                    interval:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('100ms') && duration(self) <= duration('8760h')
                          message: must be a duration from 100ms to 8760h, such as 90s or 1h30m
                      default: 15s
                      description: How often it is looked at.
                    minSamples:
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 10000
                      default: 5
                      description: "With fewer samples nothing is proven: the action ends as Inconclusive."
                  x-kubernetes-validations:
                    - rule: "!self.window.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !self.interval.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(self.window) >= duration(self.interval)"
                      message: "`window` must be at least `interval`, or the effect is never looked at: lengthen the one or shorten the other"
                  default:
                    initialDelay: 30s
                    window: 10m
                    interval: 15s
                    minSamples: 5
                  description: How it is proven that it helped.
                history:
                  type: object
                  properties:
                    successfulActionsLimit:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                      default: 20
                      description: Finished records of actions that helped that are kept.
                    failedActionsLimit:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                      default: 50
                      description: Other finished records that are kept.
                    ttl:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                          message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                      default: 168h
                      description: Finished records older than this are deleted.
                  default:
                    successfulActionsLimit: 20
                    failedActionsLimit: 50
                    ttl: 168h
                  description: How many records are kept. What lies inside a budget, breaker or recurrence window is always kept.
              required:
                - targets
                - actions
              x-kubernetes-validations:
                - rule: "!self.verify.initialDelay.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || self.actions.all(step, !step.settle.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || !step.timeout.matches(r'^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$') || duration(step.settle) + duration(self.verify.initialDelay) < duration(step.timeout))"
                  message: "`settle` + `verify.initialDelay` must be less than `timeout` of every action: lengthen the timeout or shorten the others"
                - rule: self.triggers.all(t, has(t.quorumLoss) || has(t.networkPartition)) == self.actions.all(step, has(step.autoscale) || has(step.moveLeader) || has(step.steer) || has(step.replaceMember) || has(step.recoverQuorum))
                  message: must have `triggers` for actions that heal, such as `restart`, and such an action for `triggers`; `autoscale` and `moveLeader` take none
                - rule: "!self.actions.exists(step, has(step.moveLeader) || has(step.steer) || has(step.replaceMember) || has(step.recoverQuorum)) || self.targets.exists(target, has(target.quorum))"
                  message: "must have a target with `quorum` for `moveLeader` and its like: add `quorum: { system: etcd }`"
                - rule: "!self.triggers.exists(t, has(t.quorumLoss) || has(t.networkPartition)) || self.targets.exists(target, has(target.quorum))"
                  message: "must have a target with `quorum` for `networkPartition` and `quorumLoss`: add `quorum: { system: etcd }`"
                - rule: self.triggers.size() == 0 || self.targets.all(target, target.apiVersion == 'apps/v1' || target.apiVersion == 'argoproj.io/v1alpha1' && target.kind == 'Rollout')
                  message: "must have `apiVersion: apps/v1` in all `targets` to heal, or a Rollout of `argoproj.io/v1alpha1`: other kinds are only scaled, by a policy without `triggers`"
                - rule: "!has(self.windows) || self.windows.all(w, !has(w.actions) || w.actions.all(name, self.actions.exists(step, step.name == name)))"
                  message: must name in `windows[].actions` only actions of the policy, by their `name`
              description: What is wanted.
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
                  description: The mode in force after every cap.
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        maxLength: 316
                        description: What the condition is about, one CamelCase word.
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: Whether it holds; Unknown is not False.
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
                        description: Why, one CamelCase word for programs.
                      message:
                        type: string
                        maxLength: 32768
                        description: Why, for people.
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
                  description: What holds of the policy.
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
                      description: Their pods.
                    healthy:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods that are Ready.
                    protected:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods that are never touched.
                  required:
                    - workloads
                    - pods
                    - healthy
                    - protected
                  description: What the targets select now.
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
                        description: "Unknown: there is not enough telemetry to tell."
                      message:
                        type: string
                        maxLength: 1024
                        description: What is seen.
                      since:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Since when the state is so.
                    required:
                      - name
                      - state
                      - message
                  maxItems: 32
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: State of each trigger.
                telemetry:
                  type: array
                  items:
                    type: object
                    properties:
                      workload:
                        type: string
                        maxLength: 320
                        description: Kind and name of the workload.
                      traces:
                        type: string
                        enum:
                          - Present
                          - Stale
                          - Absent
                          - Unknown
                        description: Spans.
                      red:
                        type: string
                        enum:
                          - Present
                          - Stale
                          - Absent
                          - Unknown
                        description: Requests, errors and durations served, by spans or by a metric.
                      resources:
                        type: string
                        enum:
                          - Present
                          - Stale
                          - Absent
                          - Unknown
                        description: Memory or CPU of its containers or processes.
                      logs:
                        type: string
                        enum:
                          - Present
                          - Stale
                          - Absent
                          - Unknown
                        description: Log records.
                    required:
                      - workload
                      - traces
                      - red
                      - resources
                      - logs
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - workload
                  description: "What each selected workload sends. Present: it came lately. Stale: it came once. Absent: it never came. Unknown: it was not listened to for long enough."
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
                        description: Name of the budget.
                      used:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Actions charged to it now.
                      max:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Actions that it permits.
                      resetsAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When there is room again.
                    required:
                      - name
                      - used
                      - max
                  maxItems: 20
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                  description: Use of each budget.
                breaker:
                  type: object
                  properties:
                    state:
                      type: string
                      enum:
                        - Closed
                        - Open
                        - HalfOpen
                      description: "Open: nothing is done. HalfOpen: one action is let through."
                    failures:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Failures in the window.
                    reopensAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When one action is let through.
                  required:
                    - state
                    - failures
                  description: State of the circuit breaker.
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
                        description: "Closed: the maintenance windows do not permit the action now."
                      opensAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: "When it is permitted again; missing while Closed: no such moment is in sight."
                    required:
                      - action
                      - state
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - action
                  description: What the maintenance windows say of each action now.
                storm:
                  type: object
                  properties:
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When it began.
                    until:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When it ended; its cooldown is counted from here.
                  description: The present or last storm.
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
                      description: Its phase.
                    time:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When it was created.
                  required:
                    - name
                    - phase
                    - time
                  description: The newest record of the policy.
                counts:
                  type: object
                  properties:
                    planned:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Records created.
                    executed:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Those that acted.
                    effective:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Those that helped.
                    ineffective:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Those that did not, or proved nothing.
                    blocked:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Those refused before they acted.
                  required:
                    - planned
                    - executed
                    - effective
                    - ineffective
                    - blocked
                  description: Records that exist now.
              description: What is seen; never the source of a limit.
