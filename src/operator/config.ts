// SPDX-License-Identifier: Apache-2.0
/**
 * The configuration of the operator: one table of settings, each a flag and an environment variable.
 * The flag wins. What is wrong is reported with the row of the table it belongs to.
 */

import { parseArgs } from 'node:util';
import { z } from 'zod';
import { MODES } from '../api/healing-policy.ts';
import { isProviderNamespace } from '../base/domain/cluster/marks.ts';
import { shardObjectName } from '../base/domain/cluster/shards.ts';
import { redact, secretsOfUrl } from '../base/domain/text/redact.ts';
import { HomeostatError } from '../base/errors.ts';
import { LOG_LEVELS } from '../base/instrumentation/log.ts';
import { declaredMetrics } from '../ingestion/declared/setting.ts';
import {
  apiUrl,
  headerValue,
  labelValues,
  TRUSTED_NAMESPACES,
} from '../ingestion/prometheus/settings.ts';
import type { Endpoint } from '../kubernetes/client/transport/credentials.ts';
import {
  inClusterEndpoint,
  kubeconfigEndpoint,
} from '../kubernetes/client/transport/kubeconfig.ts';
import { GIT_SETTINGS } from './git-settings.ts';
import { MODEL_SETTINGS } from './model-settings.ts';
import { POLLING_SETTINGS } from './polling-settings.ts';
import { QUORUM_SETTINGS } from './quorum-settings.ts';
import { SENDER_SETTINGS } from './sender-settings.ts';
import {
  address,
  baseUrl,
  bytes,
  connections,
  customResources,
  duration,
  file,
  headerNames,
  namespaces,
  optionalAddress,
  optionalUrl,
  origins,
  shardNames,
} from './setting-schemas.ts';

