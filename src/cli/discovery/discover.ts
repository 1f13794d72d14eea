// SPDX-License-Identifier: Apache-2.0
/** Finds what a cluster already runs, for `watch` and `setup`. It only reads, and decides nothing about trust. */
import { namespaceNames, TRUSTED_NAMESPACES } from '../../ingestion/prometheus/settings.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import type { ListQuery } from '../../kubernetes/client/watch/list.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Asked } from '../subcommand.ts';
import { collectorsIn } from './collectors.ts';
import { NAME_LABEL, PROXY_PROGRAMS } from './programs.ts';
import { withRoutePrefix } from './route-prefix.ts';
import { type ApiService, apiServicesIn } from './services.ts';

/** Prometheus may label what these report about others with their own namespace. Sidecars and kubelets need no trust. */
const EXPORTERS = [
  'kube-state-metrics',
  'keda-operator',
  'beyla',
  'opentelemetry-ebpf-instrumentation',
];
const ARGO_CD = 'argocd-application-controller';
/** Tenants can create any number of Services, and each would be a request. */
const MAX_INSPECTED = 20;

/** Where monitoring is usually installed. That makes them worth a search, but not trusted. */
const USUAL_NAMESPACES = ['monitoring', 'observability', 'telemetry', 'ingress-nginx', 'beyla'];

/** OpenShift puts these behind kube-rbac-proxy, so a plain HTTP address cannot work. */
const CLOSED_NAMESPACES = ['openshift-monitoring', 'openshift-user-workload-monitoring'];

export const CLOSED_MONITORING =
  "Not used: OpenShift's own Prometheus and Alertmanager, which need TLS and a token. An installed operator reads metrics with the chart values prometheus.url and prometheus.existingSecret; see docs/howto/use-prometheus.md.";

/** Pods that are labeled as a program. */
export interface Installed {
  readonly program: string;
  readonly namespace: string;
}

export interface Discovery {
  /** The best first. */
  readonly stores: readonly ApiService[];
  readonly alertmanagers: readonly ApiService[];
  readonly proxies: readonly Installed[];
  readonly exporters: readonly Installed[];
  readonly argoCd: readonly Installed[];
  readonly hasFlux: boolean;
  readonly isOpenShift: boolean;
  /** Stores or Alertmanagers were left out; see {@link CLOSED_MONITORING}. */
  readonly hasClosedMonitoring: boolean;
  readonly hasMetricsServer: boolean;
  /** The user may not list all namespaces, so only some were searched. */
  readonly isPartial: boolean;
}

/** The chart's default, and what `--trust` adds. @throws Failure */
export const trustedBy = ({ options }: Asked): readonly string[] => {
  const { data, error } = namespaceNames.safeParse(String(options['trust'] ?? ''));
  if (error) throw new Failure(EXIT.usage, `--trust ${error.issues[0]?.message}`);
  return [...new Set([...TRUSTED_NAMESPACES, ...data])];
};

const search = async (cluster: Cluster, query: ListQuery, likely: readonly string[]) => {
  const all = await cluster.list(query);
  if (all.missing === '') return { items: all.items, isPartial: false };
  const otherwise = [...new Set([...likely, ...USUAL_NAMESPACES, cluster.namespace])];
  const some = await Promise.all(
    otherwise.map((namespace) => cluster.list({ ...query, namespace })),
  );
  return { items: some.flatMap(({ items }) => items), isPartial: true };
};

const installedIn = (pods: readonly KubeObject[], programs: readonly string[]) => {
  const all = pods
    .map(({ metadata: { namespace = '', labels } }) => ({
      namespace,
      program: labels?.[NAME_LABEL] ?? '',
    }))
    .filter(({ program }) => programs.includes(program));
  return [...new Map(all.map((each) => [`${each.namespace}/${each.program}`, each])).values()];
};

/** @param trusted searched one by one, with the usual ones and the user's own, if the user may not list all @throws ApiError */
export const discover = async (
  cluster: Cluster,
  trusted: readonly string[],
): Promise<Discovery> => {
  const labelSelector = `${NAME_LABEL} in (${[...PROXY_PROGRAMS, ...EXPORTERS, ARGO_CD]})`;
  const [services, pods, apis] = await Promise.all([
    search(cluster, { type: BUILT_IN.services }, trusted),
    search(cluster, { type: BUILT_IN.pods, labelSelector }, trusted),
    cluster.request({ method: 'GET', path: '/apis' }),
  ]);
  const groups = listAt(apis, 'groups').map((each) => textAt(each, 'name'));
  const all = apiServicesIn(services.items);
  const recognized = all.filter(({ namespace }) => !CLOSED_NAMESPACES.includes(namespace));
  const isForeign = ({ namespace }: ApiService) => Number(!trusted.includes(namespace));
  const inspected = recognized
    .toSorted((a, b) => isForeign(a) - isForeign(b))
    .slice(0, MAX_INSPECTED);
  const found = await Promise.all(
    recognized.map((each) => (inspected.includes(each) ? withRoutePrefix(cluster, each) : each)),
  );
  return {
    stores: found.filter(({ api }) => api === 'Prometheus'),
    alertmanagers: found.filter(({ api }) => api === 'Alertmanager'),
    proxies: installedIn(pods.items, PROXY_PROGRAMS),
    exporters: installedIn(pods.items, EXPORTERS),
    argoCd: installedIn(pods.items, [ARGO_CD]),
    hasFlux: groups.some((each) => each.endsWith('.toolkit.fluxcd.io')),
    isOpenShift: groups.includes('security.openshift.io'),
    hasClosedMonitoring: recognized.length < all.length,
    hasMetricsServer: groups.includes('metrics.k8s.io'),
    isPartial: services.isPartial || pods.isPartial,
  };
};

/** @param likely searched like the trusted namespaces of {@link discover} @throws ApiError */
export const discoverCollectors = async (cluster: Cluster, likely: readonly string[]) => {
  const types = [BUILT_IN.deployments, KINDS.daemonSets, BUILT_IN.statefulSets];
  const found = await Promise.all(types.map((type) => search(cluster, { type }, likely)));
  return {
    collectors: collectorsIn(found.flatMap(({ items }) => items)),
    isPartial: found.some(({ isPartial }) => isPartial),
  };
};
