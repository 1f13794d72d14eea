// SPDX-License-Identifier: Apache-2.0
/** Resolves the series of proxies to Services. They wait a second, so that all routes of a proxy are assessed together. */
import type { UnixMs } from '../../base/domain/clock.ts';
import { serviceKey } from '../../base/domain/entity.ts';
import type { MetricPoint } from '../../base/domain/metrics.ts';
import { ExceededShares } from '../core/exceeded-shares.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import type { Measured } from '../requests/definition.ts';
import { isGatewayError, isServerError } from '../requests/status-codes.ts';
import {
  BAD_GATEWAY,
  type Backend,
  backendOf,
  isSteady,
  isUnanswered,
  mayBeOfRemovedPod,
  mayNotListenYet,
  wasStarting,
} from './backend.ts';
import type { Proxies } from './proxies.ts';
import { countOf, type Report, STATUS } from './report.ts';
import type { RouteTable } from './route-table.ts';

/** For the proxies of one namespace. */
const MAX_WAITING = 20_000;

const attributeOf = ({ series }: MetricPoint, name: string): string | undefined =>
  series.attributes.find(([key]) => key === name)?.[1];

const isExpected = (backend: Backend, status: number, fromMs: UnixMs): boolean =>
  mayBeOfRemovedPod(backend, status, fromMs) ||
  (isGatewayError(status) && wasStarting(backend, fromMs)) ||
  (status === BAD_GATEWAY &&
    backend.pods.some((pod) => pod.probePaths === undefined && mayNotListenYet(pod, fromMs)));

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
    const exports = Map.groupBy(
      points.filter((point) => point.kind === 'distribution'),
      (point) =>
        [
          point.series.sender,
          point.series.via,
          attributeOf(point, 'proxy.backend'),
          Math.round(point.timeMs / 1_000),
        ].join(),
    );
    for (const each of exports.values()) this.#add(each, nowMs);
  }

  flush(): readonly Report[] {
    const reports = [...this.#waiting.values()].flat();
    this.#waiting.clear();
    return reports;
  }

  #add(points: readonly Measured[], nowMs: UnixMs): void {
    const first = points[0] as Measured;
    const { claim, sender, via = 'a proxy' } = first.series;
    const proxy = this.#proxies.of(claim, true, nowMs);
    const service = proxy && this.#routes.named(attributeOf(first, 'proxy.backend') ?? '');
    if (!service || !proxy.mayReportOn(service.namespace)) return;
    const backend = backendOf(service, this.#use);
    // HAProxy counts only classes, so any of its errors may be a gateway error.
    const hasClasses = points.some((each) => attributeOf(each, STATUS) === '5xx');
    const all = points.map((each) => ({
      status: Number(attributeOf(each, STATUS)?.replace('xx', '00')),
      distribution: each.distribution,
    }));
    // A new series may have the start time of its process.
    const fromMs = Math.max(...points.map((each) => each.fromMs ?? 0)) || null;
    const counted = all.filter(
      ({ status }) =>
        !isExpected(
          backend,
          hasClasses && isServerError(status) ? BAD_GATEWAY : status,
          fromMs ?? first.timeMs,
        ),
    );
    // The successes alone would look like a good start.
    if (countOf(counted) < countOf(all) && countOf(counted, isServerError) === 0) return;
    const failures = isSteady(backend, nowMs) ? countOf(counted, isUnanswered) : 0;
    if (backend.workload) proxy.count(backend.workload, countOf(counted), failures, nowMs);
    const waiting = this.#waiting.get(proxy.namespace) ?? [];
    this.#waiting.set(proxy.namespace, waiting);
    if (waiting.length >= MAX_WAITING)
      this.#use(ExceededShares).note('series', proxy.namespace, nowMs);
    else
      waiting.push({
        proxy,
        service,
        via,
        counted,
        fromMs,
        toMs: first.timeMs,
        isSplit: true,
        sender: `${sender} ${serviceKey(service)}`,
        reporterUid: this.#use(PodDirectory).podUid(claim),
      });
  }
}
