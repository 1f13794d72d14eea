{{- include "homeostat.defaults" . -}}
{{- /* Runbooks need only the admission policies, which check the permissions of an approver. */ -}}
{{- if or .Values.revert.enabled .Values.runbooks.namespaces -}}
{{- $name := include "homeostat.name" . -}}
{{- $cluster := printf "%s-%s" .Release.Namespace $name -}}
{{- $labels := include "homeostat.labels" . -}}
{{- $rules := list -}}
{{- range $rule := .Files.Get "files/revert-rules.yaml" | fromYamlArray -}}
{{- range append $.Values.revert.kinds "Incident" | uniq -}}
{{- if eq (ternary "ingresses" (printf "%ss" (lower .)) (eq . "Ingress")) (first $rule.resources | trimSuffix "/status") -}}
{{- $rules = append $rules $rule -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if .Values.revert.enabled -}}
{{- /* Its data belongs to the operator, so an upgrade or a sync leaves it as it is. */ -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-revert
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
{{- end }}
{{- range $part := list "" "more-" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $cluster }}-approvals-{{ $part }}objects
  labels: {{- $labels | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" ($.Files.Get (printf "files/revert-%spolicy-spec.yaml" $part)) "root" $) | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $cluster }}-approvals-{{ $part }}objects
  labels: {{- $labels | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" ($.Files.Get (printf "files/revert-%sbinding-spec.yaml" $part)) "root" $) | nindent 2 }}
{{- end }}
{{- if .Values.revert.enabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}-revert
  labels: {{- $labels | nindent 4 }}
rules: {{- toYaml $rules | nindent 2 }}
{{- range .Values.revert.namespaces | default .Values.watchNamespaces | default (list "") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if not . }}Cluster{{ end }}RoleBinding
metadata:
  name: {{ $cluster }}-revert
  {{- with . }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $cluster }}-revert
subjects:
  - kind: ServiceAccount
    name: {{ include "homeostat.serviceAccountName" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}
