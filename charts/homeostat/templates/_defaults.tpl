{{- /* Prepares .Values in place. Every template includes it first, since the order of templates is not ours to choose. */ -}}
{{- define "homeostat.defaults" -}}
{{- $values := .Values -}}
{{- /* `--reuse-values` replaces this chart's defaults with those of the installed chart, which then look like choices. */ -}}
{{- if ne (int $values.defaultsRevision) 1 -}}
{{- fail "--reuse-values would keep the defaults of the installed chart, and this chart has other ones. Upgrade with --reset-then-reuse-values, which keeps only the values that you have set" -}}
{{- end -}}
{{- include "homeostat.dropNulls" $values -}}
{{- if $values.offerFixes -}}
{{- $policy := $values.recommendedPolicy -}}
{{- $_ := mergeOverwrite $policy (dict "enabled" true "mode" (ternary "Approve" $policy.mode (eq $policy.mode "DryRun"))) -}}
{{- $_ := mergeOverwrite $values.rbac (dict "rollback" true "nodeMetrics" true) -}}
{{- $_ := set $values.revert "enabled" true -}}
{{- /* A list that the user has chosen stays as it is. */ -}}
{{- $usual := list "ConfigMap" "Service" "Deployment" "StatefulSet" -}}
{{- if and $values.revert.offerRoutes (eq (toJson $values.revert.kinds) (toJson $usual)) -}}
{{- $_ := set $values.revert "kinds" (concat $usual (list "Ingress" "HTTPRoute" "HorizontalPodAutoscaler")) -}}
{{- end -}}
{{- end -}}
{{- /* Whoever may write pod templates can already mount any ConfigMap, so this read gives away nothing more. */ -}}
{{- if $values.rbac.rollback -}}
{{- $_ := set $values.rbac "configMaps" true -}}
{{- end -}}
{{- /* `--set` makes numbers of `{0,1}`, and one empty name of `{}`. A `null` removes the list. */ -}}
{{- range $path := list "shards.names" "otlp.trustedSenders" "otlp.relays" "runbooks.namespaces" "revert.namespaces" "recommendedPolicy.excludeNamespaces" "recommendedPolicy.waive" -}}
{{- $names := split "." $path -}}
{{- $group := get $values $names._0 -}}
{{- $_ := set $group $names._1 (get $group $names._1 | default list | toStrings | compact) -}}
{{- end -}}
{{- end -}}

{{- /* With `--reuse-values`, a `null` that removed a default arrives as it is. `global` is shared with other charts. */ -}}
{{- define "homeostat.dropNulls" -}}
{{- $values := . -}}
{{- range $key, $value := $values -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $values $key -}}
{{- else if and (kindIs "map" $value) (ne $key "global") -}}
{{- include "homeostat.dropNulls" $value -}}
{{- end -}}
{{- end -}}
{{- end -}}
