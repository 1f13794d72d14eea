# Generated from src/api by `npm run gen`; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: quorumgroups.homeostat.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: homeostat.dev
  scope: Namespaced
  names:
    kind: QuorumGroup
    listKind: QuorumGroupList
    plural: quorumgroups
    singular: quorumgroup
    shortNames:
      - qgroup
    categories:
      - homeostat
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Verdict
          type: string
          jsonPath: .status.verdict
          description: The observed state of the group.
        - name: Leader
          type: string
          jsonPath: .status.leader
          description: The current leader.
        - name: Phase
          type: string
          jsonPath: .status.phase
          description: What the operator is doing.
        - name: Reason
          type: string
          jsonPath: .status.reason
          description: What blocks an action.
        - name: Summary
          type: string
          jsonPath: .status.summary
          description: Human-readable verdict.
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
          description: Time since creation.
      selectableFields:
        - jsonPath: .status.verdict
        - jsonPath: .status.phase
      schema:
        openAPIV3Schema:
          type: object
          description: QuorumGroup shows which members of a database can reach each other, and records each leader transfer before it is sent. Only the operator writes it.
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
                  description: The StatefulSet.
              required:
                - workload
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: "must not change once written: delete the object and create another one"
              description: What the Incident is about. Immutable.
            status:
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
                summary:
                  type: string
                  maxLength: 1024
                  description: Human-readable verdict.
                forming:
                  type: boolean
                  description: The StatefulSet is new, and has not had all its pods Ready yet. For up to ten minutes, missing members are no fault.
                discovered:
                  type: boolean
                  description: No policy names the StatefulSet. The operator has recognized it (`--watch-stores`), and only reports.
                observedAt:
                  type: string
                  maxLength: 40
                  pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                  format: date-time
                  description: "When this status was written: at each change, and once a minute."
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
                mode:
                  type: string
                  enum:
                    - Observe
                    - DryRun
                    - Approve
                    - Auto
                  description: Effective mode.
                phase:
                  type: string
                  enum:
                    - Watching
                    - Moving
                    - AwaitingApproval
                    - Blocked
                    - Repairing
                  description: "Blocked: an action is needed but is not taken."
                reason:
                  type: string
                  maxLength: 63
                  description: Machine-readable reason why the action is blocked.
                message:
                  type: string
                  maxLength: 1024
                  description: Human-readable explanation.
                moves:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the decision was made.
                      policyUid:
                        type: string
                        maxLength: 253
                        description: The policy whose budgets are charged.
                      from:
                        type: string
                        maxLength: 253
                        description: The leader before the transfer.
                      to:
                        type: string
                        maxLength: 253
                        description: The intended new leader.
                      term:
                        type: string
                        maxLength: 20
                        description: The leader's term. The transfer is not sent in any other term.
                      outcome:
                        type: string
                        enum:
                          - Pending
                          - Done
                          - NotDone
                          - Overtaken
                          - Cancelled
                          - Simulated
                        description: "Pending: the request may have been sent. Done: the new leader was observed. NotDone: the leader did not change. Overtaken: an election had a different result. Cancelled, Simulated: the request was not sent."
                      planned:
                        type: boolean
                        description: The leader handed over before a restart, and not because of a partition.
                      message:
                        type: string
                        maxLength: 1024
                        description: Why the transfer was proposed, or what prevented it.
                    required:
                      - time
                      - policyUid
                      - from
                      - to
                      - term
                      - outcome
                      - message
                  maxItems: 100
                  x-kubernetes-list-type: atomic
                  description: Recent leader transfers, oldest first.
                steered:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the decision was made.
                      policyUid:
                        type: string
                        maxLength: 253
                        description: The policy whose budgets are charged.
                      member:
                        type: string
                        maxLength: 253
                        description: Name of the pod.
                      podUid:
                        type: string
                        maxLength: 253
                        description: UID of the pod.
                      outcome:
                        type: string
                        enum:
                          - Pending
                          - Withdrawn
                          - Returned
                          - Overruled
                          - NotDone
                          - Simulated
                        description: "Pending: the pod's label may have been changed. Withdrawn: the pod gets no new clients. Returned: it gets clients again. Overruled: someone else has set the label."
                      endedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Unset while the withdrawal lasts.
                      message:
                        type: string
                        maxLength: 1024
                        description: Why the withdrawal began or ended.
                    required:
                      - time
                      - policyUid
                      - member
                      - podUid
                      - outcome
                      - message
                  maxItems: 100
                  x-kubernetes-list-type: atomic
                  description: Members recently withdrawn from client traffic, oldest first.
                memberChanges:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the decision was made.
                      policyUid:
                        type: string
                        maxLength: 253
                        description: The policy whose budgets are charged.
                      action:
                        type: string
                        enum:
                          - Fence
                          - Reload
                          - Restart
                          - Disconnect
                          - Evict
                        description: "What was asked of the member. Disconnect: to end the connections of its clients. Evict: the same for etcd, by evicting its pod."
                      member:
                        type: string
                        maxLength: 253
                        description: Name of the pod.
                      podUid:
                        type: string
                        maxLength: 253
                        description: UID of the pod.
                      outcome:
                        type: string
                        enum:
                          - Pending
                          - Done
                          - NotDone
                          - Undone
                          - Overruled
                          - Cancelled
                          - Simulated
                        description: "Pending: the request may have been sent. Done: the member refuses writes, replicates again, or has ended its connections. NotDone: the request had no effect. Undone: the fence was removed. Overruled: someone else removed it. Cancelled, Simulated: the request was not sent."
                      endedAt:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: Unset while the fence lasts, or the member has not recovered.
                      message:
                        type: string
                        maxLength: 1024
                        description: Why the change was made, or how it ended.
                      target:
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
                        description: "For a fence: how to reach the member, so that it can be removed without a policy."
                    required:
                      - time
                      - policyUid
                      - action
                      - member
                      - podUid
                      - outcome
                      - message
                  maxItems: 100
                  x-kubernetes-list-type: atomic
                  description: Recent fences, disconnections, evictions, reloads and restarts of single members, oldest first.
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
                dataRisks:
                  type: array
                  items:
                    type: object
                    properties:
                      setting:
                        type: string
                        maxLength: 253
                        description: Name of the setting.
                      message:
                        type: string
                        maxLength: 1024
                        description: What can be lost, and what to set instead.
                    required:
                      - setting
                      - message
                  maxItems: 10
                  x-kubernetes-list-type: atomic
                  description: Settings with which the database can lose acknowledged writes, or fail to replace its primary.
                writable:
                  type: object
                  properties:
                    status:
                      type: string
                      enum:
                        - "True"
                        - "False"
                        - Unknown
                      description: Status of the condition of that name.
                    message:
                      type: string
                      maxLength: 1024
                      description: What was observed.
                  required:
                    - status
                    - message
                  description: "For a primary with replicas: whether clients can write."
                failoverReady:
                  type: object
                  properties:
                    status:
                      type: string
                      enum:
                        - "True"
                        - "False"
                        - Unknown
                      description: Status of the condition of that name.
                    message:
                      type: string
                      maxLength: 1024
                      description: What was observed.
                  required:
                    - status
                    - message
                  description: "For a primary with replicas: whether the database would replace a lost primary."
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
                  description: "Ready: the verdict is Healthy. Available: a majority, or the primary, serves. Both are Unknown when the operator cannot see enough. Progressing: a leader transfer or repair is in progress. Blocked: an action is needed but refused. AwaitingApproval: an approval request is pending. Writable, FailoverReady: see the fields of those names."
                repair:
                  type: object
                  properties:
                    action:
                      type: string
                      enum:
                        - replaceMember
                        - recoverQuorum
                      description: The action of the policy.
                    member:
                      type: string
                      maxLength: 253
                      description: The member to replace, or the survivor.
                    state:
                      type: string
                      enum:
                        - Prepared
                        - Asked
                        - Rejected
                        - Running
                        - Done
                        - Cancelled
                      description: Nothing is changed before the Running phase, which requires approval.
                    reason:
                      type: string
                      maxLength: 63
                      description: "Machine-readable reason: what the repair is waiting for."
                    message:
                      type: string
                      maxLength: 1024
                      description: Human-readable explanation.
                    evidence:
                      type: string
                      maxLength: 1024
                      description: Why the repair is proposed.
                    snapshot:
                      type: string
                      maxLength: 1024
                      description: The command to run before approving; it names the member with the newest log.
                    clusterId:
                      type: string
                      maxLength: 253
                      description: ID of the database cluster. No other cluster is changed.
                    members:
                      type: array
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            maxLength: 253
                            description: Name of the member's pod.
                          id:
                            type: string
                            maxLength: 253
                            description: ID of the member in the database.
                          peerUrls:
                            type: array
                            items:
                              type: string
                              maxLength: 512
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            description: Where the member's peers reach it.
                          claimUids:
                            type: array
                            items:
                              type: string
                              maxLength: 512
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            description: The PersistentVolumeClaims that may be deleted.
                          volumes:
                            type: array
                            items:
                              type: string
                              maxLength: 512
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            description: The PersistentVolumes that retain the member's old data afterwards.
                        required:
                          - name
                          - id
                          - peerUrls
                          - claimUids
                          - volumes
                      maxItems: 9
                      x-kubernetes-list-type: atomic
                      description: The voting members when the repair was prepared.
                    steps:
                      type: array
                      items:
                        type: object
                        properties:
                          deed:
                            type: string
                            enum:
                              - Remove
                              - AddLearner
                              - Announce
                              - DeleteClaims
                              - DeletePod
                              - Promote
                              - Force
                              - Unforce
                            description: The operation of this step.
                          member:
                            type: string
                            maxLength: 253
                            description: The member that the step applies to.
                          peers:
                            type: array
                            items:
                              type: string
                              maxLength: 512
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            description: The members that are announced.
                          text:
                            type: string
                            maxLength: 1024
                            description: Human-readable description of the step.
                        required:
                          - deed
                          - member
                          - text
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      description: All steps of the repair, in order.
                    done:
                      type: integer
                      format: int32
                      minimum: 0
                      description: Number of steps confirmed as complete.
                    sentAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Recorded before the next step is sent.
                    approver:
                      type: string
                      maxLength: 253
                      description: The user who approved or rejected the repair.
                    endedAt:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: When the repair became Done or Cancelled.
                  required:
                    - action
                    - member
                    - state
                    - evidence
                    - snapshot
                    - clusterId
                    - members
                    - steps
                    - done
                  description: The most recent member replacement or quorum recovery.
                repairsStarted:
                  type: array
                  items:
                    type: object
                    properties:
                      time:
                        type: string
                        maxLength: 40
                        pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                        format: date-time
                        description: When the decision was made.
                      policyUid:
                        type: string
                        maxLength: 253
                        description: The policy whose budgets are charged.
                    required:
                      - time
                      - policyUid
                  maxItems: 100
                  x-kubernetes-list-type: atomic
                  description: When the most recent repairs were approved, oldest first. Budgets count them.
                approval:
                  type: object
                  properties:
                    terms:
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      description: Hash of the settings that need approval.
                    request:
                      type: string
                      maxLength: 63
                      description: ID of this request, for `spec.request` of a HealingApproval.
                    what:
                      type: string
                      maxLength: 1024
                      description: The proposed change.
                    problem:
                      type: string
                      maxLength: 1024
                      description: What keeps an approval from counting.
                    since:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Approvals created before this time are ignored.
                    deadline:
                      type: string
                      maxLength: 40
                      pattern: ^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z$
                      format: date-time
                      description: Approvals created after this time are ignored, and approval is requested again.
                    decision:
                      type: string
                      enum:
                        - Approve
                        - Reject
                      description: The decision.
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
                  required:
                    - terms
                    - since
                    - deadline
                  description: The approval request and its decision, in Approve mode.
              required:
                - verdict
                - about
                - summary
                - confidence
                - members
                - mode
                - phase
                - moves
              description: The observed state and the actions taken.
