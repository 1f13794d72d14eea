{{- include "homeostat.defaults" . -}}
{{- if .Values.rbac.aggregate }}
{{- $cluster := printf "%s-%s" .Release.Namespace (include "homeostat.name" .) -}}
{{- /* Binding these roles in a namespace grants no permission on ClusterHealingPolicies, which are cluster-scoped. */ -}}
{{- /* Nobody but the operator writes HealingActions and Incidents: limits are counted from them. */ -}}
{{- /* No role here may create HealingApprovals: that is the permission to approve, and must be granted deliberately. */ -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}-view
  labels:
    {{- include "homeostat.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [homeostat.dev]
    resources:
      - clusterhealingpolicies
      - healingactions
      - healingapprovals
      - healingpolicies
      - healingproposals
      - incidents
      - invariantspecs
      - quorumgroups
      - releaseverdicts
      - replicaholds
      - trackrecords
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}-edit
  labels:
    {{- include "homeostat.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [homeostat.dev]
    resources: [clusterhealingpolicies, healingpolicies, invariantspecs]
    verbs: [create, update, patch, delete]
{{- end }}
