# Watches PostgreSQL under Patroni in the StatefulSet orders-db, and records when it would keep clients off a member,
# reload a replica or switch over. `mode: Auto` does it. See docs/howto/watch-patroni.md.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: orders-db
  namespace: shop
spec:
  mode: DryRun
  targets:
    - name: postgres
      kind: StatefulSet
      resourceName: orders-db
      quorum: { system: patroni, allowWithoutFailover: true }
  triggers:
    - name: cut
      networkPartition: {}
    - name: loss
      quorumLoss: {}
    - name: replication
      replicationFailure: {}
  actions:
    # Needs the label homeostat.dev/serving: "true" in the pod template and in the selectors of the Services for clients.
    - name: steer
      steer: {}
    - name: reload
      reload: {}
    # Without Patroni's synchronous mode, each switchover needs approval.
    - name: move
      moveLeader: {}
