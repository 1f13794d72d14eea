// SPDX-License-Identifier: Apache-2.0
/**
 * Counts every request that a proxy reports, whether or not it can be attributed to a workload. This is the last
 * resort for lasting server errors that no trigger sees, so nothing here depends on what the pods report.
 */

import type {
  Destination,
  FailingRoute,
  UnmatchedTraffic,
} from '../../../base/domain/evidence/failing-route.ts';
import type { StoppedRoute } from '../../../base/domain/evidence/stopped-route.ts';
import { FairMap } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { proxyExporter } from '../../../base/domain/telemetry/proxy-exporters.ts';
import { Ring } from '../../core/ring.ts';
import type { Use } from '../../core/stores.ts';
import { throttle } from '../../core/throttle.ts';
import type { Counted } from '../../requests/responses/responses.ts';
import { isServerError } from '../../requests/status-codes.ts';
import { backendOf } from '../backend.ts';
import type { ReverseProxy } from '../proxy.ts';
import { destinationText, toService } from './destination.ts';
import { ErrorShare, LASTING_MS, LEAST_ERRORS, type Sum, WINDOW_MS } from './error-share.ts';
import { ProxyTotals, SHAPE } from './proxy-totals.ts';

const MAX_DESTINATIONS = 16_384;
const INTERVAL_MS = 5_000;
/** A proxy that falls silent shows no recovery. Its last state is kept for this long. */
const SILENCE_MS = 3_600_000;
const [REQUESTS, ERRORS, BY_PROXY] = [0, 1, 2];

/** Who reports some requests, and about what. */
interface Origin {
  readonly proxy: Pick<ReverseProxy, 'namespace' | 'workload' | 'isTrusted'>;
  readonly via: string;
  /** Missing: they are the proxy's totals. */
  readonly to: Destination | undefined;
  /** No pod has got them. */
  readonly isByProxy?: boolean;
}

interface Followed {
  readonly to: Destination;
  readonly via: string;
  readonly totals: ProxyTotals;
  readonly ring: Ring;
  readonly errors: ErrorShare;
  failedMs: UnixMs;
}

const sumOf = (
  { ring, totals: { untilMs } }: Followed,
  ms: number,
  column: number = ERRORS,
): Sum => ({
  requests: ring.sum(untilMs - ms, untilMs, REQUESTS),
  errors: ring.sum(untilMs - ms, untilMs, column),
});

const keyOf = (namespace: string, via: string, to: Destination): string =>
  `${namespace} ${via} ${to.kind} ${destinationText(to)}`;

const proxyOf = ({ namespace, workload }: ProxyTotals) => ({ namespace, workload });

/** Errors without a backend are those of the routes that fell silent as they began, or else the proxy's. */
const withoutBackend = (
  totals: ProxyTotals,
  stopped: readonly StoppedRoute[],
): readonly FailingRoute[] => {
  if (totals.ownIn(WINDOW_MS.short).errors < LEAST_ERRORS && !totals.own.failing) return [];
  const [proxy, { untilMs, mayLackPods, own }] = [proxyOf(totals), totals];
  const silent = stopped.filter(
    (each) =>
      each.sign === 'totals' &&
      each.proxy?.uid === proxy.workload?.uid &&
      untilMs - each.seenMs < WINDOW_MS.long,
  );
  const ofRoutes = silent.map(
    ({ workload: { namespace }, service: name, sinceMs }): FailingRoute => ({
      to: toService({ namespace, name }),
      proxy,
      share: 1,
      sinceMs,
      failedMs: untilMs,
      hasLasted: untilMs - sinceMs >= LASTING_MS,
      byProxy: 'inferred',
    }),
  );
  const isExplained = silent.some(
    ({ latestMs }) => latestMs + LASTING_MS >= (own.failing?.sinceMs ?? 0),
  );
  if (isExplained) totals.explainedMs = untilMs;
  // The errors stay in the window after such a route has recovered.
  return own.failing && own.failing.failedMs - totals.explainedMs >= LASTING_MS
    ? [{ ...own.failing, proxy, to: { kind: 'none', mayLackPods } }]
    : ofRoutes;
};

export class RouteFailures {
  readonly #use: Use;
  readonly #totals = new Map<string, ProxyTotals>();
  readonly #followed = new FairMap<Followed>(MAX_DESTINATIONS);
  readonly #isDue = throttle(INTERVAL_MS);

  constructor(use: Use) {
    this.#use = use;
  }

