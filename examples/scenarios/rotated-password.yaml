# When all pods fail and nothing was deployed, offer to try a restart on one: make demo SCENARIO=trial
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: shop, namespace: rotated-password }
spec:
  mode: DryRun # then Approve or Auto
  targets:
    - name: shop
      kind: Deployment
      selector: { matchLabels: { app.kubernetes.io/part-of: shop } }
  triggers:
    - { name: errors, errorRate: {} }
  actions:
    - { name: try, restartWorkload: {} }
