# Generated from charts/homeostat by `make manifests`; do not edit.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: homeostat
  namespace: homeostat-system
  labels:
    app.kubernetes.io/name: homeostat
    app.kubernetes.io/instance: homeostat
    app.kubernetes.io/part-of: homeostat
    app.kubernetes.io/version: "0.1.0"
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: homeostat
      app.kubernetes.io/instance: homeostat
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: homeostat
        app.kubernetes.io/name: homeostat
        app.kubernetes.io/part-of: homeostat
        app.kubernetes.io/version: 0.1.0
    spec:
      serviceAccountName: homeostat
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: homeostat
          image: "homeostat:0.1.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            limits:
              memory: 1536Mi
            requests:
              cpu: 100m
              memory: 256Mi
          args:
            - --namespace=homeostat-system
            - --lease-name=homeostat
            - --lease-duration=15s
            - --renew-deadline=10s
            - --retry-period=2s
            - --checkpoint-interval=2m
            - --max-mode=Auto
            - --log-level=info
            - --query-address=127.0.0.1:8081
            - "--otlp-trusted-senders=homeostat-system/homeostat-node-collector,homeostat-system/homeostat-gateway"
            - --watch-stores=true
            - --platform-kinds=certificates.cert-manager.io,issuers.cert-manager.io,clusterissuers.cert-manager.io,externalsecrets.external-secrets.io,secretstores.external-secrets.io,clustersecretstores.external-secrets.io,gateways.gateway.networking.k8s.io,httproutes.gateway.networking.k8s.io,helmreleases.helm.toolkit.fluxcd.io,kustomizations.kustomize.toolkit.fluxcd.io,scaledobjects.keda.sh
          env:
            - name: HOMEOSTAT_POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: HOMEOSTAT_POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          ports:
            - { name: otlp-grpc, containerPort: 4317 }
            - { name: otlp-http, containerPort: 4318 }
            - { name: peer, containerPort: 4319 }
            - { name: http, containerPort: 8080 }
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: homeostat
              app.kubernetes.io/instance: homeostat
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: homeostat
              app.kubernetes.io/instance: homeostat
