// SPDX-License-Identifier: Apache-2.0
/**
 * How Traefik 3.7 routes a request by the live Ingresses, Services and pods, and which status it returns.
 * Envoy and HAProxy differ in that a refused connection and a Service without endpoints always give 503.
 * Source: traefik, pkg/provider/kubernetes/ingress, pkg/server/service and pkg/proxy/httputil.
 */
import { Random, seedOf } from '../../../src/theory/series/random.ts';
import type { Json } from '../cluster/objects.ts';
import { namespaceOf, PROXY, type Service } from '../episode.ts';
import { isMixOn, rejectionsIn } from '../shifts/events.ts';
import { arrivalsOf, statusesOf } from '../shifts/mix.ts';
import { ROUTES, STATUS } from '../telemetry/histograms.ts';
import { statusWithTasks } from '../workers/tasks.ts';
import { type Context, type Gateway, REFUSED, type Result } from '../world/traffic.ts';
import type { Pod, World } from '../world/world.ts';
import { hostOf, INGRESSES, MIDDLEWARES, PORT, SCHEME, SERVICES } from './manifests.ts';

/** Traefik waits for a response without limit, so it is the client that gives up. That is logged as 499, not 504. */
const CLIENT_TIMEOUT_MS = 10_000;
const CLIENT_CLOSED = 499;
/** Envoy and HAProxy, which have a timeout of their own. It is taken to be just below the client's. */
const IN_OTHERS: Readonly<Record<number, number>> = { 502: 503, [CLIENT_CLOSED]: 504 };
export const OWN_MS = 0.2;
const SCANS_PER_S = 4;
/** Above the ids of all other spans. */
const FIRST_SCAN_ID = 2 ** 30;

/** Traefik's names for a rule of an Ingress. */
interface Route {
  readonly router: string;
  readonly service: string;
  readonly pods: readonly Pod[];
  readonly port: number;
  /** The status with which a middleware responds. */
  readonly denial?: number;
  readonly usesTls?: boolean;
}

interface Response {
  /** 0: no pod of Traefik took the connection. */
  readonly status: number;
  readonly ms: number;
  /** Missing: no rule matched. */
  readonly route?: Route;
  /** The IP address that it called; missing: it answered by itself. */
  readonly upstream?: string;
  readonly isProxyAtFault?: boolean;
}

export interface Exchange extends Response, Context {
  readonly application: Service;
  readonly path: string;
  readonly proxy: Pod | undefined;
  /** No user waits for it. */
  readonly isScan?: boolean;
}

export const isServed = (status: number): boolean => status === 200 || status === 202;

export class Traefik implements Gateway {
  readonly #world: World;
  readonly #report: (exchange: Exchange) => void;
  readonly #random: Random;
  #scanId = FIRST_SCAN_ID;

