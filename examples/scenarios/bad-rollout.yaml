# Roll back a release that performs worse than the previous one: docs/scenarios/README.md
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: shop, namespace: bad-rollout }
spec:
  mode: DryRun # then Approve or Auto
  targets:
    - name: shop
      kind: Deployment
      selector: { matchLabels: { app.kubernetes.io/part-of: shop } }
  triggers:
    - { name: release, rolloutRegression: {} }
  actions:
    - { name: back, rollback: {} } # needs the chart value rbac.rollback=true
