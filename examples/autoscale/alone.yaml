# Nobody owns the replicas, so Homeostat sets them. It removes pods only when metrics.k8s.io confirms that
# fewer will do: give them a request of CPU.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: scale-search
  namespace: shop
spec:
  mode: Approve # a person approves these settings once; Auto does not ask
  targets:
    - name: search
      kind: Deployment
      resourceName: search
  actions:
    - name: scale
      autoscale:
        slo:
          latency: 500ms # for 95 of 100 requests
          concurrency: 4 # requests that one pod works on at once
        minReplicas: 2
        maxReplicas: 40
        behavior: # as in an HPA
          scaleDown:
            stabilizationWindowSeconds: 900
            policies:
              - { type: Pods, value: 2, periodSeconds: 60 }
