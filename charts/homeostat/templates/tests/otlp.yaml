{{- include "homeostat.defaults" . -}}
{{- /*
  `helm test`: telemetry is accepted by the Service's name, over HTTP as a client would send it. With a
  list of senders the pod is a stranger, and is told so; with client certificates it cannot connect.
  With shards it sends to each, and to the Collector, which hides their errors.
*/ -}}
{{- if not .Values.otlp.tls.clientCASecret -}}
{{- $name := include "homeostat.name" . -}}
{{- $isTls := not (empty .Values.otlp.tls.existingSecret) -}}
{{- $expected := ternary 401 200 (not (empty .Values.otlp.auth.existingSecret)) -}}
{{- $services := list -}}
{{- range include "homeostat.shards" . | fromJsonArray -}}
{{- $services = append $services (include "homeostat.name" (set (omit $ "Shard") "Shard" .)) -}}
{{- end -}}
{{- if include "homeostat.hasCollector" . }}{{ $services = append $services $name }}{{ end -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test-otlp
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: homeostat-test
    app.kubernetes.io/instance: {{ .Release.Name }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "homeostat.pod" . | nindent 2 }}
  containers:
    - name: send
      {{- include "homeostat.container" . | nindent 6 }}
      command: [/usr/local/bin/node, -e]
      args:
        - |
          const urls = [
            {{- range $services }}
            '{{ ternary "https" "http" $isTls }}://{{ . }}.{{ $.Release.Namespace }}:4318/v1/metrics',
            {{- end }}
          ];
          const gauge = { dataPoints: [{ asDouble: 1, timeUnixNano: String(Date.now()) + '000000' }] };
          const metrics = [{ name: 'homeostat.helm_test', gauge }];
          const body = JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] });
          const headers = { 'content-type': 'application/json' };
          const send = async (url) => {
            const signal = AbortSignal.timeout(5000);
            const reply = await fetch(url, { method: 'POST', headers, body, signal });
            if (reply.status !== {{ $expected }}) throw new Error(`${reply.status} ${await reply.text()}`);
          };
          const again = (url, triesLeft) => send(url).catch((error) => {
            if (triesLeft === 0) throw new Error(`cannot send to ${url}`, { cause: error });
            return new Promise((resolve) => setTimeout(resolve, 2000)).then(() => again(url, triesLeft - 1));
          });
          for (const url of urls) again(url, 30).then(() => console.log(`{{ ternary "strangers are refused" "telemetry was accepted" (eq $expected 401) }} at ${url}`));
      {{- if $isTls }}
      # This tests that the port responds, not that this pod trusts its CA.
      env: [{ name: NODE_TLS_REJECT_UNAUTHORIZED, value: "0" }]
      {{- end }}
{{- end }}
