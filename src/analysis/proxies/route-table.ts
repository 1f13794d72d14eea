// SPDX-License-Identifier: Apache-2.0
/** Resolves what a proxy says of a request to a Service. What two namespaces could both mean resolves to nothing. */
import type { RouteRule, ServiceName } from '../../base/domain/cluster/entity.ts';
import { keysOfName, keysOfRoute, type Route, serviceAfter, serviceIn } from './backend-names.ts';

/** The key of all routes whose backend is a TraefikService. */
const WEIGHTED = 'weighted routes';

const keysOf = (route: Route, siblings: readonly RouteRule[]): readonly string[] => [
  `host ${route.rule.host}`,
  ...keysOfRoute(route, siblings),
  ...(route.rule.traefikService ? [WEIGHTED] : []),
];

export const onlyService = (routes: readonly Route[]): Route | undefined => {
  const [first] = routes;
  const isSame = (each: Route) => each.namespace === first?.namespace && each.name === first.name;
  return first?.name && routes.every(isSame) ? first : undefined;
};

/** The routes with the longest path, of a list that {@link RouteTable.matching} has returned. */
export const bestOf = (routes: readonly Route[]): readonly Route[] =>
  routes.filter(({ rule }) => rule.path.length === routes[0]?.rule.path.length);

/** The hosts of the rules that may match, the most specific first. */
export const hostPatterns = (host: string): readonly string[] => [
  host,
  host.replace(/^[^.]*/, '*'),
  '',
];

export class RouteTable {
  readonly #rules = new Map<string, readonly RouteRule[]>();
  /** By host and by name. It is built only where a proxy reports. */
  #index: Map<string, Route[]> | null = null;

  get isEmpty(): boolean {
    return this.#rules.size === 0;
  }

  set(namespace: string, rules: readonly RouteRule[]): void {
    if (rules.length === 0) this.#rules.delete(namespace);
    else this.#rules.set(namespace, rules);
    this.#index = null;
  }

  rulesIn(namespace: string): readonly RouteRule[] {
    return this.#rules.get(namespace) ?? [];
  }

  /** @param backend the label of a proxy's metric */
  named(backend: string): ServiceName | undefined {
    const routes = this.routesNamed(backend);
    return (
      serviceIn(backend) ??
      (routes.length > 0 ? onlyService(routes) : this.#behindWeighted(backend))
    );
  }

  /** The rules that such a label may mean, in any namespace. */
  routesNamed(backend: string): readonly Route[] {
    const found = keysOfName(backend).map((keys) => keys.flatMap((key) => this.#find(key)));
    return found.find((routes) => routes.length > 0) ?? [];
  }

  /**
   * The routes that match a request, the longest path first, and only those of that one's namespace. Proxies differ in
   * how they match paths, so the pod that was called decides among them.
   */
  matching(host: string, path: string): readonly Route[] {
    for (const pattern of hostPatterns(host)) {
      const found = this.#find(`host ${pattern}`).filter(({ rule }) => path.startsWith(rule.path));
      if (found.length === 0) continue;
      const isOwn = ({ namespace }: Route): boolean => namespace === found[0]?.namespace;
      return bestOf(found).every(isOwn) ? found.filter(isOwn) : [];
    }
    return [];
  }

  /** TraefikServices are not watched, but the names of their Services begin with a namespace that routes to one. */
  #behindWeighted(backend: string): ServiceName | undefined {
    if (!backend.endsWith('@kubernetescrd')) return undefined;
    const namespaces = new Set(this.#find(WEIGHTED).map(({ namespace }) => namespace));
    const [only, other] = [...namespaces].flatMap((each) => serviceAfter(each, backend) ?? []);
    return other ? undefined : only;
  }

  #find(key: string): readonly Route[] {
    this.#index ??= this.#build();
    return this.#index.get(key) ?? [];
  }

  #build(): Map<string, Route[]> {
    const index = new Map<string, Route[]>();
    const routes = [...this.#rules]
      .flatMap(([namespace, rules]) =>
        rules.map((rule) => ({ namespace, name: rule.service, rule })),
      )
      .sort((a, b) => b.rule.path.length - a.rule.path.length);
    for (const route of routes)
      for (const key of keysOf(route, this.rulesIn(route.namespace)))
        if (index.has(key)) index.get(key)?.push(route);
        else index.set(key, [route]);
    return index;
  }
}
