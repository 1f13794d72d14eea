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
  - expression: (request.operation == 'UPDATE' && object.spec == oldObject.spec) || !request.userInfo.username.startsWith('system:serviceaccount:OPERATOR_NAMESPACE:')
    message: the operator must not approve what it wants to do itself
    reason: Forbidden
