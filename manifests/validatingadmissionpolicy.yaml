# Generated from charts/homeostat by `make manifests`; do not edit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: homeostat-system-homeostat-approvals
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
spec:
  # Generated from src/control/change/approval/admission-policy.ts by `npm run gen`; do not edit, nor change what is
  # installed: no approval counts when anything differs.
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups:
          - homeostat.dev
        apiVersions:
          - "*"
        operations:
          - CREATE
          - UPDATE
        resources:
          - healingapprovals
        scope: "*"
  validations:
    - expression: (request.operation == 'UPDATE' && object.spec == oldObject.spec) || object.spec.approver == request.userInfo.username
      messageExpression: "'spec.approver must be your own name: ' + request.userInfo.username"
      reason: Forbidden
    - expression: (request.operation == 'UPDATE' && object.spec == oldObject.spec) || !request.userInfo.username.startsWith('system:serviceaccount:homeostat-system:')
      message: the operator must not approve what it wants to do itself
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: homeostat-system-homeostat-approvals-waivers
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
spec:
  # Generated from src/control/change/approval/admission-policy.ts by `npm run gen`; do not edit, nor change what is
  # installed: no approval counts when anything differs.
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups:
          - homeostat.dev
        apiVersions:
          - "*"
        operations:
          - CREATE
          - UPDATE
        resources:
          - clusterhealingpolicies
          - healingpolicies
        scope: "*"
  validations:
    - expression: "authorizer.group('homeostat.dev').resource('healingapprovals').namespace(has(request.namespace) ? request.namespace : '').check('create').allowed()"
      message: you may not create healingapprovals, so ask someone who may to set `waive`, or to change or resume a policy that has it
      reason: Forbidden
    - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('').resource('configmaps').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
      message: you may not patch configmaps, so ask someone who may to write a policy that waives UndoesDeploy
      reason: Forbidden
    - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('').resource('services').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
      message: you may not patch services, so ask someone who may to write a policy that waives UndoesDeploy
      reason: Forbidden
    - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('apps').resource('daemonsets').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
      message: you may not patch daemonsets, so ask someone who may to write a policy that waives UndoesDeploy
      reason: Forbidden
    - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('apps').resource('deployments').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
      message: you may not patch deployments, so ask someone who may to write a policy that waives UndoesDeploy
      reason: Forbidden
    - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('apps').resource('statefulsets').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
      message: you may not patch statefulsets, so ask someone who may to write a policy that waives UndoesDeploy
      reason: Forbidden
  matchConditions:
    - name: waives
      expression: object.spec.mode == 'Auto' && object.spec.actions.exists(step, has(step.waive) && size(step.waive) > 0)
    - name: changes
      expression: "request.operation == 'CREATE' || !(([dyn(object.spec), dyn(oldObject.spec)].all(side, side.all(field, field in ['suspend', 'pauseRequests', 'actions'] || dyn(object.spec)[?field] == dyn(oldObject.spec)[?field]))) && (object.spec.suspend || !oldObject.spec.suspend) && (oldObject.spec.pauseRequests.all(entry, entry in object.spec.pauseRequests)) && (object.spec.actions.map(step, step.name) == oldObject.spec.actions.map(step, step.name)) && (object.spec.actions.all(step, oldObject.spec.actions.all(old, old.name != step.name || (([dyn(step), dyn(old)].all(side, side.all(field, field in ['mode', 'waive'] || dyn(step)[?field] == dyn(old)[?field]))) && (step.?waive.orValue([]).all(reason, reason in old.?waive.orValue([]))) && (step.?mode == old.?mode || (({'Observe': 0, 'DryRun': 1, 'Approve': 2, 'Auto': 3}[step.?mode.orValue('Auto')] < {'Observe': 0, 'DryRun': 1, 'Approve': 2, 'Auto': 3}[old.?mode.orValue('Auto')]) && (step.mode == 'Approve' || size(old.?waive.orValue([])) > 0))))))) && (dyn(object).metadata.?annotations[?'homeostat.dev/waivers-confirmed'].orValue('') in ['', dyn(oldObject).metadata.?annotations[?'homeostat.dev/waivers-confirmed'].orValue('')]))"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: homeostat-system-homeostat-approvals-proposals
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
spec:
  # Generated from src/control/change/approval/admission-policy.ts by `npm run gen`; do not edit, nor change what is
  # installed: no approval counts when anything differs.
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups:
          - homeostat.dev
        apiVersions:
          - "*"
        operations:
          - CREATE
          - UPDATE
        resources:
          - healingproposals
        scope: "*"
  validations:
    - expression: (request.operation == 'UPDATE' && object.spec == oldObject.spec) || object.spec.proposer == request.userInfo.username
      messageExpression: "'spec.proposer must be your own name: ' + request.userInfo.username"
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: homeostat-system-homeostat
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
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
      expression: request.userInfo.username == 'system:serviceaccount:homeostat-system:homeostat'
  variables:
    - name: labels
      expression: object.metadata.?labels.orValue({})
    - name: labelsBefore
      expression: oldObject.metadata.?labels.orValue({})
    - name: labelsChanged
      expression: >-
        variables.labels.filter(k, variables.labels[?k] != variables.labelsBefore[?k])
        + variables.labelsBefore.filter(k, !(k in variables.labels))
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: annotationsBefore
      expression: oldObject.metadata.?annotations.orValue({})
    - name: annotationsChanged
      expression: >-
        variables.annotations.filter(k, variables.annotations[?k] != variables.annotationsBefore[?k])
        + variables.annotationsBefore.filter(k, !(k in variables.annotations))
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
        && object.spec.?initContainers == oldObject.spec.?initContainers
        && object.spec.?tolerations == oldObject.spec.?tolerations
        && object.spec.?activeDeadlineSeconds == oldObject.spec.?activeDeadlineSeconds
        && object.spec.?terminationGracePeriodSeconds == oldObject.spec.?terminationGracePeriodSeconds
        && object.spec.containers.all(c, c in oldObject.spec.containers
          || oldObject.status.?containerStatuses.orValue([]).exists(s, s.name == c.name
            && ['', 'docker-pullable://'].exists(p, s.imageID == p + c.image.replace(':forced@', '@'))))
    - name: refused
      expression: >-
        variables.labelsChanged.filter(k, k != 'pod-template-hash'
          && !(k == 'homeostat.dev/serving' && variables.isSteered)).map(k, 'label ' + k)
        + variables.annotationsChanged.filter(k, k != 'homeostat.dev/released'
          && !(k == 'homeostat.dev/force-new-cluster' && variables.isForced)
          && !(k == 'homeostat.dev/peer' && request.namespace == 'homeostat-system')).map(k, 'annotation ' + k)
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
