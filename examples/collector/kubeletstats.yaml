# A Collector on each node: memory and cpu of every container, from the node's own kubelet. This is
# the leak detector's preferred source, and it needs no instrumentation in the containers.
#
# kubeletstats-daemonset.yaml runs it:
#
#   kubectl apply -k examples/collector
#
# Older Collectors call the receiver `kubeletstats` and the exporter `otlp`; 0.152 knows both names.
receivers:
  kubelet_stats:
    # The kubelet samples about every 10 s: a shorter interval returns the same values.
    collection_interval: 10s
    auth_type: serviceAccount
    # If the nodes have IPv6 addresses, put the variable in square brackets.
    endpoint: https://${env:K8S_NODE_IP}:10250
    # Set to true where the kubelet's certificate is not signed by the cluster's CA (kubeadm and
    # kind, unless `serverTLSBootstrap` is on): the error is `certificate signed by unknown authority`.
    insecure_skip_verify: false
    # Add `pod` and `node` for the sums; Homeostat evaluates containers.
    metric_groups: [container]
    # All of these are off by default.
    metrics:
      # Seconds since the container's start: distinguishes a restarted container from its previous run.
      container.uptime: { enabled: true }
      # Utilization of limit and request: how close a container is to being killed or throttled.
      k8s.container.memory_limit_utilization: { enabled: true }
      k8s.container.memory_request_utilization: { enabled: true }
      k8s.container.cpu_limit_utilization: { enabled: true }
      k8s.container.cpu_request_utilization: { enabled: true }
      # On by default, and of no use here.
      container.filesystem.available: { enabled: false }
      container.filesystem.capacity: { enabled: false }
      container.filesystem.usage: { enabled: false }

processors:
  # First in every pipeline: refuses before the Collector itself runs out of memory.
  memory_limiter:
    check_interval: 1s
    limit_percentage: 80
    spike_limit_percentage: 20

exporters:
  otlp_grpc:
    endpoint: homeostat.homeostat-system:4317
    # Plaintext inside the cluster. With `--otlp-tls-cert` on the operator, set `ca_file` instead.
    tls:
      insecure: true
    # Homeostat says when to retry (RetryInfo), and the Collector honors it.
    retry_on_failure:
      max_elapsed_time: 5m

service:
  pipelines:
    metrics:
      receivers: [kubelet_stats]
      processors: [memory_limiter]
      exporters: [otlp_grpc]
