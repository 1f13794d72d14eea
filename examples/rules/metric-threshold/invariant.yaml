# Needs the chart value declaredMetrics.mailer_oldest_message_seconds.type=gauge.
apiVersion: homeostat.dev/v1alpha1
kind: InvariantSpec
metadata: { name: mail-flows, namespace: orders }
spec:
  target: { kind: Deployment, resourceName: mailer }
  enforcement: Monitor
  cel:
    expression: oldest.max <= 60
    bindings:
      - { name: oldest, metric: { name: "gauge:mailer_oldest_message_seconds", window: 1m } }
