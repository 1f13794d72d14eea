# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: releaseverdicts.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: ReleaseVerdict
    listKind: ReleaseVerdictList
    plural: releaseverdicts
    singular: releaseverdict
    shortNames:
      - rverdict
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Revision
          type: integer
          jsonPath: .status.releases[0].revision
          description: Revision of the newest release.
        - name: Verdict
          type: string
          jsonPath: .status.releases[0].verdict
          description: Verdict on the newest release.
        - name: Reason
          type: string
          jsonPath: .status.releases[0].reason
          description: Reason for the verdict.
        - name: Message
          type: string
          jsonPath: .status.releases[0].message
          description: Explanation.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      selectableFields:
        - jsonPath: .spec.workload.name
      schema:
        openAPIV3Schema:
          type: object
          description: ReleaseVerdict shows how each of the latest releases of one workload compares with the release before it. Only the operator writes it.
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
                  description: The workload whose releases are compared.
              required:
                - workload
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: "must not change once written: delete the object and create another one"
              description: The workload. Immutable.
            status:
              type: object
              properties:
                releases:
                  type: array
                  items:
                    type: object
                    properties:
                      template:
                        type: string
                        maxLength: 320
                        description: Template hash of its pods.
                      revision:
                        type: integer
                        format: int64
                        minimum: 0
                        description: Revision of a Deployment or an Argo Rollout.
                      verdict:
                        type: string
                        enum:
                          - Pending
                          - Inconclusive
                          - Good
                          - Bad
                        description: Inconclusive can still become Good or Bad, and Good can become Bad, until the comparison ends.
                      reason:
                        type: string
                        maxLength: 63
                        description: Machine-readable reason for the verdict.
                      message:
                        type: string
                        maxLength: 1024
                        description: Human-readable explanation.
                      baseline:
                        type: string
                        maxLength: 320
                        description: Template hash of the release that it is compared with.
                      before:
                        type: object
                        properties:
                          requests:
                            type: integer
                            format: int64
                            minimum: 0
                            description: Recent requests that the other values are computed from.
                          errorPercent:
                            type: number
                            minimum: 0
                            description: Percentage of requests that failed.
                          p50Ms:
                            type: number
                            minimum: 0
                            description: Median duration in milliseconds. Missing if the histogram has no buckets, or too wide ones.
                          p95Ms:
                            type: number
                            minimum: 0
                            description: 95th percentile of the duration in milliseconds. Missing like `p50Ms`.
                          meanMs:
                            type: number
                            minimum: 0
                            description: Mean duration in milliseconds.
                        required:
                          - requests
                        description: Requests of the baseline.
                      after:
                        type: object
                        properties:
                          requests:
                            type: integer
                            format: int64
                            minimum: 0
                            description: Recent requests that the other values are computed from.
                          errorPercent:
                            type: number
                            minimum: 0
                            description: Percentage of requests that failed.
                          p50Ms:
                            type: number
                            minimum: 0
                            description: Median duration in milliseconds. Missing if the histogram has no buckets, or too wide ones.
                          p95Ms:
                            type: number
                            minimum: 0
                            description: 95th percentile of the duration in milliseconds. Missing like `p50Ms`.
                          meanMs:
                            type: number
                            minimum: 0
                            description: Mean duration in milliseconds.
                        required:
                          - requests
                        description: Requests of this release.
                      worse:
                        type: boolean
                        description: It did worse than the baseline, but is not known to be the cause. It is no baseline for the next release.
                      aborted:
                        type: boolean
                        description: The Argo Rollout was aborted. A retry is listed as a new release.
                      startedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the release began.
                      updatedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the verdict was reached; while Pending, the last update.
                    required:
                      - template
                      - verdict
                      - reason
                      - message
                      - startedAt
                      - updatedAt
                  maxItems: 10
                  x-kubernetes-list-type: atomic
                  description: The latest releases, newest first.
              description: The releases and their verdicts.
