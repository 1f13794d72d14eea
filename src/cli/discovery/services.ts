// SPDX-License-Identifier: Apache-2.0
/** Recognizes the Services of metrics stores and of Alertmanager, by the labels and ports that their charts give them. */
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';

/** A Service that seems to have an HTTP API. Any tenant can create one that looks like it. */
export interface ApiService {
  readonly api: 'Prometheus' | 'Alertmanager';
  /** Such as `Thanos Query`. */
  readonly product: string;
  readonly namespace: string;
  readonly name: string;
  readonly port: number;
  /** The path before `/api`. */
  readonly prefix: string;
  /** Of its pods; empty: it selects none. */
  readonly labelSelector: string;
}

interface Product extends Pick<ApiService, 'api' | 'product'> {
  /** Matches `NAME/COMPONENT` of its labels. */
  readonly labels: RegExp;
  readonly ports: readonly number[];
  readonly prefix?: string;
}

const store = (product: string, labels: RegExp, ...ports: readonly number[]): Product => ({
  api: 'Prometheus',
  product,
  labels,
  ports,
});

/** The best first. A store of this cluster alone comes before one that may have the series of several. */
const PRODUCTS: readonly Product[] = [
  store('Prometheus', /^prometheus(-server)?\/(|server|prometheus|core|monitoring)$/, 9090),
  store('VictoriaMetrics', /^(victoria-metrics-single|vmsingle)\//, 8428, 8429),
  { ...store('VictoriaMetrics', /^vmselect\/|\/vmselect$/, 8481), prefix: '/select/0/prometheus' },
  store('Thanos Query', /^thanos\/query$|^thanos-query\//, 9090, 10902),
  store('Thanos Query', /^thanos\/query-frontend$|^thanos-query-frontend\//, 9090, 10902),
  {
    api: 'Alertmanager',
    product: 'Alertmanager',
    labels: /^(vm)?alertmanager\/|\/alertmanager$/,
    ports: [9093],
  },
];

const WEB_PORTS = ['http', 'web', 'http-web'];
/** A Thanos sidecar runs in the pods of Prometheus, and has no query API on its HTTP port. */
const SIDECAR_PORT = 10902;

/**
 * The selector comes first: kube-prometheus-stack names the program only there. With `nameOverride`, only the name of
 * the chart is left.
 */
const labelsOf = (service: KubeObject): readonly string[] => {
  const all = { ...service.metadata.labels, ...textsAt(service, 'spec', 'selector') };
  const name = all['app.kubernetes.io/name'] ?? all['app'] ?? service.metadata.name;
  const ofChart = all['app'] === name ? undefined : all['app'];
  const component =
    all['app.kubernetes.io/component'] ?? all['component'] ?? ofChart?.match(/^vm\w+$/)?.[0];
  const chart = all['helm.sh/chart']?.match(/^(.+?)-v?\d+\.\d+\./)?.[1];
  return [name, chart].flatMap((each) => (each ? `${each}/${component ?? ''}` : []));
};

const portOf = (service: KubeObject, { ports }: Product): number | undefined => {
  const all = listAt(service, 'spec', 'ports').map((each) => Object(each));
  const usual = all.find(({ port, targetPort }) =>
    [port, targetPort].some((n) => ports.includes(n)),
  );
  const named = all.find(({ name, port }) => WEB_PORTS.includes(name) && port !== SIDECAR_PORT);
  return (usual ?? named)?.port;
};

/** Those that are recognized, the best first. A headless Service may select the pods of several installations. */
export const apiServicesIn = (services: readonly KubeObject[]): readonly ApiService[] => {
  const isHeadless = (each: KubeObject) => Number(textAt(each, 'spec', 'clusterIP') === 'None');
  // An ExternalName would lead out of the namespace that the user has trusted.
  const sorted = services
    .filter((each) => textAt(each, 'spec', 'type') !== 'ExternalName')
    .sort((a, b) => isHeadless(a) - isHeadless(b));
  return PRODUCTS.flatMap((known) =>
    sorted.flatMap((service) => {
      const isKnown = labelsOf(service).some((each) => known.labels.test(each));
      const port = isKnown ? portOf(service, known) : undefined;
      if (port === undefined) return [];
      const [{ namespace = '', name }, { api, product, prefix = '' }] = [service.metadata, known];
      const labelSelector = Object.entries(textsAt(service, 'spec', 'selector'))
        .map((pair) => pair.join('='))
        .join(',');
      return { api, product, namespace, name, port, prefix, labelSelector };
    }),
  );
};

/** Its address for a pod. */
export const urlOf = ({ name, namespace, port, prefix }: ApiService): string =>
  `http://${name}.${namespace}:${port}${prefix}`;

export const serviceText = ({ product, namespace, name }: ApiService): string =>
  `${product} (Service ${namespace}/${name})`;
