{{- include "homeostat.defaults" . -}}
{{- range include "homeostat.shards" . | fromJsonArray -}}
{{- $ := set (omit $ "Shard") "Shard" . -}}
{{- with $ -}}
{{- if .Shard }}
---
{{ end -}}
{{- $name := include "homeostat.name" . -}}
{{- $mounts := include "homeostat.mounts" . | fromJsonArray -}}
{{- include "homeostat.checks" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "homeostat.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "homeostat.podLabels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "homeostat.serviceAccountName" . }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      {{- include "homeostat.pod" . | nindent 6 }}
      containers:
        - name: homeostat
          {{- include "homeostat.container" . | nindent 10 }}
          args:
            - --namespace={{ .Release.Namespace }}
            - --lease-name={{ $name }}
            - --lease-duration={{ .Values.lease.duration }}
            - --renew-deadline={{ .Values.lease.renewDeadline }}
            - --retry-period={{ .Values.lease.retryPeriod }}
            - --checkpoint-interval={{ ternary .Values.checkpoint.interval "0s" .Values.checkpoint.enabled }}
            - --max-mode={{ .Values.maxMode }}
            {{- if .Values.revert.enabled }}
            - --revert-secret={{ include "homeostat.installation" . }}-revert
            {{- end }}
            - --log-level={{ .Values.logLevel }}
            {{- if .Shard }}
            {{- include "homeostat.shardArgs" . | nindent 12 }}
            {{- end }}
            {{- with .Values.watchNamespaces }}
            - --watch-namespaces={{ join "," . }}
            {{- end }}
            {{- /* A port of its own: a mesh may forward the connections to port 8080 from loopback. */}}
            - --query-address=127.0.0.1:8081
            {{- if .Values.console.enabled }}
            - {{ printf "--console-url=%s" .Values.console.url | quote }}
            - --namespace-query-address=:8443
            - --namespace-query-tls-cert=/etc/homeostat/query-tls/tls.crt
            - --namespace-query-tls-key=/etc/homeostat/query-tls/tls.key
            {{- end }}
            {{- with .Values.traceEndpoint }}
            - --trace-endpoint={{ . }}
            {{- end }}
            - {{ printf "--otlp-trusted-senders=%s" (include "homeostat.trustedSenders" . | fromJsonArray | join ",") | quote }}
            {{- with .Values.otlp.relays }}
            - {{ printf "--otlp-relays=%s" (join "," .) | quote }}
            {{- end }}
            {{- if .Values.otlp.tls.existingSecret }}
            - --otlp-tls-cert=/etc/homeostat/tls/tls.crt
            - --otlp-tls-key=/etc/homeostat/tls/tls.key
            {{- end }}
            {{- if .Values.otlp.tls.clientCASecret }}
            - --otlp-client-ca=/etc/homeostat/client-ca/ca.crt
            {{- end }}
            {{- if .Values.otlp.auth.existingSecret }}
            - --otlp-senders=/etc/homeostat/senders/senders.yaml
            {{- end }}
            {{- if or .Values.prometheus.url .Values.alertmanager.url }}
            - --prometheus-interval={{ .Values.prometheus.interval }}
            - --prometheus-tenant-header={{ .Values.prometheus.tenantHeader }}
            {{- end }}
            {{- with .Values.prometheus.surgeInterval }}
            - --prometheus-surge-interval={{ . }}
            {{- end }}
            {{- /* The flag overrides the environment variable, so the operator's own default is left out. */}}
            {{- $trusted := join "," .Values.prometheus.trustedNamespaces }}
            {{- if or .Values.prometheus.url .Values.alertmanager.url (ne $trusted "kube-system") }}
            - --prometheus-trusted-namespaces={{ $trusted }}
            {{- end }}
            {{- with .Values.allowedProviderNamespaces }}
            - --allowed-provider-namespaces={{ join "," . }}
            {{- end }}
            {{- if .Values.prometheus.trusted }}
            - --prometheus-trusted=true
            {{- end }}
            {{- if .Values.alertmanager.trusted }}
            - --alertmanager-trusted=true
            {{- end }}
            {{- if .Values.readPodLogs }}
            - --read-pod-logs=true
            {{- end }}
            {{- if not .Values.singleProcessOOMKill }}
            - --single-process-oom-kill=false
            {{- end }}
            {{- with .Values.declaredMetrics }}
            - {{ printf "--declared-metrics=%s" (toJson .) | quote }}
            {{- end }}
            {{- range $api, $values := pick .Values "alertmanager" "prometheus" }}
            {{- if $values.url }}
            - {{ printf "--%s-url=%s" $api $values.url | quote }}
            {{- if $values.existingSecret }}
            - --{{ $api }}-access=/etc/homeostat/{{ $api }}
            {{- end }}
            {{- with $values.tenant }}
            - {{ printf "--%s-tenant=%s" $api (toString .) | quote }}
            {{- end }}
            {{- $labels := list }}
            {{- range $label, $value := $values.matchLabels }}
            {{- $labels = append $labels (printf "%s=%s" $label $value) }}
            {{- end }}
            {{- with $labels }}
            - {{ printf "--%s-match-labels=%s" $api (join "," .) | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- if .Values.notices.existingSecret }}
            - --notices=/etc/homeostat/notices/receivers.yaml
            {{- end }}
            {{- with .Values.model }}
            {{- if .url }}
            - {{ printf "--model-url=%s" .url | quote }}
            - {{ printf "--model-name=%s" .name | quote }}
            - --model-daily-calls={{ .dailyCalls }}
            - --model-timeout={{ .timeout }}
            {{- if .existingSecret }}
            - --model-token-file=/etc/homeostat/model/token
            {{- end }}
            {{- end }}
            {{- end }}
            {{- if .Values.quorum.existingSecret }}
            - --quorum-access=/etc/homeostat/quorum
            {{- end }}
            {{- if .Values.quorum.watchStores }}
            - --watch-stores=true
            {{- end }}
            {{- if .Values.gitops.existingSecret }}
            - --git-repositories=/etc/homeostat/git/repositories.yaml
            {{- end }}
            {{- if ne .Values.gitops.argocd.namespace "argocd" }}
            - --argocd-namespace={{ .Values.gitops.argocd.namespace }}
            {{- end }}
            {{- with .Values.gitops.argocd.suspendable }}
            - --argocd-suspendable={{ join "," . }}
            {{- end }}
            {{- with .Values.gitops.argocd.destinations }}
            - {{ printf "--argocd-destinations=%s" (join "," .) | quote }}
            {{- end }}
            {{- if .Values.gitops.argocd.existingSecret }}
            - --argocd-kubeconfig=/etc/homeostat/argocd/kubeconfig
            {{- end }}
            {{- with compact .Values.platform.kinds }}
            - --platform-kinds={{ join "," . }}
            {{- end }}
            {{- with .Values.otlp.cors }}
            {{- if .origins }}
            - {{ printf "--otlp-cors-origins=%s" (join "," .origins) | quote }}
            - --otlp-cors-max-age={{ .maxAge }}
            {{- with .headers }}
            - --otlp-cors-headers={{ join "," . }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - name: HOMEOSTAT_POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: HOMEOSTAT_POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: otlp-grpc, containerPort: 4317 }
            - { name: otlp-http, containerPort: 4318 }
            - { name: peer, containerPort: 4319 }
            - { name: http, containerPort: 8080 }
            {{- if .Values.console.enabled }}
            - { name: queries, containerPort: 8443 }
            {{- end }}
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          {{- with $mounts }}
          volumeMounts:
            {{- range . }}
            - { name: {{ .volume }}, mountPath: /etc/homeostat/{{ .folder }}, readOnly: true }
            {{- end }}
          {{- end }}
        {{- range .Values.extraContainers }}
        {{- $defaults := pick (include "homeostat.container" $ | fromYaml) "securityContext" }}
        {{- $sidecar := ternary . (merge (dict) . $defaults) (hasKey . "securityContext") }}
        {{- toYaml (list $sidecar) | nindent 8 }}
        {{- end }}
      {{- with $mounts }}
      volumes:
        {{- range . }}
        - name: {{ .volume }}
          secret:
            secretName: {{ .secret }}
            {{- with .only }}
            items: [{ key: {{ . }}, path: {{ . }} }]
            {{- end }}
        {{- end }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "homeostat.selector" $ | nindent 14 }}
        {{- end }}
        {{- end }}
{{- end }}
{{- end }}
