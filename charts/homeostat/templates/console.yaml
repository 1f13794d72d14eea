{{- include "homeostat.defaults" . -}}
{{- include "homeostat.consoleFormats" .Values.console -}}
{{- if .Values.console.enabled }}
{{- include "homeostat.consoleChecks" . -}}
{{- $console := .Values.console -}}
{{- $name := include "homeostat.consoleName" . -}}
{{- $selector := include "homeostat.consoleSelector" . -}}
{{- $metadata := include "homeostat.consoleMetadata" (list . "") -}}
{{- $host := (urlParse $console.url).hostname -}}
{{- /* By volume, the Secret and the one key of it that the console reads. */ -}}
{{- $files := dict "cookie" (list ($console.cookie.existingSecret | default (printf "%s-cookie" $name)) "cookie-key") "operator" (list (include "homeostat.queryTLSSecret" .) "ca.crt") -}}
{{- with $console.oidc.existingSecret }}{{ $_ := set $files "oidc" (list . "client-secret") }}{{ end -}}
{{- with $console.oidc.caSecret }}{{ $_ := set $files "oidc-ca" (list . "ca.crt") }}{{ end -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- nindent 2 $metadata }}
spec:
  replicas: {{ $console.replicas }}
  selector:
    matchLabels: {{- nindent 6 $selector }}
  template:
    metadata:
      labels: {{- mergeOverwrite (include "homeostat.consoleLabels" . | fromYaml) ($console.podLabels | default dict) (fromYaml $selector) | toYaml | nindent 8 }}
      {{- with $console.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ $console.impersonation.enabled | default false }}
      terminationGracePeriodSeconds: 30
      {{- include "homeostat.pod" . | nindent 6 }}
      containers:
        - name: console
          {{- omit (include "homeostat.container" . | fromYaml) "resources" | toYaml | nindent 10 }}
          resources: {{- toYaml $console.resources | nindent 12 }}
          args:
            - console
            - {{ printf "--url=%s" (trimSuffix "/" $console.url) | quote }}
            - {{ printf "--oidc-issuer=%s" $console.oidc.issuer | quote }}
            - {{ printf "--oidc-client-id=%s" $console.oidc.clientID | quote }}
            - {{ printf "--oidc-scopes=%s" (join "," $console.oidc.scopes) | quote }}
            {{- if $console.oidc.existingSecret }}
            - --oidc-client-secret-file=/etc/homeostat/oidc/client-secret
            {{- end }}
            {{- if $console.oidc.caSecret }}
            - --oidc-ca-file=/etc/homeostat/oidc-ca/ca.crt
            {{- end }}
            - --cookie-key-file=/etc/homeostat/cookie/cookie-key
            - --session-duration={{ $console.sessionDuration }}
            - --log-level={{ .Values.logLevel }}
            - --operator={{ .Release.Namespace }}
            - --role-prefix={{ .Release.Namespace }}-{{ include "homeostat.name" . }}
            {{- with $console.clusterName }}
            - {{ printf "--cluster-name=%s" . | replace "$" "$$" | quote }}
            {{- end }}
            - --operator-ca-file=/etc/homeostat/operator/ca.crt
            {{- range include "homeostat.shards" . | fromJsonArray }}
            - --operator-url=https://{{ include "homeostat.name" (set (omit $ "Shard") "Shard" .) }}-queries.{{ $.Release.Namespace }}.svc:8443
            {{- end }}
            {{- with $console.impersonation }}
            {{- if .enabled }}
            - --impersonate
            {{- range $flag, $value := dict "username-claim" .usernameClaim "username-prefix" .usernamePrefix "groups-claim" .groupsClaim "groups-prefix" .groupsPrefix }}
            {{- with $value }}
            - {{ printf "--%s=%s" $flag . | quote }}
            {{- end }}
            {{- end }}
            {{- range .groups }}
            - {{ printf "--impersonate-group=%s" . | replace "$" "$$" | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- with $console.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $console.extraEnv }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: http, containerPort: 8080 }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            {{- range $volume, $_ := $files }}
            - { name: {{ $volume }}, mountPath: /etc/homeostat/{{ $volume }}, readOnly: true }
            {{- end }}
            {{- if not $console.impersonation.enabled }}
            - { name: api-server, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
            {{- end }}
      volumes:
        {{- range $volume, $file := $files }}
        - name: {{ $volume }}
          secret:
            secretName: {{ first $file | quote }}
            items: [{ key: {{ last $file }}, path: {{ last $file }} }]
        {{- end }}
        {{- if not $console.impersonation.enabled }}
        # What Kubernetes would mount, without the token.
        - name: api-server
          projected:
            sources:
              - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
              - downwardAPI:
                  items: [{ path: namespace, fieldRef: { apiVersion: v1, fieldPath: metadata.namespace } }]
        {{- end }}
      {{- /* Rules about other pods are meant for the operator. */}}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- nindent 14 $selector }}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- nindent 2 $metadata }}
  {{- with $console.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $console.service.type }}
  selector: {{- nindent 4 $selector }}
  ports:
    - { name: http, port: 80, targetPort: http, appProtocol: http }
{{- if and .Values.podDisruptionBudget.enabled (gt (int $console.replicas) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- nindent 2 $metadata }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- nindent 6 $selector }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- nindent 2 $metadata }}
spec:
  podSelector:
    matchLabels: {{- nindent 6 $selector }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ protocol: TCP, port: 8080 }]
      {{- with .Values.networkPolicy.consoleFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if $console.ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- nindent 2 $metadata }}
  {{- with $console.ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $console.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote $host }}]
      {{- with $console.ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ $name }}, port: { name: http } }
{{- end }}
{{- if $console.httpRoute.enabled }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{- nindent 2 $metadata }}
spec:
  parentRefs: {{- toYaml $console.httpRoute.parentRefs | nindent 4 }}
  hostnames: [{{ quote $host }}]
  # With the defaults written out: GitOps tools would otherwise always show a diff.
  rules:
    - matches: [{ path: { type: PathPrefix, value: / } }]
      backendRefs: [{ group: "", kind: Service, name: {{ $name }}, port: 80, weight: 1 }]
{{- end }}
{{- end }}
