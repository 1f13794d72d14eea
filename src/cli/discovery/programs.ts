// SPDX-License-Identifier: Apache-2.0

export const NAME_LABEL = 'app.kubernetes.io/name';

/** Ingress controllers and gateways, as their charts label the pods. ingress-nginx needs no setting, and is not among them. */
export const PROXY_PROGRAMS = [
  'traefik',
  'rke2-traefik',
  'envoy',
  'contour',
  'haproxy-ingress',
  'kubernetes-ingress',
];
