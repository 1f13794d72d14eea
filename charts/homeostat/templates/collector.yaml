{{- include "homeostat.defaults" . -}}
{{- /*
  The Collector in front of the shards. It runs on every node and receives only from that node, so each pod is counted
  by one Collector, and each Collector watches only its node's pods. Its Service has the name that the operator's has
  without shards, so senders need no change.
*/ -}}
{{- if include "homeostat.hasCollector" . }}
{{- $service := include "homeostat.name" . }}
{{- $name := printf "%s-collector" $service }}
{{- $collector := .Values.shards.collector }}
{{- $selector := include "homeostat.collectorSelector" . }}
{{- $labels := mergeOverwrite (include "homeostat.labels" . | fromYaml) (fromYaml $selector) | toYaml }}
{{- $config := mergeOverwrite (include "homeostat.collectorConfig" . | fromYaml) ($collector.config | default dict) | toYaml }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}
  labels: {{- $labels | nindent 4 }}
rules:
  # Which pod sends, and which shard the label of its namespace names.
  - apiGroups: [""]
    resources: [namespaces, pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ .Release.Namespace }}-{{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ .Release.Namespace }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
data:
  config.yaml: | {{- $config | nindent 4 }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  # The new pod starts first: a node without a Collector drops its telemetry.
  updateStrategy:
    rollingUpdate: { maxSurge: 10%, maxUnavailable: 0 }
  template:
    metadata:
      # A mesh's sidecar would hide the addresses of the senders.
      labels: {{- $labels | nindent 8 }}
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
        checksum/config: {{ sha256sum $config }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- with include "homeostat.userIds" . }}
        {{- nindent 8 . }}
        {{- end }}
        seccompProfile: { type: RuntimeDefault }
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: collector
          image: {{ $collector.image | quote }}
          args: [--config=/etc/collector/config.yaml]
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
          ports:
            - { name: otlp-grpc, containerPort: 4317 }
            - { name: otlp-http, containerPort: 4318 }
            - { name: health, containerPort: 13133 }
          readinessProbe:
            httpGet: { path: /, port: health }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources: {{- toYaml $collector.resources | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/collector, readOnly: true }
      volumes:
        - name: config
          configMap: { name: {{ $name }} }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $service }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
    app.kubernetes.io/component: otlp
spec:
  selector: {{- $selector | nindent 4 }}
  internalTrafficPolicy: Local
  ports:
    - { name: otlp-grpc, port: 4317, targetPort: otlp-grpc, appProtocol: grpc }
    - { name: otlp-http, port: 4318, targetPort: otlp-http, appProtocol: http }
{{- if and .Values.networkPolicy.enabled .Values.networkPolicy.otlpFrom }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $selector | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ protocol: TCP, port: 4317 }, { protocol: TCP, port: 4318 }]
      from:
        {{- toYaml .Values.networkPolicy.otlpFrom | nindent 8 }}
        # The Collector of `kubectl homeostat manifests collector`.
        - podSelector:
            matchLabels: { app.kubernetes.io/name: node-collector }
        # The pod of `helm test`.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: homeostat-test
              app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}
{{- end }}
