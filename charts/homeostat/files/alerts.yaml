# Alerts about the operator itself. Prometheus fills in {{ $labels }}; Helm does not read this file as a template.
- alert: HomeostatNoLeader
  expr: (sum(homeostat_leader{namespace="OPERATOR_NAMESPACE"}) or vector(0)) < 1
  for: 5m
  labels: { severity: critical }
  annotations:
    summary: Homeostat has no leader, so nothing is healed
    description: No pod in OPERATOR_NAMESPACE is the leader, or none is scraped. `/readyz` and the Events of the Deployment say why.
- alert: HomeostatRightMissing
  expr: sum by (verb, resource) (increase(homeostat_api_requests_total{namespace="OPERATOR_NAMESPACE", code="403"}[10m])) > 0
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: The API server denies Homeostat's {{ $labels.verb }} requests on {{ $labels.resource }}
    description: The RBACSatisfied condition of each HealingPolicy names the missing permission.
- alert: HomeostatApiErrors
  expr: |
    sum(rate(homeostat_api_requests_total{namespace="OPERATOR_NAMESPACE", code!~"[1-4].."}[5m]))
      > 0.1 * sum(rate(homeostat_api_requests_total{namespace="OPERATOR_NAMESPACE"}[5m]))
  for: 10m
  labels: { severity: warning }
  annotations:
    summary: More than 10% of Homeostat's requests to the API server fail
    description: Homeostat does not act on state that it cannot read, so healing is delayed.
- alert: HomeostatTelemetryStale
  expr: max by (signal) (homeostat_workloads_covered{namespace="OPERATOR_NAMESPACE", state="Stale"}) > 0
  for: 30m
  labels: { severity: warning }
  annotations:
    summary: "{{ $value }} workloads have stopped sending {{ $labels.signal }}"
    description: Failures cannot be detected without telemetry. The status of each HealingPolicy says which workloads are silent.
- alert: HomeostatTelemetryRefused
  expr: |
    sum by (counter) (increase(homeostat_telemetry_count{namespace="OPERATOR_NAMESPACE",
      counter=~"receiver[.]refused[.](budget|busy|unauthenticated|unavailable)"}[10m])) > 0
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: Homeostat has refused telemetry for 15 minutes ({{ $labels.counter }})
    description: Senders have to retry, and may drop what they cannot buffer.
- alert: HomeostatSpanPairingFull
  expr: sum(increase(homeostat_telemetry_count{namespace="OPERATOR_NAMESPACE", counter="analysis.traces.pairing.early"}[5m])) > 0
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: Homeostat receives more spans than it can pair, about 24,000 a second
    description: The service graph misses calls. Sample whole traces and send request metrics, or add shards.
- alert: HomeostatFewTracesFollowed
  expr: min(homeostat_telemetry_count{namespace="OPERATOR_NAMESPACE", counter="analysis.flows.followedShare"}) < 0.2
  for: 30m
  labels: { severity: info }
  annotations:
    summary: Homeostat's diagnosis follows only {{ $value | humanizePercentage }} of the traces
    description: It may miss a fault on a rare route. Sample busy routes more than rare ones, or add shards.
- alert: HomeostatActionsDoNotHelp
  expr: sum by (action) (increase(homeostat_actions_total{namespace="OPERATOR_NAMESPACE", phase=~"Failed|Inconclusive|Undone"}[1h])) > 2
  labels: { severity: warning }
  annotations:
    summary: "{{ $labels.action }} did not help several times within an hour"
    description: "`kubectl get healingactions -A` says why. The circuit breaker stops a policy whose actions do not help."
- alert: HomeostatHealingStopped
  expr: sum by (reason) (increase(homeostat_decisions_total{namespace="OPERATOR_NAMESPACE", result="refused", reason=~"BreakerOpen|Recurrence|StormActive"}[15m])) > 0
  labels: { severity: warning }
  annotations:
    summary: A safety limit has stopped Homeostat from healing ({{ $labels.reason }})
    description: See the Open or Escalated Incident for what you need to decide.
- alert: HomeostatHeldForLong
  expr: sum(increase(homeostat_decisions_total{namespace="OPERATOR_NAMESPACE", result="refused", reason="Paused"}[1h])) > 0
  for: 12h
  labels: { severity: info }
  annotations:
    summary: A pause has blocked healing for 12 hours
    description: A policy is suspended or paused, or a namespace is frozen. The Paused condition of each HealingPolicy says by whom.
- alert: HomeostatNoticesFail
  expr: sum by (format) (increase(homeostat_notices_total{namespace="OPERATOR_NAMESPACE", result=~"failed|givenUp"}[15m])) > 0
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: Homeostat cannot deliver notifications to a receiver ({{ $labels.format }})
    description: "`status.notices` of the Incidents names the receiver and the reason."
- alert: HomeostatQuorumLost
  expr: max by (group_namespace, group) (homeostat_quorum_verdict{namespace="OPERATOR_NAMESPACE", verdict=~"NoMajority|Stalled|NoPrimary|WritesRefused"}) > 0
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Quorum group {{ $labels.group_namespace }}/{{ $labels.group }} does not serve"
    description: "It has no primary, or no majority of its voters confirms reads. Run `kubectl homeostat quorum {{ $labels.group }} -n {{ $labels.group_namespace }}` for details."
- alert: HomeostatTwoPrimaries
  expr: max by (group_namespace, group) (homeostat_quorum_verdict{namespace="OPERATOR_NAMESPACE", verdict="TwoPrimaries"}) > 0
  for: 1m
  labels: { severity: critical }
  annotations:
    summary: "Database {{ $labels.group_namespace }}/{{ $labels.group }} has two primaries"
    description: "Writes that the replaced primary accepts will be lost. Run `kubectl homeostat quorum {{ $labels.group }} -n {{ $labels.group_namespace }}` for details."
- alert: HomeostatQuorumDegraded
  expr: max by (group_namespace, group) (homeostat_quorum_verdict{namespace="OPERATOR_NAMESPACE", verdict=~"Crashed|Isolated|Partial|Asymmetric|NotReplicating|Lagging|CannotFailOver"}) > 0
  for: 5m
  labels: { severity: warning }
  annotations:
    summary: "Quorum group {{ $labels.group_namespace }}/{{ $labels.group }} is degraded"
    description: "It serves, but a member is down, partitioned or behind, or it could not fail over. Run `kubectl homeostat quorum {{ $labels.group }} -n {{ $labels.group_namespace }}` for details."
- alert: HomeostatQuorumUnknown
  expr: max by (group_namespace, group) (homeostat_quorum_verdict{namespace="OPERATOR_NAMESPACE", verdict=~"Unknown|MinorityView|ObserverSuspect|ObserverPartition"}) > 0
  for: 15m
  labels: { severity: warning }
  annotations:
    summary: "Quorum group {{ $labels.group_namespace }}/{{ $labels.group }} cannot be confirmed as healthy"
    description: "If a policy names it, Homeostat does not restart or scale its pods until it can. Run `kubectl homeostat quorum {{ $labels.group }} -n {{ $labels.group_namespace }}` for details."
