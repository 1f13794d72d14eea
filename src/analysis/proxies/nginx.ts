// SPDX-License-Identifier: Apache-2.0
/** ingress-nginx names the Service in its series, and the poller has checked that it may. The rules are those of any proxy. */

import type { ServiceName } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint, MetricSeries } from '../../base/domain/telemetry/metrics.ts';
import { NGINX_CANARIES } from '../../base/domain/telemetry/proxy-exporters.ts';
import type { Use } from '../core/stores.ts';
import { countForCallees } from '../polled/callee-counts.ts';
import type { Measured } from '../requests/definition.ts';
import { backendOf } from './backend.ts';
import { serviceAfter } from './backend-names.ts';
import { toService } from './failures/destination.ts';
import { RouteFailures } from './failures/route-failures.ts';
import { onlyService, RouteTable } from './route-table.ts';
import { byScrape, responsesOf, withoutExpected } from './scraped.ts';
import { Shifts } from './stops/shifts.ts';

const serviceOf = ({ claim }: MetricSeries, routes: RouteTable): ServiceName => {
  const { namespace = '', serviceName: name = '', polled } = claim;
  if (polled !== NGINX_CANARIES) return { namespace, name };
  const own = routes.routesNamed(name).filter((each) => each.namespace === namespace);
  return onlyService(own) ?? serviceAfter(namespace, name) ?? { namespace, name };
};

/** Returns the points that are shared among the pods of their Service. */
export const admitNginx = (
  points: readonly MetricPoint[],
  use: Use,
  nowMs: UnixMs,
): readonly MetricPoint[] =>
  byScrape(points).flatMap((scraped) => {
    const { series } = scraped[0] as Measured;
    const service = serviceOf(series, use(RouteTable));
    const [namespace = ''] = series.claim.reporter?.split('/') ?? [];
    const proxy = { namespace, workload: undefined, isTrusted: true };
    const origin = { proxy, via: 'ingress-nginx', to: toService(service) };
    for (const counted of scraped.map((each) => responsesOf(each, nowMs))) {
      use(RouteFailures).add(origin, counted);
      use(Shifts).addOfService(service, counted);
    }
    const { kept, isBackendStarting } = withoutExpected(scraped, backendOf(service, use));
    const claim = { ...series.claim, serviceName: service.name };
    const { polled: exporter = '', serviceName: name = '' } = series.claim;
    const polledBackend = { exporter, namespace: service.namespace, name };
    const named = kept.map((each) => ({
      ...each,
      series: { ...each.series, claim, polledBackend },
    }));
    if (!isBackendStarting) return named;
    countForCallees(named, use, nowMs);
    return [];
  });
