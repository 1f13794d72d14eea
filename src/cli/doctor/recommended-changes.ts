// SPDX-License-Identifier: Apache-2.0
// Generated from examples/policies/recommended-v4.yaml by `npm run gen`; do not edit.

export const RECOMMENDED_VERSION = 4;
export const RECOMMENDED_EXAMPLE = 'examples/policies/recommended-v4.yaml';

/** The fields that it has beyond version 1, in YAML, each with its comment in the example. */
export const RECOMMENDED_CHANGES = `
- path:
    - targets
    - daemonsets
  value:
    name: daemonsets
    kind: DaemonSet
    selector: {}
  comment: ""
- path:
    - targets
    - rollouts
  value:
    name: rollouts
    apiVersion: argoproj.io/v1alpha1
    kind: Rollout
    selector: {}
  comment: ""
- path:
    - targets
    - cronjobs
  value:
    name: cronjobs
    apiVersion: batch/v1
    kind: CronJob
    selector: {}
  comment: ""
- path:
    - targets
    - jobs
  value:
    name: jobs
    apiVersion: batch/v1
    kind: Job
    selector: {}
  comment: ""
- path:
    - targets
    - others
  value:
    name: others
    apiVersion: v1
    kind: Pod
    selector: {}
  comment: pods of other controllers; only reported
- path:
    - triggers
    - outage
    - unavailable
    - afterChange
  value: 10s
  comment: reports a total outage that follows a change within 30 s
- path:
    - triggers
    - outage
    - unavailable
    - platform
  value: true
  comment: also reports faults of nodes, DNS, webhooks and other operators' objects
- path:
    - triggers
    - outage
    - unavailable
    - shifts
  value: true
  comment: warns when good responses turn into 3xx or 4xx; pages only with a
    change or another clue
- path:
    - triggers
    - queues
  value:
    name: queues
    backlog: {}
  comment: watches the queues that a workload names in homeostat.dev/queue or in a
    KEDA ScaledObject; every fix asks
- path:
    - triggers
    - volumes
  value:
    name: volumes
    volumeFilling:
      reportOnly: true
  comment: warns of volumes that are filling, where Prometheus or a Collector has
    their metrics
- path:
    - triggers
    - alerts
  value:
    name: alerts
    alert:
      severities:
        - critical
      reportOnly: true
  comment: lists critical alerts in the Incident of their workload, or opens one,
    with the chart value alertmanager.url
- path:
    - actions
    - back
    - rollback
    - startupGrace
  value: 5m
  comment: lets new pods exit for that long while the previous ones serve
- path:
    - actions
    - back
    - rollback
    - argoRollouts
  value: Allow
  comment: rolls back a promoted Argo Rollout without approval
- path:
    - actions
    - back
    - rollback
    - afterMigration
  value: Refuse
  comment: does not bring back an image from before a migration
- path:
    - actions
    - back
    - rollback
    - afterHook
  value: RequireApproval
  comment: asks after a hook that shows no sign of a migration
- path:
    - actions
    - back
    - rollback
    - unreadConfigMaps
  value: RequireApproval
  comment: asks if an edit of a ConfigMap could not be ruled out
- path:
    - actions
    - back
    - rollback
    - criticalDaemonSets
  value: RequireApproval
  comment: asks before it rolls back a DaemonSet with a host port or a critical priority
- path:
    - actions
    - restart
    - restart
    - stateful
  value: RequireApproval
  comment: asks before it restarts what may hold data
- path:
    - actions
    - restart
    - restart
    - argoRollouts
  value: Allow
  comment: restarts pods of an Argo Rollout without approval
- path:
    - actions
    - restart
    - restart
    - criticalDaemonSets
  value: RequireApproval
  comment: asks before it restarts a pod of a DaemonSet with a host port or a
    critical priority
- path:
    - actions
    - room
  value:
    name: room
    resize:
      when: NearLimit
      byPercent: 100
      maxMemory: 16Gi
  comment: ""
- path:
    - actions
    - undo
  value:
    name: undo
    revert:
      afterHook: RequireApproval
      fewReplicas: RequireApproval
      workers: RequireApproval
  comment: ""
- path:
    - actions
    - try-more
  value:
    name: try-more
    raiseLimit:
      maxMemory: 4Gi
      maxCpu: 4000m
  comment: asks to try a higher limit after repeated OOM kills, or when CPU is throttled
- path:
    - actions
    - try-restart
  value:
    name: try-restart
    restartWorkload:
      onlyPod: RequireApproval
  comment: ""
`;
