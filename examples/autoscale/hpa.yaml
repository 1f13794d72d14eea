# An HPA owns the replicas. Homeostat raises its `minReplicas` before the load arrives, and restores it
# afterwards. The HPA may always go higher.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-web
  namespace: shop
spec:
  mode: Auto # DryRun only shows what it would set
  targets:
    - name: web
      kind: Deployment
      resourceName: web
  actions:
    - name: scale
      autoscale:
        slo:
          latency: 500ms # for 95% of requests
          concurrency: 4 # requests that one pod handles concurrently
        surge: true # adds pods at once while requests queue
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: web
  namespace: shop
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }
  minReplicas: 2
  maxReplicas: 40
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 70 }
