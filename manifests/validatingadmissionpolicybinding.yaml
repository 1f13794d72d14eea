# Generated from charts/homeostat by `make manifests`; do not edit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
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
  policyName: homeostat-system-homeostat-approvals
  validationActions:
    - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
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
  policyName: homeostat-system-homeostat-approvals-waivers
  validationActions:
    - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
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
  policyName: homeostat-system-homeostat-approvals-proposals
  validationActions:
    - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: homeostat-system-homeostat
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
spec:
  policyName: homeostat-system-homeostat
  validationActions: [Deny]
