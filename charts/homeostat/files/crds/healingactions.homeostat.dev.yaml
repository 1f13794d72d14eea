# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: healingactions.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: HealingAction
    listKind: HealingActionList
    plural: healingactions
    singular: healingaction
    shortNames:
      - hact
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Policy
          type: string
          jsonPath: .spec.policyRef.name
          description: The policy that proposed the action.
        - name: Step
          type: string
          jsonPath: .spec.step.name
          description: The step of the policy.
        - name: Target
          type: string
          jsonPath: .spec.target.name
          description: The object acted on.
        - name: Mode
          type: string
          jsonPath: .spec.mode
          description: "Mode of this action, not of its policy. Approve under a policy in Auto: its step asks, or `spec.approvalReason` says why."
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: Progress of the action.
        - name: Reason
          type: string
          jsonPath: .status.reason
          description: Reason for the outcome.
        - name: Message
          type: string
          jsonPath: .status.message
          description: Human-readable explanation.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      selectableFields:
        - jsonPath: .spec.policyRef.name
        - jsonPath: .spec.target.name
        - jsonPath: .spec.mode
        - jsonPath: .status.phase
      schema:
        openAPIV3Schema:
          type: object
          description: HealingAction records one action on one target. It is created before the change is made, its spec is immutable, and safety limits are counted from these objects.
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
                policyRef:
                  type: object
                  properties:
                    kind:
                      type: string
                      enum:
                        - HealingPolicy
                        - ClusterHealingPolicy
                      description: Kind of the policy. Defaults to HealingPolicy.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the policy.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: UID of the policy.
                    generation:
                      type: integer
                      format: int64
                      minimum: 0
                      description: Generation of the policy.
                  required:
                    - name
                    - uid
                    - generation
                  description: The policy that proposed the action, and its generation.
                incidentRef:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the Incident.
                  required:
                    - name
                  description: The Incident that the action responds to.
                target:
                  type: object
                  properties:
                    apiVersion:
                      type: string
                      maxLength: 64
                      description: API version of the target.
                    kind:
                      type: string
                      enum:
                        - Pod
                        - Deployment
                        - StatefulSet
                        - DaemonSet
                        - Rollout
                        - CronJob
                        - Job
                      description: Kind of the target.
                    namespace:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Namespace of the target.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the pod.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: "UID of the pod: a replacement with the same name is a different target."
                    resourceVersion:
                      type: string
                      maxLength: 64
                      description: Resource version of the pod when the action was planned.
                    container:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The affected container.
                    podCreatedAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the target was created.
                    nodeName:
                      type: string
                      maxLength: 253
                      description: "For a DaemonSet: the node, on which the replacement runs too."
                  required:
                    - apiVersion
                    - kind
                    - namespace
                    - name
                    - uid
                    - resourceVersion
                    - container
                    - podCreatedAt
                  description: The object acted on. For a rollback or a revert, a pod that shows the workload's failure. If a revert has no such pod, and for a Job or CronJob, the workload itself.
                workload:
                  type: object
                  properties:
                    apiVersion:
                      type: string
                      maxLength: 64
                      description: API version of the workload.
                    kind:
                      type: string
                      maxLength: 63
                      description: Kind of the workload.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the workload.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: UID of the workload.
                  required:
                    - apiVersion
                    - kind
                    - name
                    - uid
                  description: The controller that owns the target.
                together:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Name of the pod.
                      uid:
                        type: string
                        minLength: 1
                        maxLength: 128
                        description: UID of the pod.
                      container:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: The affected container.
                      workload:
                        type: object
                        properties:
                          apiVersion:
                            type: string
                            maxLength: 64
                            description: API version of the workload.
                          kind:
                            type: string
                            maxLength: 63
                            description: Kind of the workload.
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Name of the workload.
                          uid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID of the workload.
                        required:
                          - apiVersion
                          - kind
                          - name
                          - uid
                        description: The controller that owns the pod.
                      policyRef:
                        type: object
                        properties:
                          kind:
                            type: string
                            enum:
                              - HealingPolicy
                              - ClusterHealingPolicy
                            description: Kind of the policy. Defaults to HealingPolicy.
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Name of the policy.
                          uid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID of the policy.
                          generation:
                            type: integer
                            format: int64
                            minimum: 0
                            description: Generation of the policy.
                        required:
                          - name
                          - uid
                          - generation
                        description: The policy whose guards and budgets apply to the pod.
                      trigger:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Trigger of that policy that fired.
                      step:
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        description: Step of that policy.
                    required:
                      - name
                      - uid
                      - container
                      - workload
                      - policyRef
                      - trigger
                      - step
                  maxItems: 31
                  x-kubernetes-list-type: atomic
                  description: "The other pods of a call cycle, in the same namespace. They are evicted together with the target. For a revert: one pod of each further workload."
                peersBefore:
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 128
                  maxItems: 256
                  x-kubernetes-list-type: atomic
                  description: UIDs of the workload's pods before the action, used to recognize the replacement.
                step:
                  type: object
                  properties:
                    index:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Index of the step in the policy's `actions`.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: Name of the step.
                    attempt:
                      type: integer
                      format: int32
                      minimum: 1
                      description: Attempt number, including this attempt.
                  required:
                    - index
                    - name
                    - attempt
                  description: The policy step that this action carries out.
                mode:
                  type: string
                  enum:
                    - DryRun
                    - Approve
                    - Auto
                  description: "DryRun: only a server-side dry run. Approve: carried out after a user approves it. Auto: carried out without approval. Under a policy in mode Auto, an action that must ask has the mode Approve."
                approvalReason:
                  type: string
                  maxLength: 1024
                  description: What the operator could not check and an approver should. If set, approval is required even in Auto mode.
                approvalCase:
                  type: object
                  properties:
                    reasons:
                      type: array
                      items:
                        type: string
                        maxLength: 63
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      description: Why mode Auto asks too, by the names in docs/reference/approval-reasons.md.
                    waived:
                      type: array
                      items:
                        type: string
                        maxLength: 63
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      description: The reasons that the step has waived, if the action runs without approval.
                    effect:
                      type: string
                      maxLength: 1024
                      description: What a trial or a rule will do.
                    clauses:
                      type: array
                      items:
                        type: object
                        properties:
                          text:
                            type: string
                            maxLength: 1024
                            description: One thing for the approver to weigh.
                          isPlan:
                            type: boolean
                            description: It says what will be done.
                        required:
                          - text
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: The parts of the text.
                  required:
                    - reasons
                    - clauses
                  description: "`approvalReason` as fields."
                proposal:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the HealingProposal.
                    proposer:
                      type: string
                      maxLength: 253
                      description: The user who created the HealingProposal.
                  required:
                    - name
                    - proposer
                  description: Set if a model has chosen the action. It then always asks, and its proposer cannot approve it.
                cause:
                  type: object
                  properties:
                    type:
                      type: string
                      maxLength: 63
                      description: The suspected cause.
                    trigger:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: Trigger of the policy that fired.
                    summary:
                      type: string
                      maxLength: 1024
                      description: One-sentence summary of what was observed.
                    quantity:
                      type: string
                      maxLength: 128
                      description: The metric in which it was observed.
                    measures:
                      type: object
                      additionalProperties:
                        type: string
                        maxLength: 64
                      maxProperties: 48
                      x-kubernetes-validations:
                        - rule: self.all(key, key.size() <= 64)
                          message: every key must have at most 64 characters
                      description: Evidence values as decimal strings; each name includes the unit.
                    observedAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Time of the newest sample.
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the symptom began, if it affects the whole workload.
                  required:
                    - type
                    - trigger
                    - summary
                    - quantity
                    - measures
                    - observedAt
                  description: Why.
                intents:
                  type: array
                  items:
                    type: object
                    properties:
                      seq:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Position in the sending order, from 0.
                      verb:
                        type: string
                        maxLength: 63
                        description: The operation, as the action names it.
                      path:
                        type: string
                        maxLength: 1024
                        description: Path of the request, without query.
                      preconditions:
                        type: object
                        properties:
                          uid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID that the target must have.
                          resourceVersion:
                            type: string
                            maxLength: 64
                            description: Resource version of the target when the action was planned.
                        required:
                          - uid
                          - resourceVersion
                        description: Preconditions on the target, checked by the API server.
                      body:
                        type: string
                        maxLength: 8192
                        description: Request body, as JSON text. A rollback masks the values of variables and arguments, and names the revision that has them in a last `test` operation.
                    required:
                      - seq
                      - verb
                      - path
                      - preconditions
                  maxItems: 66
                  x-kubernetes-list-type: atomic
                  description: The API requests that may be sent, recorded before the first is sent.
                undo:
                  type: array
                  items:
                    type: object
                    properties:
                      seq:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Position in the sending order, from 0.
                      verb:
                        type: string
                        maxLength: 63
                        description: The operation, as the action names it.
                      path:
                        type: string
                        maxLength: 1024
                        description: Path of the request, without query.
                      preconditions:
                        type: object
                        properties:
                          uid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID that the target must have.
                          resourceVersion:
                            type: string
                            maxLength: 64
                            description: Resource version of the target when the action was planned.
                        required:
                          - uid
                          - resourceVersion
                        description: Preconditions on the target, checked by the API server.
                      body:
                        type: string
                        maxLength: 8192
                        description: Request body, as JSON text. A rollback masks the values of variables and arguments, and names the revision that has them in a last `test` operation.
                    required:
                      - seq
                      - verb
                      - path
                      - preconditions
                  maxItems: 66
                  x-kubernetes-list-type: atomic
                  description: "Undo requests: one for each reversible request, with the same `seq`. One with the next `seq` is sent after all others."
                undoUnavailableReason:
                  type: string
                  maxLength: 512
                  description: Why the action cannot be undone.
                undoCommand:
                  type: string
                  maxLength: 1024
                  description: "A command with which a user can undo the action: for a rollback, it brings the release back."
                suspension:
                  type: object
                  properties:
                    object:
                      type: object
                      properties:
                        kind:
                          type: string
                          enum:
                            - Application
                            - Deployment
                            - StatefulSet
                            - DaemonSet
                            - Rollout
                            - ConfigMap
                            - Service
                            - Ingress
                            - HTTPRoute
                            - HorizontalPodAutoscaler
                          description: Application for Argo CD; the kind of the restored object for Flux.
                        namespace:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Namespace of the object.
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the object.
                        uid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: UID of the object.
                      required:
                        - kind
                        - namespace
                        - name
                        - uid
                      description: The object whose reconciliation is suspended.
                    parent:
                      type: object
                      properties:
                        kind:
                          type: string
                          enum:
                            - ApplicationSet
                            - Application
                          description: Its kind.
                        namespace:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Its namespace.
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Its name.
                      required:
                        - kind
                        - namespace
                        - name
                      description: "Argo CD: what manages the Application, and ignores its automated sync settings."
                    others:
                      type: array
                      items:
                        type: object
                        properties:
                          object:
                            type: object
                            properties:
                              kind:
                                type: string
                                enum:
                                  - Application
                                  - Deployment
                                  - StatefulSet
                                  - DaemonSet
                                  - Rollout
                                  - ConfigMap
                                  - Service
                                  - Ingress
                                  - HTTPRoute
                                  - HorizontalPodAutoscaler
                                description: Application for Argo CD; the kind of the restored object for Flux.
                              namespace:
                                type: string
                                minLength: 1
                                maxLength: 253
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                description: Namespace of the object.
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                description: Name of the object.
                              uid:
                                type: string
                                minLength: 1
                                maxLength: 128
                                description: UID of the object.
                            required:
                              - kind
                              - namespace
                              - name
                              - uid
                            description: The object.
                          previous:
                            type: string
                            maxLength: 63
                            description: The label's previous value.
                        required:
                          - object
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      description: "Flux: further objects of a revert, which are suspended and resumed with it."
                    label:
                      type: string
                      maxLength: 317
                      description: "Flux: the label that is set to `disabled`."
                    previous:
                      type: string
                      maxLength: 4096
                      description: "What resuming restores: the label's previous value, or the Application's automated sync settings as JSON text."
                    badTemplate:
                      type: string
                      maxLength: 63
                      description: Hash of the pod template that is rolled back; empty for a revert.
                    escalateAfter:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: How long to wait for Git before escalating.
                  required:
                    - object
                    - badTemplate
                    - escalateAfter
                  description: Reconciliation that is suspended for a rollback or a revert, until Git no longer has the bad release.
                revert:
                  type: object
                  properties:
                    kind:
                      type: string
                      maxLength: 63
                      description: Kind of the object whose change is the suspect.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of that object.
                    deploy:
                      type: object
                      properties:
                        manager:
                          type: string
                          maxLength: 128
                          description: The field manager that wrote it, such as `helm`.
                        origin:
                          type: object
                          properties:
                            kind:
                              type: string
                              maxLength: 63
                              description: Helm for a release of Helm's CLI, HelmRelease, Kustomization or Application.
                            namespace:
                              type: string
                              maxLength: 253
                              description: Its namespace.
                            name:
                              type: string
                              maxLength: 253
                              description: Its name.
                            chart:
                              type: string
                              maxLength: 63
                              description: The chart and its version, from the label `helm.sh/chart`.
                          required:
                            - kind
                            - namespace
                            - name
                          description: What was deployed, according to the labels and annotations of the objects.
                      required:
                        - manager
                      description: The deploy that is undone. Unset for an edit by hand.
                    takesBack:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The earlier revert, after which more requests failed, that this one takes back.
                    helm:
                      type: object
                      properties:
                        release:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the release, in the same namespace.
                        badRevision:
                          type: integer
                          format: int32
                          minimum: 1
                          description: The revision that is undone, if known.
                        healthyRevision:
                          type: integer
                          format: int32
                          minimum: 1
                          description: The revision to return to, if known.
                        healthyBefore:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: The healthy revision is the last one from before this time.
                        deployedAt:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When the revision that is undone last changed an object.
                        unrestorable:
                          type: array
                          items:
                            type: string
                            maxLength: 317
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          description: What the release has changed and the operator cannot restore, as `Kind/name`.
                      required:
                        - release
                        - healthyBefore
                        - deployedAt
                        - unrestorable
                      description: Set if `kubectl homeostat approve` rolls a Helm release back, with the approver's own `helm`. The operator then only replaces pods.
                    objects:
                      type: array
                      items:
                        type: object
                        properties:
                          verb:
                            type: string
                            enum:
                              - create
                              - patch
                            description: How the object is written.
                          group:
                            type: string
                            enum:
                              - ""
                              - apps
                              - argoproj.io
                              - batch
                              - autoscaling
                              - networking.k8s.io
                              - gateway.networking.k8s.io
                            description: Its API group; empty for the core group.
                          resource:
                            type: string
                            enum:
                              - configmaps
                              - services
                              - deployments
                              - statefulsets
                              - daemonsets
                              - rollouts
                              - jobs
                              - horizontalpodautoscalers
                              - ingresses
                              - httproutes
                            description: Its resource.
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Its name, in the same namespace.
                        required:
                          - verb
                          - group
                          - resource
                          - name
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      description: Every object that is written. An approval must name them all.
                    fields:
                      type: array
                      items:
                        type: object
                        properties:
                          kind:
                            type: string
                            maxLength: 63
                            description: Kind of its object.
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Name of its object.
                          path:
                            type: string
                            maxLength: 512
                            description: Its path; `*` for an object that is created again.
                          digest:
                            type: string
                            maxLength: 64
                            description: Keyed digest of the value that is replaced, by which its return is recognized.
                        required:
                          - kind
                          - name
                          - path
                          - digest
                      maxItems: 256
                      x-kubernetes-list-type: atomic
                      description: Every field that is restored.
                    digest:
                      type: string
                      maxLength: 64
                      description: Keyed digest of the values, by which a repeated change is recognized.
                    readyReplicas:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Ready replicas when the revert was planned.
                  required:
                    - kind
                    - name
                    - objects
                    - digest
                    - readyReplicas
                  description: What a revert restores. The values are only in the operator's own Secret.
                trial:
                  type: object
                  properties:
                    measure:
                      type: string
                      enum:
                        - Errors
                        - Latency
                        - Readiness
                        - Survival
                        - Backlog
                      description: "What the trial pod must do better: fail fewer requests, serve them faster, stay Ready, or run without a restart. Backlog: its queue must drain."
                    minSeconds:
                      type: integer
                      format: int32
                      minimum: 0
                      description: How long the trial pod is observed at least, once it is Ready.
                    slowMs:
                      type: integer
                      format: int32
                      minimum: 0
                      description: "For Latency: a request that takes longer than this counts as slow."
                    callerUid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: The workload whose requests show the failure, if the pods report none themselves.
                    client:
                      type: object
                      properties:
                        kind:
                          type: string
                          maxLength: 63
                          description: Kind of the workload.
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the workload.
                      required:
                        - kind
                        - name
                      description: Set if a backend is restarted for that workload. All its pods are replaced first, and the recovery of the client is the result.
                    errorClass:
                      type: string
                      maxLength: 63
                      description: Class of a logged error that a new pod is unlikely to end.
                    warning:
                      type: string
                      maxLength: 256
                      description: Why the remedy is unlikely to help.
                    suspicion:
                      type: string
                      maxLength: 63
                      description: Machine-readable reason to try the remedy.
                    singledOutBy:
                      type: string
                      maxLength: 63
                      description: "What shows, without a log, that the pod fails while other replicas work: CpuTime or Requests."
                    revision:
                      type: string
                      maxLength: 253
                      description: Hash of the pod template. The trial stops if it changes.
                    helped:
                      type: object
                      properties:
                        times:
                          type: integer
                          format: int32
                          minimum: 0
                          description: How often.
                        meanSeconds:
                          type: integer
                          format: int32
                          minimum: 0
                          description: Mean time until the next failure.
                      required:
                        - times
                        - meanSeconds
                      description: Set if the same remedy has helped this workload before.
                  required:
                    - measure
                    - minSeconds
                  description: "Set if the action is a trial: how one pod is compared with the others."
                exceptions:
                  type: array
                  items:
                    type: string
                    enum:
                      - Cooldown
                      - Rollout
                  maxItems: 2
                  x-kubernetes-list-type: atomic
                  description: "For a leak: what its approval allows for every present pod of the workload. Cooldown: a restart despite the default cooldowns and budget. Rollout: a restart during a stuck or slow rollout."
                images:
                  type: object
                  properties:
                    revision:
                      type: string
                      maxLength: 253
                      description: Hash of the pod template.
                    proof:
                      type: string
                      enum:
                        - Requests
                        - Readiness
                        - None
                      description: "What another image has to show before a further pod is replaced. None: the workload's controller replaces the pods, so it is only reported."
                    containers:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 63
                            description: Name of the container.
                          image:
                            type: string
                            maxLength: 128
                            description: The last part of its image name, with the tag.
                          digests:
                            type: array
                            items:
                              type: string
                              maxLength: 32
                            maxItems: 32
                            x-kubernetes-list-type: atomic
                            description: The digests that need no proof, abbreviated.
                        required:
                          - name
                          - image
                          - digests
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: The containers, including sidecars and init containers.
                  required:
                    - revision
                    - proof
                    - containers
                  description: "For an action that replaces pods: the images that they ran before."
                rule:
                  type: object
                  properties:
                    revision:
                      type: string
                      maxLength: 253
                      description: Hash of the pod template. A restart stops if it changes.
                    diagnosedCause:
                      type: string
                      maxLength: 63
                      description: The one of the step's `causes` that matched, if only the diagnosis has found it.
                    container:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The container that the trigger singles out, or the only one that is watched.
                    claim:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The volume claim that Homeostat found to be full, or filling up.
                    alert:
                      type: object
                      properties:
                        name:
                          type: string
                          maxLength: 253
                          description: Name of the alert.
                        object:
                          type: object
                          properties:
                            kind:
                              type: string
                              maxLength: 63
                              description: Kind of the object.
                            name:
                              type: string
                              maxLength: 253
                              description: Name of the object.
                          required:
                            - kind
                            - name
                          description: What it names, unless that is the whole workload.
                        doubt:
                          type: string
                          maxLength: 1024
                          description: Why its labels alone do not show that it is about this workload.
                        unevaluated:
                          type: string
                          enum:
                            - NoData
                            - Error
                            - Other
                          description: Set if Grafana reported that its query has no data or fails, and not that it is true. `name` is then that of the alerting rule.
                        returnsAfter:
                          type: string
                          maxLength: 32
                          description: Set if it has twice come back this long after the same step.
                      required:
                        - name
                      description: The alert that started the action. The verification follows only this one.
                  required:
                    - revision
                  description: Set if the step names its trigger, so that no diagnosis was needed.
                job:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the Job.
                    digest:
                      type: string
                      maxLength: 64
                      description: Digest of the CronJob template. If that changes, no Job is created.
                  required:
                    - name
                    - digest
                  description: "For a runbook: the Job that it creates. An approver must be allowed to create it."
                raisedLimit:
                  type: object
                  properties:
                    type:
                      type: string
                      enum:
                        - Memory
                        - Cpu
                        - Replicas
                        - Volume
                        - Probe
                      description: "What the workload lacks. Probe: time to start, or to answer a probe."
                    kind:
                      type: string
                      maxLength: 63
                      description: Kind of the object that sets the limit.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of that object.
                    container:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The container, if the field belongs to one.
                    field:
                      type: string
                      maxLength: 253
                      description: Path of the field, in the object or the container.
                    current:
                      type: string
                      maxLength: 64
                      description: The value that is too low.
                    proposed:
                      type: string
                      maxLength: 64
                      description: A higher value.
                    owner:
                      type: string
                      maxLength: 320
                      description: The tool or the controller that sets the field, and would undo a patch or conflict with it.
                    message:
                      type: string
                      maxLength: 2048
                      description: What was observed, and what to edit.
                    warning:
                      type: string
                      maxLength: 768
                      description: What rules the edit out, or may keep it from helping. Also part of `message`.
                    patch:
                      type: string
                      maxLength: 1024
                      description: The edit, as a patch of the object in JSON.
                    command:
                      type: string
                      maxLength: 2048
                      description: A command that makes the edit. Omitted if the field has an `owner`, or a check rules the edit out.
                  required:
                    - type
                    - kind
                    - name
                    - field
                    - current
                    - proposed
                    - message
                    - patch
                  description: "For `raiseLimit`: the limit, and the edit that makes the higher value last."
                missingPermission:
                  type: string
                  maxLength: 1024
                  description: "Only in mode DryRun: the permission that Approve and Auto will need. Without it, the API server could not check the requests."
                fallback:
                  type: string
                  maxLength: 1024
                  description: "Why a less disruptive method is not used: for a restart, why the replacement cannot start first."
                predicted:
                  type: object
                  properties:
                    readyReplicas:
                      type: array
                      items:
                        type: integer
                        format: int32
                        minimum: 0
                      maxItems: 8
                      x-kubernetes-list-type: atomic
                      description: Ready replicas in each state that the action passes through.
                    desiredReplicas:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Desired replicas.
                    keepsReady:
                      type: boolean
                      description: True if the number of ready replicas never drops.
                    invariants:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: Name of the InvariantSpec.
                          states:
                            type: array
                            items:
                              type: object
                              properties:
                                verdict:
                                  type: string
                                  enum:
                                    - "True"
                                    - "False"
                                    - Unknown
                                  description: "Whether it holds in this state; Unknown: data is missing."
                                values:
                                  type: string
                                  maxLength: 256
                                  description: What was observed, with the values.
                              required:
                                - verdict
                                - values
                            maxItems: 9
                            x-kubernetes-list-type: atomic
                            description: The current state, then each state that the action passes through.
                        required:
                          - name
                          - states
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: The InvariantSpecs that were evaluated, and their results.
                  required:
                    - readyReplicas
                    - desiredReplicas
                  description: The expected impact on the workload.
                lineageGeneration:
                  type: integer
                  format: int32
                  minimum: 1
                  description: Consecutive restarts of the container and its predecessors for this cause, including this one.
                budgetsCharged:
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  maxItems: 20
                  x-kubernetes-list-type: atomic
                  description: Budgets that the action is charged to.
                limits:
                  type: object
                  properties:
                    timeout:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: How long the action is attempted.
                    settle:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: How long the replacement may take to become Ready.
                    approval:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: How long to wait for approval, from the creation of the HealingAction. Approve mode only.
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
                          description: Delay before verification samples count.
                        window:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          description: Length of the verification window.
                        interval:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                              message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                          description: Interval between verification checks.
                        minSamples:
                          type: integer
                          format: int32
                          minimum: 1
                          description: Minimum number of samples for a conclusive result.
                      required:
                        - initialDelay
                        - window
                        - interval
                        - minSamples
                      description: How success is verified.
                    horizon:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: Horizon of the detector, where the evidence has one.
                    resolution:
                      type: string
                      maxLength: 32
                      pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                      x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('0s') && duration(self) <= duration('8760h')
                          message: must be a duration from 0s to 8760h, such as 90s or 1h30m
                      description: Resolution of the detector, where the evidence has one.
                  required:
                    - timeout
                    - settle
                    - verify
                  description: Limits of the policy at the time of planning.
                fencing:
                  type: object
                  properties:
                    leaseName:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the Lease.
                    epoch:
                      type: integer
                      format: int64
                      minimum: 0
                      description: Epoch of the leader that created the HealingAction.
                    holder:
                      type: string
                      maxLength: 253
                      description: Identity of that leader.
                  required:
                    - leaseName
                    - epoch
                    - holder
                  description: The operator replica that created the HealingAction.
                action:
                  type: object
                  properties:
                    raiseLimit:
                      type: object
                      properties:
                        resource:
                          type: string
                          enum:
                            - memory
                            - cpu
                          description: Raises only this limit. By default, the one that the container has run into; in a rule, CPU if `maxCpu` is the only ceiling, and otherwise memory.
                        byPercent:
                          type: integer
                          format: int32
                          minimum: 10
                          maximum: 900
                          description: How much the limit is raised, if the ceiling, quotas, LimitRanges and the node allow it. Defaults to 100 for memory and 300 for CPU.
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
                          description: "InPlace: resizes one pod, and the others if that helps. Template: changes the pod template, which needs the chart value `rbac.rollback`. By default InPlace, and Template where that cannot work."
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
                          description: No effect. Room is always given before a restart.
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
                          description: "ReplacementFirst: the pod is evicted only once its replacement is Ready. EvictFirst: it is evicted immediately. By default, the replacement starts first where possible; otherwise the pod is evicted first, unless the Deployment sets `maxUnavailable: 0`. A pod that holds a database lock is evicted first where possible, and the pods of a call cycle always are."
                        metricsServerOnly:
                          type: string
                          enum:
                            - RequireApproval
                            - AllowAfterOOMKill
                          description: "What mode Auto does about a leak that only metrics-server shows, which may be page cache. RequireApproval (the default): the restart waits for approval. AllowAfterOOMKill: it needs none while a pod of the same template reports an OOM kill of that container."
                        stateful:
                          type: string
                          enum:
                            - RequireApproval
                            - Allow
                          description: "What mode Auto does with a pod that may hold data: one of a StatefulSet or of a known data store, or with a writable volume claim, `emptyDir` or `hostPath` that is no scratch space. RequireApproval (the default): its restart waits for approval, unless a policy names its workload as a `quorum` target. Allow: it is restarted like any other pod."
                        criticalDaemonSets:
                          type: string
                          enum:
                            - RequireApproval
                            - Allow
                          description: "What mode Auto does with a DaemonSet that has a host port or a critical priority class. RequireApproval (the default): it asks first. Allow: it does not. One that is privileged or uses the host's network always needs approval."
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
                          description: No effect. To run a trial without approval, waive TrialRestart.
                        onlyPod:
                          type: string
                          enum:
                            - RequireApproval
                            - Refuse
                          description: No effect. A trial that has to stop the only pod always asks.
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
                          description: How long a workload must be healthy with a version of an object before a revert may return to it. Defaults to 3m.
                        fewReplicas:
                          type: string
                          enum:
                            - RequireApproval
                            - Refuse
                          description: No effect. A revert asks if a failing workload has to stop a pod first.
                        afterHook:
                          type: string
                          enum:
                            - RequireApproval
                            - Refuse
                          description: No effect. An undo always asks after a hook that shows no migration.
                        workers:
                          type: string
                          enum:
                            - RequireApproval
                            - Refuse
                          description: No effect. A revert asks if a worker has to stop its pods first.
                        restartPods:
                          type: boolean
                          description: Restarts the workload if one of its containers has started with the changed ConfigMap. Defaults to true.
                        automatic:
                          type: boolean
                          description: No effect. A revert asks unless its step waives `UndoesDeploy`.
                        git:
                          type: string
                          enum:
                            - Advise
                            - Override
                            - Suspend
                          description: "What to do when Argo CD or Flux has made the change. Advise (the default): report the commit to revert. Override: revert anyway, which lasts until the next sync. Suspend: suspend reconciliation, revert, and resume when Git has a fix. Without a listed repository only a plain revert is recognized."
                        suspendFor:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                              message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                          description: "With `git: Suspend`: the Incident is escalated if Git still has the bad values after this long. Reconciliation stays suspended. Defaults to 4h."
                        requireRecognizableFix:
                          type: boolean
                          description: No effect. The condition `FixRecognizable` warns of an unlisted repository.
                        pullRequest:
                          type: boolean
                          description: Opens a pull request that reverts the commits of the deploy, if the administrator has listed its repository for this namespace. Defaults to false.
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
                          description: A failure that begins later than this after a rollout is not attributed to it. Defaults to 1h.
                        startupGrace:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('1h')
                              message: must be a duration from 1s to 1h, such as 90s or 1h30m
                          description: For this long after a rollout begins, pods that exit before they have been Ready are not rolled back automatically, as long as the previous pods serve and no requests fail. Defaults to 5m.
                        git:
                          type: string
                          enum:
                            - Advise
                            - Override
                            - Suspend
                          description: "What to do when Argo CD or Flux owns the template. Advise (the default): report what to revert. Override: roll back anyway, which lasts until the next sync. Suspend: suspend reconciliation, roll back, and resume when Git changes the pod template or its configuration. Without a listed repository only a plain revert is recognized."
                        suspendFor:
                          type: string
                          maxLength: 32
                          pattern: ^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$
                          x-kubernetes-validations:
                            - rule: self.matches(r'^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$') && duration(self) >= duration('1s') && duration(self) <= duration('8760h')
                              message: must be a duration from 1s to 8760h, such as 90s or 1h30m
                          description: "With `git: Suspend`: the Incident is escalated if Git still holds the bad template after this long. Reconciliation stays suspended. Defaults to 4h."
                        requireRecognizableFix:
                          type: boolean
                          description: No effect. The condition `FixRecognizable` warns of an unlisted repository.
                        unreadConfigMaps:
                          type: string
                          enum:
                            - RequireApproval
                            - Allow
                          description: "What mode Auto does if a ConfigMap of the workload could not be read since the failure began, so that an edit of it may be the cause. RequireApproval (the default): it asks first."
                        afterMigration:
                          type: string
                          enum:
                            - Refuse
                            - Allow
                          description: "What to do if the new image may have migrated data: on the volume claim of a pod or, once new pods have taken over, in a Job or an init container. Refuse (the default): there is no rollback; after a mere hook, or a migration in the log of a new pod, it asks. Allow: none of these counts."
                        afterHook:
                          type: string
                          enum:
                            - RequireApproval
                            - Refuse
                          description: No effect. An undo always asks after a hook that shows no migration.
                        criticalDaemonSets:
                          type: string
                          enum:
                            - RequireApproval
                            - Allow
                          description: "What mode Auto does with a DaemonSet that has a host port or a critical priority class. RequireApproval (the default): it asks first. Allow: it does not. One that is privileged or uses the host's network always needs approval."
                        argoRollouts:
                          type: string
                          enum:
                            - RequireApproval
                            - Allow
                          description: "What mode Auto does with an Argo Rollout whose bad update is already promoted. RequireApproval (the default): the rollback waits for approval. Allow: it is rolled back like a Deployment. With either value, an abort asks while the analysis of the Rollout runs."
                        pullRequest:
                          type: boolean
                          description: Opens a pull request that reverts the release, if the administrator has listed its repository for this namespace. Defaults to false.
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
                      description: Runs one Job from the template of a CronJob, for at most the step's `timeout`. Needs `triggers`, and in Approve and Auto the chart value `runbooks.namespaces`.
                      x-kubernetes-map-type: atomic
                  x-kubernetes-validations:
                    - rule: "[has(self.raiseLimit), has(self.resize), has(self.restart), has(self.restartWorkload), has(self.revert), has(self.rollback), has(self.runbook)].filter(isSet, isSet).size() == 1"
                      message: "must have exactly one action: `raiseLimit`, `resize`, `restart`, `restartWorkload`, `revert`, `rollback` or `runbook`; without settings write `raiseLimit: {}`"
                  description: The action with its parameters resolved.
              required:
                - policyRef
                - incidentRef
                - target
                - workload
                - peersBefore
                - step
                - mode
                - cause
                - intents
                - predicted
                - lineageGeneration
                - budgetsCharged
                - limits
                - fencing
                - action
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: "must not change once written: delete the object and create another one"
              description: The planned action and its cause. Immutable.
            status:
              type: object
              properties:
                phase:
                  type: string
                  enum:
                    - Planned
                    - AwaitingApproval
                    - Admitted
                    - Executing
                    - Settling
                    - Verifying
                    - Undoing
                    - Succeeded
                    - Failed
                    - Inconclusive
                    - Undone
                    - Blocked
                    - Rejected
                    - Expired
                    - Simulated
                  description: Current phase of the action.
                reason:
                  type: string
                  enum:
                    - Effective
                    - Ineffective
                    - PartlyRecovered
                    - OOMKilled
                    - PDBBlocked
                    - RBACDenied
                    - Deferred
                    - Refused
                    - ReplacementLost
                    - ReplacementNotReady
                    - SettleTimeout
                    - Timeout
                    - TooFewSamples
                    - NotApproved
                    - DryRunPassed
                    - NotLeader
                    - Paused
                    - Protected
                    - Rejected
                    - OutsideWindow
                    - TargetChanged
                    - SignalCleared
                    - StaleData
                    - WarmingUp
                    - NotCorroborated
                    - Inhibited
                    - NotConfident
                    - StormActive
                    - MinHealthy
                    - BreakerOpen
                    - Recurrence
                    - Cooldown
                    - BudgetExhausted
                    - UnsupportedOwner
                    - NotResizable
                    - NoWayBack
                    - OwnedByGit
                    - OwnedByController
                    - TargetBusy
                    - Conflict
                    - InvariantViolated
                    - InvariantUnknown
                    - DryRunRefused
                    - FactMissing
                  description: Machine-readable reason why the action ended, is deferred or is being undone.
                message:
                  type: string
                  maxLength: 2048
                  description: Human-readable explanation.
                fence:
                  type: object
                  properties:
                    epoch:
                      type: integer
                      format: int64
                      minimum: 0
                      description: Epoch of the leader that currently owns the HealingAction.
                    holder:
                      type: string
                      maxLength: 253
                      description: Identity of that leader.
                  required:
                    - epoch
                    - holder
                  description: "The leader that may write this HealingAction: the highest epoch wins."
                steps:
                  type: array
                  items:
                    type: object
                    properties:
                      seq:
                        type: integer
                        format: int32
                        minimum: 0
                        description: The `seq` of the intent.
                      undo:
                        type: boolean
                        description: True if this is the `undo` intent with that `seq`.
                      sentAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Recorded before the request was sent.
                      observedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the request was known to be applied or refused.
                      httpStatus:
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 599
                        description: HTTP status of the response.
                      note:
                        type: string
                        maxLength: 1024
                        description: Message of the response.
                    required:
                      - seq
                      - sentAt
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                  description: "Each attempt to send an intent: recorded before the call and completed after it."
                approval:
                  type: object
                  properties:
                    deadline:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Approvals created after this time are ignored.
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The HealingApproval that decided the request.
                    approver:
                      type: string
                      maxLength: 253
                      description: The user who created the HealingApproval.
                    approvedBy:
                      type: string
                      maxLength: 253
                      description: The user whose approval waits for a guard. The action can still be rejected.
                    problem:
                      type: string
                      maxLength: 2048
                      description: What blocks the action, besides the missing decision.
                    blockedUntil:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the guard that an approved action waits for stops refusing, if that is known.
                    leaderToMove:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: "The pod that leads a quorum group: the approved action waits until leadership is transferred."
                  required:
                    - deadline
                  description: The approval request and its decision, in Approve mode.
                decideBy:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: "While approval is awaited: the latest time at which an approval is expected to prevent the failure, such as the next OOM kill. It follows the estimate. A later approval still counts until `approval.deadline`."
                admittedAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the guards passed.
                actedAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the change was first known to be applied.
                doneAt:
                  type: array
                  items:
                    type: string
                    maxLength: 40
                    pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                    format: date-time
                  maxItems: 66
                  x-kubernetes-list-type: atomic
                  description: When each intent that is in effect was known to be applied, in order.
                extraIntent:
                  type: object
                  properties:
                    seq:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Position in the sending order, from 0.
                    verb:
                      type: string
                      maxLength: 63
                      description: The operation, as the action names it.
                    path:
                      type: string
                      maxLength: 1024
                      description: Path of the request, without query.
                    preconditions:
                      type: object
                      properties:
                        uid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: UID that the target must have.
                        resourceVersion:
                          type: string
                          maxLength: 64
                          description: Resource version of the target when the action was planned.
                      required:
                        - uid
                        - resourceVersion
                      description: Preconditions on the target, checked by the API server.
                    body:
                      type: string
                      maxLength: 8192
                      description: Request body, as JSON text. A rollback masks the values of variables and arguments, and names the revision that has them in a last `test` operation.
                  required:
                    - seq
                    - verb
                    - path
                    - preconditions
                  description: A request in flight whose target was not known in advance, such as the eviction of a pod that blocks a rollback.
                nextAttemptAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When a refused request is retried.
                replacement:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the pod.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: UID of the pod.
                    readyAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the pod became Ready.
                  required:
                    - name
                    - uid
                  description: The pod that replaced the target.
                replacementRan:
                  type: boolean
                  description: True if a new pod started, but did not become Ready before the action was undone.
                verification:
                  type: object
                  properties:
                    startedAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Samples count from this time.
                    samples:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Samples seen.
                    newestSampleAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Time of the newest sample.
                    beforeTimeToOom:
                      type: string
                      maxLength: 32
                      description: Time to OOM before the action.
                    afterTimeToOom:
                      type: string
                      maxLength: 32
                      description: Time to OOM after the action.
                    worsened:
                      type: object
                      properties:
                        beforePercent:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 100
                          description: Failed requests just before the revert.
                        afterPercent:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 100
                          description: Failed requests since it took effect.
                      required:
                        - beforePercent
                        - afterPercent
                      description: Set if more requests fail after a revert. Approval to take it back is then requested.
                    verdict:
                      type: string
                      enum:
                        - Effective
                        - Ineffective
                        - Inconclusive
                      description: Result of the verification.
                  required:
                    - startedAt
                    - samples
                  description: Verification that the action helped.
                trial:
                  type: object
                  properties:
                    stage:
                      type: string
                      enum:
                        - Comparing
                        - Extending
                        - Stopping
                      description: "Comparing: one pod has the remedy. Extending: it helped, and the other pods get it one by one. Stopping: what can be put back is put back."
                    current:
                      type: object
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the pod.
                        uid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: UID of the pod.
                        since:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When its turn began.
                      required:
                        - name
                        - uid
                        - since
                      description: The pod that is being replaced or changed, or was last.
                    pod:
                      type: object
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the pod.
                        uid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: UID of the pod.
                        since:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When the comparison began.
                      required:
                        - name
                        - uid
                        - since
                      description: "The trial pod: the first one with the remedy."
                    verdict:
                      type: string
                      enum:
                        - Better
                        - NotBetter
                        - NoTraffic
                        - OthersRecovered
                        - Unclear
                      description: "Better: the trial pod clearly did better. NotBetter: it failed too, which rules the remedy out. The others prove nothing: it got no traffic, the other pods recovered too, it failed for another reason, or the difference may be chance."
                    summary:
                      type: string
                      maxLength: 1024
                      description: What the comparison showed.
                    completed:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods that have the remedy and keep it.
                    stop:
                      type: object
                      properties:
                        since:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When it began to stop.
                        putsBack:
                          type: boolean
                          description: True if the change to the current pod can be undone.
                        reason:
                          type: string
                          enum:
                            - Effective
                            - Ineffective
                            - PartlyRecovered
                            - OOMKilled
                            - PDBBlocked
                            - RBACDenied
                            - Deferred
                            - Refused
                            - ReplacementLost
                            - ReplacementNotReady
                            - SettleTimeout
                            - Timeout
                            - TooFewSamples
                            - NotApproved
                            - DryRunPassed
                            - NotLeader
                            - Paused
                            - Protected
                            - Rejected
                            - OutsideWindow
                            - TargetChanged
                            - SignalCleared
                            - StaleData
                            - WarmingUp
                            - NotCorroborated
                            - Inhibited
                            - NotConfident
                            - StormActive
                            - MinHealthy
                            - BreakerOpen
                            - Recurrence
                            - Cooldown
                            - BudgetExhausted
                            - UnsupportedOwner
                            - NotResizable
                            - NoWayBack
                            - OwnedByGit
                            - OwnedByController
                            - TargetBusy
                            - Conflict
                            - InvariantViolated
                            - InvariantUnknown
                            - DryRunRefused
                            - FactMissing
                          description: The reason with which the action will end.
                        message:
                          type: string
                          maxLength: 1024
                          description: Human-readable explanation.
                      required:
                        - since
                        - putsBack
                        - reason
                        - message
                      description: Why the trial stops.
                    points:
                      type: array
                      items:
                        type: object
                        properties:
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: Start of the interval.
                          trial:
                            type: object
                            properties:
                              total:
                                type: integer
                                format: int32
                                minimum: 0
                                description: Requests; for Readiness and Survival, pods.
                              bad:
                                type: integer
                                format: int32
                                minimum: 0
                                description: Those that failed, were slow, were not Ready or have restarted.
                            required:
                              - total
                              - bad
                            description: The trial pod.
                          others:
                            type: object
                            properties:
                              total:
                                type: integer
                                format: int32
                                minimum: 0
                                description: Requests; for Readiness and Survival, pods.
                              bad:
                                type: integer
                                format: int32
                                minimum: 0
                                description: Those that failed, were slow, were not Ready or have restarted.
                            required:
                              - total
                              - bad
                            description: The pods without the remedy, and requests whose pod is not known.
                        required:
                          - time
                          - trial
                          - others
                      maxItems: 40
                      x-kubernetes-list-type: atomic
                      description: The comparison over time, oldest first. It may begin before the trial.
                  required:
                    - stage
                    - current
                    - completed
                  description: Progress and result of a trial. A restart by a rule compares nothing, and begins with Extending. So does that of a backend or of one bad replica, which is compared afterwards.
                newImage:
                  type: object
                  properties:
                    pod:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The first new pod that ran it.
                    digests:
                      type: array
                      items:
                        type: string
                        maxLength: 32
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: The digests that differ, abbreviated.
                    passedBefore:
                      type: array
                      items:
                        type: string
                        maxLength: 32
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: Other digests that have passed during this action.
                    verdict:
                      type: string
                      enum:
                        - Pending
                        - Passed
                        - Failed
                        - Unproven
                      description: Whether it works as well as the previous image.
                    message:
                      type: string
                      maxLength: 1024
                      description: Human-readable explanation.
                  required:
                    - pod
                    - digests
                    - passedBefore
                    - verdict
                    - message
                  description: Set if a new pod runs another image than the pod that it replaces, as when a tag has moved.
                job:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the Job.
                    exitCode:
                      type: integer
                      format: int32
                      description: Of the container that failed, else of the first. Unset if none was seen to exit.
                    message:
                      type: string
                      maxLength: 512
                      description: Its termination message, masked.
                  required:
                    - name
                  description: "For a runbook: how its Job ended."
                suspension:
                  type: object
                  properties:
                    state:
                      type: string
                      enum:
                        - Suspended
                        - Overdue
                        - Resuming
                        - Resumed
                      description: "Overdue: still suspended after `escalateAfter`, or undone by the parent before Git is fixed. Resuming: recorded before the request that resumes is sent."
                    reason:
                      type: string
                      enum:
                        - FixedInGit
                        - Redeployed
                        - NotRolledBack
                        - ChangedByUser
                        - RestoredByParent
                        - Uninstalled
                      description: Why the suspension ends.
                    message:
                      type: string
                      maxLength: 2048
                      description: Human-readable explanation.
                    revertedIn:
                      type: string
                      maxLength: 64
                      description: The commit that ended it, if that has what the last good one had.
                    error:
                      type: string
                      maxLength: 2048
                      description: Why resuming has failed, and what to do. It is retried.
                  required:
                    - state
                    - message
                  description: The state of `spec.suspension`, which outlasts the final phase of the action.
                changeReturned:
                  type: object
                  properties:
                    time:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When it was noticed.
                    message:
                      type: string
                      maxLength: 1024
                      description: Which fields, and what to do.
                  required:
                    - time
                    - message
                  description: Set if a value that this revert replaced was written again.
                finishedAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the action reached its final phase.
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
                  description: Conditions of the action.
              required:
                - phase
              x-kubernetes-validations:
                - rule: "!(oldSelf.phase in ['Succeeded', 'Failed', 'Inconclusive', 'Undone', 'Blocked', 'Rejected', 'Expired', 'Simulated']) || self.phase == oldSelf.phase"
                  message: "must not leave a final `phase`: plan another action"
                - rule: "!has(oldSelf.fence) || (has(self.fence) && self.fence.epoch >= oldSelf.fence.epoch)"
                  message: "must not lower `fence.epoch`: a newer leader owns this HealingAction"
              description: Progress of the action.
