{{- define "homeostat.consoleName" -}}
{{ include "homeostat.installation" . }}-console
{{- end -}}

{{- /* Not the operator's name: its Services, its NetworkPolicy and the plugin select pods by that. */ -}}
{{- define "homeostat.consoleSelector" -}}
app.kubernetes.io/name: homeostat-console
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "homeostat.consoleLabels" -}}
{{ merge (include "homeostat.consoleSelector" . | fromYaml) (include "homeostat.labels" . | fromYaml) | toYaml }}
{{- end -}}

{{- /* The metadata of a namespaced object of the console, given the root and what follows the console's name. */ -}}
{{- define "homeostat.consoleMetadata" -}}
name: {{ include "homeostat.consoleName" (first .) }}{{ last . }}
namespace: {{ (first .).Release.Namespace }}
labels: {{- include "homeostat.consoleLabels" (first .) | nindent 2 }}
{{- end -}}

{{- define "homeostat.queryTLSSecret" -}}
{{ .Values.console.queryTLS.existingSecret | default (printf "%s-query-tls" (include "homeostat.consoleName" .)) }}
{{- end -}}

{{- /* What the screens read, as RBAC rules. The argument is put before each verb. */ -}}
{{- define "homeostat.consoleReads" -}}
- apiGroups: [homeostat.dev]
  resources:
    - clusterhealingpolicies
    - healingactions
    - healingapprovals
    - healingpolicies
    - incidents
    - invariantspecs
    - quorumgroups
    - releaseverdicts
    - replicaholds
    - trackrecords
  verbs: ["{{ . }}get", "{{ . }}list", "{{ . }}watch"]
# Whether Homeostat is paused.
- apiGroups: [""]
  resources: [namespaces]
  verbs: ["{{ . }}get", "{{ . }}list", "{{ . }}watch"]
# The timeline of a workload.
{{- $timeline := dict "" "events, pods" "apps" "daemonsets, deployments, replicasets, statefulsets" "argoproj.io" "rollouts" "batch" "cronjobs, jobs" "autoscaling" "horizontalpodautoscalers" "autoscaling.k8s.io" "verticalpodautoscalers" "keda.sh" "scaledobjects" }}
{{- range $group, $resources := $timeline }}
- apiGroups: [{{ quote $group }}]
  resources: [{{ $resources }}]
  verbs: ["{{ $ }}get", "{{ $ }}list"]
{{- end }}
{{- end -}}

{{- /* Not in the schema, whose error would show only the regular expression. */ -}}
{{- define "homeostat.consoleFormats" -}}
{{- if not (regexMatch "^((https://[a-z0-9]([-a-z0-9.]*[a-z0-9])?|http://(localhost|127\\.0\\.0\\.1))(:[0-9]{1,5})?/?)?$" (.url | default "")) -}}
{{- fail "console.url must be https:// and a host name in lower case, such as https://homeostat.example.com. It may have a port, but no path: give the console a host name of its own" -}}
{{- end -}}
{{- if not (regexMatch "^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$" (toString .sessionDuration)) -}}
{{- fail (printf "console.sessionDuration is %q, but its units must be h, m, s or ms: write 24h for a day" (toString .sessionDuration)) -}}
{{- end -}}
{{- end -}}

{{- /* What the schema cannot say, or what must hold also with `--skip-schema-validation`. */ -}}
{{- define "homeostat.consoleChecks" -}}
{{- with .Values.console -}}
{{- range $name, $value := dict "url" .url "oidc.issuer" .oidc.issuer "oidc.clientID" .oidc.clientID -}}
{{- if not $value }}{{ fail (printf "console.enabled needs console.%s" $name) }}{{ end -}}
{{- end -}}
{{- if and .queryTLS.existingSecret .queryTLS.certManager -}}
{{- fail "console.queryTLS.existingSecret cannot be combined with console.queryTLS.certManager: choose one source of the certificate" -}}
{{- end -}}
{{- if and .httpRoute.enabled (not .httpRoute.parentRefs) -}}
{{- fail "console.httpRoute.enabled needs console.httpRoute.parentRefs: name a Gateway and its HTTPS listener" -}}
{{- end -}}
{{- range $.Values.shards.names -}}
{{- if has (printf "%s-queries" .) $.Values.shards.names -}}
{{- fail (printf "shards.names would give two Services the name %s-shard-%s-queries: rename a shard" (include "homeostat.installation" $) .) -}}
{{- end -}}
{{- end -}}
{{- with .impersonation -}}
{{- if and (not .enabled) (or .users .groups .constrained) -}}
{{- fail "console.impersonation.users, groups and constrained have no effect without console.impersonation.enabled" -}}
{{- end -}}
{{- if and .enabled (not .users) -}}
{{- fail "console.impersonation.users must list the users who may log in: in RBAC, an empty list would mean all users" -}}
{{- end -}}
{{- range concat (.users | default list) (.groups | default list) -}}
{{- if or (not .) (regexMatch "^system:|\\*" (toString .)) -}}
{{- fail (printf "console.impersonation lists %q: a name must not be empty, contain * or begin with system:" (toString .)) -}}
{{- end -}}
{{- end -}}
{{- if and .constrained (semverCompare "<1.35-0" $.Capabilities.KubeVersion.Version) -}}
{{- fail "console.impersonation.constrained needs Kubernetes 1.36, or 1.35 with the feature gate ConstrainedImpersonation" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
