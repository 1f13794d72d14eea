# Argo CD or Flux applies this file, and would undo any write. So the recommendation is only a metric, and the
# HPA follows it. Prometheus must scrape the operator (`metrics.serviceMonitor.enabled` of the chart), and
# prometheus-adapter needs this rule:
#
#   externalRules:
#     - seriesQuery: homeostat_wanted_replicas
#       resources: { overrides: { namespace: { resource: namespace } } }
#       metricsQuery: max(<<.Series>>{<<.LabelMatchers>>})
#
# While one of its metrics is missing, an HPA adds pods but removes none.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-cart
  namespace: shop
spec:
  mode: Auto # DryRun only shows what it would set
  targets:
    - name: cart
      kind: Deployment
      resourceName: cart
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
  name: cart
  namespace: shop
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: cart }
  minReplicas: 2 # managed in Git, so Homeostat does not write it
  maxReplicas: 40
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 70 }
    - type: External
      external:
        metric:
          name: homeostat_wanted_replicas
          selector:
            matchLabels: { workload: cart, mode: Auto }
        target: { type: AverageValue, averageValue: "1" } # one pod per recommended replica
