# Argo CD or Flux applies this file, and would undo any write. So the recommendation is only a metric, and a
# trigger follows it. Prometheus must scrape the operator: `metrics.serviceMonitor.enabled` of the chart.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-catalog
  namespace: shop
spec:
  mode: Auto # DryRun only shows what it would set
  targets:
    - name: catalog
      kind: Deployment
      resourceName: catalog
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
  name: catalog
  namespace: shop
spec:
  scaleTargetRef: { name: catalog }
  minReplicaCount: 2 # managed in Git, so Homeostat does not write it
  maxReplicaCount: 40
  triggers:
    - type: cpu
      metricType: Utilization
      metadata: { value: "70" }
    - type: prometheus
      metricType: AverageValue
      metadata:
        serverAddress: http://prometheus-operated.monitoring:9090
        query: max(homeostat_wanted_replicas{namespace="shop",workload="catalog",mode="Auto"})
        threshold: "1" # one pod per recommended replica