  add({ proxy, via, to, isByProxy }: Origin, counted: Counted): void {
    const tenant = to?.kind === 'route' ? to.namespace : '';
    if (Number.isNaN(counted.status) || !(proxy.isTrusted || tenant === proxy.namespace)) return;
    const program = `${proxy.namespace} ${proxyExporter(via).program}`;
    const totals = this.#totals.get(program) ?? new ProxyTotals(proxy.namespace);
    this.#totals.set(program, totals);
    totals.workload = proxy.workload ?? totals.workload;
    totals.add(via, counted);
    const { status, count, fromMs, toMs } = counted;
    if (to === undefined || count === 0) return;
    const key = keyOf(proxy.namespace, via, to);
    let followed = this.#followed.get(key);
    if (followed === undefined) {
      followed = { to, via, totals, ring: new Ring(SHAPE), errors: new ErrorShare(), failedMs: 0 };
      this.#followed.set(tenant, key, followed);
    }
    const errors = isServerError(status) ? count : 0;
    if (errors > 0) followed.failedMs = totals.untilMs;
    followed.ring.spread(fromMs, toMs, [count, errors, isByProxy ? errors : 0]);
  }

  assess(nowMs: UnixMs): void {
    if (!this.#isDue(nowMs)) return;
    const isGone = ({ untilMs }: ProxyTotals) =>
      nowMs - untilMs > SILENCE_MS || untilMs - nowMs > WINDOW_MS.short;
    for (const [key, totals] of this.#totals)
      if (isGone(totals)) this.#totals.delete(key);
      else totals.assess();
    for (const [key, each] of this.#followed.entries())
      if (isGone(each.totals) || nowMs - each.ring.newestMs > SILENCE_MS)
        this.#followed.delete(key);
      else each.errors.assess((ms) => sumOf(each, ms), each.totals.untilMs, each.failedMs);
  }

  read(stopped: readonly StoppedRoute[], nowMs: UnixMs) {
    const all = [...this.#totals.values()];
    const failing = all.flatMap((each) => withoutBackend(each, stopped));
    for (const [, each] of this.#followed.entries())
      if (each.errors.failing)
        failing.push({
          ...each.errors.failing,
          to: each.to,
          proxy: proxyOf(each.totals),
          byProxy: this.#isByProxy(each) ? 'seen' : undefined,
        });
    const isObserved = all.some(
      ({ firstMs, untilMs }) => untilMs - firstMs >= LASTING_MS && nowMs - untilMs < WINDOW_MS.long,
    );
    return { failing, isObserved };
  }

  unmatched(nowMs: UnixMs): readonly UnmatchedTraffic[] {
    return [...this.#followed.entries()]
      .flatMap(([, { to, via, ring, totals }]) => {
        const sum = (column: number) => Math.round(ring.sum(nowMs - WINDOW_MS.long, nowMs, column));
        // The calls of a weighted router are counted again for each of its Services.
        const isCounted = proxyExporter(via).counts === 'calls' && sum(REQUESTS) > 0;
        // The last requests of a route that was deleted match no workload either, and need no remedy.
        const isInUse = ring.sum(totals.untilMs - WINDOW_MS.short, totals.untilMs, REQUESTS) > 0;
        const reason = isCounted && isInUse && this.#whyUnmatched(to);
        if (!reason) return [];
        return {
          proxyNamespace: totals.namespace,
          backend: destinationText(to),
          reason,
          requests: sum(REQUESTS),
          errors: sum(ERRORS),
        };
      })
      .sort((a, b) => b.requests - a.requests);
  }

  #whyUnmatched(to: Destination): UnmatchedTraffic['reason'] | undefined {
    if (to.kind !== 'route') return 'UnknownBackend';
    const [name = '', other] = to.services;
    if (other !== undefined) return 'SeveralBackends';
    return backendOf({ namespace: to.namespace, name }, this.#use).workload
      ? undefined
      : 'NoSingleWorkload';
  }

  #isByProxy(followed: Followed): boolean {
    const { program, counts } = proxyExporter(followed.via);
    const errorsOf = (each: Followed, column?: number) =>
      sumOf(each, WINDOW_MS.short, column).errors;
    const calls =
      counts === 'routes' &&
      this.#followed.get(keyOf(followed.totals.namespace, program, followed.to));
    const own = calls ? errorsOf(followed) - errorsOf(calls) : errorsOf(followed, BY_PROXY);
    return 2 * own > errorsOf(followed);
  }
}
