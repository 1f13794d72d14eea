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
    message: you may not create healingapprovals, so ask someone who may to set `waive`
    reason: Forbidden
  - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('').resource('configmaps').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
    message: you may not patch configmaps, so ask someone who may to waive UndoesDeploy
    reason: Forbidden
  - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('').resource('services').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
    message: you may not patch services, so ask someone who may to waive UndoesDeploy
    reason: Forbidden
  - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('apps').resource('daemonsets').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
    message: you may not patch daemonsets, so ask someone who may to waive UndoesDeploy
    reason: Forbidden
  - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('apps').resource('deployments').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
    message: you may not patch deployments, so ask someone who may to waive UndoesDeploy
    reason: Forbidden
  - expression: "!object.spec.actions.exists(step, has(step.waive) && 'UndoesDeploy' in step.waive) || authorizer.group('apps').resource('statefulsets').namespace(has(request.namespace) ? request.namespace : '').check('patch').allowed()"
    message: you may not patch statefulsets, so ask someone who may to waive UndoesDeploy
    reason: Forbidden
matchConditions:
  - name: waives
    expression: object.spec.mode == 'Auto' && object.spec.actions.exists(step, has(step.waive) && size(step.waive) > 0)
  - name: changes
    expression: request.operation == 'CREATE' || ['mode', 'actions', 'triggers', 'targets', 'namespaceSelector'].exists(field, dyn(object.spec)[?field] != dyn(oldObject.spec)[?field])
