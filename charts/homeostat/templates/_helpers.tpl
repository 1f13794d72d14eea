{{- define "homeostat.installation" -}}
{{- if contains "homeostat" .Release.Name -}}{{ .Release.Name | trunc 53 | trimSuffix "-" }}{{- else -}}{{ printf "%s-homeostat" .Release.Name | trunc 53 | trimSuffix "-" }}{{- end -}}
{{- end -}}

{{- define "homeostat.name" -}}
{{ include "homeostat.installation" . }}{{ with .Shard }}-shard-{{ . }}{{ end }}
{{- end -}}

{{- define "homeostat.serviceAccountName" -}}
{{- if .Values.serviceAccount.name -}}
{{ .Values.serviceAccount.name }}
{{- else if .Values.serviceAccount.create -}}
{{ include "homeostat.installation" . }}
{{- else -}}
{{ fail "serviceAccount.name must name an existing ServiceAccount when serviceAccount.create is false" }}
{{- end -}}
{{- end -}}

{{- /*
  The senders that may report on all namespaces, as JSON. Ours are in the release's namespace, where whoever can create
  a pod can already use the operator's ServiceAccount.
*/ -}}
{{- define "homeostat.trustedSenders" -}}
{{- $accounts := list "homeostat-node-collector" "homeostat-gateway" -}}
{{- if include "homeostat.hasCollector" . -}}
{{- $accounts = append $accounts (printf "%s-collector" (include "homeostat.installation" .)) -}}
{{- end -}}
{{- $senders := list -}}
{{- range $accounts }}{{ $senders = append $senders (printf "%s/%s" $.Release.Namespace .) }}{{ end -}}
{{ concat $senders .Values.otlp.trustedSenders | uniq | toJson }}
{{- end -}}

{{- /* Generated text with the names of this release. */ -}}
{{- define "homeostat.named" -}}
{{ .text | replace "OPERATOR_NAMESPACE" .root.Release.Namespace | replace "LEASE_NAME" (include "homeostat.name" .root) | trim }}
{{- end -}}

{{- define "homeostat.image" -}}
{{- with .Values.image -}}
{{- if .digest -}}{{ printf "%s@%s" .repository .digest }}{{- else -}}{{ printf "%s:%s" .repository (.tag | default $.Chart.AppVersion) }}{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Who the pods run as: OpenShift chooses by itself, and refuses every other choice. */ -}}
{{- define "homeostat.userIds" -}}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
{{- with .Values.podSecurityContext -}}
{{- with .runAsUser }}runAsUser: {{ int64 . }}{{ end }}
{{- with .runAsGroup }}
runAsGroup: {{ int64 . }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* What all pods of the chart have: they meet the Pod Security Standard restricted, and run where the values say. */ -}}
{{- define "homeostat.pod" -}}
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- with include "homeostat.userIds" . }}
  {{- nindent 2 . }}
  {{- end }}
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- end -}}

