# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: invariantspecs.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: InvariantSpec
    listKind: InvariantSpecList
    plural: invariantspecs
    singular: invariantspec
    shortNames:
      - inv
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Holds
          type: string
          jsonPath: .status.conditions[?(@.type=="Holds")].status
          description: Whether the invariant holds for every workload.
        - name: Since
          type: date
          jsonPath: .status.conditions[?(@.type=="Holds")].lastTransitionTime
          description: When the result last changed.
        - name: Enforcement
          type: string
          jsonPath: .spec.enforcement
          description: Whether the invariant is monitored, gates actions, or both.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Holds")].message
          description: A counterexample with its values.
      selectableFields:
        - jsonPath: .spec.enforcement
      schema:
        openAPIV3Schema:
          type: object
          description: InvariantSpec defines a condition that workloads in its namespace must satisfy. Violations are reported, and actions that would make them worse are blocked.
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
                description:
                  type: string
                  maxLength: 1024
                  description: "Advanced: Human-readable purpose of the invariant."
                target:
                  type: object
                  properties:
                    apiVersion:
                      type: string
                      enum:
                        - apps/v1
                      default: apps/v1
                      description: "Advanced: API version of the workloads."
                    kind:
                      type: string
                      enum:
                        - Deployment
                        - StatefulSet
                      description: Kind of the workloads.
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
                  required:
                    - kind
                  x-kubernetes-validations:
                    - rule: has(self.resourceName) != has(self.selector)
                      message: "must have exactly one of `resourceName` and `selector`: name one workload, or select several by labels"
                  description: Workloads in the same namespace, each evaluated separately.
                enforcement:
                  type: string
                  enum:
                    - Monitor
                    - Gate
                    - Both
                  default: Both
                  description: "Monitor: violations are reported. Gate: actions that would make the invariant worse are blocked. Both: Monitor and Gate. `temporal`, `recoversWithin` and `availabilitySLO` never block an action."
                for:
                  type: string
                  maxLength: 32
                  pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                  x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                      message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                  default: 0s
                  description: How long the invariant must be false before a violation is reported.
                onUnknown:
                  type: string
                  enum:
                    - Block
                    - Allow
                  default: Block
                  description: "Advanced: What the gate does when data is missing. Block: the action is blocked. Allow: the invariant does not block it."
                exceptions:
                  type: array
                  items:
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
                        minItems: 1
                        x-kubernetes-list-type: set
                        description: Names of workloads to exclude.
                      until:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the exception expires, such as 2026-06-01T12:00:00Z. Every exception must expire.
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 256
                        description: Why the exception exists.
                    required:
                      - names
                      - until
                      - reason
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  description: "Advanced: Workloads that are temporarily exempt."
                noSingleNode:
                  type: object
                  description: "Advanced: The ready replicas are not all on one node."
                  x-kubernetes-map-type: atomic
                noSingleZone:
                  type: object
                  description: "Advanced: The ready replicas are not all in one zone, by the label topology.kubernetes.io/zone of their nodes."
                  x-kubernetes-map-type: atomic
                minReady:
                  type: object
                  properties:
                    replicas:
                      x-kubernetes-int-or-string: true
                      maxLength: 10
                      pattern: ^((100|[0-9]{1,2})%|[0-9]+)$
                      minimum: 0
                      maximum: 2147483647
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? int(self) >= 0 : string(self).matches(r'^((100|[0-9]{1,2})%|[0-9]+)$')"
                          message: must be a count such as 2 or a percentage from 0% to 100%, such as "40%"
                      description: A count, or a percentage of the desired replicas, rounded up.
                  required:
                    - replicas
                  description: At least this many replicas are Ready.
                  x-kubernetes-map-type: atomic
                replicasWithin:
                  type: object
                  properties:
                    min:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 100000
                      description: Minimum number of replicas.
                    max:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 100000
                      description: Maximum number of replicas.
                  x-kubernetes-validations:
                    - rule: has(self.min) || has(self.max)
                      message: "must have `min`, `max` or both: without them every number is allowed"
                    - rule: "!has(self.min) || !has(self.max) || self.min <= self.max"
                      message: "`min` must not be above `max`, or no number is allowed: swap them"
                  description: "Advanced: The desired replicas of the workload, `spec.replicas`, are within these bounds."
                  x-kubernetes-map-type: atomic
                maxErrorRate:
                  type: object
                  properties:
                    rate:
                      type: string
                      maxLength: 8
                      pattern: ^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$')
                          message: must be a percentage with its sign, such as 1% or 0.5%
                      description: The highest allowed share of failed requests, such as 1%.
                  required:
                    - rate
                  description: The error rate of the requests that the workload served in the last five minutes is within this limit.
                  x-kubernetes-map-type: atomic
                latencySLO:
                  type: object
                  properties:
                    p50:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1ms') && duration(self) <= duration('1h')
                          message: must be a duration from 1ms to 1h, such as 90s or 1h30m
                      description: Half of the requests are answered within this time.
                    p95:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1ms') && duration(self) <= duration('1h')
                          message: must be a duration from 1ms to 1h, such as 90s or 1h30m
                      description: 95% of the requests are answered within this time.
                    p99:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1ms') && duration(self) <= duration('1h')
                          message: must be a duration from 1ms to 1h, such as 90s or 1h30m
                      description: 99% of the requests are answered within this time.
                  x-kubernetes-validations:
                    - rule: has(self.p50) || has(self.p95) || has(self.p99)
                      message: "must have at least one of `p50`, `p95` and `p99`, such as `p99: 300ms`"
                  description: The latency of the requests that the workload served in the last five minutes is within these limits.
                  x-kubernetes-map-type: atomic
                cel:
                  type: object
                  properties:
                    expression:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: The CEL expression that must be true, such as `pods.filter(p, p.ready).size() >= 2`. It may read `pods`, `replicas`, `requests`, `workload` and `now`.
                    bindings:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: ^[a-zA-Z][a-zA-Z0-9_]*$
                            x-kubernetes-validations:
                              - rule: self.matches('^[a-zA-Z][a-zA-Z0-9_]*$')
                                message: "must be a CEL identifier, such as `database`: no dashes"
                              - rule: "!(self in ['pods', 'replicas', 'requests', 'workload', 'now'])"
                                message: "must not be one of `pods`, `replicas`, `requests`, `workload`, `now`: these variables are predefined"
                            description: Name of the variable in the expression.
                          kind:
                            type: string
                            enum:
                              - DaemonSet
                              - Deployment
                              - HorizontalPodAutoscaler
                              - PodDisruptionBudget
                              - Service
                              - StatefulSet
                            description: Kind of the object. If omitted, the telemetry is that of the workload itself.
                          resourceName:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Binds one object in the namespace by name. Mutually exclusive with `selector`.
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
                                description: Requirements that must all be met.
                            description: Binds the list of objects with these labels. Mutually exclusive with `resourceName`.
                          metric:
                            type: object
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: Canonical name of the metric, such as `container.memory.working_set` or `log.records`; `gauge:NAME` or `counter:NAME` for one that the chart declares.
                              attributes:
                                type: object
                                additionalProperties:
                                  type: string
                                  maxLength: 256
                                maxProperties: 8
                                x-kubernetes-validations:
                                  - rule: self.all(key, key.size() >= 1)
                                    message: every key must have at least 1 characters
                                  - rule: self.all(key, key.size() <= 128)
                                    message: every key must have at most 128 characters
                                description: "Only series with these attributes, such as `severity: ERROR`."
                              window:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('10m')
                                    message: must be a duration from 1m to 10m, such as 90s or 1h30m
                                description: Lookback window. Defaults to 5m.
                            required:
                              - name
                            description: Binds a metric or the log count of the object instead of the object itself.
                          requests:
                            type: object
                            properties:
                              route:
                                type: string
                                minLength: 1
                                maxLength: 256
                                description: Only requests to this route, such as `/checkout`.
                              to:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: "Selects outgoing requests instead: those sent to the service, database or queue of this name."
                              window:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('10m')
                                    message: must be a duration from 1m to 10m, such as 90s or 1h30m
                                description: Lookback window. Defaults to 5m.
                            x-kubernetes-validations:
                              - rule: "!has(self.route) || !has(self.to)"
                                message: "must not have both `route` and `to`: use two bindings"
                            description: Binds the requests that the object served or sent instead of the object itself.
                        required:
                          - name
                        x-kubernetes-validations:
                          - rule: "has(self.metric) ? !has(self.requests) : has(self.requests) || has(self.kind)"
                            message: "must have `kind` for an object, or one of `metric` and `requests` for telemetry, such as `requests: {}`"
                          - rule: "!has(self.kind) || has(self.metric) || has(self.requests) || has(self.resourceName) != has(self.selector)"
                            message: "must have exactly one of `resourceName` and `selector`: name one object, or select a list by labels"
                          - rule: "!has(self.metric) && !has(self.requests) || !has(self.selector) && has(self.kind) == has(self.resourceName) && (!has(self.kind) || self.kind in ['DaemonSet', 'Deployment', 'StatefulSet'])"
                            message: "must have telemetry of one workload: a Deployment, StatefulSet or DaemonSet by `kind` and `resourceName`, or neither for the workload itself"
                      maxItems: 8
                      minItems: 1
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      description: Other objects in the namespace, and telemetry, that the expression may read. They have their current values.
                    tests:
                      type: array
                      items:
                        type: object
                        properties:
                          given:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                            description: "The input of the expression, such as `{ pods: [{ ready: true }, { ready: false }] }`."
                          holds:
                            type: boolean
                            description: The expected result for that input.
                        required:
                          - given
                          - holds
                      maxItems: 16
                      minItems: 1
                      x-kubernetes-list-type: atomic
                      description: Test cases for the expression. While one fails, the rule is Unknown.
                  required:
                    - expression
                  description: "Advanced: A custom CEL expression is true."
                  x-kubernetes-map-type: atomic
                quorumMaintained:
                  type: object
                  properties:
                    spare:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 4
                      description: Voters that must serve in addition to those. Defaults to 0.
                  description: "Advanced: A majority of the voters serves; for a primary with replicas, as many members as it needs to serve and to keep the votes for a failover. A policy must name the StatefulSet as a `quorum` target."
                  x-kubernetes-map-type: atomic
                votersSpread:
                  type: object
                  properties:
                    topologyKey:
                      type: string
                      minLength: 1
                      maxLength: 317
                      description: Node label that defines a failure domain, such as topology.kubernetes.io/zone. By default each node is its own domain.
                  description: "Advanced: A majority of the voters is left when any one node, or zone, is lost; for a primary with replicas, as many members as it needs. Without a `quorum` target every replica counts as a voter."
                  x-kubernetes-map-type: atomic
                temporal:
                  type: object
                  properties:
                    whenever:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A CEL condition that starts a deadline. Needs `then` and `within`.
                    then:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A CEL condition that must become true by the deadline, or with `until` stay true.
                    until:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A CEL condition that must become true by the deadline. `then` must be true from `whenever` until it does.
                    within:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: The deadline after `whenever`, such as 2m.
                    never:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A CEL condition that must not stay true. Needs `longerThan`.
                    longerThan:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: How long `never` may be true without a break, such as 30s.
                    atMost:
                      type: integer
                      format: int32
                      minimum: 0
                      description: How often `times` may become true. Needs `times` and `per`.
                    times:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A CEL condition whose changes from false to true are counted.
                    per:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: The sliding window in which they are counted, such as 1h.
                    formula:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A formula in metric temporal logic over CEL conditions, such as `replicas < 2 implies eventually[0s, 5m] replicas >= 2`.
                    bindings:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: ^[a-zA-Z][a-zA-Z0-9_]*$
                            x-kubernetes-validations:
                              - rule: self.matches('^[a-zA-Z][a-zA-Z0-9_]*$')
                                message: "must be a CEL identifier, such as `database`: no dashes"
                              - rule: "!(self in ['pods', 'replicas', 'requests', 'workload', 'now'])"
                                message: "must not be one of `pods`, `replicas`, `requests`, `workload`, `now`: these variables are predefined"
                            description: Name of the variable in the expression.
                          kind:
                            type: string
                            enum:
                              - DaemonSet
                              - Deployment
                              - HorizontalPodAutoscaler
                              - PodDisruptionBudget
                              - Service
                              - StatefulSet
                            description: Kind of the object. If omitted, the telemetry is that of the workload itself.
                          resourceName:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Binds one object in the namespace by name. Mutually exclusive with `selector`.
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
                                description: Requirements that must all be met.
                            description: Binds the list of objects with these labels. Mutually exclusive with `resourceName`.
                          metric:
                            type: object
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: Canonical name of the metric, such as `container.memory.working_set` or `log.records`; `gauge:NAME` or `counter:NAME` for one that the chart declares.
                              attributes:
                                type: object
                                additionalProperties:
                                  type: string
                                  maxLength: 256
                                maxProperties: 8
                                x-kubernetes-validations:
                                  - rule: self.all(key, key.size() >= 1)
                                    message: every key must have at least 1 characters
                                  - rule: self.all(key, key.size() <= 128)
                                    message: every key must have at most 128 characters
                                description: "Only series with these attributes, such as `severity: ERROR`."
                              window:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('10m')
                                    message: must be a duration from 1m to 10m, such as 90s or 1h30m
                                description: Lookback window. Defaults to 5m.
                            required:
                              - name
                            description: Binds a metric or the log count of the object instead of the object itself.
                          requests:
                            type: object
                            properties:
                              route:
                                type: string
                                minLength: 1
                                maxLength: 256
                                description: Only requests to this route, such as `/checkout`.
                              to:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: "Selects outgoing requests instead: those sent to the service, database or queue of this name."
                              window:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('10m')
                                    message: must be a duration from 1m to 10m, such as 90s or 1h30m
                                description: Lookback window. Defaults to 5m.
                            x-kubernetes-validations:
                              - rule: "!has(self.route) || !has(self.to)"
                                message: "must not have both `route` and `to`: use two bindings"
                            description: Binds the requests that the object served or sent instead of the object itself.
                        required:
                          - name
                        x-kubernetes-validations:
                          - rule: "has(self.metric) ? !has(self.requests) : has(self.requests) || has(self.kind)"
                            message: "must have `kind` for an object, or one of `metric` and `requests` for telemetry, such as `requests: {}`"
                          - rule: "!has(self.kind) || has(self.metric) || has(self.requests) || has(self.resourceName) != has(self.selector)"
                            message: "must have exactly one of `resourceName` and `selector`: name one object, or select a list by labels"
                          - rule: "!has(self.metric) && !has(self.requests) || !has(self.selector) && has(self.kind) == has(self.resourceName) && (!has(self.kind) || self.kind in ['DaemonSet', 'Deployment', 'StatefulSet'])"
                            message: "must have telemetry of one workload: a Deployment, StatefulSet or DaemonSet by `kind` and `resourceName`, or neither for the workload itself"
                      maxItems: 8
                      minItems: 1
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                      description: Other objects in the namespace, and telemetry, that the conditions may read.
                    tests:
                      type: array
                      items:
                        type: object
                        properties:
                          timeline:
                            type: array
                            items:
                              type: object
                              properties:
                                at:
                                  type: string
                                  maxLength: 32
                                  pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                  x-kubernetes-validations:
                                    - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                                      message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                                  description: Time since the start of the test, such as 0s or 2m30s.
                                given:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                  description: "Variables that change at this time, such as `{ requests: { errorRate: 0.2 } }`. The others keep their values."
                              required:
                                - at
                            maxItems: 64
                            minItems: 1
                            x-kubernetes-list-type: atomic
                            description: The input over time, in order. The test ends with the last step.
                          holds:
                            type: boolean
                            description: "true: the rule is never violated, and holds at the end. false: it is violated at some time."
                        required:
                          - timeline
                          - holds
                      maxItems: 16
                      minItems: 1
                      x-kubernetes-list-type: atomic
                      description: Test cases for the rule. While one fails, the rule is Unknown.
                  description: "Advanced: A rule over time, in one of the forms `whenever`, `never`, `atMost` and `formula`. Its conditions read the variables of `cel`. Never blocks an action."
                  x-kubernetes-map-type: atomic
                recoversWithin:
                  type: object
                  properties:
                    duration:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('168h')
                          message: must be a duration from 1s to 168h, such as 90s or 1h30m
                      description: The longest time that the workload may be unhealthy, such as 5m.
                    healthy:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: A CEL expression that is true while it is healthy. Defaults to `pods.filter(p, p.ready).size() >= replicas`.
                  required:
                    - duration
                  description: "Advanced: Whenever the workload is unhealthy, it recovers within this time. Never blocks an action."
                  x-kubernetes-map-type: atomic
                availabilitySLO:
                  type: object
                  properties:
                    objective:
                      type: string
                      maxLength: 8
                      pattern: ^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^(100|[0-9]{1,2}(\.[0-9]{1,3})?)%$')
                          message: must be a percentage with its sign, such as 1% or 0.5%
                      description: The share of requests that must succeed, such as 99.9%.
                    burnRates:
                      type: array
                      items:
                        type: object
                        properties:
                          rate:
                            type: number
                            minimum: 0.1
                            maximum: 10000
                            description: The highest allowed error rate, as a multiple of what the objective allows.
                          long:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('2m') && duration(self) <= duration('72h')
                                message: must be a duration from 2m to 72h, such as 90s or 1h30m
                            description: The window that shows that the errors matter.
                          short:
                            type: string
                            maxLength: 32
                            pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                            x-kubernetes-validations:
                              - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('2m') && duration(self) <= duration('72h')
                                message: must be a duration from 2m to 72h, such as 90s or 1h30m
                            description: The window that shows that they still occur.
                        required:
                          - rate
                          - long
                          - short
                      maxItems: 4
                      minItems: 1
                      x-kubernetes-list-type: atomic
                      description: The rule is violated while both windows of an entry exceed its rate. Defaults to 14.4 over 1h and 5m, and 6 over 6h and 30m.
                  required:
                    - objective
                  description: "Advanced: The workload does not burn the error budget of this availability objective too fast. Never blocks an action."
                  x-kubernetes-map-type: atomic
              required:
                - target
              x-kubernetes-validations:
                - rule: "[has(self.noSingleNode), has(self.noSingleZone), has(self.minReady), has(self.replicasWithin), has(self.maxErrorRate), has(self.latencySLO), has(self.cel), has(self.quorumMaintained), has(self.votersSpread), has(self.temporal), has(self.recoversWithin), has(self.availabilitySLO)].filter(isSet, isSet).size() == 1"
                  message: "must have exactly one invariant: `noSingleNode`, `noSingleZone`, `minReady`, `replicasWithin`, `maxErrorRate`, `latencySLO`, `cel`, `quorumMaintained`, `votersSpread`, `temporal`, `recoversWithin` or `availabilitySLO`; without settings write `noSingleNode: {}`"
              description: The invariant and the workloads that it applies to.
            status:
              type: object
              properties:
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
                  description: The `Holds` condition gives the result, when it last changed, and a counterexample. `Ready` only says whether the spec is valid.
                workloads:
                  type: array
                  items:
                    type: object
                    properties:
                      workload:
                        type: string
                        maxLength: 320
                        description: Kind and name of the workload.
                      verdict:
                        type: string
                        enum:
                          - "False"
                          - Unknown
                        description: "False: the invariant is violated. Unknown: data is missing."
                      since:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the result last changed.
                      values:
                        type: string
                        maxLength: 1024
                        description: What was observed, with the values.
                    required:
                      - workload
                      - verdict
                      - since
                      - values
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - workload
                  description: Workloads for which the invariant is violated or unknown.
              description: Whether the invariant holds.
              default:
                observedGeneration: 0
