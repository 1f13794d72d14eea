{{- include "homeostat.defaults" . -}}
{{- /*
  Ingress only: the addresses of the API server, of databases, of notification receivers and of a model are not known here.
  Probes and port-forwards come from the pod's own node, which no NetworkPolicy blocks. The uninstall Job is not
  selected, and connects only to the API server and to fenced members.
*/ -}}
{{- with .Values.networkPolicy }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "homeostat.name" $ }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "homeostat.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "homeostat.selector" $ | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The other replica, on any port: `--peer-address` can change it.
    - from:
        - podSelector:
            matchLabels: {{- include "homeostat.selector" $ | nindent 14 }}
    # Senders of telemetry.
    - ports: [{ protocol: TCP, port: 4317 }, { protocol: TCP, port: 4318 }]
      {{- with .otlpFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        # The Collector of `kubectl homeostat manifests collector`.
        - podSelector:
            matchLabels: { app.kubernetes.io/name: node-collector }
        # The pod of `helm test`.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: homeostat-test
              app.kubernetes.io/instance: {{ $.Release.Name }}
        {{- if include "homeostat.hasCollector" $ }}
        - podSelector:
            matchLabels: {{- include "homeostat.collectorSelector" $ | nindent 14 }}
        {{- end }}
      {{- end }}
    {{- if $.Values.console.enabled }}
    # The shared console.
    - ports: [{ protocol: TCP, port: 8443 }]
      from:
        - podSelector:
            matchLabels: {{- include "homeostat.consoleSelector" $ | nindent 14 }}
    {{- end }}
    # Prometheus.
    - ports: [{ protocol: TCP, port: 8080 }]
      {{- with .metricsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
