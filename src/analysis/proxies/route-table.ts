// SPDX-License-Identifier: Apache-2.0
/** Resolves what a proxy says of a request to a Service. What two namespaces could both mean resolves to nothing. */
import type { RouteRule, ServiceName } from '../../base/domain/entity.ts';

export interface Route extends ServiceName {
  readonly rule: RouteRule;
}

/** Names whose separator cannot occur in a namespace or Service: Contour's, HAProxy's, and those of declared metrics. */
const SEPARATED = [
  /^([-a-z0-9]+)_svc_([-a-z0-9]+)_[-a-z0-9]+$/,
  /^([-a-z0-9]+)_([-a-z0-9]+)_[-a-z0-9]+(?:_[0-9a-f]+)?$/,
  /^([-a-z0-9]+)\/([-a-z0-9]+)(?:\/\d+\/[0-9a-f]+)?$/,
];

/** What Traefik and Envoy Gateway call the backend of a rule. Traefik merges consecutive hyphens. */
const namesOf = ({
  namespace,
  name,
  rule: { port, httpRoute, traefikNames },
}: Route): readonly string[] => {
  if (traefikNames)
    return traefikNames.map((each) => `${each.replace(/[-.]+/g, '-')}@kubernetescrd`);
  const joined = (end: string) => `${namespace}-${name}-${end}`.replace(/-+/g, '-');
  if (httpRoute === undefined) return [joined(`${port}@kubernetes`)];
  return [
    joined(`${port}@kubernetesgateway`),
    joined(`http-${port}@kubernetesgateway`),
    `httproute/${namespace}/${httpRoute.name}/rule/${httpRoute.index}`,
  ];
};

const keysOf = (route: Route): readonly string[] => [`host ${route.rule.host}`, ...namesOf(route)];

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
    const [, namespace, name] = SEPARATED.map((form) => form.exec(backend)).find(Boolean) ?? [];
    if (namespace && name) return { namespace, name };
    return onlyService(this.#find(backend.includes('@') ? backend.replace(/-+/g, '-') : backend));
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
      for (const key of keysOf(route))
        if (index.has(key)) index.get(key)?.push(route);
        else index.set(key, [route]);
    return index;
  }
}
