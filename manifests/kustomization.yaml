# Generated from charts/homeostat by `make manifests`; do not edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: homeostat-system
resources:
  - crds/clusterhealingpolicies.homeostat.dev.yaml
  - crds/healingactions.homeostat.dev.yaml
  - crds/healingapprovals.homeostat.dev.yaml
  - crds/healingpolicies.homeostat.dev.yaml
  - crds/healingproposals.homeostat.dev.yaml
  - crds/incidents.homeostat.dev.yaml
  - crds/invariantspecs.homeostat.dev.yaml
  - crds/quorumgroups.homeostat.dev.yaml
  - crds/releaseverdicts.homeostat.dev.yaml
  - crds/replicaholds.homeostat.dev.yaml
  - crds/trackrecords.homeostat.dev.yaml
  - clusterrole.yaml
  - clusterrolebinding.yaml
  - deployment.yaml
  - lease.yaml
  - namespace.yaml
  - poddisruptionbudget.yaml
  - role.yaml
  - rolebinding.yaml
  - service.yaml
  - serviceaccount.yaml
  - validatingadmissionpolicy.yaml
  - validatingadmissionpolicybinding.yaml
