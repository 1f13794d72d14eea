# Runs gateway.yaml at homeostat-gateway.homeostat-system:
#
#   kubectl create configmap homeostat-gateway -n homeostat-system --from-file=config.yaml=examples/collector/gateway.yaml
#   kubectl apply -f examples/collector/gateway-deployment.yaml
#
# Homeostat trusts this ServiceAccount in its own namespace to report on all pods. Use it only with a
# configuration that takes a sender's identity from its connection.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: homeostat-gateway
  namespace: homeostat-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: homeostat-gateway
rules:
  # For k8s_attributes.
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get, list, watch]
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: homeostat-gateway
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: homeostat-gateway
subjects:
  - kind: ServiceAccount
    name: homeostat-gateway
    namespace: homeostat-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: homeostat-gateway
  namespace: homeostat-system
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: homeostat-gateway }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: homeostat-gateway
        homeostat.dev/trusted-sender: "true"
        # A mesh's sidecar would hide the addresses of the senders.
        sidecar.istio.io/inject: "false"
      annotations: { linkerd.io/inject: disabled }
    spec:
      serviceAccountName: homeostat-gateway
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: collector
          image: otel/opentelemetry-collector-contrib:0.152.0
          args: ["--config=/etc/collector/config.yaml"]
          readinessProbe:
            tcpSocket: { port: 4317 }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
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
            name: homeostat-gateway
---
apiVersion: v1
kind: Service
metadata:
  name: homeostat-gateway
  namespace: homeostat-system
spec:
  selector: { app.kubernetes.io/name: homeostat-gateway }
  ports:
    - { name: otlp-grpc, port: 4317, appProtocol: grpc }
    - { name: otlp-http, port: 4318, appProtocol: http }
