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
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 4 || authorizer.group(object.spec.objects[4].group).resource(object.spec.objects[4].resource).namespace(request.namespace).name(object.spec.objects[4].verb == 'create' ? '' : object.spec.objects[4].name).check(object.spec.objects[4].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[4].verb + ' ' + object.spec.objects[4].resource + '/' + object.spec.objects[4].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 5 || authorizer.group(object.spec.objects[5].group).resource(object.spec.objects[5].resource).namespace(request.namespace).name(object.spec.objects[5].verb == 'create' ? '' : object.spec.objects[5].name).check(object.spec.objects[5].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[5].verb + ' ' + object.spec.objects[5].resource + '/' + object.spec.objects[5].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 6 || authorizer.group(object.spec.objects[6].group).resource(object.spec.objects[6].resource).namespace(request.namespace).name(object.spec.objects[6].verb == 'create' ? '' : object.spec.objects[6].name).check(object.spec.objects[6].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[6].verb + ' ' + object.spec.objects[6].resource + '/' + object.spec.objects[6].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 7 || authorizer.group(object.spec.objects[7].group).resource(object.spec.objects[7].resource).namespace(request.namespace).name(object.spec.objects[7].verb == 'create' ? '' : object.spec.objects[7].name).check(object.spec.objects[7].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[7].verb + ' ' + object.spec.objects[7].resource + '/' + object.spec.objects[7].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 8 || authorizer.group(object.spec.objects[8].group).resource(object.spec.objects[8].resource).namespace(request.namespace).name(object.spec.objects[8].verb == 'create' ? '' : object.spec.objects[8].name).check(object.spec.objects[8].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[8].verb + ' ' + object.spec.objects[8].resource + '/' + object.spec.objects[8].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 9 || authorizer.group(object.spec.objects[9].group).resource(object.spec.objects[9].resource).namespace(request.namespace).name(object.spec.objects[9].verb == 'create' ? '' : object.spec.objects[9].name).check(object.spec.objects[9].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[9].verb + ' ' + object.spec.objects[9].resource + '/' + object.spec.objects[9].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 10 || authorizer.group(object.spec.objects[10].group).resource(object.spec.objects[10].resource).namespace(request.namespace).name(object.spec.objects[10].verb == 'create' ? '' : object.spec.objects[10].name).check(object.spec.objects[10].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[10].verb + ' ' + object.spec.objects[10].resource + '/' + object.spec.objects[10].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 11 || authorizer.group(object.spec.objects[11].group).resource(object.spec.objects[11].resource).namespace(request.namespace).name(object.spec.objects[11].verb == 'create' ? '' : object.spec.objects[11].name).check(object.spec.objects[11].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[11].verb + ' ' + object.spec.objects[11].resource + '/' + object.spec.objects[11].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 12 || authorizer.group(object.spec.objects[12].group).resource(object.spec.objects[12].resource).namespace(request.namespace).name(object.spec.objects[12].verb == 'create' ? '' : object.spec.objects[12].name).check(object.spec.objects[12].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[12].verb + ' ' + object.spec.objects[12].resource + '/' + object.spec.objects[12].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 13 || authorizer.group(object.spec.objects[13].group).resource(object.spec.objects[13].resource).namespace(request.namespace).name(object.spec.objects[13].verb == 'create' ? '' : object.spec.objects[13].name).check(object.spec.objects[13].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[13].verb + ' ' + object.spec.objects[13].resource + '/' + object.spec.objects[13].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 14 || authorizer.group(object.spec.objects[14].group).resource(object.spec.objects[14].resource).namespace(request.namespace).name(object.spec.objects[14].verb == 'create' ? '' : object.spec.objects[14].name).check(object.spec.objects[14].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[14].verb + ' ' + object.spec.objects[14].resource + '/' + object.spec.objects[14].name + ', so ask someone who may to approve this'"
    reason: Forbidden
  - expression: "(request.operation == 'UPDATE' && object.spec == oldObject.spec) || !has(object.spec.objects) || size(object.spec.objects) <= 15 || authorizer.group(object.spec.objects[15].group).resource(object.spec.objects[15].resource).namespace(request.namespace).name(object.spec.objects[15].verb == 'create' ? '' : object.spec.objects[15].name).check(object.spec.objects[15].verb).allowed()"
    messageExpression: "'you may not ' + object.spec.objects[15].verb + ' ' + object.spec.objects[15].resource + '/' + object.spec.objects[15].name + ', so ask someone who may to approve this'"
    reason: Forbidden
