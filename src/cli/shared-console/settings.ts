// SPDX-License-Identifier: Apache-2.0
/** The flags of `homeostat console`. */
import { parseArgs } from 'node:util';
import { durationMs } from '../../base/domain/text/duration.ts';
import { LOG_LEVELS } from '../../base/instrumentation/log.ts';
import { type Impersonation, isPersonsName } from '../../console/shared/identity.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import { consoleOptionsOf } from '../ui/options.ts';

const one = (meaning: string) => ({ type: 'string', meaning }) as const;
const preset = (value: string, meaning: string) => ({ ...one(meaning), default: value }) as const;
const many = (meaning: string) => ({ ...one(`${meaning}; repeatable`), multiple: true }) as const;

/** The defaults of the flags that need `--impersonate`. */
const CLAIMS = { username: 'email', groups: 'groups' } as const;

export const FLAGS = {
  url: one('address that users open, without a path; required'),
  port: preset('8080', 'port for HTTP'),
  address: one('address to listen on; all by default'),
  'oidc-issuer': one('https URL of the OpenID provider; required'),
  'oidc-client-id': one('ID of the client; required'),
  'oidc-client-secret-file': one('file with the secret of the client; none for a public client'),
  'oidc-scopes': preset('openid,email,profile', 'scopes to request'),
  'oidc-ca-file': one("PEM file with the CAs of the provider; the system's by default"),
  'cookie-key-file': one('file with one key a line: the first encrypts, all decrypt; required'),
  'session-duration': preset('8h', 'longest time from a login to the next'),
  impersonate: {
    type: 'boolean',
    meaning: "impersonate users with the console's own token, instead of passing on theirs",
  },
  'impersonate-group': many('group, with its prefix, that RBAC lets the console impersonate'),
  'username-claim': one(`claim with the name to impersonate; ${CLAIMS.username} by default`),
  'username-prefix': one('put before that name'),
  'groups-claim': one(`claim with the groups to impersonate; ${CLAIMS.groups} by default`),
  'groups-prefix': one('put before each group'),
  'cluster-name': one('name of the cluster on the page; the host of --url by default'),
  'role-prefix': one('start of the names of the ClusterRoles -viewer and -approver, for advice'),
  operator: preset(DEFAULT_PLACE, 'namespace of the operator'),
  'operator-url': many("https URL of the operator's namespace routes, one for each shard"),
  'operator-ca-file': one("PEM file with the CAs of those routes; the system's by default"),
  'trace-url': one('URL with {traceId} that links traces to your trace UI'),
  'log-level': preset('info', LOG_LEVELS.join(', ')),
  'shutdown-delay': preset('5s', 'how long it goes on serving after SIGTERM'),
  kubeconfig: one("kubeconfig file; the pod's own cluster by default"),
} as const;

const usage = (message: string): Failure => new Failure(EXIT.usage, message);

const parsed = (argv: readonly string[]) => {
  try {
    return parseArgs({ args: [...argv], options: FLAGS }).values;
  } catch (error) {
    throw usage((error as Error).message);
  }
};

type Values = ReturnType<typeof parsed>;

const required = (flag: string, value: string | undefined): string => {
  if (!value) throw usage(`--${flag} is required`);
  return value;
};

const durationOf = (flag: string, text: string): number => {
  try {
    return durationMs(text);
  } catch (error) {
    throw usage(`--${flag} ${(error as Error).message}`);
  }
};

/** Credentials are sent to each of these URLs. */
const httpsUrl = (flag: string, text: string, mayBeLocal = false): URL => {
  const url = URL.parse(text);
  const isLocal = url?.protocol === 'http:' && /^(localhost|127\.0\.0\.1)$/.test(url.hostname);
  if (url === null || !(url.protocol === 'https:' || (mayBeLocal && isLocal)))
    throw usage(`--${flag} must be an https URL`);
  if (url.username + url.password + url.search + url.hash !== '')
    throw usage(`--${flag} must have no credentials, query or fragment`);
  return url;
};

const impersonationOf = (values: Values): Impersonation | null => {
  const { 'impersonate-group': groups = [] } = values;
  if (values.impersonate !== true) {
    const idle = Object.keys(values).find((flag) => /^(impersonate|username|groups)-/.test(flag));
    if (idle === undefined) return null;
    throw usage(`--${idle} needs --impersonate: without it, the API server reads the token itself`);
  }
  const { 'username-prefix': usernamePrefix = '', 'groups-prefix': groupsPrefix = '' } = values;
  const wrong = [...groups, `${usernamePrefix}NAME`, `${groupsPrefix}NAME`].find(
    (name) => !isPersonsName(name),
  );
  if (wrong !== undefined)
    throw usage(
      `${JSON.stringify(wrong)} cannot be impersonated: a name must not be empty, begin with system:, or have spaces around it`,
    );
  return {
    usernameClaim: values['username-claim'] || CLAIMS.username,
    groupsClaim: values['groups-claim'] || CLAIMS.groups,
    usernamePrefix,
    groupsPrefix,
    groups: [...new Set(groups)],
  };
};

/** @throws Failure */
export const readSettings = (argv: readonly string[]) => {
  const values = parsed(argv);
  const url = httpsUrl('url', required('url', values.url), true);
  if (url.pathname !== '/') throw usage('--url must have no path: the console needs its own host');
  const issuer = httpsUrl('oidc-issuer', required('oidc-issuer', values['oidc-issuer']));
  // With this URL the library would not compare the issuer.
  if (issuer.pathname.includes('/.well-known/'))
    throw usage('--oidc-issuer must be the issuer itself, without /.well-known/');
  const logLevel = LOG_LEVELS.find((level) => level === values['log-level']);
  if (logLevel === undefined) throw usage(`--log-level must be one of ${LOG_LEVELS.join(', ')}`);
  const sessionMs = durationOf('session-duration', values['session-duration']);
  if (sessionMs < 60_000) throw usage('--session-duration must be at least 1m');
  const { 'operator-url': operatorUrls = [] } = values;
  for (const each of operatorUrls) httpsUrl('operator-url', each);
  return {
    ...consoleOptionsOf({ options: { port: values.port, traceUrl: values['trace-url'] } }),
    origin: url.origin,
    address: values.address,
    issuer: issuer.href,
    clientId: required('oidc-client-id', values['oidc-client-id']),
    clientSecretFile: values['oidc-client-secret-file'],
    scopes: [...new Set(['openid', ...values['oidc-scopes'].split(/[,\s]+/).filter(Boolean)])],
    issuerCaFile: values['oidc-ca-file'],
    cookieKeyFile: required('cookie-key-file', values['cookie-key-file']),
    sessionMs,
    impersonation: impersonationOf(values),
    clusterName: values['cluster-name'] || url.host,
    rolePrefix: values['role-prefix'],
    operatorNamespace: values.operator,
    operatorUrls,
    operatorCaFile: values['operator-ca-file'],
    logLevel,
    shutdownDelayMs: durationOf('shutdown-delay', values['shutdown-delay']),
    kubeconfig: values.kubeconfig,
  };
};

export type Settings = ReturnType<typeof readSettings>;
