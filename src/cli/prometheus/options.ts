// SPDX-License-Identifier: Apache-2.0
/** The flags with which `backtest` and `simulate` read the past from Prometheus. */

/** See `past.ts` for how they are read. */
export const PROMETHEUS_OPTIONS = [
  ['--prometheus <url>', 'read the past from this Prometheus-compatible API'],
  ['--since <time>', 'how far back to read from Prometheus, such as 12h; 7d by default'],
  ['--until <time>', 'where to stop, as an RFC 3339 time; now by default'],
  [
    '--prometheus-access <directory>',
    'directory with any of token, username, password, ca.crt, tls.crt and tls.key',
  ],
  [
    '--prometheus-tenant <[header=]name>',
    'tenant to query; the header is X-Scope-OrgID by default',
  ],
  [
    '--prometheus-match-labels <labels>',
    'labels that every series must have, such as cluster=prod',
  ],
  [
    '--prometheus-trusted-namespaces <names>',
    'namespaces whose exporters may speak for others, separated by commas; kube-system by default',
  ],
] as const;
