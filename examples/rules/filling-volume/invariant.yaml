# Needs the volume metrics of examples/collector/volumes.yaml.
apiVersion: homeostat.dev/v1alpha1
kind: InvariantSpec
metadata: { name: cache-has-space, namespace: orders }
spec:
  target: { kind: Deployment, resourceName: thumbnails }
  enforcement: Monitor
  for: 1m
  cel:
    expression: free.min > 0.2 * total.max
    bindings:
      - name: free
        metric:
          { name: k8s.pod.volume.available, attributes: { k8s.volume.name: cache }, window: 1m }
      - name: total
        metric:
          { name: k8s.pod.volume.capacity, attributes: { k8s.volume.name: cache }, window: 1m }
