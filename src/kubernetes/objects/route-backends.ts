// SPDX-License-Identifier: Apache-2.0
/** The Services of its own namespace to which an Ingress, HTTPRoute or IngressRoute sends requests. */
import { at, listAt, textAt } from './raw-json.ts';

export interface Backend {
  readonly service: string;
  /** A number or a name. */
  readonly port: unknown;
  /** It gets no requests. */
  readonly isIdle?: true;
}

export const ingressBackends = (raw: object): readonly Backend[] =>
  listAt(raw, 'spec', 'rules')
    .flatMap((rule) => listAt(rule, 'http', 'paths').map((path) => at(path, 'backend')))
    .concat([at(raw, 'spec', 'defaultBackend')])
    .flatMap((backend) => at(backend, 'service') ?? [])
    .map((each) => {
      const port = at(each, 'port', 'number') ?? at(each, 'port', 'name');
      // The first names an action of the AWS Load Balancer Controller. An Ingress that redirects needs a backend only for its schema.
      const isIdle =
        port === 'use-annotation' ||
        Object.keys(Object(at(raw, 'metadata', 'annotations'))).some((key) =>
          /(permanent|temporal)-redirect$/.test(key),
        );
      return { service: textAt(each, 'name'), port, ...(isIdle && { isIdle }) };
    });

/** To Traefik, a name with `@` is that of another provider. */
export const isOwnService = (route: object, backendRef: unknown): boolean =>
  !textAt(backendRef, 'name').includes('@') &&
  ['', 'Service'].includes(textAt(backendRef, 'kind')) &&
  ['', 'core'].includes(textAt(backendRef, 'group')) &&
  ['', textAt(route, 'metadata', 'namespace')].includes(textAt(backendRef, 'namespace'));

const referencesIn =
  (rules: string, references: string) =>
  (raw: object): readonly Backend[] =>
    listAt(raw, 'spec', rules)
      .flatMap((rule) => listAt(rule, references))
      .filter((each) => isOwnService(raw, each))
      .map((each) => ({
        service: textAt(each, 'name'),
        port: at(each, 'port'),
        ...(at(each, 'weight') === 0 && { isIdle: true }),
      }));

export const httpRouteBackends = referencesIn('rules', 'backendRefs');
export const ingressRouteBackends = referencesIn('routes', 'services');

const MAX_BACKENDS = 64;

export const backendKey = ({ service, port }: Backend): string => `${service}:${port ?? ''}`;

/** The distinct backends that get requests. */
export const backendsOf = (raw: object): { readonly backends: readonly Backend[] } => {
  if (!('spec' in raw)) return { backends: listAt(raw, 'backends') as readonly Backend[] };
  const used = [
    ...ingressBackends(raw),
    ...httpRouteBackends(raw),
    ...ingressRouteBackends(raw),
  ].filter(({ isIdle }) => !isIdle);
  return {
    backends: [...new Map(used.map((each) => [backendKey(each), each])).values()].slice(
      0,
      MAX_BACKENDS,
    ),
  };
};
