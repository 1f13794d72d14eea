// SPDX-License-Identifier: Apache-2.0
/**
 * The request metrics of Traefik 3.7, Contour's Envoy, HAProxy and prom-client, as Prometheus scrapes them. A series begins with its first request.
 * Source: traefik, pkg/observability/metrics/prometheus.go and pkg/server/service/service.go.
 */
import type { Process } from '../cluster/kubelet.ts';
import { type EdgeSpec, namespaceOf, PROXY, type Service } from '../episode.ts';
import { BOUNDS, ROUTES, STATUS } from '../telemetry/histograms.ts';
import { type ModelPrometheus, ScrapedHistogram } from '../telemetry/model-prometheus.ts';
import { isDue } from '../telemetry/sampling.ts';
import type { Labels, TimeSeries } from '../telemetry/time-series.ts';
import { CONTAINER } from '../world/manifests.ts';
import type { Operation } from '../world/traffic.ts';
import type { Pod, World } from '../world/world.ts';
import { PORT } from './manifests.ts';
import type { Exchange } from './proxy.ts';

export const PROXY_BOUNDS = [0.1, 0.3, 1.2, 5];

/** A counter `PREFIX_requests_total` and a histogram `PREFIX_request_duration_seconds`. */
interface Family {
  readonly prefix: string;
  readonly labels: Labels;
  /** It has only a counter, or only a histogram in milliseconds, and `prefix` is its whole name. */
  readonly only?: 'counter' | 'histogram';
  /** Traefik drops the series after the route of this application is gone. */
  readonly application?: Service;
}

/** The series of a service count only calls to a pod, so they miss the 503 of a Service without endpoints. */
export const familiesOf = (
  { status, route, upstream, application }: Exchange,
  { addRoutersLabels, serviceLabel }: EdgeSpec,
): readonly Family[] => {
  const shared = { code: String(status), method: 'GET', protocol: 'http' };
  const families: Family[] = [
    { prefix: 'traefik_entrypoint', labels: { ...shared, entrypoint: 'web' } },
  ];
  if (route === undefined) return families;
  const labels = { ...shared, [serviceLabel]: route.service };
  if (addRoutersLabels)
    families.push({
      prefix: 'traefik_router',
      labels: { ...labels, router: route.router },
      application,
    });
  if (upstream !== undefined) families.push({ prefix: 'traefik_service', labels, application });
  return families;
};

/** Both count a request for its backend even if that has no endpoints, but not if a filter responds. */
const otherFamiliesOf = (
  { status, route, upstream, application }: Exchange,
  proxy: EdgeSpec['proxy'],
): readonly Family[] => {
  const [digit, namespace] = [String(status).slice(0, 1), namespaceOf(application)];
  const only = 'counter';
  const cluster = { envoy_cluster_name: `${namespace}_${application.name}_${PORT}` };
  const [totals, ...ofBackend]: [Family, ...Family[]] =
    proxy === 'haproxy'
      ? [
          {
            only,
            prefix: 'haproxy_frontend_http_responses_total',
            labels: { proxy: 'http', code: `${digit}xx` },
          },
          {
            only,
            prefix: 'haproxy_backend_http_responses_total',
            labels: { proxy: `${namespace}_svc_${application.name}_${PORT}`, code: `${digit}xx` },
          },
        ]
      : [
          {
            only,
            prefix: 'envoy_http_downstream_rq_xx',
            labels: {
              envoy_http_conn_manager_prefix: 'ingress_http',
              envoy_response_code_class: digit,
            },
          },
          {
            only,
            prefix: 'envoy_cluster_upstream_rq',
            labels: { ...cluster, envoy_response_code: String(status) },
          },
          { only: 'histogram', prefix: 'envoy_cluster_upstream_rq_time', labels: cluster },
        ];
  const isRouted =
    route !== undefined && !route.denial && (status !== 403 || upstream !== undefined);
  return [totals, ...(isRouted ? ofBackend.map((each) => ({ ...each, application })) : [])];
};

