# Take back a release that does worse than the one before: docs/scenarios/bad-rollout.md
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
