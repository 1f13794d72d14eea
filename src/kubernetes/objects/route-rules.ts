// SPDX-License-Identifier: Apache-2.0
/** Which requests an Ingress, HTTPRoute or IngressRoute takes. No rule is left out, since its requests would count for another. */
import type { RouteRule } from '../../base/domain/cluster/entity.ts';
import { sha256Hex } from '../../base/domain/runtime/hash-name.ts';
import { at, listAt, textAt } from './raw-json.ts';
import { isOwnService } from './route-backends.ts';

/** A path may be a regular expression. */
const prefixOf = (path: string): string =>
  path
    .replace(/^\^/, '')
    .replace(/\/?(?:(?:\.[*+]|[*+?([{|$\\]).*)?$/s, '')
    .slice(0, 256);

const CANARY = 'nginx.ingress.kubernetes.io/canary';

const ofIngress = (
  raw: object,
  rule: number,
  [host, path]: readonly [string, string],
  backend: unknown,
): RouteRule => ({
  of: { kind: 'Ingress', name: textAt(raw, 'metadata', 'name'), rule, backend: 0 },
  ...(textAt(raw, 'metadata', 'annotations', CANARY) === 'true' && { role: 'canary' }),
  host,
  path: prefixOf(path),
  service: textAt(backend, 'service', 'name'),
  port: String(
    at(backend, 'service', 'port', 'number') ?? textAt(backend, 'service', 'port', 'name'),
  ),
});

const orAny = (list: readonly unknown[]): readonly unknown[] => (list.length > 0 ? list : ['']);

const ofHttpRoute = (raw: object, rule: unknown, index: number): readonly RouteRule[] => {
  const name = textAt(raw, 'metadata', 'name');
  const paths = new Set(
    orAny(listAt(rule, 'matches')).map((each) => prefixOf(textAt(each, 'path', 'value'))),
  );
  return listAt(rule, 'backendRefs').flatMap((backend, position) => {
    if (at(backend, 'weight') === 0) return [];
    const of = { kind: 'HTTPRoute', name, rule: index, backend: position } as const;
    const service = isOwnService(raw, backend) ? textAt(backend, 'name') : '';
    const port = String(at(backend, 'port'));
    return orAny(listAt(raw, 'spec', 'hostnames')).flatMap((host) =>
      [...paths].map((path) => ({ host: String(host), path, service, port, of })),
    );
  });
};

/** Each pair of a host and a path is a rule, and the API server limits neither. */
const MAX_MATCHERS = 16;

/** The arguments of a matcher, such as Host(`a`, `b`). With a negation, or too many of them, anything may match. */
const argumentsOf = (match: string, matcher: RegExp): readonly string[] => {
  const calls = [...match.matchAll(matcher)].filter(([, negation]) => !negation);
  const all = calls.flatMap(([, , list = '']) => list.match(/[^`",\s]+/g) ?? []);
  return all.length === 0 || all.length > MAX_MATCHERS || match.includes('!(')
    ? ['']
    : [...new Set(all)];
};

/** Source: traefik, pkg/provider/kubernetes/crd/kubernetes_http.go. */
const ofIngressRoute = (raw: object, route: unknown, index: number): readonly RouteRule[] => {
  const [namespace = '', name = ''] = ['namespace', 'name'].map((key) =>
    textAt(raw, 'metadata', key),
  );
  const match = textAt(route, 'match');
  const ofRule = `${namespace}-${name}-${sha256Hex(match).slice(0, 20)}`;
  const hosts = argumentsOf(match, /(!?)\bHost\(([^()]*)\)/g);
  const paths = argumentsOf(match, /(!?)\bPath(?:Prefix)?\(([^()]*)\)/g).map(prefixOf);
  return listAt(route, 'services')
    .map((backend, position) => ({ backend, position }))
    .filter(({ backend }) => at(backend, 'weight') !== 0)
    .slice(0, MAX_MATCHERS)
    .flatMap(({ backend, position }) => {
      const of = { kind: 'IngressRoute', name, rule: index, backend: position } as const;
      const isWeighted =
        textAt(backend, 'kind') === 'TraefikService' &&
        isOwnService(raw, { ...Object(backend), kind: '' });
      const weighted = isWeighted && { traefikService: textAt(backend, 'name') };
      const service = isOwnService(raw, backend) ? textAt(backend, 'name') : '';
      const port = String(at(backend, 'port'));
      const traefikNames = [ofRule, ...(service ? [`${namespace}-${service}-${port}`] : [])];
      return hosts.flatMap((host) =>
        paths.map((path) => ({
          host: host.toLowerCase(),
          path,
          service,
          port,
          traefikNames,
          of,
          ...weighted,
        })),
      );
    });
};

/** Also reads what a watch has kept of the object. */
export const rulesOf = (raw: object): readonly RouteRule[] => {
  if (!('spec' in raw)) return listAt(raw, 'rules') as readonly RouteRule[];
  const fallback = at(raw, 'spec', 'defaultBackend');
  const rules = listAt(raw, 'spec', 'rules');
  return rules
    .flatMap((rule, index) => [
      ...listAt(rule, 'http', 'paths').map((each) =>
        ofIngress(raw, index, [textAt(rule, 'host'), textAt(each, 'path')], at(each, 'backend')),
      ),
      ...ofHttpRoute(raw, rule, index),
    ])
    .concat(
      listAt(raw, 'spec', 'routes').flatMap((each, index) => ofIngressRoute(raw, each, index)),
    )
    .concat(
      fallback ? { role: 'default', ...ofIngress(raw, rules.length, ['', ''], fallback) } : [],
    );
};
