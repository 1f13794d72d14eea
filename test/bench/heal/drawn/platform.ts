// SPDX-License-Identifier: Apache-2.0
// What all cases share: Traefik, Prometheus with Alertmanager and kube-state-metrics, and routes to which nothing happens.
import { NAMESPACE } from '../../../chart/helm.ts';
import { manifest } from '../application.ts';
import { AUTHORIZATION } from '../senders.ts';
import type { Stage, StageOptions } from '../stage.ts';
import { APPLICATIONS, type Component } from './applications.ts';
import { createChart, hostOf } from './chart.ts';
import { PLAIN } from './draw.ts';
import type { Recording } from './recording.ts';
import { Release } from './release.ts';

export const SHARED_NAMESPACES = ['traefik', 'monitoring', 'steady', NAMESPACE];
/** With these, most routes of the ingress work even while all cases fail. */
const STEADY = Array.from({ length: 30 }, (_, index) => `page-${index}`);
export const STEADY_HOSTS = STEADY.map((name) => hostOf('steady', name));

const PROMETHEUS_URL = 'http://prometheus.monitoring:9090';

/** How the operator is installed. `setup` is told what it would discover, since Traefik needs the operator's address first. */
export const installation = ({
  telemetry,
  waivers,
}: Pick<Recording['setup'], 'telemetry' | 'waivers'>): Pick<
  StageOptions,
  'values' | 'setupFlags' | 'authenticates'
> => {
  const isPolled = telemetry === 'prometheus';
  const alerts = isPolled ? ['alertmanager.url=http://alertmanager.monitoring:9093'] : [];
  if (waivers === undefined)
    return {
      values: [
        'offerFixes=true',
        'prometheus.trustedNamespaces={kube-system,monitoring,traefik}',
        ...(isPolled ? [`prometheus.url=${PROMETHEUS_URL}`] : []),
        ...alerts,
      ],
    };
  return {
    values: alerts,
    setupFlags: [
      '--mode=Approve',
      '--read-logs',
      '--trust=monitoring,traefik',
      ...(isPolled
        ? [`--prometheus=${PROMETHEUS_URL}`, '--trust-prometheus']
        : ['--no-prometheus']),
    ],
    authenticates: !isPolled,
  };
};

const RBAC = 'rbac.authorization.k8s.io';
const mayRead = (namespace: string, name: string, resources: readonly string[]) => [
  manifest(`${RBAC}/v1`, 'ClusterRole', name, {
    rules: [
      {
        apiGroups: ['', 'networking.k8s.io', 'discovery.k8s.io'],
        resources,
        verbs: ['get', 'list', 'watch'],
      },
    ],
  }),
  manifest(`${RBAC}/v1`, 'ClusterRoleBinding', name, {
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name },
    subjects: [{ kind: 'ServiceAccount', namespace, name }],
  }),
];

const traefik = (endpoint: string): Component => ({
  name: 'traefik',
  image: 'traefik:conda',
  port: 8000,
  memory: '1Gi',
  metricsPort: 9100,
  canTrace: true,
  args: [
    '--entryPoints.web.address=:8000',
    '--entryPoints.metrics.address=:9100',
    '--entryPoints.web.asDefault=true',
    '--metrics.prometheus.entryPoint=metrics',
    '--providers.kubernetesIngress.allowEmptyServices=true',
    ...(endpoint
      ? [
          `--tracing.otlp.http.endpoint=${endpoint}/v1/traces`,
          `--tracing.otlp.http.headers.Authorization=${AUTHORIZATION}`,
        ]
      : []),
  ],
});

const META = '__meta_kubernetes';
const PORT = `${META}_pod_annotation_prometheus_io_port`;
const SCRAPES = [
  {
    job_name: 'pods',
    kubernetes_sd_configs: [{ role: 'pod' }],
    relabel_configs: [
      { source_labels: [`${META}_pod_ip`, PORT], regex: '.+;\\d+', action: 'keep' },
      { source_labels: [`${META}_pod_ip`, PORT], separator: ':', target_label: '__address__' },
      { source_labels: [`${META}_namespace`], target_label: 'namespace' },
      { source_labels: [`${META}_pod_name`], target_label: 'pod' },
    ],
  },
  {
    job_name: 'kubelet',
    scrape_interval: '30s',
    scheme: 'https',
    metrics_path: '/metrics/cadvisor',
    tls_config: { insecure_skip_verify: true },
    authorization: { credentials_file: '/var/run/secrets/kubernetes.io/serviceaccount/token' },
    kubernetes_sd_configs: [{ role: 'node' }],
    relabel_configs: [{ source_labels: [`${META}_node_name`], target_label: 'node' }],
  },
];

const errorAlert = (alert: string, metric: string, code: string, by: string) => ({
  alert,
  expr: `sum by (${by}) (rate(${metric}{${code}=~"5.."}[1m])) / sum by (${by}) (rate(${metric}[1m])) > 0.05`,
  for: '1m',
});

