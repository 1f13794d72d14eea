apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: all
spec:
  mode: Auto
  targets:
    - { name: deployments, kind: Deployment, selector: {} }
  triggers:
    - { name: errors, errorRate: {} }
    - { name: slow, latency: {} }
    - { name: rate, requestRate: {} }
    - { name: queries, slowQuery: {} }
    - { name: logs, newLogPattern: {} }
    - { name: crashes, crashLoop: {} }
    - { name: release, rolloutRegression: {} }
    - { name: stuck, deadlock: {} }
    - { name: loops, livelock: {} }
    - { name: races, race: {} }
    - { name: stale, staleRead: {} }
    - { name: leak, memoryLeak: {} }
    - { name: volumes, volumeFilling: {} }
  actions:
    - { name: back, rollback: {} }
    - { name: restart, restart: {} }
