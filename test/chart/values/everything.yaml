# Every value differs from its default.
replicas: 1
image:
  repository: registry.example/team/homeostat
  tag: ignored
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  pullPolicy: Always
imagePullSecrets: [{ name: registry }]
maxMode: Observe
watchNamespaces: [shop]
logLevel: debug
traceEndpoint: http://collector.telemetry:4317
networkPolicy:
  enabled: true
  otlpFrom: [{ ipBlock: { cidr: 10.0.0.0/8 } }]
  metricsFrom: []
otlp:
  tls: { existingSecret: homeostat-tls, clientCASecret: senders-ca }
  auth: { existingSecret: otlp-senders }
  cors:
    {
      origins: ["https://shop.example.com", "https://*.apps.example.com"],
      headers: [X-Shop],
      maxAge: 1h,
    }
prometheus:
  url: https://mimir.monitoring/prometheus
  existingSecret: mimir-token
  tenant: platform
  tenantHeader: THANOS-TENANT
  matchLabels: { cluster: prod, region: eu }
  trustedNamespaces: [metrics]
  interval: 30s
  surgeInterval: 5s
alertmanager:
  url: https://mimir.monitoring/alertmanager
  existingSecret: alertmanager-token
  tenant: platform
  matchLabels: { cluster: prod }
notices: { existingSecret: who-is-told }
quorum: { watchStores: false }
lease: { duration: 1m, renewDeadline: 40s, retryPeriod: 5s }
resources:
  requests: { cpu: 1, memory: 1Gi }
  limits: { memory: 2Gi, cpu: "2" }
extraArgs: ["--otlp-max-body=16Mi"]
extraEnv: [{ name: HTTPS_PROXY, value: "http://proxy:3128" }]
podAnnotations: { example.com/note: a }
podLabels: { example.com/team: b }
nodeSelector: { kubernetes.io/os: linux }
tolerations: [{ key: dedicated, operator: Exists }]
affinity: { nodeAffinity: {} }
topologySpreadConstraints:
  - { maxSkew: 2, topologyKey: example.com/rack, whenUnsatisfiable: DoNotSchedule }
priorityClassName: system-cluster-critical
crds: { enabled: false }
finishOnUninstall: false
serviceAccount: { create: true, name: healer, annotations: { example.com/role: c } }
rbac: { aggregate: false }
podDisruptionBudget: { enabled: false }
metrics:
  serviceMonitor: { enabled: true, interval: 10s, labels: { release: prometheus } }
  prometheusRule:
    { enabled: true, runbookUrl: "https://wiki.example/homeostat", labels: { release: prometheus } }
  dashboard: { enabled: true, labels: { grafana_folder: operators } }
