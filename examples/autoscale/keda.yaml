# KEDA owns the replicas. Homeostat raises `minReplicaCount` of the ScaledObject, and leaves alone the HPA
# that KEDA creates for it.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-checkout
  namespace: shop
spec:
  mode: Auto # DryRun only shows what it would set
  targets:
    - name: checkout
      kind: Deployment
      resourceName: checkout
  actions:
    - name: scale
      autoscale:
        slo:
          latency: 500ms # for 95% of requests
          concurrency: 4 # requests that one pod handles concurrently
        surge: true # adds pods at once while requests queue
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: checkout
  namespace: shop
spec:
  scaleTargetRef: { name: checkout }
  minReplicaCount: 2
  maxReplicaCount: 40
  triggers:
    - type: cpu
      metricType: Utilization
      metadata: { value: "70" }
