// SPDX-License-Identifier: Apache-2.0
/** Follows each route that has had good responses, also after its Ingress or HTTPRoute is gone. It changes no error rate. */

import {
  type RouteRule,
  type ServiceName,
  serviceKey,
} from '../../../base/domain/cluster/entity.ts';
import type { StoppedRoute } from '../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../../base/domain/telemetry/metrics.ts';
import { proxyExporter } from '../../../base/domain/telemetry/proxy-exporters.ts';
import { ExceededShares } from '../../core/exceeded-shares.ts';
import type { Use } from '../../core/stores.ts';
import { GraphStore } from '../../graph/graph-store.ts';
import {
  type Counted,
  DENIED,
  FAILED,
  GOOD,
  outcomeOf,
  Responses,
  STEADY,
  STEP_MS,
} from '../../requests/responses/responses.ts';
import type { Backend } from '../backend.ts';
import type { Proxies } from '../proxies.ts';
import type { ReverseProxy } from '../proxy.ts';
import { hostPatterns, type RouteTable } from '../route-table.ts';
import { backendNameOf, responsesOf } from '../scraped.ts';
import { FollowedRoute, type ProxyMetrics, type Serving } from './followed-route.ts';
import type { Witness } from './witness.ts';

const INTERVAL_MS = 5_000;
/** A route without a sign of requests is forgotten after this time. */
const IDLE_MS = 900_000;
const RECENT_MS = 30_000;
/** Good responses arrive for this long after the edit of their route: a proxy applies it late, and exports in batches. */
const LATE_MS = 30_000;
/** Of one namespace. */
const MAX_ROUTES = 2_048;

/** The server span of a proxy. */
interface Exchange {
  readonly proxy: ReverseProxy;
  readonly target: readonly [host: string, path: string];
  readonly status: number;
  readonly atMs: UnixMs;
  /** Missing: it belongs to no route. */
  readonly backend: Backend | undefined;
  readonly isByProxy: boolean;
}

const isSameAddress = (a: RouteRule, b: RouteRule): boolean =>
  a.host === b.host && a.path === b.path;
const namespaceOf = ({ serving }: FollowedRoute): string => serving.workload.namespace;
const isMost = <Item>(all: readonly Item[], has: (item: Item) => boolean): boolean =>
  2 * all.filter(has).length > all.length;
const isRedirect = ({ sign, status }: StoppedRoute): boolean =>
  (sign === 'backend' || sign === 'proxy') && status < 400;

export class RouteStops {
  readonly #use: Use;
  readonly #table: RouteTable;
  readonly #proxies: Proxies;
  /** From spans by host and path; from metrics by exporter and Service. */
  readonly #routes = new Map<string, Map<string, FollowedRoute>>();
  readonly #counts = new Map<string, number>();
  readonly #metrics = new WeakMap<ReverseProxy, ProxyMetrics>();
  /** By the uid of a workload or proxy. */
  readonly #servedMs = new Map<string, UnixMs>();
  #stopped: readonly StoppedRoute[] = [];
  #moved: ReadonlySet<StoppedRoute> = new Set();
  #assessedMs: UnixMs = 0;

  constructor(use: Use, table: RouteTable, proxies: Proxies) {
    this.#use = use;
    this.#table = table;
    this.#proxies = proxies;
  }

  get isEmpty(): boolean {
    return this.#routes.size === 0;
  }

