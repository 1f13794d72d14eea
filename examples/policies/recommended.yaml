# The recommended policy: it watches every workload of one namespace for the usual faults.
# It changes nothing until you raise its mode. Apply it with: kubectl apply -n NAMESPACE -f recommended.yaml
# The chart installs it for all namespaces.
# Setup: docs/howto/heal-the-cause.md
apiVersion: homeostat.dev/v1alpha1
kind: HealingPolicy
metadata:
  name: recommended
spec:
  mode: DryRun # first see what it would have done; then Approve or Auto
  targets:
    - { name: deployments, kind: Deployment, selector: {} }
    - { name: statefulsets, kind: StatefulSet, selector: {} }
    - { name: daemonsets, kind: DaemonSet, selector: {} }
    - { name: rollouts, apiVersion: argoproj.io/v1alpha1, kind: Rollout, selector: {} }
    - { name: cronjobs, apiVersion: batch/v1, kind: CronJob, selector: {} }
    - { name: jobs, apiVersion: batch/v1, kind: Job, selector: {} }
    - { name: others, apiVersion: v1, kind: Pod, selector: {} } # pods of other controllers; only reported
  triggers:
    - { name: errors, errorRate: {} }
    - { name: slow, latency: {} }
    - { name: queries, slowQuery: {} }
    - { name: crashes, crashLoop: {} }
    - name: outage # needs no telemetry
      unavailable:
        afterChange: 10s # reports a total outage that follows a change within 30 s
        platform: true # also reports faults of nodes, DNS, webhooks and other operators' objects
        shifts: true # warns when good responses turn into 3xx or 4xx; pages only with a change or another clue
    - { name: release, rolloutRegression: {} }
    - { name: stuck, deadlock: {} }
    - { name: loops, livelock: {} }
    - { name: leak, memoryLeak: {} }
    - { name: queues, backlog: {} } # watches the queues that a workload names in homeostat.dev/queue or in a KEDA ScaledObject; every fix asks
    - { name: volumes, volumeFilling: { reportOnly: true } } # warns of volumes that are filling, where Prometheus or a Collector has their metrics
    - { name: alerts, alert: { severities: [critical], reportOnly: true } } # lists critical alerts in the Incident of their workload, or opens one, with the chart value alertmanager.url
    # race and staleRead only report: see data-consistency.yaml.
    # requestRate and newLogPattern are left out: they also fire when no request is harmed.
  actions:
    # In Approve and Auto, rollback needs the chart value rbac.rollback=true. If you apply this file yourself, add rbac.configMaps=true.
    - name: back
      rollback:
        startupGrace: 5m # lets new pods exit for that long while the previous ones serve
        argoRollouts: Allow # rolls back a promoted Argo Rollout without approval
        afterMigration: Refuse # does not bring back an image from before a migration
        afterHook: RequireApproval # asks after a hook that shows no sign of a migration
        unreadConfigMaps: RequireApproval # asks if an edit of a ConfigMap could not be ruled out
        criticalDaemonSets: RequireApproval # asks before it rolls back a DaemonSet with a host port or a critical priority
    - name: restart
      restart:
        stateful: RequireApproval # asks before it restarts what may hold data
        argoRollouts: Allow # restarts pods of an Argo Rollout without approval
        criticalDaemonSets: RequireApproval # asks before it restarts a pod of a DaemonSet with a host port or a critical priority
    - name: room # raises the memory limit of one pod in place, on Kubernetes 1.33 or later
      resize:
        when: NearLimit # before a leak is known; the restart waits until the memory passes the original limit
        byPercent: 100
        maxMemory: 16Gi
    - name: undo # asks to undo the change behind a failure, with the chart value revert.enabled=true
      revert:
        afterHook: RequireApproval # asks after a hook that shows no sign of a migration
        fewReplicas: RequireApproval # while requests fail, also asks if a workload with one or two replicas has to stop a pod first
        workers: RequireApproval # also asks if a worker of the same release has to stop its pods first
    - { name: try-more, raiseLimit: { maxMemory: 4Gi, maxCpu: 4000m } } # asks to try a higher limit after repeated OOM kills, or when CPU is throttled
    - name: try-restart # asks to try a new pod when all pods fail, and replaces the others if that helps
      restartWorkload:
        onlyPod: RequireApproval # also asks if an only pod has to stop first, once a fifth of the requests have failed for a minute
