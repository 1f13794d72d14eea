{{- include "homeostat.defaults" . -}}
{{- $cluster := printf "%s-%s" .Release.Namespace (include "homeostat.name" .) -}}
{{- /*
  RBAC lets the operator patch pods whole. This leaves it what a restart needs: to take a pod out of its
  ReplicaSet and to give it back. In its own namespace its pods also tell each other how they are reached.
  `steer` may turn a label that the pod already has. `recoverQuorum` may restart a container with the image that it
  runs, in pods for which somebody has granted the verb `recover`; the chart grants it for none.
*/ -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $cluster }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [UPDATE]
        # The default, written out: kubectl and GitOps tools would otherwise always show a diff.
        scope: "*"
  matchConditions:
    - name: operator
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "homeostat.serviceAccountName" . }}'
  variables:
    {{- range list "labels" "annotations" }}
    - name: {{ . }}
      expression: object.metadata.?{{ . }}.orValue({})
    - name: {{ . }}Before
      expression: oldObject.metadata.?{{ . }}.orValue({})
    - name: {{ . }}Changed
      expression: >-
        variables.{{ . }}.filter(k, variables.{{ . }}[?k] != variables.{{ . }}Before[?k])
        + variables.{{ . }}Before.filter(k, !(k in variables.{{ . }}))
    {{- end }}
    - name: owners
      expression: object.metadata.?ownerReferences.orValue([])
    - name: ownersBefore
      expression: oldObject.metadata.?ownerReferences.orValue([])
    - name: ownersChanged
      expression: >-
        variables.owners.filter(o, !(o in variables.ownersBefore))
        + variables.ownersBefore.filter(o, !(o in variables.owners))
    - name: isSteered
      expression: >-
        [variables.labels, variables.labelsBefore].all(l, l[?'homeostat.dev/serving'].orValue('') in ['true', 'withdrawn'])
    - name: isForced
      expression: >-
        'homeostat.dev/force-new-cluster' in variables.annotationsChanged
        && oldObject.spec.?nodeName.hasValue()
        {{- range list "initContainers" "tolerations" "activeDeadlineSeconds" "terminationGracePeriodSeconds" }}
        && object.spec.?{{ . }} == oldObject.spec.?{{ . }}
        {{- end }}
        && object.spec.containers.all(c, c in oldObject.spec.containers
          || oldObject.status.?containerStatuses.orValue([]).exists(s, s.name == c.name
            && ['', 'docker-pullable://'].exists(p, s.imageID == p + c.image.replace(':forced@', '@'))))
    - name: refused
      expression: >-
        variables.labelsChanged.filter(k, k != 'pod-template-hash'
          && !(k == 'homeostat.dev/serving' && variables.isSteered)).map(k, 'label ' + k)
        + variables.annotationsChanged.filter(k, k != 'homeostat.dev/released'
          && !(k == 'homeostat.dev/force-new-cluster' && variables.isForced)
          && !(k == 'homeostat.dev/peer' && request.namespace == '{{ .Release.Namespace }}')).map(k, 'annotation ' + k)
        + variables.ownersChanged.filter(o, variables.owners.size() != variables.ownersBefore.size()
          || !((o.apiVersion + ' ' + o.kind) in ['apps/v1 Deployment', 'apps/v1 ReplicaSet', 'argoproj.io/v1alpha1 Rollout'] && o.?controller.orValue(false)))
          .map(o, 'owner ' + o.kind + ' ' + o.name)
        + (object.metadata.?finalizers == oldObject.metadata.?finalizers ? [] : ['finalizers'])
        + (object.spec == oldObject.spec || variables.isForced ? [] : ['spec'])
  validations:
    - expression: variables.refused.size() == 0
      reason: Forbidden
      messageExpression: "'Homeostat may not change these parts of a pod: ' + variables.refused.join(', ')"
    - expression: >-
        !variables.isForced
        || authorizer.group('').resource('pods').namespace(request.namespace).name(request.name).check('recover').allowed()
      reason: Forbidden
      message: Homeostat has not been granted the verb recover on this pod
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $cluster }}
  labels: {{- include "homeostat.labels" . | nindent 4 }}
spec:
  policyName: {{ $cluster }}
  validationActions: [Deny]
