# The workload of docs/tutorial.md. It leaks 1 MiB a second, so it reaches its memory limit in about
# eight minutes. It reports its memory over OTLP/HTTP by itself; a real service would use an
# OpenTelemetry SDK or Collector.
apiVersion: v1
kind: Namespace
metadata:
  name: tutorial
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: leaky
  namespace: tutorial
spec:
  replicas: 1
  selector:
    matchLabels: { app: leaky }
  template:
    metadata:
      labels: { app: leaky }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: app
          image: node:26-slim
          resources:
            requests: { memory: 64Mi }
            limits: { memory: 512Mi }
          env:
            - name: POD_UID
              valueFrom: { fieldRef: { fieldPath: metadata.uid } }
          command:
            - /usr/local/bin/node
            - -e
            - |
              const leaked = [];
              setInterval(() => leaked.push(Buffer.alloc(256 * 1024, 1)), 250);

              const pod = { key: 'k8s.pod.uid', value: { stringValue: process.env.POD_UID } };
              setInterval(() => {
                const point = { timeUnixNano: Date.now() + '000000', asInt: process.memoryUsage.rss() };
                const metric = { name: 'process.memory.usage', unit: 'By', gauge: { dataPoints: [point] } };
                fetch('http://homeostat.homeostat-system:4318/v1/metrics', {
                  method: 'POST',
                  headers: { 'content-type': 'application/json' },
                  body: JSON.stringify({
                    resourceMetrics: [{ resource: { attributes: [pod] }, scopeMetrics: [{ metrics: [metric] }] }],
                  }),
                }).then((response) => response.text()).catch(console.error);
              }, 400);
