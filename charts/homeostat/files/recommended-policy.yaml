# Generated from examples/policies/recommended.yaml by `npm run gen`; do not edit.
mode: DryRun
targets:
  - name: deployments
    kind: Deployment
    selector: {}
  - name: statefulsets
    kind: StatefulSet
    selector: {}
  - name: daemonsets
    kind: DaemonSet
    selector: {}
  - name: rollouts
    apiVersion: argoproj.io/v1alpha1
    kind: Rollout
    selector: {}
  - name: cronjobs
    apiVersion: batch/v1
    kind: CronJob
    selector: {}
  - name: jobs
    apiVersion: batch/v1
    kind: Job
    selector: {}
  - name: others
    apiVersion: v1
    kind: Pod
    selector: {}
triggers:
  - name: errors
    errorRate: {}
  - name: slow
    latency: {}
  - name: queries
    slowQuery: {}
  - name: crashes
    crashLoop: {}
  - name: outage
    unavailable: {}
  - name: release
    rolloutRegression: {}
  - name: stuck
    deadlock: {}
  - name: loops
    livelock: {}
  - name: leak
    memoryLeak: {}
  - name: queues
    backlog: {}
  - name: volumes
    volumeFilling:
      reportOnly: true
  - name: alerts
    alert:
      severities:
        - critical
      reportOnly: true
actions:
  - name: back
    rollback:
      argoRollouts: Allow
  - name: restart
    restart:
      argoRollouts: Allow
  - name: room
    resize:
      byPercent: 100
      maxMemory: 16Gi
  - name: undo
    revert: {}
  - name: try-more
    raiseLimit:
      maxMemory: 4Gi
      maxCpu: 4000m
  - name: try-restart
    restartWorkload: {}
