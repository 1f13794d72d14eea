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
          description: Whether it holds of every workload.
        - name: Since
          type: date
          jsonPath: .status.conditions[?(@.type=="Holds")].lastTransitionTime
          description: Since when.
        - name: Enforcement
          type: string
          jsonPath: .spec.enforcement
          description: Whether it is watched, or stands before actions, or both.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Holds")].message
          description: A counterexample with its figures.
      selectableFields:
        - jsonPath: .spec.enforcement
      schema:
        openAPIV3Schema:
          type: object
          description: InvariantSpec says what must hold of workloads of its namespace. It is watched, and no healing action may make it worse.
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
                  description: What it is for, for people.
                target:
                  type: object
                  properties:
                    apiVersion:
                      type: string
                      enum:
                        - apps/v1
                      default: apps/v1
                      description: API version of the workloads.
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
                  required:
                    - kind
                  x-kubernetes-validations:
                    - rule: has(self.resourceName) != has(self.selector)
                      message: "must have exactly one of `resourceName` and `selector`: name one workload, or select several by labels"
                  description: Workloads of the namespace of the object, each judged by itself.
                enforcement:
                  type: string
                  enum:
                    - Monitor
                    - Gate
                    - Both
                  default: Both
                  description: "Monitor: it is watched, and told when it does not hold. Gate: no healing action may make it worse. Both: both."
                for:
                  type: string
                  maxLength: 32
                  pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                  x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                      message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                  default: 0s
                  description: How long it must be broken before that is told as a violation.
                onUnknown:
                  type: string
                  enum:
                    - Block
                    - Allow
                  default: Block
                  description: "What a gate does when data is missing. Block: nothing is done. Allow: it does not stand in the way."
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
                        description: Names of workloads that are left out.
                      until:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: "When the exception ends, such as 2026-06-01T12:00:00Z: none lasts for ever."
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 256
                        description: Why, for whoever finds it.
                    required:
                      - names
                      - until
                      - reason
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  description: Workloads for which it does not count, for a time.
                noSingleNode:
                  type: object
                  description: The ready replicas are not all on one node.
                noSingleZone:
                  type: object
                  description: The ready replicas are not all in one zone, by the label topology.kubernetes.io/zone of their nodes.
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
                      description: "How many: a count, or a percentage of the desired replicas, rounded up."
                  required:
                    - replicas
                  description: At least so many replicas are Ready.
                replicasWithin:
                  type: object
                  properties:
                    min:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 100000
                      description: Fewest replicas.
                    max:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 100000
                      description: Most replicas.
                  x-kubernetes-validations:
                    - rule: has(self.min) || has(self.max)
                      message: "must have `min`, `max` or both: without them every number is right"
                    - rule: "!has(self.min) || !has(self.max) || self.min <= self.max"
                      message: "`min` must not be above `max`, or no number is right: swap them"
                  description: The replicas that the workload asks for, `spec.replicas`, lie within bounds.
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
                      description: The highest share of failed requests that is right, such as 1%.
                  required:
                    - rate
                  description: Of the requests that it served in the last five minutes, no more than this failed.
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
                  description: The requests that it served in the last five minutes were answered in time.
                cel:
                  type: object
                  properties:
                    expression:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: What must be true, in CEL, such as `pods.filter(p, p.ready).size() >= 2`. It may read `pods`, `replicas`, `requests`, `workload` and `now`.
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
                                message: "must be a name as expressions have them, such as `database`: no dashes"
                              - rule: "!(self in ['pods', 'replicas', 'requests', 'workload', 'now'])"
                                message: "must be another name than `pods`, `replicas`, `requests`, `workload`, `now`: these are there already"
                            description: What the expression calls it.
                          kind:
                            type: string
                            enum:
                              - DaemonSet
                              - Deployment
                              - HorizontalPodAutoscaler
                              - PodDisruptionBudget
                              - Service
                              - StatefulSet
                            description: Its kind; without it, telemetry is that of the workload itself.
                          resourceName:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Binds one object of the namespace by name; instead of `selector`.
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
                            description: Binds a list of those with these labels; instead of `resourceName`.
                          metric:
                            type: object
                            properties:
                              name:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: Its canonical name, such as `container.memory.working_set` or `log.records`.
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
                                description: How far to look back; 5m if it is left out.
                            required:
                              - name
                            description: Binds what a metric, or the count of its logs, says of it instead of the object.
                          requests:
                            type: object
                            properties:
                              route:
                                type: string
                                minLength: 1
                                maxLength: 256
                                description: Only those to this route, such as `/checkout`.
                              to:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: "Instead those that it sends: to the service, database or queue of this name."
                              window:
                                type: string
                                maxLength: 32
                                pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                                x-kubernetes-validations:
                                  - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1m') && duration(self) <= duration('10m')
                                    message: must be a duration from 1m to 10m, such as 90s or 1h30m
                                description: How far to look back; 5m if it is left out.
                            x-kubernetes-validations:
                              - rule: "!has(self.route) || !has(self.to)"
                                message: "must not have both `route` and `to`: make two bindings of them"
                            description: Binds the requests that it served, or sent, instead of the object.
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
                      description: Other objects of the namespace, and telemetry, that it may read, as they are now.
                    tests:
                      type: array
                      items:
                        type: object
                        properties:
                          given:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                            description: "What the expression reads, such as `{ pods: [{ ready: true }, { ready: false }] }`."
                          holds:
                            type: boolean
                            description: Whether it holds then.
                        required:
                          - given
                          - holds
                      maxItems: 16
                      minItems: 1
                      x-kubernetes-list-type: atomic
                      description: Examples of what it says. While one fails, the rule is Unknown.
                  required:
                    - expression
                  description: A rule in your own words holds.
                quorumMaintained:
                  type: object
                  properties:
                    spare:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 4
                      description: Voters that must serve beyond the majority; none when left out.
                  description: A majority of the voters serves. A policy must name the StatefulSet as a `quorum` target.
                votersSpread:
                  type: object
                  properties:
                    topologyKey:
                      type: string
                      minLength: 1
                      maxLength: 317
                      description: Label of nodes that fail together, such as topology.kubernetes.io/zone; each node by itself when left out.
                  description: A majority of the voters is left when any one node, or zone, is lost. Without a `quorum` target every replica counts as a voter.
              required:
                - target
              x-kubernetes-validations:
                - rule: "[has(self.noSingleNode), has(self.noSingleZone), has(self.minReady), has(self.replicasWithin), has(self.maxErrorRate), has(self.latencySLO), has(self.cel), has(self.quorumMaintained), has(self.votersSpread)].filter(isSet, isSet).size() == 1"
                  message: "must have exactly one invariant: `noSingleNode`, `noSingleZone`, `minReady`, `replicasWithin`, `maxErrorRate`, `latencySLO`, `cel`, `quorumMaintained` or `votersSpread`; without settings write `noSingleNode: {}`"
              description: What must hold.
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
                  description: "`Holds` is the verdict, with the time since when and a counterexample."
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
                        description: "False: it does not hold. Unknown: data is missing."
                      since:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Since when that is so.
                      values:
                        type: string
                        maxLength: 1024
                        description: What was seen, with the figures.
                    required:
                      - workload
                      - verdict
                      - since
                      - values
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - workload
                  description: Workloads for which it does not hold, or nobody knows.
              description: Whether it holds.
