# One Collector for an etcd that runs as pods: it finds the members and sends which peers each is
# connected to and hears from. Needed only where the operator cannot read /metrics on the client port.
#
# Run it in the namespace of the members, or list it in the chart value `otlp.trustedSenders`.
#
# ETCD_NAMESPACE and ETCD_SELECTOR (for example `app=etcd`) say which pods. The Collector's
# ServiceAccount must be allowed to list and watch pods there. With TLS add `scheme: https` and a
# `tls_config`, or name the port of `--listen-metrics-urls` below.
receivers:
  prometheus:
    config:
      scrape_configs:
        - job_name: etcd
          scrape_interval: 1s
          scrape_timeout: 1s
          # Also gives each metric the namespace, name and uid of its pod.
          kubernetes_sd_configs:
            - role: pod
              namespaces:
                names: ["${env:ETCD_NAMESPACE}"]
              selectors:
                - { role: pod, label: "${env:ETCD_SELECTOR}" }
          relabel_configs:
            - source_labels: [__meta_kubernetes_pod_container_port_number]
              action: keep
              regex: "2379"
          metric_relabel_configs:
            - source_labels: [__name__]
              action: keep
              regex: etcd_network_(active_peers|peer_received_bytes_total)

exporters:
  otlp_http:
    endpoint: http://homeostat.homeostat-system:4318
    # A late sample describes an outdated network state, and the next one follows in a second.
    timeout: 2s
    retry_on_failure: { enabled: false }
    sending_queue: { enabled: false }

service:
  pipelines:
    metrics:
      receivers: [prometheus]
      exporters: [otlp_http]
