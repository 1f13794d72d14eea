{{- /*
  Completes .Values in place. Every template includes it first, since the order of templates is not ours to choose.

  `helm upgrade --reuse-values` replaces this chart's defaults with those of the installed chart. So values that were
  added since are missing, and a `null` that removed a default arrives as it is. For the same reason
  values.schema.json requires only values that the oldest chart had, and lets all others be null.
*/ -}}
{{- define "homeostat.defaults" -}}
{{- $values := .Values -}}
{{- /* Users remove resources, user ids and dashboard labels with `null`: these must stay absent. */ -}}
{{- $defaults := omit (.Files.Get "files/defaults.yaml" | fromYaml) "resources" -}}
{{- /* Unless the values come from the oldest chart, which never had the last two. It also lacked all of these. */ -}}
{{- $isLaterChart := and $values.notices $values.quorum ($values.metrics.prometheusRule).runbookUrl (hasKey $values.rbac "configMaps") -}}
{{- if not $isLaterChart -}}
{{- include "homeostat.fill" (list $values $defaults) -}}
{{- end -}}
{{- $_ := unset $defaults "podSecurityContext" -}}
{{- $_ = unset $defaults.metrics.dashboard "labels" -}}
{{- include "homeostat.dropNulls" $values -}}
{{- include "homeostat.fill" (list $values $defaults) -}}
{{- if $values.offerFixes -}}
{{- $policy := $values.recommendedPolicy -}}
{{- $_ = mergeOverwrite $policy (dict "enabled" true "mode" (ternary "Approve" $policy.mode (eq $policy.mode "DryRun"))) -}}
{{- $_ = mergeOverwrite $values.rbac (dict "rollback" true "configMaps" true) -}}
{{- $_ = set $values.revert "enabled" true -}}
{{- $_ = set $values.rbac "nodeMetrics" true -}}
{{- end -}}
{{- /* Whoever may write pod templates can already mount any ConfigMap, so this read gives away nothing more. */ -}}
{{- if $values.rbac.rollback -}}
{{- $_ = set $values.rbac "configMaps" true -}}
{{- end -}}
{{- /* `--set` makes numbers of `{0,1}`, and one empty name of `{}`. */ -}}
{{- $_ = set $values.shards "names" ($values.shards.names | toStrings | compact) -}}
{{- end -}}

{{- /* Adds to the first map the keys that only the second has. Sprig's `merge` would also replace `false` and 0. */ -}}
{{- define "homeostat.fill" -}}
{{- $values := first . -}}
{{- range $key, $default := last . -}}
{{- if not (hasKey $values $key) -}}
{{- $_ := set $values $key (deepCopy $default) -}}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $values $key)) -}}
{{- include "homeostat.fill" (list (get $values $key) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* `global` is shared with other charts, and is left as it is. */ -}}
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
