{{- include "homeostat.defaults" . -}}
{{- /*
  Lets a rollback suspend the listed Argo CD Applications. RBAC can only allow patching them whole, which would let the
  operator deploy anything. The admission policy leaves it two changes: to remove `automated` while it adds its own
  annotation, and to restore `automated` while it removes the last of them, which a parent may have erased already.
  An uninstall may also leave its note.
  RBAC has no patterns either, so the policy checks those.
*/ -}}
{{- if .Values.gitops.argocd.suspendable }}
{{- $cluster := printf "%s-%s-suspend" .Release.Namespace (include "homeostat.name" .) -}}
{{- $account := include "homeostat.serviceAccountName" . -}}
{{- $labels := include "homeostat.labels" . -}}
{{- $names := dict -}}
{{- range .Values.gitops.argocd.suspendable }}
{{- if not (regexMatch "^[a-z0-9][-a-z0-9]*/[a-z0-9*][-a-z0-9.*]*$" .) }}
{{- fail (printf "gitops.argocd.suspendable has %q: write NAMESPACE/NAME, with * only in the name" .) }}
{{- end }}
{{- $parts := splitList "/" . }}
{{- $_ := set $names (first $parts) (append (get $names (first $parts) | default list) (last $parts)) }}
{{- end }}
{{- range $namespace, $applications := $names }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $cluster }}
  namespace: {{ $namespace | quote }}
  labels: {{- $labels | nindent 4 }}
rules:
  - apiGroups: [argoproj.io]
    resources: [applications]
    {{- if contains "*" (join "," $applications) }}
    verbs: [get, list, patch]
    {{- else }}
    resourceNames: {{ uniq $applications | toJson }}
    verbs: [get, patch]
    {{- end }}
  # Whether the parent of an Application would undo its suspension.
  - apiGroups: [argoproj.io]
    resources: [applicationsets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $cluster }}
  namespace: {{ $namespace | quote }}
  labels: {{- $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $cluster }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
---
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $cluster }}
  labels: {{- $labels | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [argoproj.io]
        apiVersions: ["*"]
        resources: [applications]
        operations: [UPDATE]
        scope: "*"
  matchConditions:
    - name: operator
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ $account }}'
  variables:
    {{- range $name, $path := dict "top" "" "meta" ".metadata" "spec" ".spec" "sync" ".spec.?syncPolicy.orValue({})" "notes" ".metadata.?annotations.orValue({})" }}
    - name: {{ $name }}
      expression: dyn(dyn(object){{ $path }})
    - name: {{ $name }}Before
      expression: dyn(dyn(oldObject){{ $path }})
    - name: {{ $name }}Changed
      expression: >-
        variables.{{ $name }}.filter(k, !(k in variables.{{ $name }}Before) || variables.{{ $name }}[k] != variables.{{ $name }}Before[k])
        + variables.{{ $name }}Before.filter(k, !(k in variables.{{ $name }}))
    {{- end }}
    - name: isHeld
      expression: variables.notes.exists(k, k.startsWith('suspended.homeostat.dev/'))
    - name: wasHeld
      expression: variables.notesBefore.exists(k, k.startsWith('suspended.homeostat.dev/'))
    - name: hasParent
      expression: >-
        variables.metaBefore.?ownerReferences.orValue([]).exists(o, o.kind == 'ApplicationSet')
        || 'argocd.argoproj.io/tracking-id' in variables.notesBefore
        || !('meta.helm.sh/release-name' in variables.notesBefore)
        && ['argocd.argoproj.io/instance', 'app.kubernetes.io/instance'].exists(k, k in variables.metaBefore.?labels.orValue({}))
    - name: isSwitched
      expression: >-
        'automated' in variables.sync
        ? !('automated' in variables.syncBefore) && (variables.wasHeld || variables.hasParent) && !variables.isHeld
        : variables.isHeld
    - name: refused
      expression: >-
        variables.topChanged.filter(k, !(k in ['metadata', 'spec']))
        + variables.metaChanged.filter(k, !(k in ['annotations', 'generation', 'managedFields'])).map(k, 'metadata.' + k)
        + variables.notesChanged.filter(k, !k.startsWith('suspended.homeostat.dev/') && k != 'homeostat.dev/still-suspended').map(k, 'annotation ' + k)
        + variables.specChanged.filter(k, k != 'syncPolicy').map(k, 'spec.' + k)
        + variables.syncChanged.filter(k, k != 'automated' || !variables.isSwitched).map(k, 'spec.syncPolicy.' + k)
  validations:
    - expression: variables.refused.size() == 0
      reason: Forbidden
      messageExpression: "'Homeostat may not change these parts of an Application: ' + variables.refused.join(', ')"
    {{- range $namespace, $applications := $names }}
    {{- if contains "*" (join "," $applications) }}
    - expression: request.namespace != '{{ $namespace }}' || request.name.matches('^({{ join "|" $applications | replace "." "[.]" | replace "*" ".*" }})$')
      reason: Forbidden
      message: Homeostat may change only the Applications in gitops.argocd.suspendable
    {{- end }}
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $cluster }}
  labels: {{- $labels | nindent 4 }}
spec:
  policyName: {{ $cluster }}
  validationActions: [Deny]
{{- end }}
