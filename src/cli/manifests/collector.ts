// SPDX-License-Identifier: Apache-2.0
// Generated from examples/collector by `npm run gen`; do not edit.

/** Runs a Collector on every node, which sends the memory and cpu of each container. */
export const COLLECTOR = `apiVersion: v1
kind: ServiceAccount
metadata:
  name: homeostat-node-collector
  namespace: homeostat-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: homeostat-node-collector
rules:
  # The kubelet checks this permission when the Collector calls it.
  - apiGroups: [""]
    resources: ["nodes/stats"]
    verbs: ["get"]
  # Only for the limit and request utilization metrics. Before Kubernetes 1.33: \`nodes/proxy\`, which allows
  # much more; better leave those metrics off there.
  - apiGroups: [""]
    resources: ["nodes/pods"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: homeostat-node-collector
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: homeostat-node-collector
subjects:
  - kind: ServiceAccount
    name: homeostat-node-collector
    namespace: homeostat-system
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: node-collector
  namespace: homeostat-system
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: node-collector }
  template:
    metadata:
      labels: { app.kubernetes.io/name: node-collector, homeostat.dev/trusted-sender: "true" }
    spec:
      serviceAccountName: homeostat-node-collector
      securityContext:
        # The image has its own user ID, and OpenShift refuses one that the pod sets.
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      # Every node has containers to watch, also one that takes no ordinary pods.
      tolerations:
        - operator: Exists
      containers:
        - name: collector
          image: otel/opentelemetry-collector-contrib:0.152.0
          args: ["--config=/etc/collector/config.yaml"]
          env:
            - name: K8S_NODE_IP
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
          resources:
            requests: { cpu: 20m, memory: 128Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - name: config
              mountPath: /etc/collector
      volumes:
        - name: config
          configMap:
            name: node-collector
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: node-collector
  namespace: homeostat-system
data:
  config.yaml: |
    receivers:
      kubelet_stats:
        # The kubelet samples about every 10 s: a shorter interval returns the same values.
        collection_interval: 10s
        auth_type: serviceAccount
        # If the nodes have IPv6 addresses, put the variable in square brackets.
        endpoint: https://\${env:K8S_NODE_IP}:10250
        # Set to true where the kubelet's certificate is not signed by the cluster's CA (kubeadm and
        # kind, unless \`serverTLSBootstrap\` is on): the error is \`certificate signed by unknown authority\`.
        insecure_skip_verify: false
        # Add \`pod\` and \`node\` for the sums; Homeostat evaluates containers.
        metric_groups: [container]
        # All of these are off by default.
        metrics:
          # Seconds since the container's start: distinguishes a restarted container from its previous run.
          container.uptime: { enabled: true }
          # Utilization of limit and request: how close a container is to being killed or throttled.
          k8s.container.memory_limit_utilization: { enabled: true }
          k8s.container.memory_request_utilization: { enabled: true }
          k8s.container.cpu_limit_utilization: { enabled: true }
          k8s.container.cpu_request_utilization: { enabled: true }
          # On by default, and of no use here.
          container.filesystem.available: { enabled: false }
          container.filesystem.capacity: { enabled: false }
          container.filesystem.usage: { enabled: false }

    processors:
      # First in every pipeline: refuses before the Collector itself runs out of memory.
      memory_limiter:
        check_interval: 1s
        limit_percentage: 80
        spike_limit_percentage: 20

    exporters:
      otlp_grpc:
        endpoint: homeostat.homeostat-system:4317
        # Plaintext inside the cluster. With \`--otlp-tls-cert\` on the operator, set \`ca_file\` instead.
        tls:
          insecure: true
        # Homeostat says when to retry (RetryInfo), and the Collector honors it.
        retry_on_failure:
          max_elapsed_time: 5m

    service:
      pipelines:
        metrics:
          receivers: [kubelet_stats]
          processors: [memory_limiter]
          exporters: [otlp_grpc]
`;