/** Every setting: how it is read, its default as text, and what it means. */
export const SETTINGS = {
  maxMode: { schema: z.enum(MODES), default: 'Auto', help: 'caps the mode of every policy' },
  namespace: {
    schema: z.string().max(63),
    default: 'homeostat-system',
    help: "the operator's namespace, which contains its Lease and is never healed",
  },
  watchNamespaces: {
    schema: namespaces,
    default: '',
    help: 'namespaces to watch, separated by commas; empty: all',
  },
  shards: {
    schema: shardNames,
    default: '',
    help: 'names of all shards, separated by commas; the first owns the namespaces whose label names no other. Empty: no shards',
  },
  shard: {
    schema: z.string(),
    default: '',
    help: 'the shard that this replica belongs to; the name of its Lease must end with `-shard-NAME`',
  },
  kubeconfig: {
    schema: z.string(),
    default: '',
    help: 'kubeconfig file; empty: the in-cluster configuration if available, otherwise KUBECONFIG or the default file',
  },
  context: {
    schema: z.string(),
    default: '',
    help: 'kubeconfig context; empty: the current context',
  },
  otlpGrpcAddress: {
    schema: address,
    default: '0.0.0.0:4317',
    help: 'listen address for OTLP/gRPC; a listen address without a host, such as :4317, includes IPv6',
  },
  otlpHttpAddress: {
    schema: address,
    default: '0.0.0.0:4318',
    help: 'listen address for OTLP/HTTP',
  },
  otlpMaxBody: {
    schema: bytes,
    default: '64Mi',
    help: 'maximum request size, before and after decompression',
  },
  otlpInFlight: {
    schema: bytes,
    default: '128Mi',
    help: 'maximum bytes of requests in flight across all senders; above it, senders are asked to retry',
  },
  otlpConnections: {
    schema: connections,
    default: '1024',
    help: 'maximum concurrent connections per OTLP port; each may use 20 KiB, or 80 KiB with TLS',
  },
  otlpTlsCert: {
    schema: file,
    default: '',
    help: 'PEM file with the TLS certificate of the OTLP ports, reloaded when it changes; empty: plaintext',
  },
  otlpTlsKey: {
    schema: file,
    default: '',
    help: 'PEM file with the key of that certificate',
  },
  otlpClientCa: {
    schema: file,
    default: '',
    help: 'PEM file with the CAs for client certificates, which every sender must then present',
  },
  ...SENDER_SETTINGS,
  otlpCorsOrigins: {
    schema: origins,
    default: '',
    help: 'CORS origins that may send to OTLP/HTTP, separated by commas; `https://*.example.com` matches any subdomain',
  },
  otlpCorsHeaders: {
    schema: headerNames,
    default: '',
    help: 'additional request headers that CORS allows, separated by commas',
  },
  otlpCorsMaxAge: {
    schema: duration,
    default: '10m',
    help: 'how long a browser may cache a CORS preflight response',
  },
  prometheusUrl: {
    schema: apiUrl,
    default: '',
    help: 'URL of a Prometheus-compatible query API to read metrics from; empty: none',
  },
  prometheusAccess: {
    schema: file,
    default: '',
    help: 'directory with any of `token`, `username`, `password`, `ca.crt`, `tls.crt` and `tls.key` for Prometheus',
  },
  prometheusTenant: {
    schema: headerValue,
    default: '',
    help: 'tenant to query, for Mimir, Cortex or Thanos; empty: no tenant header',
  },
  prometheusTenantHeader: {
    schema: z.string().regex(/^[A-Za-z0-9-]+$/, 'must be a header name'),
    default: 'X-Scope-OrgID',
    help: 'header that names the tenant',
  },
  prometheusMatchLabels: {
    schema: labelValues,
    default: '',
    help: 'labels that every series must have, such as `cluster=prod`, separated by commas',
  },
  prometheusTrustedNamespaces: {
    schema: namespaces,
    default: TRUSTED_NAMESPACES.join(),
    help: 'namespaces whose exporters and proxies may speak for other namespaces, separated by commas',
  },
  allowedProviderNamespaces: {
    schema: namespaces.refine(
      (all) => all.every(isProviderNamespace),
      'must list only namespaces that begin with openshift- or gke-managed-',
    ),
    default: '',
    help: '`openshift-*` and `gke-managed-*` namespaces in which policies may act, separated by commas',
  },
  actOnAllRequestSources: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'false',
    help: 'No effect. Every source of requests is used',
  },
  quoteCrashLogs: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'false',
    help: 'No effect. `--read-pod-logs` includes it',
  },
  readPodLogs: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'false',
    help: 'whether the logs of failing workloads and their backends are read to find the cause, and an Incident quotes why a container crashed; needs `get` on `pods/log`',
  },
  ...POLLING_SETTINGS,
  declaredMetrics: {
    schema: declaredMetrics,
    default: '',
    help: 'further metrics to read, from Prometheus or OTLP: the chart value `declaredMetrics` as JSON',
  },
  prometheusTrusted: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'false',
    help: 'whether a rule on metrics from Prometheus may act without approval',
  },
  alertmanagerUrl: {
    schema: apiUrl,
    default: '',
    help: 'URL of the Alertmanager whose alerts `alert` triggers read; empty: none',
  },
  alertmanagerAccess: {
    schema: file,
    default: '',
    help: 'directory with credentials for Alertmanager, with the same files as for Prometheus',
  },
  alertmanagerTenant: {
    schema: headerValue,
    default: '',
    help: 'tenant whose alerts are read, in the same header as for Prometheus; empty: no tenant header',
  },
  alertmanagerTrusted: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'false',
    help: 'whether a step that names an `alert` trigger may act without approval',
  },
  alertmanagerMatchLabels: {
    schema: labelValues,
    default: '',
    help: 'labels that every alert must have, such as `cluster=prod`, separated by commas',
  },
  notices: {
    schema: file,
    default: '',
    help: 'YAML file that lists the notification receivers, reloaded when it changes; empty: no notifications',
  },
  consoleUrl: {
    schema: baseUrl,
    default: '',
    help: 'URL at which users open the shared console, for links in notifications; empty: no links',
  },
  ...QUORUM_SETTINGS,
  ...GIT_SETTINGS,
  ...MODEL_SETTINGS,
  singleProcessOomKill: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'true',
    help: 'whether any node may OOM-kill a single process of a container, as with cgroup v1',
  },
  platformKinds: {
    schema: customResources,
    default: '',
    help: 'kinds of other operators whose failed conditions are reported, as RESOURCE.GROUP separated by commas',
  },
  revertSecret: {
    schema: z
      .string()
      .max(253)
      .regex(/^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$/, 'must be the name of a Secret'),
    default: '',
    help: "Secret in the operator's namespace that holds the values of reverts and recent deploys; empty: nothing is reverted",
  },
  httpAddress: {
    schema: address,
    default: '0.0.0.0:8080',
    help: 'listen address for /healthz, /readyz and /metrics, and for the query routes, which answer only on loopback, unless they have their own address',
  },
  queryAddress: {
    schema: optionalAddress,
    default: '',
    help: 'separate listen address for /decisions, /history and /telemetry, which answer only on loopback. Empty: the HTTP address',
  },
  namespaceQueryAddress: {
    schema: optionalAddress,
    default: '',
    help: "listen address for the shared console's queries, which return only the namespaces that the caller may read; empty: none",
  },
  namespaceQueryTlsCert: {
    schema: file,
    default: '',
    help: 'PEM file with the TLS certificate of that address, reloaded when it changes',
  },
  namespaceQueryTlsKey: {
    schema: file,
    default: '',
    help: 'PEM file with the key of that certificate',
  },
  peerAddress: {
    schema: address,
    default: '0.0.0.0:4319',
    help: 'listen address for telemetry forwarded by other replicas; used only with a pod name',
  },
  leaseName: {
    schema: z.string().min(1).max(253),
    default: 'homeostat',
    help: 'name of the Lease for leader election',
  },
  leaseDuration: {
    schema: duration,
    default: '15s',
    help: 'a standby takes over when the Lease has not been renewed for this long',
  },
  renewDeadline: {
    schema: duration,
    default: '10s',
    help: 'the leader exits if it cannot renew the Lease for this long',
  },
  retryPeriod: {
    schema: duration,
    default: '2s',
    help: 'interval between attempts to acquire or renew the Lease',
  },
  checkpointInterval: {
    schema: duration.refine(
      (ms) => ms === 0 || (ms >= 1_000 && ms <= 1_800_000),
      'must be 0s, or from 1s to 30m',
    ),
    default: '2m',
    help: "interval at which the leader saves baselines and open faults to ConfigMaps in the operator's namespace; 0s: no checkpoint is written or read",
  },
  identity: {
    schema: z.string().max(200),
    default: '',
    help: 'identity of this replica in the Lease; empty: the pod or host name with a random suffix',
  },
  podIp: {
    schema: z.string(),
    default: '',
    help: "first address of this replica's pod; if it is IPv6, the default listen addresses include IPv6",
  },
  podName: {
    schema: z.string().max(253),
    default: '',
    help: "name of this replica's pod, on which it publishes its address for other replicas; empty: no other replicas",
  },
  resourceMetricsInterval: {
    schema: duration,
    default: '10s',
    help: 'interval between polls of metrics.k8s.io',
  },
  traceEndpoint: {
    schema: optionalUrl,
    default: '',
    help: "OTLP/gRPC endpoint for the operator's own traces; empty: none. Must not be the operator's own receiver",
  },
  logLevel: {
    schema: z.enum(LOG_LEVELS),
    default: 'info',
    help: 'minimum log level',
  },
} as const satisfies Record<string, { schema: z.ZodType; default: string; help: string }>;

