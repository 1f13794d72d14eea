// SPDX-License-Identifier: Apache-2.0

export const NAME_LABEL = 'app.kubernetes.io/name';

/** Ingress controllers and gateways, as their charts label the pods. */
export const PROXY_PROGRAMS = [
  'ingress-nginx',
  'rke2-ingress-nginx',
  'traefik',
  'rke2-traefik',
  'envoy',
  'contour',
  'haproxy-ingress',
  'kubernetes-ingress',
];
