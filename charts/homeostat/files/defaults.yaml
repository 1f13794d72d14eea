# Generated from values.yaml by `npm run gen`; do not edit.
replicas: 2
image:
  repository: homeostat
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
maxMode: Auto
watchNamespaces: []
allowedProviderNamespaces: []
logLevel: info
traceEndpoint: ""
offerFixes: false
actOnAllRequestSources: false
quoteCrashLogs: false
readPodLogs: false
singleProcessOOMKill: true
revert:
  enabled: false
  kinds:
    - ConfigMap
    - Service
    - Deployment
    - StatefulSet
  namespaces: []
runbooks:
  namespaces: []
recommendedPolicy:
  enabled: false
  version: 4
  mode: DryRun
  stepModes: {}
  waive: []
  git: Advise
  excludeNamespaces: []
shards:
  names: []
  collector:
    enabled: true
    image: otel/opentelemetry-collector-contrib:0.152.0
    samplingPercentage: 4
    resources:
      requests:
        cpu: 50m
        memory: 128Mi
      limits:
        memory: 512Mi
    config: {}
queries:
  restricted: false
console:
  enabled: false
  url: ""
  clusterName: ""
  replicas: 2
  sessionDuration: 8h
  oidc:
    issuer: ""
    clientID: ""
    existingSecret: ""
    scopes:
      - openid
      - email
      - profile
    caSecret: ""
  cookie:
    existingSecret: ""
  queryTLS:
    existingSecret: ""
    certManager: false
  impersonation:
    enabled: false
    users: []
    groups: []
    constrained: false
    usernameClaim: email
    usernamePrefix: ""
    groupsClaim: groups
    groupsPrefix: ""
  service:
    type: ClusterIP
    annotations: {}
  ingress:
    enabled: false
    className: ""
    annotations: {}
    tlsSecret: ""
  httpRoute:
    enabled: false
    parentRefs: []
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
    limits:
      memory: 512Mi
  extraArgs: []
  extraEnv: []
  podAnnotations: {}
  podLabels: {}
networkPolicy:
  enabled: false
  otlpFrom: []
  metricsFrom:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
  consoleFrom: []
otlp:
  tls:
    existingSecret: ""
    clientCASecret: ""
  auth:
    existingSecret: ""
  cors:
    origins: []
    headers: []
    maxAge: 10m
prometheus:
  url: ""
  existingSecret: ""
  tenant: ""
  tenantHeader: X-Scope-OrgID
  matchLabels: {}
  trusted: false
  trustedNamespaces:
    - kube-system
    - monitoring
    - observability
    - telemetry
    - ingress-nginx
    - beyla
  interval: 15s
  surgeInterval: ""
declaredMetrics: {}
alertmanager:
  url: ""
  existingSecret: ""
  tenant: ""
  trusted: false
  matchLabels: {}
notices:
  existingSecret: ""
quorum:
  watchStores: false
  existingSecret: ""
gitops:
  existingSecret: ""
  namespaces: []
  argocd:
    namespace: argocd
    suspendable: []
    destinations: []
    existingSecret: ""
checkpoint:
  enabled: true
  interval: 2m
lease:
  duration: 15s
  renewDeadline: 10s
  retryPeriod: 2s
resources:
  requests:
    cpu: 100m
    memory: 256Mi
  limits:
    memory: 1536Mi
extraArgs: []
extraEnv: []
extraContainers: []
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
crds:
  enabled: true
finishOnUninstall: true
serviceAccount:
  create: true
  name: ""
  annotations: {}
platform:
  kinds:
    - certificates.cert-manager.io
    - issuers.cert-manager.io
    - clusterissuers.cert-manager.io
    - externalsecrets.external-secrets.io
    - secretstores.external-secrets.io
    - clustersecretstores.external-secrets.io
    - gateways.gateway.networking.k8s.io
    - httproutes.gateway.networking.k8s.io
    - helmreleases.helm.toolkit.fluxcd.io
    - kustomizations.kustomize.toolkit.fluxcd.io
    - scaledobjects.keda.sh
rbac:
  aggregate: true
  rollback: false
  configMaps: false
  nodeMetrics: false
  nodePods: false
  podOwners: false
podDisruptionBudget:
  enabled: true
metrics:
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
    runbookUrl: docs/failure-modes.md#alerts
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"
