# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: healingapprovals.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: HealingApproval
    listKind: HealingApprovalList
    plural: healingapprovals
    singular: healingapproval
    shortNames:
      - happ
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Action
          type: string
          jsonPath: .spec.actionRef.name
          description: The action to approve or reject.
        - name: Decision
          type: string
          jsonPath: .spec.decision
          description: The decision.
        - name: Approver
          type: string
          jsonPath: .spec.approver
          description: The approver.
        - name: Result
          type: string
          jsonPath: .status.result
          description: Whether the approval was counted.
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
        - jsonPath: .spec.actionRef.name
      schema:
        openAPIV3Schema:
          type: object
          description: HealingApproval approves or rejects one action that is waiting for approval. Anyone with permission to create it can approve.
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
                actionRef:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the HealingAction, ReplicaHold or QuorumGroup.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: "UID of the object: the approval does not apply to a later object with the same name."
                  required:
                    - name
                    - uid
                  description: The object to approve or reject, in the same namespace.
                request:
                  type: string
                  minLength: 1
                  maxLength: 63
                  description: "ID of the approval request: `status.approval.request` of a ReplicaHold or QuorumGroup, included in every command that Homeostat prints. If omitted, the pending request is decided, but a request that deletes data cannot be approved that way."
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
                  description: "To approve a revert: its `spec.revert.objects`; for a runbook, the creation of its Job. You must be allowed to write each of them yourself."
                helm:
                  type: object
                  properties:
                    revision:
                      type: integer
                      format: int32
                      minimum: 1
                      description: The revision that was previewed.
                    approval:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: "In a report: the HealingApproval that the plugin created before."
                    outcome:
                      type: string
                      enum:
                        - Done
                        - Failed
                        - NotRun
                      description: "In a report: how `helm rollback` ended. NotRun withdraws that approval."
                  required:
                    - revision
                  description: Set by `kubectl homeostat approve` for a request with `spec.revert.helm`, which no other approval decides. The plugin then runs `helm`, and reports on that in a second HealingApproval.
                decision:
                  type: string
                  enum:
                    - Approve
                    - Reject
                  description: "Approve: the action may run. Reject: the action ends, and approval is not requested again for this pod."
                approver:
                  type: string
                  minLength: 1
                  maxLength: 253
                  description: Your own user name, as shown by `kubectl auth whoami`. Any other name is rejected.
                reason:
                  type: string
                  maxLength: 1024
                  description: Human-readable explanation.
              required:
                - actionRef
                - decision
                - approver
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: "must not change once written: delete the object and create another one"
              description: The decision and the approver. Immutable.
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
                  description: "`Ready` if it was counted, `Stalled` if it was ignored."
                result:
                  type: string
                  enum:
                    - Counted
                    - Ignored
                  description: "Counted: this approval decided the action. Ignored: it did not, and `message` says why."
                message:
                  type: string
                  maxLength: 1024
                  description: Human-readable explanation.
              description: Whether the approval took effect.
              default:
                observedGeneration: 0
