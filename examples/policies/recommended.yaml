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
    - { name: outage, unavailable: {} } # needs no telemetry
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
    # In Approve and Auto, rollback needs the chart value rbac.rollback=true.
    - { name: back, rollback: { argoRollouts: Allow } } # also rolls back a promoted Argo Rollout without approval
    - { name: restart, restart: { argoRollouts: Allow } } # also restarts pods of an Argo Rollout without approval
    - { name: room, resize: { byPercent: 100, maxMemory: 16Gi } } # raises the memory limit of one pod in place, on Kubernetes 1.33 or later
    - { name: undo, revert: {} } # asks to undo the change behind a failure, with the chart value revert.enabled=true
    - { name: try-more, raiseLimit: { maxMemory: 4Gi, maxCpu: 4000m } } # asks to try a higher limit after repeated OOM kills, or when CPU is throttled
    - { name: try-restart, restartWorkload: {} } # asks to try a new pod when all pods fail, and replaces the others if that helps
