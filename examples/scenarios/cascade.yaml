# Watch all services, and act only on the one that makes the others fail: docs/scenarios/README.md
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: shop, namespace: cascade }
spec:
  mode: DryRun # then Approve or Auto
  targets:
    - name: shop
      kind: Deployment
      selector: { matchLabels: { app.kubernetes.io/part-of: shop } }
  triggers:
    - { name: errors, errorRate: {} }
    - { name: slow, latency: {} }
    - { name: queries, slowQuery: {} }
    - { name: release, rolloutRegression: {} }
  actions: # the first that fits the cause
    - { name: back, rollback: {} } # needs the chart value rbac.rollback=true
    - { name: restart, restart: {} }
