// SPDX-License-Identifier: Apache-2.0
/** What the metrics and statuses of each proxy mean. Their series are declared in ingestion/declared/built-in.ts. */

export const ENTRY_POINTS = 'Traefik entry points';
export const NGINX_CANARIES = 'ingress-nginx canaries';

/** The statuses with which each program reports a connection that a pod has refused or reset. */
const REFUSED: Readonly<Record<string, readonly number[]>> = {
  traefik: [502],
  'ingress-nginx': [502],
  envoy: [502, 503],
  haproxy: [502, 503],
};

/** Returns those statuses for a proxy. An unknown proxy may use either 502 or 503. */
export const refusalsOf = (program: string): readonly number[] =>
  REFUSED[program.toLowerCase()] ?? [502, 503];

interface ProxyExporter {
  /** The name of the proxy, such as `Traefik`. The exporter that counts its `calls` has the same name. */
  readonly program: string;
  /**
   * - `calls`: the requests that were passed to a backend.
   * - `routes`: those, and the requests that the proxy or a middleware has answered in the backend's place.
   * - `totals`: all requests, without their backend.
   */
  readonly counts: 'calls' | 'routes' | 'totals';
}

const EXPORTERS: ReadonlyMap<string, ProxyExporter> = new Map([
  ['Traefik routers', { program: 'Traefik', counts: 'routes' }],
  [ENTRY_POINTS, { program: 'Traefik', counts: 'totals' }],
  ['Envoy listeners', { program: 'Envoy', counts: 'totals' }],
  ['HAProxy frontends', { program: 'HAProxy', counts: 'totals' }],
  [NGINX_CANARIES, { program: 'ingress-nginx', counts: 'calls' }],
]);

export const proxyExporter = (name: string): ProxyExporter =>
  EXPORTERS.get(name) ?? { program: name, counts: 'calls' };

export const isKnownProxy = (exporter: string): boolean =>
  proxyExporter(exporter).program.toLowerCase() in REFUSED;
