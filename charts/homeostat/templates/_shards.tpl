{{- /*
  The names of the shards, as JSON; without shards, one empty name. A template that exists once for each shard ranges
  over them with a copy of the root in which .Shard is set. There, the name, the selector and the labels are the shard's.
*/ -}}
{{- define "homeostat.shards" -}}
{{ .Values.shards.names | default (list "") | toJson }}
{{- end -}}

{{- /* The flags that tell a process which shard it belongs to. */ -}}
{{- define "homeostat.shardArgs" -}}
- --shard={{ .Shard }}
- --shards={{ join "," .Values.shards.names }}
{{- end -}}

{{- define "homeostat.hasCollector" -}}
{{- if and .Values.shards.names .Values.shards.collector.enabled }}true{{ end -}}
{{- end -}}

{{- define "homeostat.collectorSelector" -}}
app.kubernetes.io/name: homeostat-collector
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "homeostat.shardChecks" -}}
{{- if and .Values.shards.names .Values.watchNamespaces -}}
{{- fail "shards.names cannot be combined with watchNamespaces: shards choose their namespaces by label" -}}
{{- end -}}
{{- $taken := dict -}}
{{- range .Values.shards.names -}}
{{- range list . (printf "%s-metrics" .) -}}
{{- if hasKey $taken . -}}
{{- fail (printf "shards.names would give two Services the name %s-shard-%s: rename a shard" (include "homeostat.installation" $) .) -}}
{{- end -}}
{{- $_ := set $taken . true -}}
{{- end -}}
{{- $service := printf "%s-shard-%s-metrics" (include "homeostat.installation" $) . -}}
{{- if gt (len $service) 63 -}}
{{- fail (printf "shards.names has %s, but the Service name %s has more than 63 characters: shorten the shard's or the release's name" . $service) -}}
{{- end -}}
{{- end -}}
{{- with .Values.otlp -}}
{{- if and (include "homeostat.hasCollector" $) (or .tls.existingSecret .auth.existingSecret .cors.origins) -}}
{{- fail "otlp.tls, otlp.auth and otlp.cors apply to the shards, not to the generated Collector, which would accept anyone: set shards.collector.enabled=false and run a Collector of your own" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The configuration of the Collector, before shards.collector.config is merged into it. */ -}}
{{- define "homeostat.collectorConfig" -}}
{{- $shards := .Values.shards.names -}}
{{- $signals := list "traces" "metrics" "logs" -}}
extensions:
  health_check: { endpoint: ":13133" }
receivers:
  otlp:
    protocols:
      grpc: { endpoint: ":4317" }
      http: { endpoint: ":4318" }
processors:
  memory_limiter: { check_interval: 1s, limit_percentage: 80, spike_limit_percentage: 20 }
  {{- /* k8s_attributes keeps an attribute that is already there, and a sender must not choose its shard. */}}
  resource/no_shard:
    attributes: [{ key: homeostat.shard, action: delete }]
  k8s_attributes:
    auth_type: serviceAccount
    wait_for_metadata: true
    filter: { node_from_env_var: NODE_NAME }
    extract:
      metadata: [k8s.namespace.name, k8s.pod.name, k8s.pod.uid, k8s.node.name]
      {{- /* Namespaces are watched, so the routes follow the label. */}}
      labels: [{ from: namespace, key: homeostat.dev/shard, tag_name: homeostat.shard }]
    pod_association:
      - sources: [{ from: resource_attribute, name: k8s.pod.uid }]
      - sources:
          - { from: resource_attribute, name: k8s.pod.name }
          - { from: resource_attribute, name: k8s.namespace.name }
      - sources: [{ from: resource_attribute, name: k8s.pod.ip }]
      - sources: [{ from: connection }]
  {{- /* It decides by the trace id, so all nodes keep the same traces, and notes the rate in the trace state. */}}
  probabilistic_sampler:
    mode: proportional
    sampling_percentage: {{ .Values.shards.collector.samplingPercentage }}
  filter/served:
    error_mode: ignore
    metric_conditions:
      - metric.name != "traces.span.metrics.duration"
      - datapoint.attributes["span.kind"] != "SPAN_KIND_SERVER" and datapoint.attributes["span.kind"] != "SPAN_KIND_CONSUMER"
  {{- /* It also hides the errors of one shard from senders, whose retries would be counted twice. */}}
  batch: { timeout: 1s, send_batch_size: 2048, send_batch_max_size: 8192 }
connectors:
  span_metrics:
    add_resource_attributes: true
    exclude_dimensions: [span.name]
    histogram: { unit: ms }
    metrics_flush_interval: 15s
    metrics_expiration: 5m
  {{- range $signal := $signals }}
  routing/{{ $signal }}:
    error_mode: ignore
    default_pipelines: [{{ $signal }}/shard-{{ first $shards }}]
    table:
      {{- range $shards }}
      - context: resource
        condition: resource.attributes["homeostat.shard"] == "{{ . }}"
        pipelines: [{{ $signal }}/shard-{{ . }}]
      {{- end }}
  {{- end }}
exporters:
  {{- range $shards }}
  otlp_grpc/{{ . }}:
    endpoint: {{ include "homeostat.installation" $ }}-shard-{{ . }}.{{ $.Release.Namespace }}:4317
    tls: { insecure: true }
    retry_on_failure: { max_elapsed_time: 2m }
    {{- /* In items and not in batches: a shard that is away must not fill the memory that all shards share. */}}
    sending_queue: { sizer: items, queue_size: 20000 }
  {{- end }}
service:
  extensions: [health_check]
  pipelines:
    {{- range $signal := $signals }}
    {{ $signal }}/in:
      receivers: [otlp]
      processors: [memory_limiter, resource/no_shard, k8s_attributes]
      exporters: [routing/{{ $signal }}{{ if eq $signal "traces" }}, span_metrics{{ end }}]
    {{- range $shards }}
    {{ $signal }}/shard-{{ . }}:
      receivers: [routing/{{ $signal }}]
      processors: [{{ if eq $signal "traces" }}probabilistic_sampler, {{ end }}batch]
      exporters: [otlp_grpc/{{ . }}]
    {{- end }}
    {{- end }}
    metrics/spans:
      receivers: [span_metrics]
      processors: [filter/served]
      exporters: [routing/metrics]
{{- end -}}