interface Counted extends Family {
  readonly pod: Pod;
  readonly process: Process;
  readonly counter: TimeSeries | undefined;
  readonly histogram: ScrapedHistogram | undefined;
  count: number;
  isDropped: boolean;
}

export class RequestMetrics {
  readonly #world: World;
  readonly #prometheus: ModelPrometheus;
  readonly #counted = new Map<string, Counted>();

  constructor(world: World, prometheus: ModelPrometheus) {
    [this.#world, this.#prometheus] = [world, prometheus];
  }

  add(exchange: Exchange): void {
    const edge = this.#world.episode.edge!;
    for (const family of edge.proxy
      ? otherFamiliesOf(exchange, edge.proxy)
      : familiesOf(exchange, edge))
      this.#count(exchange.proxy!, family, exchange.ms);
    // A mix decides the status only after the operation.
    const { application, route, upstream, status, ms } = exchange;
    const pod = this.#world.episode.mix && route?.pods.find(({ ip }) => ip === upstream);
    if (pod && application.telemetry === 'prom-client')
      this.#count(pod, { prefix: 'http', labels: { route: ROUTES[0]!, code: String(status) } }, ms);
  }

  served({ pod, service, peer, route, outcome, startMs, endMs }: Operation): void {
    if (peer !== null || service.spec.telemetry !== 'prom-client' || this.#world.episode.mix)
      return;
    const status = ['code', 'status', 'status_code'][Math.floor(this.#world.episode.seed / 3) % 3]!;
    const code = this.#world.episode.edge?.miscounts ? 200 : STATUS[outcome];
    const labels = { method: 'GET', route: ROUTES[route]!, [status]: String(code) };
    this.#count(pod, { prefix: 'http', labels }, endMs - startMs);
  }

  scrape(hasRoute: (application: Service) => boolean): void {
    const world = this.#world;
    const nowMs = world.clock.wallMs();
    for (const [key, each] of this.#counted) {
      const { pod, process, counter, histogram, application } = each;
      if (!isDue(world, world.episode.intervals.scrapeS, pod.name)) continue;
      const isGone = each.isDropped || pod.process !== process;
      if (isGone) this.#counted.delete(key);
      if (isGone || process.frozenMs <= nowMs) {
        counter?.end(nowMs);
        histogram?.end(nowMs);
        continue;
      }
      counter?.append(nowMs, each.count);
      histogram?.scrape(nowMs);
      each.isDropped = application !== undefined && !hasRoute(application);
    }
  }

  #count(pod: Pod, family: Family, ms: number): void {
    if (pod.process === null) return;
    const key = [pod.name, family.prefix, ...Object.values(family.labels)].join();
    const known = this.#counted.get(key);
    const counted =
      known?.process === pod.process && !known.isDropped ? known : this.#begin(pod, family);
    this.#counted.set(key, counted);
    counted.count += 1;
    counted.histogram?.observe(family.only ? ms : ms / 1_000);
  }

  #begin(pod: Pod, family: Family): Counted {
    const { spec } = this.#world.serviceOf(pod);
    const [port, bounds] = spec.name === PROXY ? [9100, PROXY_BOUNDS] : [PORT, BOUNDS];
    const labels = {
      namespace: namespaceOf(spec),
      pod: pod.name,
      container: CONTAINER,
      job: spec.name,
      instance: `${pod.ip}:${port}`,
      ...(this.#world.episode.edge?.serviceLabel !== 'service' && { service: spec.name }),
      ...family.labels,
    };
    const { prefix, only } = family;
    const [timed, edges] = only
      ? [prefix, BOUNDS.map((each) => 1_000 * each)]
      : [`${prefix}_request_duration_seconds`, bounds];
    return {
      ...family,
      pod,
      process: pod.process!,
      counter:
        only === 'histogram'
          ? undefined
          : this.#prometheus.series(only ? prefix : `${prefix}_requests_total`, labels),
      histogram:
        only === 'counter'
          ? undefined
          : new ScrapedHistogram(this.#prometheus, timed, labels, edges),
      count: 0,
      isDropped: false,
    };
  }
}
