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
