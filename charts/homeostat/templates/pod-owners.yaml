{{- include "homeostat.defaults" . -}}
{{- /*
  Takes back the deletions that `rbac.podOwners` grants, since they would bypass PodDisruptionBudgets. An eviction is
  another request. The repair of an etcd member still works where somebody has granted it.
*/ -}}
{{- if .Values.rbac.podOwners }}
{{- $name := printf "%s-%s-pod-owners" .Release.Namespace (include "homeostat.name" .) -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [DELETE]
        scope: "*"
  matchConditions:
    - name: operator
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "homeostat.serviceAccountName" . }}'
  validations:
    - expression: authorizer.group('').resource('pods').namespace(request.namespace).name(request.name).check('recover').allowed()
      reason: Forbidden
      message: Homeostat may delete only pods on which it has been granted the verb recover
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
