# homeostat.yaml with metrics, notifications, fixes, pull requests and suspension.
# Create both Secrets first. Setup: docs/howto/gitops.md
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: homeostat
  namespace: argocd
  # The API server fills in the defaults of the policy.
  annotations: { argocd.argoproj.io/compare-options: ServerSideDiff=true }
  # Deleting the Application uninstalls the operator. The CRDs and your policies stay.
  finalizers: [resources-finalizer.argocd.argoproj.io]
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform/homeostat.git
    targetRevision: v0.1.0
    path: charts/homeostat
    helm:
      valuesObject:
        image: { repository: homeostat }
        prometheus: { url: "http://prometheus-operated.monitoring:9090" }
        notices: { existingSecret: homeostat-notices }
        # Every fix waits for approval.
        offerFixes: true
        recommendedPolicy: { git: Both }
        gitops:
          existingSecret: homeostat-git
          argocd: { suspendable: [argocd/shop] }
  destination:
    server: https://kubernetes.default.svc
    namespace: homeostat-system
  syncPolicy:
    automated: { prune: true, selfHeal: true }
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
