# Watches the StatefulSet etcd for partitions, and records when it would move the leader.
# `mode: Auto` moves it. See docs/howto/watch-a-quorum.md.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: etcd
  namespace: shop
spec:
  mode: DryRun
  targets:
    - name: etcd
      kind: StatefulSet
      resourceName: etcd
      quorum: { system: etcd }
  actions:
    - name: move
      moveLeader: {}
