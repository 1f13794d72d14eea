# A Collector in the same pod as the program: the program sends to localhost and is never held up by
# what happens outside, and the Collector says which pod and container it is. It needs no RBAC
# permissions. Homeostat knows it by the pod's address, so it can report only on the pod's namespace.
#
# The sidecar's container takes its own pod's names from the downward API:
#
#   env:
#     - name: POD_NAMESPACE
#       valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
#     - name: POD_NAME
#       valueFrom: { fieldRef: { fieldPath: metadata.name } }
#     - name: POD_UID
#       valueFrom: { fieldRef: { fieldPath: metadata.uid } }
#     - name: APP_CONTAINER
#       value: web        # name of the program's container, not of the sidecar
#
# Older Collectors call the exporter `otlphttp`; 0.152 knows both names.
receivers:
  otlp:
    protocols:
      # Reachable only from this pod.
      grpc:
        endpoint: 127.0.0.1:4317
      http:
        endpoint: 127.0.0.1:4318

processors:
  memory_limiter:
    check_interval: 1s
    limit_mib: 100
    spike_limit_mib: 20
  resource:
    attributes:
      - { key: k8s.namespace.name, value: "${env:POD_NAMESPACE}", action: upsert }
      - { key: k8s.pod.name, value: "${env:POD_NAME}", action: upsert }
      - { key: k8s.pod.uid, value: "${env:POD_UID}", action: upsert }
      - { key: k8s.container.name, value: "${env:APP_CONTAINER}", action: upsert }
  batch:
    timeout: 1s

exporters:
  # HTTP here, gRPC in the other examples: both are supported, as are `encoding: json`, and
  # compression gzip, zstd and none.
  otlp_http:
    endpoint: http://homeostat.homeostat-system:4318
    compression: gzip
    retry_on_failure:
      max_elapsed_time: 5m
    # A sidecar has little memory: what does not fit waits in the program's own SDK.
    sending_queue:
      queue_size: 100

service:
  pipelines:
    traces:
      receivers: [otlp]
      processors: [memory_limiter, resource, batch]
      exporters: [otlp_http]
    metrics:
      receivers: [otlp]
      processors: [memory_limiter, resource, batch]
      exporters: [otlp_http]
    logs:
      receivers: [otlp]
      processors: [memory_limiter, resource, batch]
      exporters: [otlp_http]
