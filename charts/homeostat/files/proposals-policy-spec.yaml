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