  read(workloadUids: readonly string[]) {
    return {
      stopped: this.#stopped,
      serving: workloadUids.filter((uid) => this.#servedMs.has(uid)),
    };
  }

  /** The responses of each route. A route that has moved is left out. */
  *witnesses(): Iterable<Witness> {
    for (const routes of this.#routes.values())
      for (const { serving, address, responses, stop } of routes.values())
        if (!stop || !this.#moved.has(stop))
          yield { workload: serving.workload, service: serving.service, address, responses };
  }

  addSpan({ proxy, target, status, atMs, backend, isByProxy }: Exchange): void {
    if (!(status >= 100)) return;
    const counted = { status, count: 1, fromMs: atMs, toMs: atMs };
    const rules = backend ? this.#table.matching(...target).map((each) => each.rule) : [];
    const rule = rules.find(({ service }) => service === backend?.name);
    const former = this.#formerRoute(target, rules);
    if (former && proxy.mayReportOn(namespaceOf(former.route))) {
      if (outcomeOf(status) !== GOOD) former.route.add(counted, true);
      // Another route, or one of a kind that is not watched, has taken over.
      else if (
        atMs - former.route.goodMs > LATE_MS &&
        (backend || !this.#isInTable(former.route))
      ) {
        this.#noteServed(former.route, atMs);
        this.#forget(former.host, former.path);
      }
    }
    if (!backend || !rule) return;
    const { workload, name: service } = backend;
    if (workload && outcomeOf(status) === GOOD)
      this.#follow(
        [rule.host, rule.path],
        { proxy, workload, service, rules: [rule] },
        rule.host + rule.path,
        atMs,
      );
    this.#routes.get(rule.host)?.get(rule.path)?.add(counted, isByProxy);
  }

  addPoint(point: MetricPoint, nowMs: UnixMs): void {
    const { claim, via = '' } = point.series;
    const proxy = this.#proxies.of(claim, true, nowMs);
    if (point.kind !== 'distribution' || !proxy) return;
    const counted = responsesOf(point, nowMs);
    const { status, toMs } = counted;
    if (Number.isNaN(status)) return;
    const known = this.#metrics.get(proxy);
    const isTotal = proxyExporter(via).counts === 'totals';
    const totals = known?.totals ?? (isTotal ? new Responses() : undefined);
    this.#metrics.set(proxy, { totals, reportedMs: Math.max(toMs, known?.reportedMs ?? 0) });
    if (isTotal) totals?.add(counted);
    else this.#addForService(proxy, `via ${via}`, this.#table.named(backendNameOf(point)), counted);
  }

  assess(nowMs: UnixMs): void {
    if (Math.abs(nowMs - this.#assessedMs) < INTERVAL_MS) return;
    this.#assessedMs = nowMs;
    for (const [uid, ms] of this.#servedMs)
      if (Math.abs(nowMs - ms) > RECENT_MS) this.#servedMs.delete(uid);
    for (const [group, routes] of this.#routes)
      for (const [key, route] of routes)
        if (Math.abs(nowMs - Math.max(route.goodMs, route.stop?.seenMs ?? 0)) > IDLE_MS)
          this.#forget(group, key);
        else this.#assess(route, group.startsWith('via '), nowMs);
    const all = [...this.#routes.values()].flatMap((each) => [...each.values()]);
    for (const [proxy, own] of Map.groupBy(all, ({ serving }) => serving.proxy))
      this.#compare(proxy, own);
    const serving = Map.groupBy(
      all.filter(({ stop }) => !stop),
      (each) => each.serving.workload.uid,
    );
    // The clients of a route that has moved follow its redirect.
    const hasMoved = (stop: StoppedRoute) =>
      isRedirect(stop) &&
      serving.get(stop.workload.uid)?.some(({ goodMs }) => goodMs > stop.latestMs);
    const stops = all.flatMap(({ stop }) => stop ?? []);
    this.#moved = new Set(stops.filter(hasMoved));
    this.#stopped = stops.filter((each) => !this.#moved.has(each));
  }

  #addForService(
    proxy: ReverseProxy,
    group: string,
    service: ServiceName | undefined,
    counted: Counted,
  ): void {
    if (!service || !proxy.mayReportOn(service.namespace)) return;
    const [{ namespace, name }, key] = [service, serviceKey(service)];
    const workload = this.#use(GraphStore).workloadOfService(namespace, name);
    if (workload && counted.count > 0 && outcomeOf(counted.status) === GOOD) {
      const rules = this.#table.rulesIn(namespace).filter((each) => each.service === name);
      this.#follow([group, key], { proxy, workload, service: name, rules }, '', counted.toMs);
    }
    this.#routes.get(group)?.get(key)?.add(counted);
  }

  #assess(route: FollowedRoute, usesProxyMetrics: boolean, nowMs: UnixMs): void {
    const { stop, serving } = route;
    // A Service gets no requests if its route now prefers another, as after a canary.
    const isReplaced = (): boolean =>
      this.#table
        .rulesIn(namespaceOf(route))
        .some(
          (each) =>
            each.service !== serving.service &&
            serving.rules.some((own) => isSameAddress(own, each)),
        );
    if (stop && (stop.sign === 'totals' || stop.sign === 'none') && isReplaced())
      route.stop = undefined;
    route.assess(nowMs, () =>
      usesProxyMetrics && !isReplaced() ? this.#metrics.get(serving.proxy) : undefined,
    );
    if (stop && !route.stop) this.#servedMs.set(stop.workload.uid, nowMs);
    if (route.isServing(nowMs)) this.#noteServed(route, nowMs);
  }

  /** Each namespace has one vote, so that no tenant can blame the proxy by adding routes. */
  #compare(proxy: ReverseProxy, routes: readonly FollowedRoute[]): void {
    const stopped = routes.filter(({ stop }) => stop?.isOfAllRoutes === false);
    if (stopped.length === 0) return;
    const totals = this.#metrics.get(proxy)?.totals;
    const sum = (outcome: number) => totals?.sum(outcome, totals.untilMs - RECENT_MS) ?? 0;
    // A new version of the proxy may only have other labels.
    if (sum(GOOD) > sum(DENIED) + sum(FAILED)) return;
    for (const [sinceMs = 0, same] of Map.groupBy(stopped, ({ stop }) => stop?.sinceMs)) {
      const active = routes.filter(({ goodMs }) => goodMs > sinceMs - STEADY.ms);
      // A stop may be found before `RECENT_MS` have passed.
      const knownMs = same.reduce((ms, { responses }) => Math.max(ms, responses.untilMs), 0);
      const isQuiet = ({ stop, goodMs }: FollowedRoute) =>
        stop !== undefined || goodMs < Math.min(sinceMs + RECENT_MS, knownMs - STEP_MS);
      if (isMost([...Map.groupBy(active, namespaceOf).values()], (own) => isMost(own, isQuiet)))
        for (const each of same) each.stop &&= { ...each.stop, isOfAllRoutes: true };
    }
  }

  /** The followed route that a request would take, unless one of the rules that match it now fits as well. */
  #formerRoute([name, requested]: Exchange['target'], [best]: readonly RouteRule[]) {
    for (const host of hostPatterns(name)) {
      let found: { host: string; path: string; route: FollowedRoute } | undefined;
      const shortest = host === best?.host ? best.path.length : -1;
      for (const [path, route] of this.#routes.get(host) ?? [])
        if (path.length > (found?.path.length ?? shortest) && requested.startsWith(path))
          found = { host, path, route };
      if (found || shortest >= 0) return found;
    }
    return undefined;
  }

  #isInTable(route: FollowedRoute): boolean {
    return this.#table
      .rulesIn(namespaceOf(route))
      .some((each) => route.serving.rules.some((own) => isSameAddress(own, each)));
  }

  #follow(
    [group, key]: readonly [string, string],
    serving: Serving,
    address: string,
    atMs: UnixMs,
  ): void {
    const [known, { namespace }] = [this.#routes.get(group)?.get(key), serving.workload];
    if (known && namespaceOf(known) === namespace) {
      // The last report may arrive after the proxy's pod, or the route, is gone.
      const { proxy } =
        serving.proxy.workload || !known.serving.proxy.workload ? serving : known.serving;
      known.serving = {
        ...serving,
        proxy,
        rules: (serving.rules.length > 0 ? serving : known.serving).rules,
      };
      return;
    }
    this.#forget(group, key);
    const count = this.#counts.get(namespace) ?? 0;
    if (count >= MAX_ROUTES) this.#use(ExceededShares).note('series', namespace, atMs);
    else {
      this.#counts.set(namespace, count + 1);
      this.#routes.set(
        group,
        (this.#routes.get(group) ?? new Map()).set(key, new FollowedRoute(serving, address)),
      );
    }
  }

  #forget(group: string, key: string): void {
    const routes = this.#routes.get(group);
    const route = routes?.get(key);
    if (!routes || !route) return;
    routes.delete(key);
    if (routes.size === 0) this.#routes.delete(group);
    const count = (this.#counts.get(namespaceOf(route)) ?? 0) - 1;
    if (count > 0) this.#counts.set(namespaceOf(route), count);
    else this.#counts.delete(namespaceOf(route));
  }

  #noteServed({ serving: { workload, proxy } }: FollowedRoute, atMs: UnixMs): void {
    for (const each of [workload, proxy.workload]) if (each) this.#servedMs.set(each.uid, atMs);
  }
}
