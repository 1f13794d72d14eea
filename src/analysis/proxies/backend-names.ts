// SPDX-License-Identifier: Apache-2.0
/**
 * What proxies call a backend in their metrics. Sources: traefik 3.7, pkg/provider/kubernetes; envoyproxy/gateway,
 * internal/gatewayapi/helpers.go; haproxytech/kubernetes-ingress, pkg/service/service.go.
 */
import type { RouteRule, ServiceName } from '../../base/domain/cluster/entity.ts';

export interface Route extends ServiceName {
  readonly rule: RouteRule;
}

/** Their separator cannot occur in the name of a namespace or Service. */
const SEPARATED = [
  // HAProxy, also with a backend for each Ingress.
  /^([-a-z0-9]+)_(?:[-.a-z0-9]+_)?svc_([-a-z0-9]+)_[-a-z0-9]+$/,
  // Contour, and the community's HAProxy controller.
  /^([-a-z0-9]+)_([-a-z0-9]+)_[-a-z0-9]+(?:_[0-9a-f]+)?$/,
  // Contour, and declared metrics.
  /^([-a-z0-9]+)\/([-a-z0-9]+)(?:\/\d+\/[0-9a-f]+)?$/,
  // Envoy Gateway with merged backends.
  /^service\/([-a-z0-9]+)\/([-a-z0-9]+)\/\d+(?:\/\w+)?$/,
  // Traefik with `safeNaming`: one of the Services of a rule or TraefikService in the same namespace.
  /^([-a-z0-9]+)_.+_\1_([-a-z0-9]+)_[-a-z0-9]+@kubernetescrd$/,
];

/** Traefik's name for a rule of an HTTPRoute: route, gateway, entry point, position, hash, and perhaps a backend. */
const GATEWAY_BACKEND_NAME =
  /^(httproute-.+)-(\d+)-[0-9a-f]{20}-(?:(?:err-)?wrr|(svc-.+)-\d+)@kubernetesgateway$/;

/** Traefik turns punctuation into one hyphen, except with `safeNaming`. */
const normalized = (name: string): string =>
  name.includes('@') && !name.includes('_') ? name.replace(/[-.]+/g, '-') : name;

/** The Service of a name that needs no route to be understood. */
export const serviceIn = (backend: string): ServiceName | undefined => {
  const [, namespace, name] = SEPARATED.map((form) => form.exec(backend)).find(Boolean) ?? [];
  return namespace && name ? { namespace, name } : undefined;
};

const inNginxProvider = (
  namespace: string,
  { of, role, service, port }: RouteRule,
  suffix = '',
): string =>
  `${namespace}-${of?.name}-${role === 'default' ? 'default-backend' : `${service}-${port}`}${suffix}@kubernetesingressnginx`;

const ofIngress = (
  { namespace, name, rule }: Route,
  siblings: readonly RouteRule[],
): readonly string[] => {
  const joined = `${namespace}-${name}-${rule.port}`;
  const isMain = ({ role, host, path }: RouteRule) =>
    role !== 'canary' && host === rule.host && path === rule.path;
  // ingress-nginx names a canary after its Service, and Traefik after the Ingress whose requests it takes.
  if (rule.role === 'canary')
    return [
      joined,
      `${joined}@kubernetes`,
      ...siblings
        .filter(isMain)
        .flatMap((main) => ['-canary', '-wrr'].map((end) => inNginxProvider(namespace, main, end))),
    ];
  const providers = rule.of?.rule === 0 ? ['kubernetes', 'kubernetesingressnginx'] : ['kubernetes'];
  return [
    `${joined}@kubernetes`,
    ...['', '-wrr'].map((end) => inNginxProvider(namespace, rule, end)),
    ...(rule.role === 'default' ? providers.map((each) => `default-backend@${each}`) : []),
  ];
};

const ofHttpRoute = ({ namespace, name, rule: { port, of } }: Route): readonly string[] => {
  const inEnvoy = `httproute/${namespace}/${of?.name}/rule/${of?.rule}`;
  const inTraefik = `httproute-${namespace}-${of?.name} ${of?.rule}`;
  return [
    inEnvoy,
    `${inEnvoy}/backend/${of?.backend}`,
    ...[
      `${namespace}-${name}-${port}`,
      `${namespace}-${name}-http-${port}`,
      `${inTraefik} rule`,
      `${inTraefik} ${name ? `svc-${namespace}-${name}` : 'foreign'}`,
    ].map((each) => `${each}@kubernetesgateway`),
  ];
};

const ofIngressRoute = ({
  namespace,
  rule: { of, traefikNames = [], traefikService },
}: Route): readonly string[] =>
  [
    ...traefikNames,
    ...['lb', 'wrr'].map((end) => `${namespace}_${of?.name}_${of?.rule}_${end}`),
    ...(traefikService ? ['-', '_'].map((between) => namespace + between + traefikService) : []),
  ].map((each) => `${each}@kubernetescrd`);

const NAMES = { Ingress: ofIngress, HTTPRoute: ofHttpRoute, IngressRoute: ofIngressRoute };

/** The keys under which a route is found. @param siblings all rules of its namespace */
export const keysOfRoute = (route: Route, siblings: readonly RouteRule[]): readonly string[] =>
  NAMES[route.rule.of?.kind ?? 'Ingress'](route, siblings).map(normalized);

/** The keys of the routes that a name may mean. The first list that finds any counts. */
export const keysOfName = (backend: string): readonly (readonly string[])[] => {
  const name = normalized(backend);
  const [, start, rule, service = 'rule'] = GATEWAY_BACKEND_NAME.exec(name) ?? [];
  if (start === undefined) return [[name]];
  const routes = [...start.matchAll(/-gw(?=-)/g)].map(({ index }) => start.slice(0, index));
  return [service, 'foreign'].map((end) =>
    routes.map((route) => `${route} ${rule} ${end}@kubernetesgateway`),
  );
};

/** The Service of a namespace that `NAMESPACE-SERVICE-PORT` means, if the port has no hyphen. */
export const serviceAfter = (namespace: string, joined: string): ServiceName | undefined => {
  const name = joined.slice(namespace.length + 1, joined.lastIndexOf('-'));
  return name && joined.startsWith(`${namespace}-`) ? { namespace, name } : undefined;
};
