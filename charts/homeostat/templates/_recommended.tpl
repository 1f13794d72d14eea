{{/* The spec of the recommended policy, as JSON. */}}
{{- define "homeostat.recommendedSpec" -}}
{{- $values := .Values.recommendedPolicy -}}
{{- $excluded := compact $values.excludeNamespaces -}}
{{- $file := printf "files/recommended-policy-v%d.yaml" (int $values.version) -}}
{{- $spec := set (.Files.Get $file | fromYaml) "mode" $values.mode -}}
{{- $git := dict -}}
{{- if has $values.git (list "Suspend" "Both") -}}
{{- $_ := set $git "git" "Suspend" -}}
{{- end -}}
{{- if has $values.git (list "PullRequest" "Both") -}}
{{- if not .Values.gitops.existingSecret -}}
{{- fail (printf "recommendedPolicy.git=%s needs gitops.existingSecret, which lists the repositories and their tokens" $values.git) -}}
{{- end -}}
{{- $_ := set $git "pullRequest" true -}}
{{- end -}}
{{- $steps := dict -}}
{{- range $spec.actions -}}
{{- $_ := set $steps .name . -}}
{{- range $undo := pick . "rollback" "revert" -}}
{{- range $key, $value := $git -}}
{{- $_ := set $undo $key $value -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $step, $mode := $values.stepModes -}}
{{- if not (hasKey $steps $step) -}}
{{- fail (printf "recommendedPolicy.stepModes names %q, but the steps of this version are: %s" $step (keys $steps | sortAlpha | join ", ")) -}}
{{- end -}}
{{- $_ := set (get $steps $step) "mode" $mode -}}
{{- end -}}
{{- $actions := dict "UndoesDeploy" "revert" "NotSideBySide" "revert" "TrialRestart" "restartWorkload" "RaisesMemory" "raiseLimit" -}}
{{- range $reason := compact $values.waive -}}
{{- $isUsed := false -}}
{{- range $spec.actions -}}
{{- if hasKey . (get $actions $reason) -}}
{{- $_ := set . "waive" (append (.waive | default list) $reason) -}}
{{- $isUsed = true -}}
{{- end -}}
{{- end -}}
{{- if not $isUsed -}}
{{- fail (printf "recommendedPolicy.waive names %s, but this version has no %s step: set recommendedPolicy.version=4" $reason (get $actions $reason)) -}}
{{- end -}}
{{- end -}}
{{- if .Values.watchNamespaces -}}
{{- /* A team's own policy must win, as it does over a ClusterHealingPolicy. */ -}}
{{- $_ := set $spec "priority" -1000 -}}
{{- else -}}
{{- if ge (int $values.version) 3 -}}
{{- $_ := set $spec "watchKubeSystem" true -}}
{{- end -}}
{{- $exclusion := dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" $excluded -}}
{{- $_ := set $spec "namespaceSelector" (ternary dict (dict "matchExpressions" (list $exclusion)) (empty $excluded)) -}}
{{- end -}}
{{- toJson $spec -}}
{{- end -}}

{{/* What the operator needs to recognize the recommended policy, as JSON. A ClusterHealingPolicy has the namespace "". */}}
{{- define "homeostat.chartPolicy" -}}
{{- $namespaces := .Values.watchNamespaces | default (list "") -}}
{{- range compact .Values.recommendedPolicy.excludeNamespaces -}}
{{- $namespaces = without $namespaces . -}}
{{- end -}}
{{- $name := printf "%s-recommended" (include "homeostat.name" .) -}}
{{- toJson (dict "name" $name "namespaces" $namespaces "spec" (include "homeostat.recommendedSpec" . | fromJson)) -}}
{{- end -}}
