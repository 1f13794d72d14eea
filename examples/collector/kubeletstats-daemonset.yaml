# Runs kubeletstats.yaml on every node; see there. The Collector's image must hold the
# kubelet_stats receiver: `contrib` and `k8s` do.
#
# Homeostat trusts this ServiceAccount in its own namespace, and knows the pods by their address,
# so they must not use the host's network.
apiVersion: v1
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
  # Only for the limit and request utilization metrics. Before Kubernetes 1.33: `nodes/proxy`, which allows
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
