{{- include "homeostat.defaults" . -}}
{{- $name := printf "%s-%s-approvals" .Release.Namespace (include "homeostat.name" .) -}}
{{- /* Proves who approves an action; without it, or with any other text, no approval counts. */ -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/approvals-policy-spec.yaml") "root" .) | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/approvals-binding-spec.yaml") "root" .) | nindent 2 }}
{{- /* Lets only an approver set `waive`, or change a policy that has it; without it, no waiver counts. */}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-waivers
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/waivers-policy-spec.yaml") "root" .) | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-waivers
  labels: {{- include "homeostat.labels" . | nindent 4 }}
  {{- if and .Values.recommendedPolicy.enabled .Values.recommendedPolicy.waive }}
  {{- /* Helm may write the policy before this check is in force. Its waivers count as long as it has this spec. */}}
  annotations:
    homeostat.dev/chart-policy: {{ include "homeostat.chartPolicy" . | quote }}
  {{- end }}
spec:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/waivers-binding-spec.yaml") "root" .) | nindent 2 }}
{{- /* Proves who made a proposal, so that they cannot approve it; without it, every proposal is refused. */}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-proposals
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/proposals-policy-spec.yaml") "root" .) | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-proposals
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  {{- include "homeostat.named" (dict "text" (.Files.Get "files/proposals-binding-spec.yaml") "root" .) | nindent 2 }}
