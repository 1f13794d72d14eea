# homeostat.yaml with metrics, notifications, fixes, pull requests and suspension.
# Create both Secrets first. Setup: docs/howto/gitops.md
apiVersion: v1
kind: Namespace
metadata:
  name: homeostat-system
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: homeostat
  namespace: homeostat-system
spec:
  interval: 1h
  url: https://git.example.com/platform/homeostat.git
  ref: { tag: v0.1.0 }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: homeostat
  namespace: homeostat-system
spec:
  interval: 10m
  chart:
    spec:
      chart: charts/homeostat
      reconcileStrategy: Revision
      sourceRef: { kind: GitRepository, name: homeostat }
  # The CRDs are templates of the chart, so they are upgraded without `upgrade.crds`.
  driftDetection: { mode: enabled }
  # The policy is installed together with its CRD, which a persistent client would not see.
  persistentClient: false
  # If you set watchNamespaces, Flux 2.9 and later also need `postRenderStrategy: nohooks`.
  values:
    image: { repository: homeostat }
    prometheus: { url: "http://prometheus-operated.monitoring:9090" }
    notices: { existingSecret: homeostat-notices }
    # Every fix waits for approval.
    offerFixes: true
    recommendedPolicy: { git: Both }
    gitops:
      existingSecret: homeostat-git
