# Name the statement that has become slow, and restart nothing for it: docs/scenarios/README.md
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: shop, namespace: slow-query }
spec:
  mode: DryRun # then Approve or Auto
  targets:
    - name: shop
      kind: Deployment
      selector: { matchLabels: { app.kubernetes.io/part-of: shop } }
  triggers:
    - { name: queries, slowQuery: {} }
    - { name: slow, latency: {} }
  actions:
    - { name: restart, restart: {} } # for a process that has become slow by itself
