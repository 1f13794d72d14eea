{{- include "homeostat.defaults" . -}}
{{- $name := include "homeostat.name" . -}}
{{- $account := include "homeostat.serviceAccountName" . -}}
{{- $cluster := printf "%s-%s" .Release.Namespace $name -}}
{{- $labels := include "homeostat.labels" . -}}
{{- /* The rules are generated from what the operator and its registered actions call: files/*-rules.yaml. */ -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}
  labels: {{- $labels | nindent 4 }}
rules:
  {{- .Files.Get "files/watched-rules.yaml" | trim | nindent 2 }}
  {{- range compact .Values.platform.kinds }}
  {{- $parts := splitn "." 2 . }}
  - apiGroups: [{{ quote $parts._1 }}]
    resources: [{{ quote $parts._0 }}]
    verbs: [list]
  {{- end }}
  {{- if .Values.rbac.configMaps }}
  {{- .Files.Get "files/config-map-rules.yaml" | trim | nindent 2 }}
  {{- end }}
  {{- if (.Values.model).url }}
  {{- .Files.Get "files/model-rules.yaml" | trim | nindent 2 }}
  {{- end }}
  {{- if .Values.readPodLogs }}
  # An Incident quotes the errors of crashed or failing containers.
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  {{- end }}
  {{- if .Values.rbac.podOwners }}
  # Only who may delete a pod may change its owner. An admission policy denies the deletion itself.
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
  {{- end }}
  {{- if .Values.rbac.rollback }}
  {{- .Files.Get "files/rollback-rules.yaml" | trim | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}-cluster
  labels: {{- $labels | nindent 4 }}
rules:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/cluster-rules.yaml") "root" .) | nindent 2 }}
  {{- if or .Values.revert.enabled .Values.runbooks.namespaces }}
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/revert-cluster-rules.yaml") "root" .) | nindent 2 }}
  {{- end }}
  {{- if .Values.rbac.nodeMetrics }}
  {{- .Files.Get "files/node-metrics-rules.yaml" | trim | nindent 2 }}
  {{- end }}
  {{- if not .Values.watchNamespaces }}
  {{- .Files.Get "files/everywhere-rules.yaml" | trim | nindent 2 }}
  {{- else if .Values.rbac.nodePods }}
  {{- .Files.Get "files/node-pod-rules.yaml" | trim | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $cluster }}-cluster
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $cluster }}-cluster
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
{{- if .Values.watchNamespaces }}
{{- range .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster }}
  namespace: {{ . }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $cluster }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- $senders := list }}
{{- range concat .Values.otlp.trustedSenders .Values.otlp.relays }}
{{- if and (regexMatch "^[a-z0-9-]+/" .) (not (has (dir .) (append $.Values.watchNamespaces $.Release.Namespace))) }}
{{- $senders = append $senders (dir .) }}
{{- end }}
{{- end }}
{{- range uniq $senders }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $cluster }}-senders
  namespace: {{ quote . }}
  labels: {{- $labels | nindent 4 }}
rules:
  # The addresses of the listed senders.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster }}-senders
  namespace: {{ quote . }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $cluster }}-senders
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- range .Values.gitops.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $cluster }}-gitops
  namespace: {{ . }}
  labels: {{- $labels | nindent 4 }}
rules:
  {{- $.Files.Get "files/gitops-rules.yaml" | trim | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster }}-gitops
  namespace: {{ . }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $cluster }}-gitops
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $cluster }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $cluster }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
rules:
  {{- range include "homeostat.shards" . | fromJsonArray }}
  {{- $ := set (omit $ "Shard") "Shard" . }}
  {{- include "homeostat.named" (dict "text" ($.Files.Get "files/own-namespace-rules.yaml") "root" $) | nindent 2 }}
  {{- if $.Values.checkpoint.enabled }}
  {{- include "homeostat.named" (dict "text" ($.Files.Get "files/checkpoint-rules.yaml") "root" $) | nindent 2 }}
  {{- if $.Values.rbac.podOwners }}
  # To set the owner of a checkpoint that has lost it, as one from a backup.
  {{- include "homeostat.named" (dict "text" (set ($.Files.Get "files/checkpoint-rules.yaml" | fromYamlArray | first) "verbs" (list "delete") | list | toYaml) "root" $) | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- end }}
  {{- if .Values.revert.enabled }}
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/revert-own-rules.yaml") "root" .) | nindent 2 }}
  {{- end }}
  {{- if .Values.shards.names }}
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/shard-rules.yaml") "root" .) | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
