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

{{- /*
  The OTTL condition for a trusted sender. k8s_attributes cannot read a pod's ServiceAccount, so its namespace and a label
  stand for it. The label also proves that the pod was found: otherwise the namespace is the one that the sender claims.
  A CIDR does not count, since it may include the addresses of pods.
*/ -}}
{{- define "homeostat.isTrustedSender" -}}
{{- $any := list -}}
{{- range include "homeostat.trustedSenders" . | fromJsonArray -}}
{{- if has . $.Values.otlp.relays -}}
{{- else if regexMatch "^[a-z0-9-]+/" . -}}
{{- $any = append $any (printf `(resource.attributes["homeostat.sender.label"] == "true" and resource.attributes["homeostat.sender.namespace"] == "%s")` (dir .)) -}}
{{- else if not (contains "/" .) -}}
{{- $any = append $any (printf `IsInCIDR(resource.attributes["homeostat.sender.address"], ["%s/%d"])` . (ternary 128 32 (contains ":" .))) -}}
{{- end -}}
{{- end -}}
{{ uniq $any | join " or " }}
{{- end -}}

{{- /* The configuration of the Collector, before shards.collector.config is merged into it. */ -}}
{{- define "homeostat.collectorConfig" -}}
{{- $shards := .Values.shards.names -}}
{{- $signals := list "traces" "metrics" "logs" -}}
{{- $watch := "auth_type: serviceAccount\nwait_for_metadata: true\nfilter: { node_from_env_var: NODE_NAME }" -}}
{{- /* Namespaces are watched, so the routes follow the label. */ -}}
{{- $extract := "{ metadata: [k8s.namespace.name, k8s.pod.name, k8s.pod.uid, k8s.node.name], labels: [{ from: namespace, key: homeostat.dev/shard, tag_name: homeostat.shard }] }" -}}
extensions:
  health_check: { endpoint: ":13133" }
receivers:
  otlp:
    protocols:
      grpc: { endpoint: ":4317" }
      http: { endpoint: ":4318" }
processors:
  memory_limiter: { check_interval: 1s, limit_percentage: 80, spike_limit_percentage: 20 }
  {{- /*
    k8s_attributes keeps an attribute that is already there, so what it shall set is deleted first. By pattern, since a
    key deletes only the first of several with that name.
  */}}
  resource/sender:
    attributes:
      - { action: delete, pattern: '^homeostat\.' }
      - { action: insert, key: homeostat.sender.address, from_context: client.address }
      {{- /* By this the operator notices a Collector that is not listed. */}}
      - { action: upsert, key: claimed.namespace, from_attribute: k8s.namespace.name }
  k8s_attributes/sender:
    {{- $watch | nindent 4 }}
    extract:
      metadata: []
      labels:
        - { from: pod, key: homeostat.dev/trusted-sender, tag_name: homeostat.sender.label }
        - { from: namespace, key: kubernetes.io/metadata.name, tag_name: homeostat.sender.namespace }
    pod_association: [{ sources: [{ from: connection }] }]
  {{- /* A sender chooses neither its shard nor its pod. Of k8s.*, only k8s.container.* stays. */}}
  resource/no_shard:
    attributes: [{ action: delete, pattern: '^(homeostat\.|k8s\.([^c]|c[^o]))' }]
  k8s_attributes:
    {{- $watch | nindent 4 }}
    extract: {{ $extract }}
    pod_association: [{ sources: [{ from: connection }] }]
  {{- /* A trusted sender names the pods that it reports on. */}}
  resource/trusted:
    attributes: [{ action: delete, pattern: '^homeostat\.' }]
  k8s_attributes/trusted:
    {{- $watch | nindent 4 }}
    extract: {{ $extract }}
    pod_association:
      - sources: [{ from: resource_attribute, name: k8s.pod.uid }]
      - sources:
          - { from: resource_attribute, name: k8s.pod.name }
          - { from: resource_attribute, name: k8s.namespace.name }
      - sources: [{ from: resource_attribute, name: k8s.pod.ip }]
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
  routing/{{ $signal }}-sender:
    error_mode: ignore
    default_pipelines: [{{ $signal }}/in]
    table:
      - context: resource
        condition: {{ include "homeostat.isTrustedSender" $ | quote }}
        pipelines: [{{ $signal }}/trusted]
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
    {{ $signal }}/sender:
      receivers: [otlp]
      processors: [memory_limiter, resource/sender, k8s_attributes/sender]
      exporters: [routing/{{ $signal }}-sender]
    {{ $signal }}/trusted:
      receivers: [routing/{{ $signal }}-sender]
      processors: [resource/trusted, k8s_attributes/trusted]
      exporters: [routing/{{ $signal }}{{ if eq $signal "traces" }}, span_metrics{{ end }}]
    {{ $signal }}/in:
      receivers: [routing/{{ $signal }}-sender]
      processors: [resource/no_shard, k8s_attributes]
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
