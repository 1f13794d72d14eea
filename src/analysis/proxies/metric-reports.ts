// SPDX-License-Identifier: Apache-2.0
/** Resolves the series of proxies to Services. They wait a second, so that all routes of a proxy are assessed together. */

import { type ServiceName, serviceKey } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { proxyExporter } from '../../base/domain/telemetry/proxy-exporters.ts';
import { ExceededShares } from '../core/exceeded-shares.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import type { Measured } from '../requests/definition.ts';
import { isServerError } from '../requests/status-codes.ts';
import { SeriesSources } from '../triggers/series-sources.ts';
import { backendOf, isSteady, isUnanswered } from './backend.ts';
import { toRoutes, toService } from './failures/destination.ts';
import { RouteFailures } from './failures/route-failures.ts';
import type { Proxies } from './proxies.ts';
import type { ReverseProxy } from './proxy.ts';
import { countOf, type Report } from './report.ts';
import type { RouteTable } from './route-table.ts';
import {
  backendNameOf,
  byScrape,
  responsesOf,
  startOf,
  statusOf,
  withoutExpected,
} from './scraped.ts';

/** For the proxies of one namespace. */
const MAX_WAITING = 20_000;
/** Without the metrics of its services for this long, a Traefik has only those of its routers. */
const CALLS_MS = 300_000;

/**
 * A router also counts the errors of its middlewares, which are not the backend's. So beside the calls it only adds the
 * requests that got no response. Without them it takes their place, and their name.
 */
const ofRouter = (report: Report): Report => {
  const { proxy, via, toMs, counted } = report;
  if (toMs - proxy.countedCallsMs > CALLS_MS) return { ...report, via: proxyExporter(via).program };
  return {
    ...report,
    isSplit: false,
    counted: counted.filter(({ status }) => isUnanswered(status) || !isServerError(status)),
  };
};

export class MetricReports {
  readonly #use: Use;
  readonly #routes: RouteTable;
  readonly #proxies: Proxies;
  readonly #waiting = new Map<string, Report[]>();

  constructor(use: Use, routes: RouteTable, proxies: Proxies) {
    this.#use = use;
    this.#routes = routes;
    this.#proxies = proxies;
  }

  add(points: readonly MetricPoint[], nowMs: UnixMs): void {
    for (const each of byScrape(points)) this.#add(each, nowMs);
  }

  flush(): readonly Report[] {
    const reports = [...this.#waiting.values()].flat();
    this.#waiting.clear();
    return reports.map((each) =>
      proxyExporter(each.via).counts === 'routes' ? ofRouter(each) : each,
    );
  }

  #add(points: readonly Measured[], nowMs: UnixMs): void {
    const first = points[0] as Measured;
    const { claim, via = 'a proxy' } = first.series;
    const proxy = this.#proxies.of(claim, true, nowMs);
    if (proxy === undefined) return;
    this.#use(SeriesSources).noteRoutes(claim, proxy, nowMs);
    const [{ counts }, name] = [proxyExporter(via), backendNameOf(first)];
    if (counts === 'calls') proxy.countedCallsMs = nowMs;
    const service = counts === 'totals' ? undefined : this.#routes.named(name);
    const to = service ? toService(service) : toRoutes(this.#routes.routesNamed(name), name);
    const origin = { proxy, via, to: counts === 'totals' ? undefined : to };
    for (const each of points) this.#use(RouteFailures).add(origin, responsesOf(each, nowMs));
    if (service && proxy.mayReportOn(service.namespace))
      this.#report(points, proxy, service, nowMs);
    else if (service) proxy.isUnheard = true;
  }

  #report(
    points: readonly Measured[],
    proxy: ReverseProxy,
    service: ServiceName,
    nowMs: UnixMs,
  ): void {
    const first = points[0] as Measured;
    const { claim, sender, via = 'a proxy' } = first.series;
    const backend = backendOf(service, this.#use);
    const { kept, isBackendStarting } = withoutExpected(points, backend);
    if (kept.length === 0) return;
    this.#use(SeriesSources).noteReport(claim, backend.workload, nowMs);
    const counted = kept.map((each) => ({
      status: statusOf(each),
      distribution: each.distribution,
    }));
    const failures = isSteady(backend, nowMs) ? countOf(counted, isUnanswered) : 0;
    if (backend.workload) proxy.count(backend.workload, countOf(counted), failures, nowMs);
    const waiting = this.#waiting.getOrInsert(proxy.namespace, []);
    if (waiting.length >= MAX_WAITING)
      this.#use(ExceededShares).note('series', proxy.namespace, nowMs);
    else
      waiting.push({
        proxy,
        service,
        via,
        counted,
        fromMs: startOf(points),
        toMs: first.timeMs,
        isSplit: !isBackendStarting,
        sender: `${sender} ${serviceKey(service)}`,
        reporterUid: this.#use(PodDirectory).podUid(claim),
        ...(claim.polled === via &&
          proxyExporter(via).counts === 'calls' && {
            polledBackend: {
              exporter: via,
              namespace: proxy.namespace,
              name: backendNameOf(first),
            },
          }),
      });
  }
}
