# A Collector on each node, which sends the memory and cpu of every container to Homeostat:
#
#   kubectl apply -k examples/collector
#
# It is kubeletstats-daemonset.yaml with kubeletstats.yaml; see there.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - kubeletstats-daemonset.yaml
configMapGenerator:
  - name: node-collector
    namespace: homeostat-system
    files: [config.yaml=kubeletstats.yaml]
