# A Collector between your programs and Homeostat: programs send here, and everything leaves to
# Homeostat (and to whatever else you keep telemetry in). It adds the pod identity to each program's data, so
# the programs need no settings for that.
#
# gateway-deployment.yaml runs it, as a sender that Homeostat trusts.
#
# Older Collectors call these `k8sattributes` and `otlp`; 0.152 knows both names.
receivers:
  otlp:
    protocols:
      grpc:
        endpoint: 0.0.0.0:4317
      http:
        endpoint: 0.0.0.0:4318

processors:
  # First in every pipeline: refuses before the Collector itself runs out of memory.
  memory_limiter:
    check_interval: 1s
    limit_percentage: 80
    spike_limit_percentage: 20
  # A sender can claim any pod, and k8s_attributes keeps what is already there. So this deletes
  # homeostat.* and all of k8s.* but k8s.container.*. A `key` would miss a second attribute of that name.
  resource/no_identity:
    attributes:
      - { action: delete, pattern: '^(homeostat\.|k8s\.([^c]|c[^o]))' }
  # Names the pod that has the connection's address, so programs must send here directly.
  k8s_attributes:
    auth_type: serviceAccount
    # Otherwise, data from the first seconds is forwarded without pod attributes.
    wait_for_metadata: true
    extract:
      metadata:
        - k8s.namespace.name
        - k8s.pod.name
        - k8s.pod.uid
        - k8s.node.name
        - k8s.deployment.name
    pod_association:
      - sources:
          - from: connection
  batch:
    timeout: 1s
    send_batch_size: 2048
    send_batch_max_size: 8192

exporters:
  otlp_grpc:
    endpoint: homeostat.homeostat-system:4317
    # Plaintext inside the cluster. With `--otlp-tls-cert` on the operator, set `ca_file` instead.
    tls:
      insecure: true
    # With `--otlp-senders`: an extension `bearertokenauth` with the token's `filename`, and here
    # `auth: { authenticator: bearertokenauth }`.
    # gzip, zstd and none are supported.
    compression: gzip
    # Homeostat says when to retry (RetryInfo), and the Collector honors it.
    retry_on_failure:
      max_elapsed_time: 5m
    sending_queue:
      queue_size: 1000

service:
  pipelines:
    # Homeostat needs whole traces: sample after this pipeline, not before it.
    traces:
      receivers: [otlp]
      processors: [memory_limiter, resource/no_identity, k8s_attributes, batch]
      exporters: [otlp_grpc]
    metrics:
      receivers: [otlp]
      processors: [memory_limiter, resource/no_identity, k8s_attributes, batch]
      exporters: [otlp_grpc]
    logs:
      receivers: [otlp]
      processors: [memory_limiter, resource/no_identity, k8s_attributes, batch]
      exporters: [otlp_grpc]