type Settings = typeof SETTINGS;

/** The configuration of one process; durations in ms, sizes in bytes. */
export type Config = { readonly [K in keyof Settings]: z.output<Settings[K]['schema']> };

const kebab = (name: string): string =>
  name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Flag of a setting, for example `--max-mode`. */
export const flagOf = (name: keyof Settings): string => `--${kebab(name)}`;

/** Environment variable of a setting, for example `HOMEOSTAT_MAX_MODE`. */
export const variableOf = (name: keyof Settings): string =>
  `HOMEOSTAT_${kebab(name).replaceAll('-', '_').toUpperCase()}`;

const NAMES = Object.keys(SETTINGS) as (keyof Settings)[];

const row = (name: keyof Settings): string =>
  `${flagOf(name).padEnd(28)} ${variableOf(name).padEnd(38)} ${(SETTINGS[name].default || '""').padEnd(18)} ${SETTINGS[name].help}`;

/** The table of settings as text, for `--help`. */
export const settingsTable = (): string =>
  [
    `${'flag'.padEnd(28)} ${'variable'.padEnd(38)} ${'default'.padEnd(18)} meaning`,
    ...NAMES.map(row),
  ].join('\n');

const invalid = (detail: string): HomeostatError =>
  new HomeostatError('HOMEO_CONFIG_INVALID', { details: { detail } });

