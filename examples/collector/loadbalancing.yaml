# Spreads traces over several receivers so that all spans of one trace reach the same one: building
# a service graph requires both sides of a call. Only needed when one receiver is too few: the two
# replicas of Homeostat share what they receive, and either accepts any span.
#
# The receivers are the pods of a headless Service; here `ingest.homeostat-system`. When their number
# changes, some traces move: expect a few unpaired spans at that moment.
#
# gateway-deployment.yaml runs it, in place of gateway.yaml. If the receivers are a second tier of
# Collectors, they have to believe this one, and so anyone who can connect to them. Make them require
# its client certificate before you list them in `otlp.trustedSenders`; otherwise they are `otlp.relays`.
receivers:
  otlp:
    protocols:
      grpc:
        endpoint: 0.0.0.0:4317
      http:
        endpoint: 0.0.0.0:4318

processors:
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

exporters:
  loadbalancing:
    routing_key: traceID
    protocol:
      otlp:
        tls:
          insecure: true
        retry_on_failure:
          max_elapsed_time: 5m
    resolver:
      dns:
        hostname: ingest.homeostat-system
        port: "4317"
        interval: 5s

service:
  pipelines:
    traces:
      receivers: [otlp]
      processors: [memory_limiter, resource/no_identity, k8s_attributes, batch]
      exporters: [loadbalancing]
