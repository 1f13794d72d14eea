# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: trackrecords.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: TrackRecord
    listKind: TrackRecordList
    plural: trackrecords
    singular: trackrecord
    shortNames:
      - trec
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      schema:
        openAPIV3Schema:
          type: object
          description: TrackRecord keeps the totals of the Incidents and HealingActions of its namespace for 90 days. Only the operator writes it; `kubectl homeostat report` prints it.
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
              description: "Empty: there is nothing to configure."
            status:
              type: object
              properties:
                remedies:
                  type: object
                  properties:
                    recent:
                      type: array
                      items:
                        type: object
                        properties:
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: When it ended, or the start of the day in UTC.
                          subject:
                            type: string
                            maxLength: 320
                            description: Kind and name of the policy, followed by the step if that is a rule, or by `Proposals` for what models have chosen. Empty if dropped for lack of space.
                          action:
                            type: string
                            maxLength: 63
                            description: The remedy, in `remedies`.
                          reasons:
                            type: array
                            items:
                              type: string
                              maxLength: 63
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            description: In `remedies`, the named reasons to ask, also those that were waived. Missing if there were none, they were not recorded, or `subject` is empty.
                          counts:
                            type: object
                            properties:
                              proposed:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Finished HealingActions, and dry runs.
                              automatic:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Started without approval.
                              approved:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Approved by a user.
                              rejected:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Rejected by a user.
                              expired:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Nobody decided before the deadline.
                              withdrawn:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Ended before a decision, for example because the problem was over.
                              helped:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Carried out, and verified to have helped.
                              notHelped:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Carried out, and failed or was undone.
                              inconclusive:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Carried out, with an unknown effect.
                              harmSeconds:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Time spent waiting for a decision while the impact was Degraded or worse.
                              unknownHarmSeconds:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Time spent waiting for a decision while the impact was unknown.
                              forAuto:
                                type: integer
                                format: int64
                                minimum: 0
                                description: "Approved and helped, with no reason to ask, waived or not: only the mode made it ask."
                              againstAuto:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Rejected, or carried out without being seen to help, with no reason to ask.
                              forWaiver:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Approved and helped, with only reasons to ask that a step can waive.
                              againstWaiver:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Rejected, or carried out without being seen to help, with only such reasons.
                              helpedAlone:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Started without approval because its reasons were waived, and helped.
                              dryRuns:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Incidents for which the remedy was only simulated.
                              sameFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs after which someone did the same.
                              otherFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs after which someone did something else.
                              noFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs after which the problem went away by itself.
                              unknownFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs whose Incident is open, or ended in an unknown way.
                            description: The counters that are not zero.
                          id:
                            type: string
                            maxLength: 32
                            description: Identifies what was counted.
                        required:
                          - time
                          - subject
                          - counts
                          - id
                      maxItems: 200
                      x-kubernetes-list-type: atomic
                      description: The newest, one by one, so that none is counted twice.
                    days:
                      type: array
                      items:
                        type: object
                        properties:
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: When it ended, or the start of the day in UTC.
                          subject:
                            type: string
                            maxLength: 320
                            description: Kind and name of the policy, followed by the step if that is a rule, or by `Proposals` for what models have chosen. Empty if dropped for lack of space.
                          action:
                            type: string
                            maxLength: 63
                            description: The remedy, in `remedies`.
                          reasons:
                            type: array
                            items:
                              type: string
                              maxLength: 63
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            description: In `remedies`, the named reasons to ask, also those that were waived. Missing if there were none, they were not recorded, or `subject` is empty.
                          counts:
                            type: object
                            properties:
                              proposed:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Finished HealingActions, and dry runs.
                              automatic:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Started without approval.
                              approved:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Approved by a user.
                              rejected:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Rejected by a user.
                              expired:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Nobody decided before the deadline.
                              withdrawn:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Ended before a decision, for example because the problem was over.
                              helped:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Carried out, and verified to have helped.
                              notHelped:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Carried out, and failed or was undone.
                              inconclusive:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Carried out, with an unknown effect.
                              harmSeconds:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Time spent waiting for a decision while the impact was Degraded or worse.
                              unknownHarmSeconds:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Time spent waiting for a decision while the impact was unknown.
                              forAuto:
                                type: integer
                                format: int64
                                minimum: 0
                                description: "Approved and helped, with no reason to ask, waived or not: only the mode made it ask."
                              againstAuto:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Rejected, or carried out without being seen to help, with no reason to ask.
                              forWaiver:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Approved and helped, with only reasons to ask that a step can waive.
                              againstWaiver:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Rejected, or carried out without being seen to help, with only such reasons.
                              helpedAlone:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Started without approval because its reasons were waived, and helped.
                              dryRuns:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Incidents for which the remedy was only simulated.
                              sameFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs after which someone did the same.
                              otherFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs after which someone did something else.
                              noFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs after which the problem went away by itself.
                              unknownFix:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Dry runs whose Incident is open, or ended in an unknown way.
                            description: The counters that are not zero.
                        required:
                          - time
                          - subject
                          - counts
                      maxItems: 1200
                      x-kubernetes-list-type: atomic
                      description: The earlier ones, added up by day.
                    addedUntil:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: What ended until this time is in `days`.
                  required:
                    - recent
                    - days
                  description: What came of the HealingActions.
                incidents:
                  type: object
                  properties:
                    recent:
                      type: array
                      items:
                        type: object
                        properties:
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: When it ended, or the start of the day in UTC.
                          subject:
                            type: string
                            maxLength: 320
                            description: Kind and name of the workload. Empty if dropped for lack of space.
                          action:
                            type: string
                            maxLength: 63
                            description: The remedy, in `remedies`.
                          reasons:
                            type: array
                            items:
                              type: string
                              maxLength: 63
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            description: In `remedies`, the named reasons to ask, also those that were waived. Missing if there were none, they were not recorded, or `subject` is empty.
                          counts:
                            type: object
                            properties:
                              healed:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Healed by Homeostat, with or without approval.
                              goneByItself:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Went away without a fix.
                              fixedBySomeone:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Needed a manual fix.
                              unknown:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Ended in an unknown way.
                              returns:
                                type: integer
                                format: int64
                                minimum: 0
                                description: How often the problem came back within its Incident.
                            description: The counters that are not zero.
                          id:
                            type: string
                            maxLength: 32
                            description: Identifies what was counted.
                        required:
                          - time
                          - subject
                          - counts
                          - id
                      maxItems: 200
                      x-kubernetes-list-type: atomic
                      description: The newest, one by one, so that none is counted twice.
                    days:
                      type: array
                      items:
                        type: object
                        properties:
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: When it ended, or the start of the day in UTC.
                          subject:
                            type: string
                            maxLength: 320
                            description: Kind and name of the workload. Empty if dropped for lack of space.
                          action:
                            type: string
                            maxLength: 63
                            description: The remedy, in `remedies`.
                          reasons:
                            type: array
                            items:
                              type: string
                              maxLength: 63
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            description: In `remedies`, the named reasons to ask, also those that were waived. Missing if there were none, they were not recorded, or `subject` is empty.
                          counts:
                            type: object
                            properties:
                              healed:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Healed by Homeostat, with or without approval.
                              goneByItself:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Went away without a fix.
                              fixedBySomeone:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Needed a manual fix.
                              unknown:
                                type: integer
                                format: int64
                                minimum: 0
                                description: Ended in an unknown way.
                              returns:
                                type: integer
                                format: int64
                                minimum: 0
                                description: How often the problem came back within its Incident.
                            description: The counters that are not zero.
                        required:
                          - time
                          - subject
                          - counts
                      maxItems: 1200
                      x-kubernetes-list-type: atomic
                      description: The earlier ones, added up by day.
                    addedUntil:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: What ended until this time is in `days`.
                  required:
                    - recent
                    - days
                  description: How the Incidents ended.
              description: The totals. No action depends on them.
