{{- include "homeostat.defaults" . -}}
{{- if .Values.console.enabled }}
{{- include "homeostat.consoleChecks" . -}}
{{- $cluster := printf "%s-%s" .Release.Namespace (include "homeostat.name" .) -}}
{{- $labels := include "homeostat.consoleLabels" . -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "homeostat.consoleMetadata" (list . "") | nindent 2 }}
automountServiceAccountToken: false
{{- /* For people; neither bound nor aggregated. */}}
{{- range list "viewer" "approver" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}-{{ . }}
  labels: {{- nindent 4 $labels }}
rules:
  {{- include "homeostat.consoleReads" "" | nindent 2 }}
  {{- if eq . "approver" }}
  - apiGroups: [homeostat.dev]
    resources: [healingapprovals]
    verbs: [create]
  {{- end }}
{{- end }}
{{- with .Values.console.impersonation }}
{{- if .enabled }}
{{- $isConstrained := .constrained }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}-console
  labels: {{- nindent 4 $labels }}
rules:
  {{- range $resource, $names := pick . "users" "groups" }}
  {{- /* A rule without names would allow all. */}}
  {{- if $names }}
  - apiGroups: [{{ ternary "authentication.k8s.io" "" $isConstrained | quote }}]
    resources: [{{ $resource }}]
    resourceNames: {{ toJson $names }}
    verbs: [{{ ternary "impersonate:user-info" "impersonate" $isConstrained | quote }}]
  {{- end }}
  {{- end }}
  {{- if $isConstrained }}
  {{- $on := "impersonate-on:user-info:" }}
  {{- include "homeostat.consoleReads" $on | nindent 2 }}
  # The log on the screen of an outage, for users who may read it themselves.
  - apiGroups: [""]
    resources: [pods/log]
    verbs: ["{{ $on }}get"]
  # Who the user is, and what they may do.
  - apiGroups: [authentication.k8s.io]
    resources: [selfsubjectreviews]
    verbs: ["{{ $on }}create"]
  - apiGroups: [authorization.k8s.io]
    resources: [selfsubjectaccessreviews]
    verbs: ["{{ $on }}create"]
  # Approve and reject.
  - apiGroups: [homeostat.dev]
    resources: [healingapprovals]
    verbs: ["{{ $on }}create"]
  # Pause and resume.
  - apiGroups: [homeostat.dev]
    resources: [clusterhealingpolicies, healingpolicies]
    verbs: ["{{ $on }}patch"]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: ["{{ $on }}patch"]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $cluster }}-console
  labels: {{- nindent 4 $labels }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $cluster }}-console
subjects:
  - kind: ServiceAccount
    name: {{ include "homeostat.consoleName" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}
