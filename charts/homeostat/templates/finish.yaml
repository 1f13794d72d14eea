{{- include "homeostat.defaults" . -}}
{{- /*
  Before anything is removed: a pod that the operator has taken out of its ReplicaSet is evicted when its
  replacement is Ready, else given back; so is every floor on an autoscaler. Fences are removed.
  Argo CD and Flux stay suspended, with a note, while Git may still have a bad release.
  The Job has the operator's own rights, and one more for as long as it
  runs: to remove the Deployment, so that nothing new begins. It succeeds whatever it finds.
*/ -}}
{{- if and .Values.finishOnUninstall (gt (int .Values.replicas) 0) }}
{{- $name := include "homeostat.name" . -}}
{{- $deployments := list -}}
{{- range include "homeostat.shards" . | fromJsonArray -}}
{{- $deployments = append $deployments (include "homeostat.name" (set (omit $ "Shard") "Shard" .)) -}}
{{- end -}}
{{- $labels := dict "app.kubernetes.io/name" "homeostat-finish" "app.kubernetes.io/instance" .Release.Name -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-finish
  namespace: {{ .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
rules:
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ join ", " $deployments }}]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-finish
  namespace: {{ .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-finish
subjects:
  - kind: ServiceAccount
    name: {{ include "homeostat.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-finish
  namespace: {{ .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  # Fail quickly if the image cannot start.
  activeDeadlineSeconds: 100
  backoffLimit: 2
  template:
    metadata:
      # An injected proxy sidecar would keep the Job from completing.
      labels: {{- merge (dict "sidecar.istio.io/inject" "false") $labels (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- merge (dict "linkerd.io/inject" "disabled") (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "homeostat.serviceAccountName" . }}
      automountServiceAccountToken: true
      {{- include "homeostat.pod" . | nindent 6 }}
      containers:
        - name: finish
          {{- include "homeostat.container" . | nindent 10 }}
          args:
            - --finish
            - --namespace={{ .Release.Namespace }}
            - --lease-name={{ first $deployments }}
            {{- with .Values.shards.names }}
            {{- include "homeostat.shardArgs" (set (omit $ "Shard") "Shard" (first .)) | nindent 12 }}
            {{- end }}
            {{- with .Values.watchNamespaces }}
            - --watch-namespaces={{ join "," . }}
            {{- end }}
            {{- with .Values.gitops.argocd.suspendable }}
            - --argocd-suspendable={{ join "," . }}
            {{- end }}
            {{- if .Values.quorum.existingSecret }}
            - --quorum-access=/etc/homeostat/quorum
            {{- end }}
          {{- with .Values.extraEnv }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with .Values.quorum.existingSecret }}
          volumeMounts:
            - { name: quorum, mountPath: /etc/homeostat/quorum, readOnly: true }
      volumes:
        - name: quorum
          # A Secret that was deleted first must not keep the Job from starting.
          secret: { secretName: {{ . | quote }}, optional: true }
      {{- end }}
{{- end }}
