# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: incidents.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: Incident
    listKind: IncidentList
    plural: incidents
    singular: incident
    shortNames:
      - inc
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Workload
          type: string
          jsonPath: .spec.subject.workload.name
          description: The affected workload.
        - name: Pod
          type: string
          jsonPath: .spec.subject.pod.name
          description: The affected pod.
        - name: Cause
          type: string
          jsonPath: .status.cause.type
          description: The suspected cause.
        - name: State
          type: string
          jsonPath: .status.state
          description: Whether the problem is open, being fixed, escalated or resolved.
        - name: Reason
          type: string
          jsonPath: .status.reason
          description: Why.
        - name: Message
          type: string
          jsonPath: .status.message
          description: Human-readable explanation.
          priority: 1
        - name: Impact
          type: string
          jsonPath: .status.summary.impact
          description: What the problem has done so far.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      selectableFields:
        - jsonPath: .spec.policyRef.name
        - jsonPath: .spec.subject.workload.name
        - jsonPath: .status.state
      schema:
        openAPIV3Schema:
          type: object
          description: Incident reports one problem, its evidence, and what was decided about it. The problem is a failing container or workload, a violated InvariantSpec, or an unhealthy quorum.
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
                  description: The policy that watches the workload.
                detector:
                  type: string
                  maxLength: 63
                  description: The detector that found the problem.
                trigger:
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  description: The trigger of the policy.
                since:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: "Set if the fault affects the whole workload: when it began. The pod is then the one where it showed first."
                invariantRef:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the InvariantSpec.
                    uid:
                      type: string
                      minLength: 1
                      maxLength: 128
                      description: UID of the InvariantSpec.
                  required:
                    - name
                    - uid
                  description: The violated InvariantSpec. If set, there is no policy.
                groupRef:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the QuorumGroup.
                  required:
                    - name
                  description: The affected QuorumGroup. If set, there is no pod.
                holdRef:
                  type: object
                  properties:
                    name:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Name of the ReplicaHold.
                    firing:
                      type: string
                      maxLength: 512
                      description: "For `addReplicas`: what has fired."
                  required:
                    - name
                  description: The ReplicaHold that is waiting for approval. If set, there is no pod.
                objectRef:
                  type: object
                  properties:
                    kind:
                      type: string
                      maxLength: 63
                      description: Kind of the object.
                    namespace:
                      type: string
                      maxLength: 63
                      description: Its namespace; empty if it has none.
                    name:
                      type: string
                      maxLength: 253
                      description: Its name.
                  required:
                    - kind
                    - namespace
                    - name
                  description: The object at fault, such as a Node or a Certificate. If set, `subject.workload` names it too, and there is no pod.
                subject:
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
                      description: The affected workload.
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
                      required:
                        - name
                        - uid
                      description: The pod.
                    container:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The container.
                    restartCount:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Restart count of the container.
                  required:
                    - workload
                  description: The workload, and the container run in which its problem first showed, if there is one.
              required:
                - subject
              x-kubernetes-validations:
                - rule: 'has(self.invariantRef) ? !has(self.policyRef) : has(self.groupRef) || has(self.holdRef) || has(self.objectRef) ? has(self.policyRef) && has(self.detector) : has(self.policyRef) && has(self.detector) && has(self.trigger) && (self.detector == "Unavailable" || has(self.since) || has(self.subject.pod) && has(self.subject.container) && has(self.subject.restartCount))'
                  message: must be about a container that a policy watches, or about a workload for which an InvariantSpec does not hold
                - rule: self == oldSelf
                  message: "must not change once written: delete the object and create another one"
              description: What the Incident is about. Immutable.
            status:
              type: object
              properties:
                state:
                  type: string
                  enum:
                    - Open
                    - Mitigating
                    - Resolved
                    - Flapping
                    - Escalated
                  description: "Open: no action taken yet. Mitigating: an action is in progress. Escalated: needs manual intervention."
                reason:
                  type: string
                  maxLength: 63
                  description: "Machine-readable reason: what blocked an action, or its outcome."
                message:
                  type: string
                  maxLength: 2048
                  description: Human-readable explanation.
                title:
                  type: string
                  maxLength: 400
                  description: The problem, named by its cause.
                summary:
                  type: object
                  properties:
                    cause:
                      type: string
                      maxLength: 2048
                      description: What is wrong, and where.
                    impact:
                      type: string
                      maxLength: 2048
                      description: What the problem has done so far, and what is expected next.
                    response:
                      type: string
                      maxLength: 2048
                      description: What was done, why nothing is done, or how the problem ended.
                    todo:
                      type: string
                      maxLength: 2048
                      description: What a user should do.
                  required:
                    - cause
                    - impact
                    - response
                    - todo
                  description: "The Incident in four lines. The wording may change: programs read the other fields."
                killTimes:
                  type: array
                  items:
                    type: string
                    maxLength: 40
                    pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                    format: date-time
                  maxItems: 32
                  x-kubernetes-list-type: atomic
                  description: The first and the latest values of `occurrences.lastKilledAt`, oldest first.
                outcome:
                  type: string
                  enum:
                    - Healed
                    - FixedBySomeone
                    - GoneByItself
                    - NoLongerObserved
                    - Merged
                  description: "Set while Resolved: how the problem ended. Healed: by Homeostat. NoLongerObserved: it is not known to be over or, with `outcomeDoubt`, it ended for an unknown reason. Merged: see `foldedInto`."
                outcomeDoubt:
                  type: string
                  enum:
                    - ChangesNotObserved
                    - FixUnknown
                  description: "Set if the problem is over, but `outcome` may not say why. ChangesNotObserved: a fix may have been missed. FixUnknown: what ended it was not determined."
                problems:
                  type: array
                  items:
                    type: object
                    properties:
                      workload:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Name of the workload.
                      workloadUid:
                        type: string
                        minLength: 1
                        maxLength: 128
                        description: UID of the workload.
                      detector:
                        type: string
                        maxLength: 63
                        description: The detector that found the problem.
                      state:
                        type: string
                        enum:
                          - Firing
                          - Clear
                          - Unknown
                        description: "Firing lasts until the detector has seen the problem end. Unknown: it has no data."
                      down:
                        type: boolean
                        description: When it last fired, the workload had no Ready replica or Service endpoint, or a route had no good response.
                      lastTransitionTime:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When it last began or ceased to fire.
                      endedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the symptom ended, if that was seen. A detector needs further time to be sure of it.
                    required:
                      - workload
                      - workloadUid
                      - detector
                      - state
                      - lastTransitionTime
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                  description: The problems in this namespace that belong to the Incident. That of a leak lists only those that fire.
                affectedWorkloads:
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 2147483647
                  description: How many other workloads of this namespace have had problems that belong to the Incident. Set only if the lists may be too short for them.
                alerts:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        maxLength: 253
                        description: The name of the alert.
                      workload:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: The workload that it is about.
                    required:
                      - name
                      - workload
                  maxItems: 8
                  x-kubernetes-list-type: atomic
                  description: The alerts of triggers with `reportOnly` that have fired during this Incident.
                crashLog:
                  type: object
                  properties:
                    pod:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The pod that crashed.
                    container:
                      type: string
                      maxLength: 63
                      description: Its container.
                    time:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the container terminated.
                    line:
                      type: string
                      maxLength: 512
                      description: The last error of its log, or else the last line, without its data. Only its class with `homeostat.dev/no-log-quotes`.
                  required:
                    - pod
                    - container
                    - time
                    - line
                  description: What a container logged before it crashed. Needs the chart value `readPodLogs`.
                investigation:
                  type: object
                  properties:
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: The onset with which logs and Events were compared.
                    errors:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: The workload, as `KIND/NAME`.
                          container:
                            type: string
                            maxLength: 63
                            description: The container that logged it.
                          errorClass:
                            type: string
                            maxLength: 63
                            description: The class of the error, if it has one.
                          line:
                            type: string
                            maxLength: 400
                            description: The error, without its data. Missing with `homeostat.dev/no-log-quotes`. Clients can influence it.
                          history:
                            type: string
                            maxLength: 63
                            description: "`New`, `MoreFrequent`, or `Unknown` if the logs do not reach back far enough."
                          pods:
                            type: array
                            items:
                              type: string
                              maxLength: 253
                            maxItems: 5
                            x-kubernetes-list-type: atomic
                            description: The pods that logged it.
                          continues:
                            type: boolean
                            description: Whether it was repeated up to the last read, or ended a container.
                          cleanPods:
                            type: integer
                            format: int64
                            minimum: 0
                            description: How many replicas were read and did not log it.
                        required:
                          - workload
                          - container
                          - history
                          - pods
                          - continues
                          - cleanPods
                      maxItems: 6
                      x-kubernetes-list-type: atomic
                      description: Errors in logs that are not usual. Needs the chart value `readPodLogs`.
                    probes:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: The workload, as `KIND/NAME`.
                          probe:
                            type: string
                            maxLength: 63
                            description: "`Readiness`, `Liveness` or `Startup`."
                          result:
                            type: string
                            maxLength: 63
                            description: "`Status`, `Redirect`, `Timeout`, `Refused` or `Failed`."
                          status:
                            type: integer
                            format: int64
                            minimum: 0
                            description: The HTTP status of the response.
                          output:
                            type: string
                            maxLength: 400
                            description: What a failed command printed; masked.
                        required:
                          - workload
                          - probe
                          - result
                      maxItems: 4
                      x-kubernetes-list-type: atomic
                      description: Probes that failed or warned.
                    fullClaims:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: The workload, as `KIND/NAME`.
                          name:
                            type: string
                            maxLength: 253
                            description: The PersistentVolumeClaim.
                        required:
                          - workload
                          - name
                      maxItems: 2
                      x-kubernetes-list-type: atomic
                      description: Claims on which a container found no space.
                    dependencies:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: The workload, as `KIND/NAME`.
                          host:
                            type: string
                            maxLength: 253
                            description: The Service or host that it depends on.
                          server:
                            type: string
                            maxLength: 320
                            description: The workload behind that, as `KIND/NAME`.
                          sources:
                            type: array
                            items:
                              type: object
                              properties:
                                type:
                                  type: string
                                  maxLength: 63
                                  description: "`Setting`, `Error`, `Secret`, `Release` or `Port`."
                                name:
                                  type: string
                                  maxLength: 253
                                  description: The setting, host, Secret, Helm release or port.
                              required:
                                - type
                                - name
                            maxItems: 5
                            x-kubernetes-list-type: atomic
                            description: What shows the dependency, the strongest first.
                          state:
                            type: string
                            maxLength: 63
                            description: "`Ready`, `Degraded`, `Down`, `Stopped`, `Missing` or `Outside`."
                          earlierState:
                            type: string
                            maxLength: 63
                            description: Its state earlier in the fault, if it is Ready again.
                          restartedAt:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: A start of its containers near the fault.
                          changedAt:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: Its last change near the fault.
                        required:
                          - workload
                          - host
                          - sources
                          - state
                      maxItems: 12
                      x-kubernetes-list-type: atomic
                      description: Backends, and their backends.
                    workers:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: The workload, as `KIND/NAME`.
                          state:
                            type: string
                            maxLength: 63
                            description: "`Stopped`, `Slowed`, `Busy`, `Paused`, `Fails`, `Down`, `Working` or `Unknown`. Without waiting work, none of these is a fault."
                          errorClass:
                            type: string
                            maxLength: 63
                            description: The class of the error that it repeats, if that has one.
                          line:
                            type: string
                            maxLength: 400
                            description: That error, without its data. Missing with `homeostat.dev/no-log-quotes`.
                        required:
                          - workload
                          - state
                      maxItems: 3
                      x-kubernetes-list-type: atomic
                      description: Workloads that use the same broker or database, and serve no requests.
                    checked:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: The workload, as `KIND/NAME`.
                          what:
                            type: string
                            maxLength: 63
                            description: "`Logs` or `Events`."
                          result:
                            type: string
                            maxLength: 63
                            description: "`Read`, `Pending`, `Disabled`, `Forbidden` or `Failed`."
                          pods:
                            type: integer
                            format: int64
                            minimum: 0
                            description: How many pods were read.
                        required:
                          - workload
                          - what
                          - result
                          - pods
                      maxItems: 14
                      x-kubernetes-list-type: atomic
                      description: What was read, and what could not be.
                  required:
                    - since
                    - errors
                    - probes
                    - fullClaims
                    - dependencies
                    - checked
                  description: What was seen in the failing workload and its backends while the symptoms lasted.
                harm:
                  type: object
                  properties:
                    pods:
                      type: object
                      properties:
                        workload:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the workload.
                        ready:
                          type: integer
                          format: int32
                          minimum: 0
                          description: Pods that are Ready and do not keep crashing.
                        desired:
                          type: integer
                          format: int32
                          minimum: 0
                          description: Replicas that the workload asks for.
                        downSince:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When it last lost its last Ready pod.
                        downUntil:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When it had one again.
                        earlierDownSeconds:
                          type: integer
                          format: int32
                          minimum: 0
                          description: For how long it had no Ready pod in this Incident before `downSince`.
                      required:
                        - workload
                        - ready
                        - desired
                      description: The pods of the failing workload.
                    contained:
                      type: boolean
                      description: "Only additional pods fail: all desired replicas still serve."
                    remaining:
                      type: object
                      properties:
                        type:
                          type: string
                          maxLength: 63
                          description: "Responses: good responses are not back at their previous share. LoggedError: a workload still logs the error of the fault. KeptDeploy: it also still runs the suspected deploy."
                        workload:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          description: Name of the workload.
                        previousGoodPercent:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 100
                          description: "For Responses: the share of good responses before the fault."
                        message:
                          type: string
                          maxLength: 512
                          description: What is still wrong.
                        since:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When it was first seen.
                      required:
                        - type
                        - workload
                        - message
                        - since
                      description: Harm that goes on although the alarms have ended. It delays `recoveredAt`.
                    recoveredAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the symptoms were seen to have ended. A fix may still be being verified.
                  description: What the fault does to users. Set only if `spec.since` is.
                occurrences:
                  type: object
                  properties:
                    count:
                      type: integer
                      format: int32
                      minimum: 0
                      description: "How often the problem has occurred: container runs that leaked, or periods with symptoms."
                    pods:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods in which the problem has shown.
                    oomKills:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Containers that were OOM-killed.
                    crashes:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Containers that terminated for another reason.
                    replacements:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Pods that Homeostat has replaced.
                    replacementsAfterKill:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Of these, the pods whose container was OOM-killed before the replacement was done.
                    lastKilledAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When a container was last OOM-killed.
                    lastSeenAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the problem was last observed, to within five minutes.
                    lastOccurredAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When `count` was last raised.
                    podNames:
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      maxItems: 10
                      x-kubernetes-list-type: atomic
                      description: The newest pods in which the problem has shown.
                    template:
                      type: string
                      maxLength: 128
                      description: Hash of the pod template with the problem. A recurrence with it reopens the Incident.
                    removedBy:
                      type: string
                      enum:
                        - Homeostat
                        - Other
                      description: Who removed the last pod with the problem that is gone.
                    containers:
                      type: array
                      items:
                        type: object
                        properties:
                          podUid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID of the pod.
                          name:
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            description: Name of the container.
                          ends:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Its terminations that are counted, or that came before the Incident.
                          run:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Restart count of its last run in which the problem showed.
                          wasKilled:
                            type: boolean
                            description: One of the counted terminations was an OOM kill.
                          isReplaced:
                            type: boolean
                            description: Its replacement is counted.
                        required:
                          - podUid
                          - name
                          - ends
                      maxItems: 256
                      x-kubernetes-list-type: atomic
                      description: "Bookkeeping: how far each existing container is counted."
                  required:
                    - count
                    - pods
                    - oomKills
                    - crashes
                    - replacements
                    - replacementsAfterKill
                    - lastSeenAt
                  description: What has happened since `openedAt`.
                current:
                  type: object
                  properties:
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
                      required:
                        - name
                        - uid
                      description: The pod.
                    container:
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      description: The container.
                    restartCount:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Restart count of the container.
                  required:
                    - pod
                    - container
                    - restartCount
                  description: Where the problem shows now. `spec.subject` keeps where it first showed.
                needsCodeFixSince:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the problem first returned after an action of Homeostat had helped.
                blockedUntil:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the refusal in `reason` ends at the latest, if that is known.
                previousRefusal:
                  type: object
                  properties:
                    reason:
                      type: string
                      maxLength: 63
                      description: Machine-readable reason of the refusal.
                    message:
                      type: string
                      maxLength: 2048
                      description: Human-readable explanation.
                  required:
                    - reason
                    - message
                  description: What last blocked an action, once `reason` has changed to something else.
                leaderToMove:
                  type: string
                  minLength: 1
                  maxLength: 253
                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  description: The pod that leads a quorum group and cannot be restarted until leadership is transferred.
                manualStep:
                  type: object
                  properties:
                    purpose:
                      type: string
                      maxLength: 1024
                      description: What the command achieves, and when to run it.
                    command:
                      type: string
                      maxLength: 1024
                      description: The command, for a POSIX shell.
                    loses:
                      type: string
                      maxLength: 1024
                      description: The data that it can lose.
                  required:
                    - purpose
                    - command
                    - loses
                  description: What you can do while a primary or its synchronous standby blocks the action, while data is at risk, or when only its own tool can undo a whole deploy. The Incident is Escalated for as long as only you can move the primary.
                expectedKill:
                  type: object
                  properties:
                    pod:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: The pod that reaches its limit first.
                    time:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When that is expected.
                    message:
                      type: string
                      maxLength: 1024
                      description: Why Homeostat does not replace the pod.
                  required:
                    - pod
                    - time
                    - message
                  description: Set while a leak is about to end in an OOM kill that only you can prevent.
                reachedLimits:
                  type: array
                  items:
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
                  maxItems: 4
                  x-kubernetes-list-type: atomic
                  description: The limits that the workload has run into, each with the edit that raises it.
                openedAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the problem was detected.
                closedAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: When the Incident was resolved or escalated. An escalated problem is not over. Unset while it is Escalated only because the harm lasts.
                cause:
                  type: object
                  properties:
                    type:
                      type: string
                      maxLength: 63
                      description: The suspected cause.
                    summary:
                      type: string
                      maxLength: 1024
                      description: One-sentence summary of the suspected cause.
                  required:
                    - type
                    - summary
                  description: The diagnosis.
                diagnosis:
                  type: object
                  properties:
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the failure began.
                    cause:
                      type: object
                      properties:
                        name:
                          type: string
                          maxLength: 253
                          description: Name in the service graph.
                        workloadUid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: UID of its workload.
                        kind:
                          type: string
                          maxLength: 63
                          description: Type of fault, such as Rollout or SlowQuery.
                        percent:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 100
                          description: Score that orders the suspects. It is a calibrated probability only if `check` is Telemetry and traces show the fault.
                        fact:
                          type: boolean
                          description: Kubernetes reports this fault, so texts show no probability.
                        errorClass:
                          type: string
                          maxLength: 63
                          description: Class of the error that shows it, such as NoSpace or ReadOnly.
                        pod:
                          type: string
                          maxLength: 253
                          description: The only replica that has the fault.
                      required:
                        - name
                        - kind
                        - percent
                      description: The most likely root cause. Unset if no evidence points to one.
                    check:
                      type: string
                      maxLength: 63
                      description: The check that decided the cause. With NotKnown, `cause` only says where the fault shows.
                    restart:
                      type: object
                      properties:
                        verdict:
                          type: string
                          enum:
                            - MayHelp
                            - Wait
                            - CannotHelp
                          description: With Wait, something else is likelier for now.
                        check:
                          type: string
                          maxLength: 63
                          description: The check that gave the verdict.
                      required:
                        - verdict
                        - check
                      description: Whether new pods can end the fault. Set if the policy has a step that runs trials.
                    doubt:
                      type: string
                      maxLength: 512
                      description: Why the root cause is not confirmed. If set, the cause is only a guess.
                    contradiction:
                      type: string
                      maxLength: 512
                      description: A clue that the cause does not explain. Texts then call the cause suspected. It changes no action.
                    release:
                      type: object
                      properties:
                        template:
                          type: string
                          maxLength: 320
                          description: Template hash of its pods.
                        verdict:
                          type: string
                          enum:
                            - Cause
                            - Pending
                            - Suspect
                            - Contested
                            - Cleared
                          description: Only with Cause can a rollback be automatic.
                        check:
                          type: string
                          maxLength: 63
                          description: The check that gave the verdict, such as SlowStart.
                      required:
                        - template
                        - verdict
                        - check
                      description: Whether the last release caused the fault. Set if the fault is confirmed to be in a workload whose release is a suspect.
                    impact:
                      type: object
                      properties:
                        workload:
                          type: string
                          maxLength: 253
                          description: The service nearest to users in which it was observed.
                        text:
                          type: string
                          maxLength: 512
                          description: What was observed.
                        brief:
                          type: string
                          maxLength: 512
                          description: Only its main value.
                        past:
                          type: string
                          maxLength: 512
                          description: The same in the past tense.
                        severity:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 1000
                          description: Failed requests per thousand. A slow request counts as a part of a failed one.
                        observedAt:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When it was observed.
                      required:
                        - workload
                        - text
                        - severity
                        - observedAt
                      description: The worst harm to requests so far.
                    others:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 253
                            description: Name in the service graph.
                          workloadUid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID of its workload.
                          kind:
                            type: string
                            maxLength: 63
                            description: Type of fault, such as Rollout or SlowQuery.
                          percent:
                            type: integer
                            format: int32
                            minimum: 0
                            maximum: 100
                            description: Score that orders the suspects. It is a calibrated probability only if `check` is Telemetry and traces show the fault.
                          fact:
                            type: boolean
                            description: Kubernetes reports this fault, so texts show no probability.
                          evidence:
                            type: string
                            maxLength: 512
                            description: The strongest evidence for this suspect.
                          observed:
                            type: string
                            maxLength: 512
                            description: The same without its subject.
                        required:
                          - name
                          - kind
                          - percent
                      maxItems: 3
                      x-kubernetes-list-type: atomic
                      description: The next most likely causes.
                    chain:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 253
                            description: The affected service.
                          workloadUid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: UID of its workload.
                          through:
                            type: string
                            maxLength: 253
                            description: The next service on the path to the root cause.
                          suffers:
                            type: string
                            maxLength: 512
                            description: The symptom that the service shows.
                        required:
                          - name
                          - through
                          - suffers
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: Affected services, nearest to the root cause first.
                    evidence:
                      type: array
                      items:
                        type: object
                        properties:
                          text:
                            type: string
                            maxLength: 512
                            description: What was observed.
                          subject:
                            type: string
                            maxLength: 253
                            description: The service that it is about.
                          type:
                            type: string
                            maxLength: 63
                            description: One of Error, Status, Measurement, Comparison, Change, Outage, Crash, OOMKill, Alert, Forecast, Concurrency, Other.
                          topic:
                            type: string
                            maxLength: 63
                            description: A hash that stays the same while only the measured values change.
                          fact:
                            type: string
                            maxLength: 512
                            description: The sentence without its subject.
                          brief:
                            type: string
                            maxLength: 512
                            description: The fact without its statistics.
                          traceIds:
                            type: array
                            items:
                              type: string
                              maxLength: 32
                            maxItems: 3
                            x-kubernetes-list-type: atomic
                            description: Example traces.
                        required:
                          - text
                          - traceIds
                      maxItems: 5
                      x-kubernetes-list-type: atomic
                      description: Evidence for the root cause, strongest first.
                    symptoms:
                      type: array
                      items:
                        type: object
                        properties:
                          workload:
                            type: string
                            maxLength: 320
                            description: Namespace and name of the workload.
                          detector:
                            type: string
                            maxLength: 63
                            description: The detector that fired.
                        required:
                          - workload
                          - detector
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: Symptoms that are grouped into this Incident and get no Incident of their own.
                    advice:
                      type: string
                      maxLength: 512
                      description: Suggested manual remediation, or what to check first if the cause is not confirmed.
                    nextStep:
                      type: object
                      properties:
                        subject:
                          type: string
                          maxLength: 253
                          description: The service that it is about.
                        first:
                          type: string
                          maxLength: 512
                          description: What to check before that.
                        text:
                          type: string
                          maxLength: 512
                          description: What to do.
                        command:
                          type: string
                          maxLength: 512
                          description: A command for that.
                        type:
                          type: string
                          maxLength: 63
                          description: "ReviewFirst: `first` is about a suspect change. NotAlone: an undo would break another workload."
                      required:
                        - text
                      description: The parts of `advice`.
                  required:
                    - since
                    - others
                    - chain
                    - evidence
                    - symptoms
                    - advice
                  description: The root cause and the affected services.
                concurrency:
                  type: array
                  items:
                    type: object
                    properties:
                      kind:
                        type: string
                        maxLength: 63
                        description: "What was found: ThreadDeadlock, PoolDeadlock, LockHolder, CallCycle, DatabaseDeadlock, RetryStorm, RepeatedMessage, ControllerFight, LostUpdate, StaleRead."
                      subject:
                        type: string
                        maxLength: 253
                        description: The route, pool, partition, field or replica that it is about.
                      summary:
                        type: string
                        maxLength: 512
                        description: What was observed.
                      certainty:
                        type: string
                        enum:
                          - Proven
                          - Suspected
                        description: "Proven: the telemetry allows no other explanation. Suspected: it fits, but so could something else."
                      caveat:
                        type: string
                        maxLength: 512
                        description: What limits the claim, such as sampled traces.
                      waitFor:
                        type: object
                        properties:
                          nodes:
                            type: array
                            items:
                              type: object
                              properties:
                                type:
                                  type: string
                                  maxLength: 63
                                  description: What it is, such as Pod, Pool, Table or FieldManager.
                                name:
                                  type: string
                                  maxLength: 253
                                  description: Its name.
                                isBlocker:
                                  type: boolean
                                  description: Removing all blockers ends the wait.
                              required:
                                - type
                                - name
                            maxItems: 12
                            x-kubernetes-list-type: atomic
                            description: What waits or is waited for, blockers first.
                          edges:
                            type: array
                            items:
                              type: object
                              properties:
                                from:
                                  type: integer
                                  format: int32
                                  minimum: 0
                                  maximum: 11
                                  description: Index of the node that waits.
                                to:
                                  type: integer
                                  format: int32
                                  minimum: 0
                                  maximum: 11
                                  description: Index of the node that it waits for.
                                label:
                                  type: string
                                  maxLength: 128
                                  description: How the first node depends on the second.
                              required:
                                - from
                                - to
                                - label
                            maxItems: 24
                            x-kubernetes-list-type: atomic
                            description: Who waits for whom.
                          omittedNodes:
                            type: integer
                            format: int32
                            minimum: 1
                            description: Number of nodes that did not fit.
                        required:
                          - nodes
                          - edges
                        description: The wait-for graph.
                      interleaving:
                        type: object
                        properties:
                          lanes:
                            type: array
                            items:
                              type: object
                              properties:
                                route:
                                  type: string
                                  maxLength: 253
                                  description: The route of the request.
                                traceId:
                                  type: string
                                  maxLength: 32
                                  description: Its trace.
                                pod:
                                  type: string
                                  maxLength: 253
                                  description: The pod that served it.
                              required:
                                - route
                                - traceId
                            maxItems: 2
                            x-kubernetes-list-type: atomic
                            description: The two requests.
                          steps:
                            type: array
                            items:
                              type: object
                              properties:
                                lane:
                                  type: integer
                                  format: int32
                                  minimum: 0
                                  maximum: 1
                                  description: Index of the request.
                                offsetMs:
                                  type: number
                                  description: When the step began, in milliseconds after the first.
                                text:
                                  type: string
                                  maxLength: 128
                                  description: What the request did.
                                isConflict:
                                  type: boolean
                                  description: This step does the harm.
                              required:
                                - lane
                                - offsetMs
                                - text
                            maxItems: 12
                            x-kubernetes-list-type: atomic
                            description: The steps of both requests, in the order in which they happened.
                          omittedSteps:
                            type: integer
                            format: int32
                            minimum: 1
                            description: Number of steps that did not fit.
                        required:
                          - lanes
                          - steps
                        description: Two requests that show the problem.
                      remedies:
                        type: array
                        items:
                          type: string
                          maxLength: 512
                        maxItems: 4
                        x-kubernetes-list-type: atomic
                        description: What a developer can change.
                    required:
                      - kind
                      - subject
                      - summary
                      - certainty
                      - remedies
                  maxItems: 12
                  x-kubernetes-list-type: atomic
                  description: Deadlocks, livelocks, races and stale reads that were found.
                changes:
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        maxLength: 63
                        description: Template, Replicas, ConfigMap, Flag, Service, Route, NetworkPolicy, Quota, Node, Autoscaler, Settings, Secret, Release. A Secret without `operation` was not seen to change, and is only one to check.
                      kind:
                        type: string
                        maxLength: 63
                        description: Kind of the object, FeatureFlag, or Helm for a release.
                      name:
                        type: string
                        maxLength: 253
                        description: Name of the object, or key of the flag.
                      operation:
                        type: string
                        maxLength: 63
                        description: Created, Updated, Deleted or Recreated.
                      fields:
                        type: array
                        items:
                          type: string
                          maxLength: 256
                        maxItems: 8
                        x-kubernetes-list-type: atomic
                        description: The changed fields, if the previous version was seen. Never has values of ConfigMaps or variables.
                      manager:
                        type: string
                        maxLength: 128
                        description: The field manager that made it, if known.
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When it was made.
                      effectiveTime:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When it took effect. Unset if no container has read it yet.
                      workload:
                        type: string
                        maxLength: 253
                        description: The workload that it reaches.
                      undoCommand:
                        type: string
                        maxLength: 1024
                        description: "For a NetworkPolicy, route, quota, taint or cordon whose previous state is known: the command that undoes the change."
                      suspect:
                        type: boolean
                        description: It took effect just before the failure, reaches its cause and fits the symptom.
                    required:
                      - type
                      - kind
                      - name
                      - fields
                  maxItems: 8
                  x-kubernetes-list-type: atomic
                  description: "What changed before the failure: the suspects, then the newest."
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
                    helm:
                      type: object
                      properties:
                        from:
                          type: integer
                          format: int32
                          minimum: 1
                          description: The revision before it.
                        to:
                          type: integer
                          format: int32
                          minimum: 1
                          description: The revision that it made.
                      required:
                        - from
                        - to
                      description: The revisions of its Helm release, if kube-state-metrics shows them.
                    time:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Its first write.
                    lastTime:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Its last write.
                    objects:
                      type: array
                      items:
                        type: object
                        properties:
                          kind:
                            type: string
                            maxLength: 63
                            description: Kind of the object.
                          name:
                            type: string
                            maxLength: 253
                            description: Its name.
                          operation:
                            type: string
                            maxLength: 63
                            description: Created, Updated, Deleted or Recreated.
                        required:
                          - kind
                          - name
                          - operation
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: The objects that it was seen to change, the suspects first.
                    moreObjects:
                      type: integer
                      format: int32
                      minimum: 1
                      description: How many more there are.
                    migration:
                      type: string
                      maxLength: 253
                      description: A Job that ran with it, and may have migrated data.
                    hasDependents:
                      type: boolean
                      description: Other workloads need what it has added, and `undo` warns of that.
                    undo:
                      type: object
                      properties:
                        purpose:
                          type: string
                          maxLength: 1024
                          description: What the command achieves, and when to run it.
                        command:
                          type: string
                          maxLength: 1024
                          description: The command, for a POSIX shell.
                        loses:
                          type: string
                          maxLength: 1024
                          description: The data that it can lose.
                      required:
                        - purpose
                        - command
                        - loses
                      description: How its own tool undoes it.
                  required:
                    - manager
                    - time
                    - lastTime
                    - objects
                  description: The deploy that made the suspect changes. Under GitOps, `source` has its commit.
                unknownChanges:
                  type: array
                  items:
                    type: string
                    maxLength: 63
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  description: Types of changes that may be missing, for lack of a permission or because the operator had just started.
                impactLevels:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the level was first recorded.
                      level:
                        type: string
                        enum:
                          - Outage
                          - Failing
                          - Degraded
                          - Unknown
                          - AtRisk
                          - None
                        description: How much the problem harmed users from then on.
                    required:
                      - time
                      - level
                  maxItems: 32
                  x-kubernetes-list-type: atomic
                  description: The latest changes of the impact, oldest first.
                manualFixes:
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        maxLength: 63
                        description: "Restart: pods were only replaced. Resources: only requests or limits changed. Otherwise as in `changes`."
                      name:
                        type: string
                        maxLength: 253
                        description: Name of the changed object.
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When it was changed.
                      isUndo:
                        type: boolean
                        description: Whether an earlier version was restored. Unset if no earlier version was seen.
                    required:
                      - type
                  maxItems: 8
                  x-kubernetes-list-type: atomic
                  description: "With the outcome FixedBySomeone: what was done, as far as it was observed."
                outage:
                  type: object
                  properties:
                    workload:
                      type: string
                      maxLength: 253
                      description: The unavailable workload.
                    reason:
                      type: string
                      maxLength: 63
                      description: One of QuotaExceeded, ServiceAccountMissing, PodsNotCreated, ClaimUnbound, NoCapacity, NodesCordoned, AffinityUnmet, TaintNotTolerated, Unschedulable, NotScheduled, VolumeUnavailable, ImageUnavailable, ConfigMissing, ContainerNotCreated, ProbePort, Evicted, NodeLost, ServiceSelector, ServicePort, ServiceProtocol, RouteBackend, ResponsesStopped, ResponsesShifted, ScaledToZero, KilledByProbe, OOMKilled, Crashing, NotReady, JobFailed, RunTooLong, RunsPileUp, ScheduleMissed.
                    message:
                      type: string
                      maxLength: 448
                      description: What Kubernetes says.
                    parts:
                      type: object
                      properties:
                        fact:
                          type: string
                          maxLength: 448
                          description: What has happened.
                        quote:
                          type: string
                          maxLength: 448
                          description: The message of the Event or the container.
                      required:
                        - fact
                        - quote
                      description: The message in two, if it ends with a quote.
                    ready:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Replicas that are Ready and do not keep crashing.
                    desired:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Replicas that the workload asks for; 0 for a CronJob or a Job.
                    replicas:
                      type: array
                      items:
                        type: object
                        properties:
                          time:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: When the operator first saw these numbers.
                          ready:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Ready replicas.
                          desired:
                            type: integer
                            format: int32
                            minimum: 0
                            description: Desired replicas.
                        required:
                          - time
                          - ready
                          - desired
                      maxItems: 32
                      x-kubernetes-list-type: atomic
                      description: The latest changes of `ready` and `desired`, oldest first, including the recovery.
                    nodes:
                      type: array
                      items:
                        type: string
                        maxLength: 253
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      description: Nodes of the affected pods.
                    causedBy:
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
                        shared:
                          type: boolean
                          description: Its Incident is in the operator's namespace, and not in this one.
                      required:
                        - kind
                        - name
                        - shared
                      description: The object whose fault explains this one, such as a Node.
                    service:
                      type: string
                      maxLength: 253
                      description: The Service that no longer leads to the pods.
                    shift:
                      type: object
                      properties:
                        status:
                          type: integer
                          format: int32
                          minimum: 0
                          description: The HTTP status that has risen most.
                        formerPercent:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 100
                          description: Good responses among all, before the shift.
                        percent:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 100
                          description: Good responses among all, when the shift was found.
                        submissions:
                          type: string
                          maxLength: 63
                          description: "`Continue` or `Ended`: the responses with status 202, if they were usual."
                        corroboration:
                          type: string
                          maxLength: 448
                          description: The change or clue that points to a fault too. Without one, nobody is paged.
                      required:
                        - status
                        - formerPercent
                        - percent
                      description: "For `ResponsesShifted`: the good responses that have turned into others."
                  required:
                    - workload
                    - reason
                    - message
                    - ready
                    - desired
                    - nodes
                  description: What the trigger `unavailable` last found.
                foldedInto:
                  type: string
                  maxLength: 320
                  description: Namespace and name of the Incident of which this turned out to be a symptom.
                supersededBy:
                  type: string
                  maxLength: 320
                  description: Namespace and name of the Incident of a later fault, which reached the workload before this one was resolved. It does not count against the actions of this one.
                evidence:
                  type: array
                  items:
                    type: object
                    properties:
                      quantity:
                        type: string
                        maxLength: 128
                        description: The metric in which the problem was observed.
                      workload:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Name of the workload in which it was observed.
                      classification:
                        type: string
                        maxLength: 63
                        description: The detector's class, such as leak.
                      observedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Time of the newest sample.
                      summary:
                        type: string
                        maxLength: 1024
                        description: One-sentence summary of what was observed.
                      type:
                        type: string
                        maxLength: 63
                        description: One of Error, Status, Measurement, Comparison, Change, Outage, Crash, OOMKill, Alert, Forecast, Concurrency, Other.
                      topic:
                        type: string
                        maxLength: 63
                        description: A hash that stays the same while only the measured values change.
                      fact:
                        type: string
                        maxLength: 512
                        description: The sentence without its subject.
                      key:
                        type: string
                        maxLength: 512
                        description: The statement, log pattern, pod template, volume or route in which it was observed. A restarted operator checks there whether it is over.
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
                    required:
                      - quantity
                      - classification
                      - observedAt
                      - summary
                      - measures
                  maxItems: 4
                  x-kubernetes-list-type: atomic
                  description: The newest evidence.
                actions:
                  type: array
                  items:
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  description: The newest HealingActions created for this Incident.
                proposals:
                  type: array
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Name of the HealingProposal.
                      entry:
                        type: string
                        maxLength: 400
                        description: ID of the chosen entry of the menu.
                      action:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        description: Its HealingAction, once it is accepted.
                      proposer:
                        type: string
                        maxLength: 253
                        description: The user who created the HealingProposal.
                      source:
                        type: string
                        minLength: 1
                        maxLength: 128
                        description: Name of the model, as the proposer gives it. It is not checked.
                      cause:
                        type: string
                        maxLength: 320
                        description: The workload that the model blames.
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
                      - name
                      - entry
                      - proposer
                      - source
                      - sentence
                  maxItems: 3
                  x-kubernetes-list-type: atomic
                  description: What models have proposed, the open and newest first. None of it is confirmed.
                runbookUrl:
                  type: string
                  maxLength: 512
                  description: The annotation `runbook_url` of the Incident's alert.
                jobs:
                  type: array
                  items:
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
                  maxItems: 8
                  x-kubernetes-list-type: atomic
                  description: How the newest Jobs of its runbooks ended.
                platform:
                  type: object
                  properties:
                    reason:
                      type: string
                      maxLength: 63
                      description: One of NodeNotReady, NodeUnhealthy, PodsFailOnNode, DrainBlocked, DnsUnavailable, WebhookUnavailable, ConditionFailed, ProgressOverdue, DeletionStuck, NoAddress, NoBackend, ClaimPending, CertificateNotRenewed, SlowCrashLoop, RouteFailing, ProxyFailing.
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the fault began, or was first seen.
                    impactLevel:
                      type: string
                      enum:
                        - Outage
                        - Failing
                        - Degraded
                        - Unknown
                        - AtRisk
                        - None
                      description: The worst harm that it has done.
                    fact:
                      type: string
                      maxLength: 1024
                      description: What was found. A doubt is only mentioned, and not explained.
                    example:
                      type: string
                      maxLength: 1024
                      description: What shows that.
                    impact:
                      type: string
                      maxLength: 1024
                      description: What it means for users.
                    advice:
                      type: string
                      maxLength: 1024
                      description: What to do, and the danger of that.
                    commands:
                      type: array
                      items:
                        type: string
                        maxLength: 1024
                      maxItems: 3
                      x-kubernetes-list-type: atomic
                      description: The next commands. Homeostat never runs them.
                    victimCount:
                      type: integer
                      format: int32
                      minimum: 0
                      description: How many workloads it has harmed.
                    workloads:
                      type: array
                      items:
                        type: object
                        properties:
                          kind:
                            type: string
                            maxLength: 63
                            description: Kind of the object.
                          namespace:
                            type: string
                            maxLength: 63
                            description: Its namespace; empty if it has none.
                          name:
                            type: string
                            maxLength: 253
                            description: Its name.
                          uid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: Its UID.
                          role:
                            type: string
                            enum:
                              - Backend
                              - Victim
                              - PossibleVictim
                              - FormerVictim
                            description: "Backend: it should serve the object. PossibleVictim: it may have a fault of its own, and is still healed."
                        required:
                          - kind
                          - namespace
                          - name
                          - uid
                          - role
                      maxItems: 100
                      x-kubernetes-list-type: atomic
                      description: The workloads involved.
                  required:
                    - reason
                    - since
                    - impactLevel
                    - impact
                    - advice
                    - commands
                    - victimCount
                    - workloads
                  description: What was last found about the object of `spec.objectRef`.
                quorum:
                  type: object
                  properties:
                    verdict:
                      type: string
                      enum:
                        - Healthy
                        - Crashed
                        - Isolated
                        - Partial
                        - Asymmetric
                        - NoMajority
                        - Stalled
                        - TwoPrimaries
                        - NoPrimary
                        - WritesRefused
                        - DataLost
                        - NotReplicating
                        - Lagging
                        - CannotFailOver
                        - ObserverPartition
                        - ObserverSuspect
                        - MinorityView
                        - Unknown
                      description: The state that several consecutive observations have shown.
                    about:
                      type: array
                      items:
                        type: string
                        maxLength: 253
                      maxItems: 9
                      x-kubernetes-list-type: atomic
                      description: The voting members that the verdict is about.
                    confidence:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 100
                      description: Score of the verdict, not a probability. An action requires 95.
                    leader:
                      type: string
                      maxLength: 253
                      description: The leader that all serving members follow.
                    members:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 253
                            description: Name of the member's pod.
                          state:
                            type: string
                            enum:
                              - Serving
                              - Waiting
                              - Leaderless
                              - Dead
                              - Silent
                            description: "Result of the operator's probe. Serving: a majority confirmed the member's read. Waiting: the member names a leader, but no majority confirmed its read. Where there is a primary, it and the replicas that have caught up are Serving, and those that are catching up are Waiting."
                          reaches:
                            type: array
                            items:
                              type: string
                              maxLength: 253
                            maxItems: 9
                            x-kubernetes-list-type: atomic
                            description: Peers that the member reports as connected.
                          misses:
                            type: array
                            items:
                              type: string
                              maxLength: 253
                            maxItems: 9
                            x-kubernetes-list-type: atomic
                            description: Peers that the member reports as disconnected.
                          note:
                            type: string
                            maxLength: 1024
                            description: Why the member does not respond, and the state of its pod and node.
                          replication:
                            type: object
                            properties:
                              role:
                                type: string
                                enum:
                                  - Primary
                                  - Replica
                                description: The role that the member claims.
                              state:
                                type: string
                                enum:
                                  - Primary
                                  - Replaced
                                  - CaughtUp
                                  - Lagging
                                  - Cut
                                  - Stuck
                                  - Disconnected
                                  - Busy
                                  - Unknown
                                description: "Replaced: it acts or is labeled as primary, but the lease or the majority names another. CaughtUp: it was just seen to pass a position of the primary. Cut: nothing reaches it from the primary. Stuck: its connection was closed while the network worked. Disconnected: it has no connection, for an unknown reason. Busy: it is starting, stopping or being copied."
                              position:
                                type: string
                                maxLength: 20
                                description: Bytes of the log that it had written or applied at `observedAt`.
                              lagSeconds:
                                type: integer
                                format: int32
                                minimum: 0
                                description: At least how far it was behind the primary at `observedAt`.
                              synchronous:
                                type: boolean
                                description: It is a synchronous standby, or was one when it was cut off.
                            required:
                              - state
                            description: "For a primary with replicas: the role and progress of the member."
                        required:
                          - name
                          - state
                          - reaches
                          - misses
                      maxItems: 9
                      x-kubernetes-list-type: atomic
                      description: The voting members at the latest observation.
                    manualSteps:
                      type: array
                      items:
                        type: object
                        properties:
                          purpose:
                            type: string
                            maxLength: 1024
                            description: What the command achieves, and when to run it.
                          command:
                            type: string
                            maxLength: 1024
                            description: The command, for a POSIX shell.
                          loses:
                            type: string
                            maxLength: 1024
                            description: The data that it can lose.
                        required:
                          - purpose
                          - command
                          - loses
                      maxItems: 10
                      x-kubernetes-list-type: atomic
                      description: Remedies that Homeostat does not run, the most harmless first.
                    progress:
                      type: string
                      maxLength: 1024
                      description: What was done about it, and why nothing more is.
                    question:
                      type: object
                      properties:
                        what:
                          type: string
                          maxLength: 1024
                          description: The proposed change.
                        request:
                          type: string
                          maxLength: 63
                          description: ID of the request.
                        since:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When approval was requested.
                        deadline:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When the request expires and approval is requested again.
                      required:
                        - what
                        - since
                        - deadline
                      description: The pending approval request.
                  required:
                    - verdict
                    - about
                    - confidence
                    - members
                  description: "For a quorum group: the verdict and the connectivity between members when the problem was last observed."
                source:
                  type: object
                  properties:
                    application:
                      type: object
                      properties:
                        kind:
                          type: string
                          enum:
                            - Kustomization
                            - HelmRelease
                            - Application
                          description: Kind of the Flux or Argo CD object.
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
                        uid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: Its UID.
                      required:
                        - kind
                        - namespace
                        - name
                        - uid
                      description: The application that lists the workload among its resources.
                    trackedBy:
                      type: string
                      maxLength: 507
                      description: "Without `application`: the Argo CD Application that the workload's own labels or annotations name. It may be in another cluster."
                    parent:
                      type: object
                      properties:
                        kind:
                          type: string
                          enum:
                            - Kustomization
                            - HelmRelease
                            - Application
                          description: Kind of the Flux or Argo CD object.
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
                        uid:
                          type: string
                          minLength: 1
                          maxLength: 128
                          description: Its UID.
                      required:
                        - kind
                        - namespace
                        - name
                        - uid
                      description: "Set if the release changed a HelmRelease or an Application: the application that applies that."
                    repository:
                      type: string
                      maxLength: 512
                      description: Repository URL, without credentials.
                    branch:
                      type: string
                      maxLength: 255
                      description: The branch that is deployed; `HEAD` for the default branch. Unset for a tag.
                    path:
                      type: string
                      maxLength: 512
                      description: Directory of the application in the repository.
                    goodRevision:
                      type: string
                      maxLength: 64
                      pattern: ^[0-9a-f]{12,64}$
                      description: The last commit deployed before the release.
                    badRevision:
                      type: string
                      maxLength: 64
                      pattern: ^[0-9a-f]{12,64}$
                      description: The commit that deployed the bad template.
                    goodDigest:
                      type: string
                      maxLength: 160
                      description: Flux's digest of the good revision's manifests.
                    badDigest:
                      type: string
                      maxLength: 160
                      description: Flux's digest of the bad revision's manifests.
                    hydrated:
                      type: object
                      properties:
                        repository:
                          type: string
                          maxLength: 512
                          description: Its repository.
                        branch:
                          type: string
                          maxLength: 255
                          description: The generated branch.
                        path:
                          type: string
                          maxLength: 512
                          description: Directory of the application in it.
                        goodRevision:
                          type: string
                          maxLength: 64
                          pattern: ^[0-9a-f]{12,64}$
                          description: Its last commit before the release.
                        badRevision:
                          type: string
                          maxLength: 64
                          pattern: ^[0-9a-f]{12,64}$
                          description: Its commit with the bad template.
                      description: What the Application syncs, if Argo CD's source hydrator generates that. The other fields then describe the dry source.
                    isShared:
                      type: boolean
                      description: True if the application also deploys to other namespaces, or deploys other applications.
                    automation:
                      type: object
                      properties:
                        tool:
                          type: string
                          enum:
                            - FluxImageAutomation
                            - ArgoCDImageUpdater
                            - Bot
                          description: "Bot: another program is the author of the commit."
                        imagePolicy:
                          type: string
                          maxLength: 317
                          description: Flux's ImagePolicy, as NAMESPACE/NAME.
                      required:
                        - tool
                      description: Set if a tool wrote the release, and may write it again after a revert.
                    missing:
                      type: string
                      maxLength: 1024
                      description: Why the revisions or the repository are not known.
                    deploy:
                      type: object
                      properties:
                        workload:
                          type: object
                          properties:
                            kind:
                              type: string
                              maxLength: 63
                              description: Its kind.
                            name:
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              description: Its name, in the namespace of the Incident.
                          required:
                            - kind
                            - name
                          description: The workload that the suspect change reaches.
                        time:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: When the last of the objects was changed.
                        objects:
                          type: array
                          items:
                            type: object
                            properties:
                              kind:
                                type: string
                                maxLength: 63
                                description: Its kind.
                              name:
                                type: string
                                minLength: 1
                                maxLength: 253
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                description: Its name, in the namespace of the Incident.
                              keys:
                                type: array
                                items:
                                  type: string
                                  maxLength: 253
                                maxItems: 8
                                x-kubernetes-list-type: atomic
                                description: "Of a ConfigMap: the keys that are suspected; unset if any may be the cause."
                              replicas:
                                type: boolean
                                description: True if its number of replicas is restored.
                            required:
                              - kind
                              - name
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                          description: The objects to restore.
                      required:
                        - workload
                        - time
                        - objects
                      description: Set if more than the workload's pod template is to be reverted, or something else.
                    templateHash:
                      type: string
                      maxLength: 253
                      description: Hash of the bad pod template; empty if only other objects are to be reverted.
                    changes:
                      type: array
                      items:
                        type: object
                        properties:
                          field:
                            type: string
                            maxLength: 256
                            description: Field of the pod template.
                          good:
                            type: string
                            maxLength: 256
                            description: Previous value; unset if it had none.
                          bad:
                            type: string
                            maxLength: 256
                            description: Value in the release; unset if it has none.
                        required:
                          - field
                      maxItems: 20
                      x-kubernetes-list-type: atomic
                      description: What the release changed in the pod template. Values of variables and arguments are masked.
                    patch:
                      type: string
                      maxLength: 8192
                      description: JSON patch that restores the previous template; unset if it is too large, or would hold the value of a variable or an argument.
                    goodTemplateHash:
                      type: string
                      maxLength: 253
                      description: "Set instead of a `patch` with such a value: hash of the previous template, from which `fix` builds it."
                    revert:
                      type: string
                      maxLength: 4096
                      description: The command that reverts the release, in the root of a clone of the branch.
                    commits:
                      type: array
                      items:
                        type: object
                        properties:
                          revision:
                            type: string
                            maxLength: 64
                            pattern: ^[0-9a-f]{12,64}$
                            description: The commit.
                          author:
                            type: string
                            maxLength: 128
                            description: Name of its author.
                          subject:
                            type: string
                            maxLength: 128
                            description: First line of its message.
                          isSuspect:
                            type: boolean
                            description: True if it changes the workload, or may do so.
                        required:
                          - revision
                          - author
                          - subject
                          - isSuspect
                      maxItems: 20
                      x-kubernetes-list-type: atomic
                      description: The commits of the release, newest first, if the Git host was asked.
                    files:
                      type: array
                      items:
                        type: object
                        properties:
                          path:
                            type: string
                            maxLength: 512
                            description: Path in the repository.
                          owner:
                            type: string
                            enum:
                              - Workload
                              - Shared
                              - Other
                            description: "Workload: a revert restores it. Other: a revert leaves it. Shared: restoring it may affect others, so no revert is offered."
                          note:
                            type: string
                            maxLength: 256
                            description: Why it is shared.
                        required:
                          - path
                          - owner
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      description: The files that the suspected commits change, if the Git host was asked.
                    pullRequest:
                      type: object
                      properties:
                        state:
                          type: string
                          enum:
                            - Pending
                            - Open
                            - Merged
                            - Closed
                            - NotOpened
                          description: "Pending: recorded, and not yet confirmed by the Git host."
                        branch:
                          type: string
                          maxLength: 255
                          description: The branch with the revert.
                        url:
                          type: string
                          maxLength: 1024
                          description: Web address of the pull request.
                        message:
                          type: string
                          maxLength: 1024
                          description: Why it was not opened or was closed, or the last error of the Git host.
                        attempts:
                          type: integer
                          format: int32
                          minimum: 0
                          description: Failed attempts to open it.
                        retryAt:
                          type: string
                          maxLength: 40
                          pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                          format: date-time
                          description: Time of the next attempt.
                      required:
                        - state
                        - branch
                      description: The pull request that reverts it.
                    earlierPullRequests:
                      type: array
                      items:
                        type: object
                        properties:
                          state:
                            type: string
                            enum:
                              - Pending
                              - Open
                              - Merged
                              - Closed
                              - NotOpened
                            description: "Pending: recorded, and not yet confirmed by the Git host."
                          branch:
                            type: string
                            maxLength: 255
                            description: The branch with the revert.
                          url:
                            type: string
                            maxLength: 1024
                            description: Web address of the pull request.
                          goodRevision:
                            type: string
                            maxLength: 64
                            pattern: ^[0-9a-f]{12,64}$
                            description: The commit that it returns to.
                        required:
                          - state
                          - branch
                      maxItems: 20
                      x-kubernetes-list-type: atomic
                      description: Those from before a further bad commit. Each is closed once `pullRequest` returns to the same commit.
                  required:
                    - templateHash
                    - changes
                  description: "Set for a bad release that Flux or Argo CD deployed: what to revert in Git."
                gitBaseline:
                  type: object
                  properties:
                    templateHash:
                      type: string
                      maxLength: 63
                      description: Hash of the pod template that was live.
                    deployHash:
                      type: string
                      maxLength: 63
                      description: Hash of `source.deploy`, if that is set.
                    digest:
                      type: string
                      maxLength: 63
                      description: Digest of the pod template and its configuration in the sources, or of the Helm release.
                    revision:
                      type: string
                      maxLength: 64
                      description: The commit that was read.
                    path:
                      type: string
                      maxLength: 512
                      description: "OCI: the directory that was read."
                    manifestsDigest:
                      type: string
                      maxLength: 160
                      description: "OCI: Flux's digest of the manifests."
                    refusal:
                      type: string
                      maxLength: 1024
                      description: Why a fix could not be recognized. The rollback is refused if a revert could not be either.
                  required:
                    - templateHash
                  description: "With `git: Suspend`: what the workload was made from before the rollback. A change of it ends the suspension."
                suspension:
                  type: object
                  properties:
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the suspension began.
                    held:
                      type: string
                      maxLength: 1024
                      description: What is not deployed meanwhile.
                    resumeCommand:
                      type: string
                      maxLength: 4608
                      description: The command that resumes, which deploys whatever Git has.
                  required:
                    - since
                    - held
                    - resumeCommand
                  description: Set while a rollback or a revert of this Incident keeps Argo CD or Flux suspended.
                modelCalls:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the call began.
                      reason:
                        type: string
                        enum:
                          - FixFailed
                          - NoFix
                          - CauseNotConfirmed
                        description: Why it was made.
                      evidence:
                        type: string
                        maxLength: 64
                        description: Digest of the evidence. Only another one gets a call.
                      result:
                        type: string
                        enum:
                          - Proposed
                          - InvalidAnswer
                          - TimedOut
                          - RateLimited
                          - Refused
                          - Unreachable
                          - Error
                        description: "Proposed: the answer is a HealingProposal. Otherwise the operator's log says more. Unset while the call lasts, or if the leader changed meanwhile."
                    required:
                      - time
                      - reason
                      - evidence
                  maxItems: 3
                  x-kubernetes-list-type: atomic
                  description: The calls to the operator's model endpoint, each recorded before it is made.
                plot:
                  type: object
                  properties:
                    start:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Time of the first value of each line.
                    stepSeconds:
                      type: integer
                      format: int32
                      minimum: 1
                      description: Time between two values.
                    lines:
                      type: array
                      items:
                        type: object
                        properties:
                          quantity:
                            type: string
                            maxLength: 63
                            description: "memory: bytes. rate: requests per second. errors: the share of requests that failed. latency: their 95th percentile in milliseconds. volume: the share of it that is used. crashes: terminations in a row. logLines: lines with a new pattern so far. stuckCalls: recent calls to the workload that timed out. races: recent pairs of overlapping requests. lag: replication lag in milliseconds."
                          pod:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            description: "For memory: the name of the pod."
                          podUid:
                            type: string
                            minLength: 1
                            maxLength: 128
                            description: "For memory: the UID of the pod."
                          container:
                            type: string
                            minLength: 1
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            description: "For memory: the container."
                          limitBytes:
                            type: number
                            minimum: 0
                            description: "For memory: the latest limit."
                          values:
                            type: string
                            maxLength: 1320
                            description: Numbers separated by commas. An empty one is a gap.
                        required:
                          - quantity
                          - values
                      maxItems: 4
                      x-kubernetes-list-type: atomic
                      description: The measured quantities.
                    rollouts:
                      type: array
                      items:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                      maxItems: 4
                      x-kubernetes-list-type: atomic
                      description: When rollouts of the workload began.
                  required:
                    - start
                    - stepSeconds
                    - lines
                  description: Samples from before the problem until its end, which the console plots.
                timeline:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the values were observed.
                      values:
                        type: string
                        maxLength: 256
                        description: What changed, with the values.
                    required:
                      - time
                      - values
                  maxItems: 13
                  x-kubernetes-list-type: atomic
                  description: "For a temporal InvariantSpec: the last changes of its conditions before the violation, the violation, and its end."
                notices:
                  type: object
                  additionalProperties:
                    type: object
                    properties:
                      news:
                        type: string
                        enum:
                          - Found
                          - Asked
                          - Escalated
                          - Resolved
                        description: Type of the last notification delivered to the receiver. Unset if none has been delivered yet.
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When that notification was delivered, or first attempted.
                      since:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the problem began.
                      asked:
                        type: array
                        items:
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                        description: "Approval requests sent to the receiver: HealingAction names or request IDs."
                      decided:
                        type: array
                        items:
                          type: object
                          properties:
                            uid:
                              type: string
                              minLength: 1
                              maxLength: 128
                              description: UID of the HealingAction, or else of the HealingApproval.
                            result:
                              type: string
                              enum:
                                - Pending
                                - Applied
                                - Succeeded
                                - Failed
                                - Rejected
                              description: What had come of the decision.
                          required:
                            - uid
                            - result
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                        description: Approvals and rejections sent to the receiver.
                      firing:
                        type: array
                        items:
                          type: string
                          enum:
                            - Found
                            - Asked
                            - Escalated
                        maxItems: 3
                        x-kubernetes-list-type: atomic
                        description: "Alertmanager only: the alerts that are firing."
                      resolved:
                        type: array
                        items:
                          type: object
                          properties:
                            alert:
                              type: string
                              enum:
                                - Found
                                - Asked
                                - Escalated
                              description: The alert.
                            time:
                              type: string
                              maxLength: 40
                              pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                              format: date-time
                              description: When the alert ended.
                            severity:
                              type: string
                              enum:
                                - info
                                - warning
                                - error
                                - critical
                              description: Its label.
                          required:
                            - alert
                            - time
                        maxItems: 3
                        x-kubernetes-list-type: atomic
                        description: "Alertmanager only: resolved alerts, which are resent for five minutes."
                      thread:
                        type: string
                        maxLength: 64
                        description: The receiver's ID for the first message, or the dedup key of the PagerDuty alert.
                      replacedThread:
                        type: string
                        maxLength: 64
                        description: The dedup key of the previous PagerDuty alert, until that is resolved.
                      severity:
                        type: string
                        enum:
                          - info
                          - warning
                          - error
                          - critical
                        description: The highest severity sent to the receiver.
                      alertSeverity:
                        type: string
                        enum:
                          - info
                          - warning
                          - error
                          - critical
                        description: "Alertmanager only: the label of `firing`."
                      pagedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the current alert was opened.
                      recovery:
                        type: string
                        enum:
                          - Recovered
                          - Relapsed
                        description: What the receiver last heard about a recovery.
                      kills:
                        type: integer
                        format: int32
                        minimum: 0
                        description: OOM kills and crashes that the receiver has been told of.
                      needsCodeFixSince:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Set once the receiver has been told that the code needs a fix.
                      affected:
                        type: array
                        items:
                          type: string
                          maxLength: 320
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                        description: The other workloads that were named to the receiver.
                      suspendedSince:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Set once the receiver has been told that deploys are held.
                      isBack:
                        type: boolean
                        description: The problem recurred soon after it was resolved, so the resolution is sent only once it stays away.
                      failure:
                        type: object
                        properties:
                          since:
                            type: string
                            maxLength: 40
                            pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                            format: date-time
                            description: First attempt that failed.
                          message:
                            type: string
                            maxLength: 256
                            description: Why the latest notification was not delivered.
                        required:
                          - since
                          - message
                        description: Set while a notification cannot be delivered.
                    required:
                      - time
                      - since
                  maxProperties: 16
                  x-kubernetes-validations:
                    - rule: self.all(key, key.size() <= 63)
                      message: every key must have at most 63 characters
                  description: Notification state, by receiver name, of the problem that this Incident is part of. Only one Incident of the problem stores it.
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
                  description: Conditions of the Incident.
              required:
                - state
                - openedAt
              description: The evidence, diagnosis and outcome.
