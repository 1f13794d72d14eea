# Replaces leaking pods and rolls back bad releases, for every Deployment in `shop`.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: starter, namespace: shop }
spec:
  mode: DryRun # then Approve or Auto
  targets:
    - { name: all, kind: Deployment, selector: {} }
  triggers:
    - { name: leak, memoryLeak: {} }
    - { name: crashes, crashLoop: {} }
    - { name: release, rolloutRegression: {} }
  actions:
    - { name: restart, restart: {} } # asks if the pod may hold data
    - { name: back, rollback: {} } # in Approve and Auto, needs the chart value rbac.rollback
