# Offer to undo the edit of a ConfigMap that makes requests fail: docs/howto/undo-a-deploy.md
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: shop, namespace: bad-setting }
spec:
  mode: DryRun # then Approve or Auto
  targets:
    - name: shop
      kind: Deployment
      selector: { matchLabels: { app.kubernetes.io/part-of: shop } }
  triggers:
    - { name: errors, errorRate: {} }
  actions:
    - { name: undo, revert: {} } # needs the chart value revert.enabled=true
