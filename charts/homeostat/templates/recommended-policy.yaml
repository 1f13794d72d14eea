{{- include "homeostat.defaults" . -}}
{{- /*
  Helm refuses a release with an object whose CRD the cluster does not have yet. So the revision that brings the CRD
  creates the policy in a hook, marked as the release's own, and the next upgrade adopts it. Helm does not delete what
  a hook has created, so until then a second hook does that: it replaces the policy by an idle one, and deletes it.

  `helm template` looks nothing up, and gets the plain object: Argo CD applies CRDs first by itself.
*/ -}}
{{- $values := .Values.recommendedPolicy -}}
{{- $name := printf "%s-recommended" (include "homeostat.name" .) -}}
{{- $excluded := $values.excludeNamespaces -}}
{{- $spec := include "homeostat.recommendedSpec" . | fromJson -}}
{{- $kind := ternary "ClusterHealingPolicy" "HealingPolicy" (empty .Values.watchNamespaces) -}}
{{- $api := "homeostat.dev/v1alpha1" -}}
{{- $isServed := .Capabilities.APIVersions.Has (printf "%s/%s" $api $kind) -}}
{{- $isHook := and $values.enabled (not $isServed) (lookup "v1" "Namespace" "" "kube-system") -}}
{{- $owner := dict "meta.helm.sh/release-name" .Release.Name "meta.helm.sh/release-namespace" .Release.Namespace -}}
{{- $removal := dict "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
{{- $idle := dict "spec" (merge (dict "mode" "Observe" "suspend" true) $spec) -}}

{{- $objects := list -}}
{{- range $namespace := .Values.watchNamespaces | default (list "") -}}
{{- $object := dict "namespace" $namespace "spec" $spec -}}
{{- if or (not $values.enabled) (has $namespace $excluded) -}}
{{- $left := and $isServed $.Release.IsUpgrade (lookup $api $kind $namespace $name) | default dict | dig "metadata" "annotations" dict -}}
{{- if and (hasKey $left "helm.sh/hook") (deepEqual $owner (pick $left "meta.helm.sh/release-name" "meta.helm.sh/release-namespace")) -}}
{{- $objects = append $objects (merge (dict "annotations" (merge (dict "helm.sh/hook" "post-upgrade") $removal)) $idle (pick $object "namespace")) -}}
{{- end -}}
{{- else if include "homeostat.lacksPolicyKind" $ -}}
{{- /* NOTES.txt says what to do. */ -}}
{{- else if $isHook -}}
{{- $objects = append $objects (merge (dict "annotations" (merge (dict "helm.sh/hook" "post-install,post-upgrade,post-rollback") $owner)) $object) -}}
{{- /* Flux passes hooks through Kustomize, which refuses two with one ID. Helm drops the namespace of a cluster-scoped object. */ -}}
{{- $objects = append $objects (merge (dict "annotations" (merge (dict "helm.sh/hook" "post-delete") $removal) "namespace" ($namespace | default "none")) $idle) -}}
{{- else -}}
{{- $objects = append $objects $object -}}
{{- end -}}
{{- end -}}

{{- range $objects }}
---
apiVersion: {{ $api }}
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  {{- with .namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- include "homeostat.labels" $ | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec: {{- toYaml .spec | nindent 2 }}
{{- end }}
