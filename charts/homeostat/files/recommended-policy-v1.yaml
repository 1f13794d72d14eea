# Version 1 of the recommended policy. It is released, and never changes.
mode: DryRun
targets:
  - name: deployments
    kind: Deployment
    selector: {}
  - name: statefulsets
    kind: StatefulSet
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
actions:
  - name: back
    rollback: {}
  - name: restart
    restart: {}
