# Restarts the mailer, after an approval, when its oldest message has waited for over 60 seconds.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: stuck-mailer, namespace: orders }
spec:
  mode: Approve
  additive: true
  targets:
    - { name: mailer, kind: Deployment, resourceName: mailer }
  triggers:
    - { name: stuck, invariantViolated: { name: mail-flows } }
  actions:
    - { name: restart, triggers: [stuck], restartWorkload: {} }
