# Deletes old files from a cache volume that is 80 % full. It needs no approval if a known sender reports
# the volume. Needs the chart value `runbooks.namespaces={orders}`.
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata: { name: filling-volume, namespace: orders }
spec:
  mode: Auto
  additive: true
  targets:
    - { name: thumbnails, kind: Deployment, resourceName: thumbnails }
  triggers:
    - { name: full, invariantViolated: { name: cache-has-space } }
  actions:
    - { name: clean, triggers: [full], mode: Auto, runbook: { cronJob: clean-cache } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: clean-cache
  namespace: orders
  annotations: { homeostat.dev/runbook: Auto }
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          # A ReadWriteOnce volume can be mounted only on the node that has it.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector: { matchLabels: { app: thumbnails } }
          containers:
            - name: clean
              image: busybox:1.37
              command:
                [
                  sh,
                  -ec,
                  "find /cache -type f -mmin +60 -exec rm {} +; df -h /cache | tail -1 >/dev/termination-log",
                ]
              volumeMounts:
                - { name: cache, mountPath: /cache }
          volumes:
            - { name: cache, persistentVolumeClaim: { claimName: thumbnails-cache } }