const readFlags = (
  argv: readonly string[],
): Readonly<Record<string, string | boolean | undefined>> => {
  const options = Object.fromEntries(
    NAMES.map((name) => [kebab(name), { type: 'string' as const }]),
  );
  try {
    return parseArgs({ args: [...argv], options, strict: true, allowPositionals: false }).values;
  } catch (error) {
    throw invalid(`${redact((error as Error).message)}\nknown settings:\n${settingsTable()}`);
  }
};

const CROSS_CHECKS: readonly ((config: Config) => string | null)[] = [
  ({ leaseDuration, renewDeadline }) =>
    leaseDuration > renewDeadline
      ? null
      : `${row('renewDeadline')}\n  must be shorter than ${flagOf('leaseDuration')}`,
  ({ renewDeadline, retryPeriod }) =>
    renewDeadline > retryPeriod * 1.2
      ? null
      : `${row('retryPeriod')}\n  must be shorter than 5/6 of ${flagOf('renewDeadline')}`,
  ({ shard, shards }) =>
    shards.includes(shard) || (shard === '' && shards.length === 0)
      ? null
      : `${row('shard')}\n  must be one of ${flagOf('shards')}`,
  ({ shard, leaseName }) =>
    shard === '' || leaseName.slice(1).endsWith(shardObjectName('', shard))
      ? null
      : `${row('leaseName')}\n  must be the name of the installation with the shard, such as ${shardObjectName('homeostat', shard)}`,
  ({ shards, watchNamespaces }) =>
    shards.length > 0 && watchNamespaces.length > 0
      ? `${row('watchNamespaces')}\n  cannot be combined with ${flagOf('shards')}: shards choose their namespaces by label`
      : null,
  ({ argocdKubeconfig, argocdDestinations }) =>
    argocdKubeconfig !== '' && argocdDestinations.length === 0
      ? `${row('argocdKubeconfig')}\n  needs ${flagOf('argocdDestinations')}, which says which Applications deploy to this cluster`
      : null,
  ({ modelUrl, modelName }) =>
    modelUrl !== '' && modelName === ''
      ? `${row('modelUrl')}\n  needs ${flagOf('modelName')}`
      : null,
  ({ otlpInFlight, otlpMaxBody }) =>
    otlpInFlight >= otlpMaxBody
      ? null
      : `${row('otlpInFlight')}\n  must be at least ${flagOf('otlpMaxBody')}, or a valid request could never be accepted`,
  ({ otlpTlsCert, otlpTlsKey }) =>
    otlpTlsCert === '' && otlpTlsKey !== ''
      ? `${row('otlpTlsKey')}\n  is a key without a certificate: set ${flagOf('otlpTlsCert')} too`
      : null,
  ({ otlpTlsCert, otlpTlsKey }) =>
    otlpTlsCert !== '' && otlpTlsKey === ''
      ? `${row('otlpTlsCert')}\n  is a certificate without its key: set ${flagOf('otlpTlsKey')} too`
      : null,
  ({ otlpClientCa, otlpTlsCert }) =>
    otlpClientCa !== '' && otlpTlsCert === ''
      ? `${row('otlpClientCa')}\n  needs TLS: set ${flagOf('otlpTlsCert')} and ${flagOf('otlpTlsKey')} too`
      : null,
  ({ namespaceQueryAddress: at, namespaceQueryTlsCert: cert, namespaceQueryTlsKey: key }) =>
    (at === null) === (cert === '') && (cert === '') === (key === '')
      ? null
      : `${row('namespaceQueryAddress')}\n  goes with ${flagOf('namespaceQueryTlsCert')} and ${flagOf('namespaceQueryTlsKey')}: set all three, or none`,
  ({ otlpCorsHeaders, otlpCorsOrigins }) =>
    otlpCorsHeaders.length > 0 && otlpCorsOrigins.length === 0
      ? `${row('otlpCorsHeaders')}\n  has no effect without ${flagOf('otlpCorsOrigins')}: set it, or remove this setting`
      : null,
  ({ traceEndpoint, otlpGrpcAddress }) =>
    traceEndpoint !== '' && isOwnReceiver(new URL(traceEndpoint), otlpGrpcAddress.port)
      ? `${row('traceEndpoint')}\n  must not be the operator's own receiver: it would act on its own telemetry`
      : null,
];

