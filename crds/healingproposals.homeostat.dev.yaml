# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: healingproposals.homeostat.dev
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: HealingProposal
    listKind: HealingProposalList
    plural: healingproposals
    singular: healingproposal
    shortNames:
      - hprop
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Incident
          type: string
          jsonPath: .spec.incidentRef.name
          description: The Incident of the case file.
        - name: Entry
          type: string
          jsonPath: .spec.entry
          description: The chosen entry of the menu.
        - name: Result
          type: string
          jsonPath: .status.result
          description: Whether the proposal was accepted.
        - name: Verdict
          type: string
          jsonPath: .status.verdict
          description: How its HealingAction has ended.
        - name: Reason
          type: string
          jsonPath: .status.reason
          description: Reason for the result or the verdict.
        - name: Message
          type: string
          jsonPath: .status.message
          description: Explanation.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      selectableFields:
        - jsonPath: .spec.incidentRef.name
      schema:
        openAPIV3Schema:
          type: object
          description: HealingProposal is a model's choice from the menu in the case file of an Incident. If it passes every guard, it becomes a HealingAction that always asks for approval.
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
                incidentRef:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the Incident.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: UID of the Incident.
                  required:
                    - name
                    - uid
                  description: The Incident of the case file, in the same namespace.
                basis:
                  type: string
                  maxLength: 63
                  description: The `basis` of the case file. The proposal is refused if that has changed.
                madeAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the case file was made. It is stale after 15 minutes.
                entry:
                  type: string
                  minLength: 1
                  maxLength: 400
                  description: ID of the chosen entry of the menu.
                targetVersion:
                  type: string
                  maxLength: 320
                  description: "The `version` of that entry: the revision of its workload, or the UID of its pod."
                proposer:
                  type: string
                  minLength: 1
                  maxLength: 253
                  description: Your own user name, as shown by `kubectl auth whoami`. Any other name is rejected.
                source:
                  type: string
                  minLength: 1
                  maxLength: 128
                  description: Name of the model, as the proposer gives it. It is not checked.
                cause:
                  type: object
                  properties:
                    workload:
                      type: string
                      maxLength: 320
                      description: The workload at fault, as `Kind/name`.
                    items:
                      type: array
                      items:
                        type: object
                        properties:
                          number:
                            type: integer
                            format: int32
                            minimum: 1
                            description: Its number in the case file.
                          kind:
                            type: string
                            maxLength: 63
                            description: Its section, such as Change or Log.
                          object:
                            type: string
                            maxLength: 320
                            description: What it is about, as `Kind/name`.
                        required:
                          - number
                          - kind
                          - object
                      maxItems: 12
                      x-kubernetes-list-type: atomic
                      description: The items of the case file that the cause rests on, without their text.
                  required:
                    - workload
                    - items
                  description: The model's cause. Unset if it is not known. It never changes the diagnosis.
                sentence:
                  type: string
                  minLength: 1
                  maxLength: 400
                  description: The model's explanation. It is shown as plain text, and as unconfirmed.
                advice:
                  type: string
                  maxLength: 800
                  description: The model's advice for a user.
              required:
                - incidentRef
                - basis
                - madeAt
                - entry
                - proposer
                - source
                - sentence
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: "must not change once written: delete the object and create another one"
              description: The choice, its reasons and the proposer. Immutable.
            status:
              type: object
              properties:
                result:
                  type: string
                  enum:
                    - Waiting
                    - Accepted
                    - Noted
                    - Refused
                  description: "Waiting: another fix or request comes first, or a fact is missing. Accepted: `action` is its HealingAction. Noted: it chose `person` or `nothing`. Refused: see `reason`."
                reason:
                  type: string
                  maxLength: 63
                  description: Why it is refused or waits, or why its HealingAction has ended.
                message:
                  type: string
                  maxLength: 1024
                  description: Human-readable explanation.
                action:
                  type: string
                  minLength: 1
                  maxLength: 253
                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  description: The HealingAction, once it is accepted.
                verdict:
                  type: string
                  enum:
                    - Effective
                    - Ineffective
                    - Inconclusive
                    - Rejected
                    - NotRun
                    - Simulated
                  description: "Set once the HealingAction has ended. Rejected: by an approver. NotRun: it expired, was blocked or was no longer needed."
              required:
                - result
              description: What became of the proposal.
