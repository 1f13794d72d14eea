{{/* The spec of the recommended policy, as JSON. */}}
{{- define "homeostat.recommendedSpec" -}}
{{- $values := .Values.recommendedPolicy -}}
{{- $excluded := $values.excludeNamespaces -}}
{{- $spec := set (.Files.Get "files/recommended-policy.yaml" | fromYaml) "mode" $values.mode -}}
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
{{- fail (printf "recommendedPolicy.stepModes names %q, but its steps are: %s" $step (keys $steps | sortAlpha | join ", ")) -}}
{{- end -}}
{{- $_ := set (get $steps $step) "mode" $mode -}}
{{- end -}}
{{- $actions := dict "UndoesDeploy" "revert" "NotSideBySide" "revert" "TrialRestart" "restartWorkload" "RaisesMemory" "raiseLimit" -}}
{{- range $reason := $values.waive -}}
{{- range $spec.actions -}}
{{- if hasKey . (get $actions $reason) -}}
{{- $_ := set . "waive" (append (.waive | default list) $reason) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if .Values.watchNamespaces -}}
{{- /* A team's own policy must win, as it does over a ClusterHealingPolicy. */ -}}
{{- $_ := set $spec "priority" -1000 -}}
{{- else -}}
{{- $_ := set $spec "watchKubeSystem" true -}}
{{- $exclusion := dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" $excluded -}}
{{- $_ := set $spec "namespaceSelector" (ternary dict (dict "matchExpressions" (list $exclusion)) (empty $excluded)) -}}
{{- end -}}
{{- toJson $spec -}}
{{- end -}}

{{/* What the operator needs to recognize the recommended policy, as JSON. A ClusterHealingPolicy has the namespace "". */}}
{{- define "homeostat.chartPolicy" -}}
{{- $namespaces := .Values.watchNamespaces | default (list "") -}}
{{- range .Values.recommendedPolicy.excludeNamespaces -}}
{{- $namespaces = without $namespaces . -}}
{{- end -}}
{{- $name := printf "%s-recommended" (include "homeostat.name" .) -}}
{{- toJson (dict "name" $name "namespaces" $namespaces "spec" (include "homeostat.recommendedSpec" . | fromJson)) -}}
{{- end -}}

{{/* Not empty if the cluster lacks the policy's CRD, and this release does not bring it. */}}
{{- define "homeostat.lacksPolicyKind" -}}
{{- $isServed := .Capabilities.APIVersions.Has "homeostat.dev/v1alpha1/ClusterHealingPolicy" -}}
{{- if and (not .Values.crds.enabled) (not $isServed) (lookup "v1" "Namespace" "" "kube-system") -}}true{{- end -}}
{{- end -}}