const RULES = [
  { alert: 'TargetDown', expr: 'up == 0', for: '1m' },
  errorAlert('RouteErrors', 'traefik_service_requests_total', 'code', 'service'),
  errorAlert('PodErrors', 'http_requests_total', 'status_code', 'namespace, pod'),
];

const prometheus = (interval: string): Component => ({
  name: 'prometheus',
  image: 'prometheus:conda',
  port: 9090,
  memory: '1Gi',
  healthPath: '/-/ready',
  args: ['--config.file=/conf/config.yaml', '--storage.tsdb.path=/tmp/data'],
  files: {
    'config.yaml': JSON.stringify({
      global: { scrape_interval: interval, evaluation_interval: interval },
      rule_files: ['rules.yaml'],
      alerting: { alertmanagers: [{ static_configs: [{ targets: ['alertmanager:9093'] }] }] },
      scrape_configs: SCRAPES,
    }),
    'rules.yaml': JSON.stringify({ groups: [{ name: 'requests', rules: RULES }] }),
  },
});

const ALERTMANAGER: Component = {
  name: 'alertmanager',
  image: 'prometheus-alertmanager:debian',
  port: 9093,
  memory: '256Mi',
  healthPath: '/-/ready',
  args: ['--config.file=/conf/config.yaml', '--storage.path=/tmp', '--cluster.listen-address='],
  files: {
    'config.yaml': JSON.stringify({ route: { receiver: 'none' }, receivers: [{ name: 'none' }] }),
  },
};

const STATE_METRICS: Component = {
  name: 'kube-state-metrics',
  image: 'kube-state-metrics:go',
  port: 8080,
  memory: '256Mi',
  healthPath: '/healthz',
  metricsPort: 8080,
  args: ['--resources=secrets'],
};

const steadyRoute = (name: string) => {
  const backend = { service: { name, port: { number: 8080 } } };
  const http = { paths: [{ path: '/', pathType: 'Prefix', backend }] };
  return [
    manifest('v1', 'Service', name, {
      spec: { selector: { 'app.kubernetes.io/name': 'docs' }, ports: [{ port: 8080 }] },
    }),
    manifest('networking.k8s.io/v1', 'Ingress', name, {
      spec: { ingressClassName: 'traefik', rules: [{ host: hostOf('steady', name), http }] },
    }),
  ];
};

export const addressOf = ({ seen }: Stage, namespace: string, name: string): string => {
  const service = seen.services(namespace).find(({ metadata }) => metadata.name === name);
  if (service === undefined) throw new Error(`the Service ${namespace}/${name} does not exist`);
  return service.spec.clusterIP;
};

export const installPlatform = async (stage: Stage, scrapeInterval: string): Promise<void> => {
  await createChart(stage.cluster.dir);
  const values = {
    ingress: { enabled: false },
    resources: { requests: { cpu: '100m', memory: '64Mi' }, limits: { memory: '1Gi' } },
  };
  const release = (namespace: string, ...components: [Component, ...Component[]]) =>
    new Release(stage, { namespace, components, shape: PLAIN, values }, stage.endpoint);
  await Promise.all([
    release('traefik', traefik(stage.endpoint)).install([
      ...mayRead(
        'traefik',
        'traefik',
        'services secrets configmaps nodes namespaces pods endpointslices ingresses ingressclasses'.split(
          ' ',
        ),
      ),
      manifest('networking.k8s.io/v1', 'IngressClass', 'traefik', {
        spec: { controller: 'traefik.io/ingress-controller' },
      }),
    ]),
    release('steady', APPLICATIONS.docs.components[0]).install(STEADY.flatMap(steadyRoute)),
    release('monitoring', prometheus(scrapeInterval), ALERTMANAGER, STATE_METRICS).install([
      ...mayRead('monitoring', 'prometheus', ['pods', 'nodes', 'nodes/metrics']),
      ...mayRead('monitoring', 'kube-state-metrics', ['secrets']),
    ]),
  ]);
};

/** Returns counts that show whether telemetry flowed, since a broken rig would look like a blind operator. */
export const telemetryCounts = async (stage: Stage): Promise<string[]> => {
  const read = async (url: string) =>
    (await fetch(url, { signal: AbortSignal.timeout(20_000) })).text();
  if (stage.endpoint)
    return (
      (await read(stage.endpoint.replace(/\d+$/, '8080/metrics'))).match(
        /^homeostat_telemetry_count.*\.(spans|unauthenticated).*$/gm,
      ) ?? []
    );
  const query =
    'count by (__name__) (last_over_time({__name__=~"traefik_service_requests_total|http_requests_total|container_memory_rss|kube_secret_created|ALERTS"}[1h]))';
  const { data } = JSON.parse(
    await read(
      `http://${addressOf(stage, 'monitoring', 'prometheus')}:9090/api/v1/query?query=${encodeURIComponent(query)}`,
    ),
  );
  return data.result.map(
    ({ metric, value }: { metric: object; value: unknown[] }) =>
      `${Object.values(metric)}: ${value[1]} series`,
  );
};
