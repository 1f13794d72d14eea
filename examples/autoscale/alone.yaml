# No autoscaler owns the replicas, so Homeostat sets them. It removes pods only when metrics.k8s.io confirms that
# fewer will do: give them a CPU request.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-search
  namespace: shop
spec:
  mode: Approve # a user approves these settings once; Auto needs no approval
  targets:
    - name: search
      kind: Deployment
      resourceName: search
  actions:
    - name: scale
      autoscale:
        slo:
          latency: 500ms # for 95% of requests
          concurrency: 4 # requests that one pod handles concurrently
        surge: true # adds pods at once while requests queue
        minReplicas: 2
        maxReplicas: 40
