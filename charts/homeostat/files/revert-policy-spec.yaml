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
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 0 || authorizer.group(object.spec.objects[0].group).resource(object.spec.objects[0].resource).namespace(request.namespace).name(object.spec.objects[0].verb == 'create' ? '' : object.spec.objects[0].name).check(object.spec.objects[0].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[0].verb + ' ' + object.spec.objects[0].resource + '/' + object.spec.objects[0].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 1 || authorizer.group(object.spec.objects[1].group).resource(object.spec.objects[1].resource).namespace(request.namespace).name(object.spec.objects[1].verb == 'create' ? '' : object.spec.objects[1].name).check(object.spec.objects[1].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[1].verb + ' ' + object.spec.objects[1].resource + '/' + object.spec.objects[1].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 2 || authorizer.group(object.spec.objects[2].group).resource(object.spec.objects[2].resource).namespace(request.namespace).name(object.spec.objects[2].verb == 'create' ? '' : object.spec.objects[2].name).check(object.spec.objects[2].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[2].verb + ' ' + object.spec.objects[2].resource + '/' + object.spec.objects[2].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 3 || authorizer.group(object.spec.objects[3].group).resource(object.spec.objects[3].resource).namespace(request.namespace).name(object.spec.objects[3].verb == 'create' ? '' : object.spec.objects[3].name).check(object.spec.objects[3].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[3].verb + ' ' + object.spec.objects[3].resource + '/' + object.spec.objects[3].name + ', so ask someone who may to approve this'"
    reason: Forbidden
