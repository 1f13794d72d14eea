{{- include "homeostat.defaults" . -}}
{{- if .Values.runbooks.namespaces -}}
{{- $cluster := printf "%s-%s" .Release.Namespace (include "homeostat.name" .) -}}
{{- $labels := include "homeostat.labels" . -}}
{{- range .Values.runbooks.namespaces | uniq }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $cluster }}-runbooks
  namespace: {{ quote . }}
  labels: {{- $labels | nindent 4 }}
rules: {{- $.Files.Get "files/runbook-rules.yaml" | trim | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster }}-runbooks
  namespace: {{ quote . }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $cluster }}-runbooks
subjects:
  - kind: ServiceAccount
    name: {{ include "homeostat.serviceAccountName" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