{{- define "homeostat.container" -}}
image: {{ include "homeostat.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
resources: {{- toYaml .Values.resources | nindent 2 }}
{{- end -}}

{{- define "homeostat.selector" -}}
app.kubernetes.io/name: homeostat
app.kubernetes.io/instance: {{ .Release.Name }}
{{- with .Shard }}
homeostat.dev/shard: {{ quote . }}
{{- end }}
{{- end -}}

{{- define "homeostat.labels" -}}
{{ include "homeostat.selector" . }}
app.kubernetes.io/part-of: homeostat
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- /* Flux appends the revision of its source after a plus sign, which a label cannot hold. */}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-._" }}
{{- end -}}

{{- /* Each label once: a user's own wins, but for those that the Deployment selects by. */ -}}
{{- define "homeostat.podLabels" -}}
{{- $labels := include "homeostat.labels" . | fromYaml -}}
{{- $selected := include "homeostat.selector" . | fromYaml -}}
{{ mergeOverwrite $labels (.Values.podLabels | default dict) $selected | toYaml }}
{{- end -}}

{{- /* What is mounted: file settings of the operator, as volume, Secret and folder. */ -}}
{{- define "homeostat.mounts" -}}
{{- $mounts := list -}}
{{- with .Values.otlp.tls.existingSecret }}{{ $mounts = append $mounts (dict "volume" "otlp-tls" "secret" . "folder" "tls") }}{{ end -}}
{{- with .Values.otlp.tls.clientCASecret }}{{ $mounts = append $mounts (dict "volume" "otlp-client-ca" "secret" . "folder" "client-ca" "only" "ca.crt") }}{{ end -}}
{{- with .Values.otlp.auth.existingSecret }}{{ $mounts = append $mounts (dict "volume" "otlp-senders" "secret" . "folder" "senders") }}{{ end -}}
{{- with .Values.notices.existingSecret }}{{ $mounts = append $mounts (dict "volume" "notices" "secret" . "folder" "notices") }}{{ end -}}
{{- with and (.Values.model).url (.Values.model).existingSecret }}{{ $mounts = append $mounts (dict "volume" "model" "secret" . "folder" "model" "only" "token") }}{{ end -}}
{{- with .Values.quorum.existingSecret }}{{ $mounts = append $mounts (dict "volume" "quorum" "secret" . "folder" "quorum") }}{{ end -}}
{{- with .Values.gitops.existingSecret }}{{ $mounts = append $mounts (dict "volume" "git" "secret" . "folder" "git") }}{{ end -}}
{{- with .Values.gitops.argocd.existingSecret }}{{ $mounts = append $mounts (dict "volume" "argocd" "secret" . "folder" "argocd") }}{{ end -}}
{{- with .Values.prometheus.existingSecret }}{{ $mounts = append $mounts (dict "volume" "prometheus" "secret" . "folder" "prometheus") }}{{ end -}}
{{- with .Values.alertmanager.existingSecret }}{{ $mounts = append $mounts (dict "volume" "alertmanager" "secret" . "folder" "alertmanager") }}{{ end -}}
{{- if .Values.console.enabled }}{{ $mounts = append $mounts (dict "volume" "query-tls" "secret" (include "homeostat.queryTLSSecret" .) "folder" "query-tls") }}{{ end -}}
{{ toJson $mounts }}
{{- end -}}

{{- /* A duration such as 1m30s in milliseconds. */ -}}
{{- define "homeostat.milliseconds" -}}
{{- $unit := dict "ms" 1.0 "s" 1000.0 "m" 60000.0 "h" 3600000.0 -}}
{{- $sum := 0.0 -}}
{{- range regexFindAll "[0-9.]+(ms|s|m|h)" . -1 -}}
{{- $sum = addf $sum (mulf (regexFind "^[0-9.]+" . | float64) (get $unit (regexFind "[a-z]+$" .))) -}}
{{- end -}}
{{ $sum }}
{{- end -}}

{{- /* A quantity such as 256Mi or 100m as a number. */ -}}
{{- define "homeostat.quantity" -}}
{{- $unit := dict "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 -}}
{{- $binary := dict "Ki" 10 "Mi" 20 "Gi" 30 "Ti" 40 "Pi" 50 "Ei" 60 -}}
{{- $text := toString . -}}
{{- $suffix := regexFind "[A-Za-z]+$" $text -}}
{{- $number := trimSuffix $suffix $text | float64 -}}
{{- range until (get $binary $suffix | default 0 | int) }}{{ $number = mulf $number 2 }}{{ end -}}
{{ mulf $number (get $unit $suffix | default 1.0) }}
{{- end -}}

{{- /* What the schema cannot say: settings that contradict each other. */ -}}
{{- define "homeostat.checks" -}}
{{- include "homeostat.shardChecks" . -}}
{{- if and .Values.gitops.argocd.existingSecret (not .Values.gitops.argocd.destinations) -}}
{{- fail "gitops.argocd.existingSecret needs gitops.argocd.destinations: the name or address by which Argo CD knows this cluster" -}}
{{- end -}}
{{- with .Values.model -}}
{{- if and .url (not .name) -}}
{{- fail "model.url needs model.name: the model to ask there" -}}
{{- end -}}
{{- $timeout := include "homeostat.milliseconds" .timeout | float64 -}}
{{- if or (lt $timeout 1000.0) (gt $timeout 300000.0) -}}
{{- fail "model.timeout must be from 1s to 5m" -}}
{{- end -}}
{{- end -}}
{{- $variables := list "HOMEOSTAT_POD_NAME" "HOMEOSTAT_POD_IP" -}}
{{- range .Values.extraEnv -}}
{{- if has .name $variables -}}
{{- fail (printf "extraEnv has %s, which is already set: each variable may be set only once" .name) -}}
{{- end -}}
{{- $variables = append $variables .name -}}
{{- end -}}
{{- with .Values.resources -}}
{{- $limits := .limits | default dict -}}
{{- range $name, $request := .requests -}}
{{- with get $limits $name -}}
{{- if gt (include "homeostat.quantity" $request | float64) (include "homeostat.quantity" . | float64) -}}
{{- fail (printf "resources.limits.%s (%v) must be at least resources.requests.%s (%v): raise the limit or lower the request" $name . $name $request) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with .Values.otlp -}}
{{- if and .tls.clientCASecret (not .tls.existingSecret) -}}
{{- fail "otlp.tls.clientCASecret needs otlp.tls.existingSecret: client certificates require TLS" -}}
{{- end -}}
{{- if and .cors.headers (not .cors.origins) -}}
{{- fail "otlp.cors.headers has no effect without otlp.cors.origins" -}}
{{- end -}}
{{- end -}}
{{- with .Values.lease -}}
{{- $duration := include "homeostat.milliseconds" .duration | float64 -}}
{{- $deadline := include "homeostat.milliseconds" .renewDeadline | float64 -}}
{{- $retry := include "homeostat.milliseconds" .retryPeriod | float64 -}}
{{- if le $duration $deadline -}}
{{- fail (printf "lease.duration (%s) must be longer than lease.renewDeadline (%s): otherwise a standby may act while the leader still does" .duration .renewDeadline) -}}
{{- end -}}
{{- if le $deadline (mulf $retry 1.2) -}}
{{- fail (printf "lease.retryPeriod (%s) must be shorter than 5/6 of lease.renewDeadline (%s): otherwise one lost request costs the leader its Lease" .retryPeriod .renewDeadline) -}}
{{- end -}}
{{- end -}}
{{- end -}}