  constructor(world: World, report: (exchange: Exchange) => void) {
    [this.#world, this.#report] = [world, report];
    this.#random = new Random(seedOf(`proxy ${world.episode.seed}`));
  }

  forward(application: Service, context: Context, reach: (pod: Pod) => Result): Result {
    // Nobody calls an application before it is installed.
    if (this.#serviceSpec(namespaceOf(application), application.name) === undefined) return REFUSED;
    const exchange = this.#exchange(application, context, reach);
    const { mix } = this.#world.episode;
    if (!mix || exchange.status !== 200) this.#report(exchange);
    else
      for (const [retry, status] of statusesOf(mix, isMixOn(this.#world), this.#random).entries())
        this.#respond({ ...exchange, ...(retry > 0 && this.#ownContext()), status });
    // A user whose request has failed tries to log in again, which the application answers at once.
    if (exchange.status >= CLIENT_CLOSED && this.#lasting('new-logins', application))
      for (const status of [302, 403, 302])
        this.#report({ ...exchange, status, ms: 2, isScan: true });
    return { ms: exchange.ms, outcome: isServed(exchange.status) ? 'ok' : 'error' };
  }

  /** Sends one second of a scanner's requests for files that the application does not have. */
  scan(): void {
    this.#sendOnTop();
    for (const application of this.#world.episode.services.filter((each) =>
      this.#lasting('scanner', each),
    ))
      for (let count = 0; count < SCANS_PER_S; count += 1) {
        const context = this.#ownContext();
        const exchange = this.#exchange(application, context, () => ({ ms: 2, outcome: 'ok' }));
        const status = isServed(exchange.status) ? 404 : exchange.status;
        this.#report({ ...exchange, status, path: `/backup-${count}.zip`, isScan: true });
      }
  }

  routeOf(application: Service): Route | undefined {
    const { cluster, episode } = this.#world;
    const host = hostOf(application);
    const ingress = cluster.server
      .peek(INGRESSES)
      .find(({ spec }) => spec.ingressClassName === PROXY && spec.rules[0].host === host);
    if (ingress === undefined) return undefined;
    const { namespace = '', name } = ingress.metadata;
    const backend = ingress.spec.rules[0].http.paths[0].backend.service;
    const spec = this.#serviceSpec(namespace, backend.name);
    if (spec === undefined) return undefined;
    const pods = this.#endpoints(spec.selector.app);
    if (pods.length === 0 && !episode.edge?.allowEmptyServices && !episode.edge?.proxy)
      return undefined;
    return {
      router: `${namespace}-${name}-${host.replaceAll('.', '-')}@kubernetes`,
      service: `${namespace}-${backend.name}-${backend.port.number}@kubernetes`,
      pods,
      port: spec.ports[0].targetPort,
      usesTls:
        cluster.server.find(SERVICES, { namespace, name: backend.name })?.metadata.annotations?.[
          SCHEME
        ] === 'https',
      denial:
        this.#lasting('login-server', application)?.size ??
        Number(ingress.metadata.annotations?.[MIDDLEWARES] ?? 0),
    };
  }

  #ownContext(): Context {
    const startMs = this.#world.clock.wallMs() + 1_000 * this.#random.uniform();
    return { trace: ++this.#scanId, parent: ++this.#scanId, startMs };
  }

  /** Sends one second of the requests that the episode's mix adds. */
  #sendOnTop(): void {
    const { mix, services } = this.#world.episode;
    if (!mix?.onTop || !isMixOn(this.#world)) return;
    const application = services.find(({ rps }) => rps > 0)!;
    for (let left = arrivalsOf(mix.onTop * application.rps, this.#random); left > 0; left -= 1) {
      const exchange = this.#exchange(application, this.#ownContext(), () => ({
        ms: 2,
        outcome: 'ok',
      }));
      this.#respond({
        ...exchange,
        isScan: true,
        ...(exchange.status === 200 && { status: mix.status }),
      });
    }
  }

  /** Reports a status that the mix has chosen for the pod. */
  #respond(exchange: Exchange): void {
    const { route, upstream, status } = exchange;
    const pod = route?.pods.find(({ ip }) => ip === upstream);
    const isLogged = status >= 300 && (status < 499 || status === this.#world.episode.mix?.status);
    if (pod && isLogged) rejectionsIn(this.#world).push({ pod, status });
    this.#report(exchange);
  }

  #exchange(application: Service, context: Context, reach: (pod: Pod) => Result): Exchange {
    const proxy = this.#pick(this.#endpoints(PROXY).filter((pod) => this.#world.isUp(pod)));
    const path = this.#pick(ROUTES.slice(0, application.routes))!.replace('{id}', '7');
    const route = this.routeOf(application);
    const failure = this.#ownFailure(proxy, route);
    const response = failure
      ? { ...failure, isProxyAtFault: true }
      : this.#call(application, route, reach);
    const status =
      (this.#world.episode.edge?.proxy && IN_OTHERS[response.status]) ?? response.status;
    return { ...context, ...response, status, application, path, proxy };
  }

  #ownFailure(proxy: Pod | undefined, route: Route | undefined): Response | undefined {
    if (proxy === undefined) return { status: 0, ms: 0 };
    if (proxy.program.defect?.kind === 'route') return { status: 404, ms: OWN_MS };
    if (route === undefined) return undefined;
    // The allow list then sees the address of a node, not that of the client.
    if (this.#serviceSpec(PROXY, PROXY).externalTrafficPolicy !== 'Local')
      return { status: 403, ms: OWN_MS, route };
    const isStale = [...this.#world.live(PROXY).defects].some(
      ({ isIn, size }) => isIn?.(proxy) && this.#random.uniform() < size,
    );
    const upstream = `10.244.200.${1 + ((seedOf(route.service) >>> 0) % 250)}`;
    return isStale ? { status: 502, ms: 1 + OWN_MS, route, upstream } : undefined;
  }

  #call(application: Service, route: Route | undefined, reach: (pod: Pod) => Result): Response {
    if (route === undefined) return { status: 404, ms: OWN_MS };
    if (route.denial) return { status: route.denial, ms: OWN_MS, route };
    const pod = this.#pick(route.pods);
    if (pod === undefined) return { status: 503, ms: OWN_MS, route };
    if (route.usesTls) return { status: 500, ms: 1 + OWN_MS, route, upstream: pod.ip };
    const { ms, outcome } = route.port === PORT ? reach(pod) : REFUSED;
    // Where backends are modelled, that page takes the place of an error.
    const hasPage = this.#world.episode.isAboutBackends && STATUS[outcome] === 200;
    const setup = hasPage ? undefined : this.#lasting('setup-page', application);
    const denial =
      pod.program.status ?? (this.#lasting('expired-token', application) ?? setup)?.size;
    const served =
      STATUS[outcome] === 200
        ? statusWithTasks(this.#world, application.name, () => this.#random.uniform())
        : STATUS[outcome];
    const jitterMs =
      (this.#lasting('jitter', application)?.size ?? 0) * this.#random.between(0.5, 1.5);
    return {
      status: ms > CLIENT_TIMEOUT_MS ? CLIENT_CLOSED : (denial ?? served),
      ms: Math.min(CLIENT_TIMEOUT_MS, ms + jitterMs + OWN_MS),
      route,
      upstream: pod.ip,
    };
  }

  #lasting(variant: string, { name }: Service) {
    const { episode, nowS } = this.#world;
    return episode.events.find(
      (each) =>
        each.variant === variant &&
        each.service === name &&
        each.atS <= nowS &&
        nowS < each.atS + each.forS,
    );
  }

  #serviceSpec(namespace: string, name: string): Json {
    return this.#world.cluster.server
      .peek(SERVICES)
      .find(({ metadata }) => metadata.namespace === namespace && metadata.name === name)?.spec;
  }

  #endpoints(app: string): readonly Pod[] {
    return this.#world.cluster.podsOf(app).filter(({ isEndpoint }) => isEndpoint);
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[Math.floor(this.#random.uniform() * from.length)];
  }
}