const isOwnReceiver = (url: URL, ownPort: number): boolean =>
  Number(url.port) === ownPort &&
  /^(localhost|127\..*|\[::1\]|0\.0\.0\.0|homeostat(\..*)?)$/.test(url.hostname);

/**
 * Reads the configuration.
 * @throws HomeostatError `HOMEO_CONFIG_INVALID` (exit code 2) naming every wrong row of the table
 */
export const readConfig = (
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Config => {
  const flags = readFlags(argv);
  const problems: string[] = [];
  const given = (name: keyof Settings): string | undefined => {
    const flag = flags[kebab(name)];
    return typeof flag === 'string' ? flag : environment[variableOf(name)];
  };
  // The kubelet and the other replicas connect to that address.
  const wildcard = given('podIp')?.includes(':') ? '[::]' : '0.0.0.0';
  const entries = NAMES.map((name) => {
    const text = given(name) ?? SETTINGS[name].default.replace('0.0.0.0', wildcard);
    const parsed = SETTINGS[name].schema.safeParse(text);
    if (!parsed.success) {
      const why = parsed.error.issues.map((issue) => issue.message).join('; ');
      // The tenant header may be one that authenticates.
      const secrets = name === 'prometheusTenant' ? [text] : secretsOfUrl(text);
      problems.push(`${row(name)}\n  got ${JSON.stringify(redact(text, secrets))}: ${why}`);
    }
    return [name, parsed.data];
  });
  if (problems.length > 0) throw invalid(problems.join('\n'));
  const config = Object.fromEntries(entries) as Config;
  const contradictions = CROSS_CHECKS.map((check) => check(config)).filter((each) => each !== null);
  if (contradictions.length > 0) throw invalid(contradictions.join('\n'));
  return config;
};

/** Reads the configuration of this process from its arguments and environment. */
export const readProcessConfig = (argv: readonly string[]): Config => readConfig(argv, process.env);

/**
 * Finds the API server: the kubeconfig that is named, else the pod's own ServiceAccount, else the
 * default kubeconfig.
 * @throws HomeostatError `HOMEO_KUBE_CONFIG`
 */
export const readProcessEndpoint = (config: Config): Promise<Endpoint> => {
  const { kubeconfig, context } = config;
  const host = process.env['KUBERNETES_SERVICE_HOST'] ?? '';
  if (kubeconfig === '' && context === '' && host !== '') {
    return inClusterEndpoint({ host, port: process.env['KUBERNETES_SERVICE_PORT'] ?? '443' });
  }
  return kubeconfigEndpoint({
    path: kubeconfig === '' ? undefined : kubeconfig,
    context: context === '' ? undefined : context,
    environment: process.env,
  });
};
