// SPDX-License-Identifier: Apache-2.0
/** Which requests an Ingress or an HTTPRoute takes. No rule is left out, since its requests would count for another. */
import type { RouteRule } from '../../base/domain/entity.ts';
import { at, listAt, textAt } from './raw-json.ts';
import { isOwnService } from './route-backends.ts';

/** A path may be a regular expression. */
const prefixOf = (path: string): string =>
  path
    .replace(/^\^/, '')
    .replace(/\/?(?:(?:\.[*+]|[*+?([{|$\\]).*)?$/s, '')
    .slice(0, 256);

const ofIngress = (host: string, path: string, backend: unknown): RouteRule => ({
  host,
  path: prefixOf(path),
  service: textAt(backend, 'service', 'name'),
  port: String(
    at(backend, 'service', 'port', 'number') ?? textAt(backend, 'service', 'port', 'name'),
  ),
});

const orAny = (list: readonly unknown[]): readonly unknown[] => (list.length > 0 ? list : ['']);

const ofHttpRoute = (raw: object, rule: unknown, index: number): readonly RouteRule[] => {
  const httpRoute = { name: textAt(raw, 'metadata', 'name'), index };
  const paths = new Set(
    orAny(listAt(rule, 'matches')).map((each) => prefixOf(textAt(each, 'path', 'value'))),
  );
  return listAt(rule, 'backendRefs')
    .filter((each) => at(each, 'weight') !== 0)
    .flatMap((backend) => {
      const service = isOwnService(raw, backend) ? textAt(backend, 'name') : '';
      const port = String(at(backend, 'port'));
      return orAny(listAt(raw, 'spec', 'hostnames')).flatMap((host) =>
        [...paths].map((path) => ({ host: String(host), path, service, port, httpRoute })),
      );
    });
};

/** Also reads what a watch has kept of the object. */
export const rulesOf = (raw: object): readonly RouteRule[] => {
  if (!('spec' in raw)) return listAt(raw, 'rules') as readonly RouteRule[];
  const fallback = at(raw, 'spec', 'defaultBackend');
  return listAt(raw, 'spec', 'rules')
    .flatMap((rule, index) => [
      ...listAt(rule, 'http', 'paths').map((each) =>
        ofIngress(textAt(rule, 'host'), textAt(each, 'path'), at(each, 'backend')),
      ),
      ...ofHttpRoute(raw, rule, index),
    ])
    .concat(fallback ? ofIngress('', '', fallback) : []);
};
