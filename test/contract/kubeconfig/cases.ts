// SPDX-License-Identifier: Apache-2.0
// Kubeconfigs, and what kubectl does with each. kubectl.long.test.ts checks that against the real one.
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { idToken, type Site, YEAR_2100 } from './site.ts';

/** What differs from a kubeconfig with a token and the server's root CA. */
export interface Setup {
  readonly cluster?: object;
  readonly user?: object;
  readonly context?: object;
  readonly edit?: (text: string) => string;
  /** The shell script `./login`. */
  readonly script?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly flags?: readonly string[];
}

/** Who the server sees, or the cause that our error names. */
type Outcome = string | RegExp;

export type Case = readonly [name: string, outcome: Outcome, setup: (site: Site) => Setup];

const V1 = 'client.authentication.k8s.io/v1';
const CA = 'certificate-authority';
/** undici warns that its SOCKS client is experimental, and Node that a proxy is named by its address. */
const QUIET = { NODE_NO_WARNINGS: '1' };
const data = (file: string): string => readFileSync(file).toString('base64');

/** The line of a script that prints an ExecCredential. */
export const prints = (status: object, apiVersion = V1): string =>
  `cat <<END\n${JSON.stringify({ kind: 'ExecCredential', apiVersion, status })}\nEND`;

export const plugin = (script: string, exec = {}, user = {}): Setup => ({
  script,
  user: {
    exec: { apiVersion: V1, command: './login', interactiveMode: 'IfAvailable', ...exec },
    ...user,
  },
});

export const oidc = ({ issuer, root }: Site, more = {}): Setup => {
  const config = {
    'idp-issuer-url': `${issuer}/`,
    'idp-certificate-authority': root,
    'client-id': 'basic',
    'client-secret': 's/cret',
    'id-token': idToken('expired', 1),
    'refresh-token': 'first',
    ...more,
  };
  return { user: { 'auth-provider': { name: 'oidc', config } } };
};

const certificate = ({ client }: Site) => ({
  'client-certificate': client.certFile,
  'client-key': client.keyFile,
});
const proxied = (url: string): Setup => ({
  cluster: { 'proxy-url': url.replace('//', '//me:pw@') },
});

// biome-ignore format: one kubeconfig a line
export const CASES: readonly Case[] = [
  ['a root CA', 'Bearer t', () => ({})],
  ['a CA as data', 'Bearer t', (s) => ({ cluster: { [CA]: undefined, [`${CA}-data`]: data(s.root) } })],
  ['an intermediate CA without its root', 'Bearer t', (s) => ({ cluster: { server: s.belowMiddle, [CA]: s.middle } })],
  ["the server's own certificate as CA", 'Bearer t', (s) => ({ cluster: { [CA]: s.leaf } })],
  ['a root whose intermediate nobody has', /not signed by a trusted CA/, (s) => ({ cluster: { server: s.belowMiddle } })],
  ['an intermediate that did not sign', /not signed by a trusted CA/, (s) => ({ cluster: { [CA]: s.middle } })],
  ['another CA', /not signed by a trusted CA/, (s) => ({ cluster: { [CA]: s.otherRoot } })],
  ['no CA', /not signed by a trusted CA/, () => ({ cluster: { [CA]: undefined } })],
  ['a missing CA file', /certificate-authority cannot be read/, () => ({ cluster: { [CA]: 'none' } })],
  ['a CA as file and as data', /both set/, (s) => ({ cluster: { [`${CA}-data`]: data(s.root) } })],
  ['no verification', 'Bearer t', (s) => ({ cluster: { server: s.expired, [CA]: undefined, 'insecure-skip-tls-verify': true } })],
  ['no verification and a CA', /both set/, () => ({ cluster: { 'insecure-skip-tls-verify': true } })],
  ['an expired server certificate', /has expired/, (s) => ({ cluster: { server: s.expired } })],
  ['a certificate for another name', /tls-server-name/, (s) => ({ cluster: { server: s.renamed } })],
  ['tls-server-name', 'Bearer t', (s) => ({ cluster: { server: s.renamed, 'tls-server-name': 'api.test' } })],
  ['tls-server-name with an address', 'Bearer t', (s) => ({ cluster: { server: s.renamed, 'tls-server-name': '192.0.2.1' } })],
  ['a wrong tls-server-name', /tls-server-name/, () => ({ cluster: { 'tls-server-name': '192.0.2.1' } })],
  ['a server below a path', 'Bearer t /k8s/c-1', (s) => ({ cluster: { server: `${s.usual}/k8s/c-1/` } })],
  ['https to a plain server', /does not use TLS/, (s) => ({ cluster: { server: s.plain.replace('http', 'https') } })],
  ['plain HTTP, which gets no token', 'anonymous', (s) => ({ cluster: { server: s.plain } })],
  ['kubectl proxy, without a user', 'anonymous', (s) => ({ cluster: { server: s.plain }, context: { user: undefined } })],
  ['an HTTP proxy', 'Bearer t, proxy', (s) => proxied(s.httpProxy)],
  ['an HTTPS proxy', 'Bearer t, proxy', (s) => ({ ...proxied(s.httpsProxy), environment: QUIET })],
  ['a SOCKS proxy', 'Bearer t, proxy', (s) => ({ cluster: { 'proxy-url': s.socksProxy }, environment: QUIET })],
  ['a proxy that wants a password', /proxy refused .* 407/, (s) => ({ cluster: { 'proxy-url': s.httpProxy } })],
  ['a client certificate', 'jane', (s) => ({ cluster: { server: s.strict }, user: certificate(s) })],
  ['a certificate and a token', 'Bearer t jane', (s) => ({ user: { ...certificate(s), token: 't' } })],
  ['no certificate where one is required', /client certificate/, (s) => ({ cluster: { server: s.strict } })],
  ['a certificate without its key', /needs client-key/, (s) => ({ user: { 'client-certificate': s.client.certFile } })],
  ['a certificate with another key', /its key cannot be used/, (s) => ({ user: { ...certificate(s), 'client-key': 'usual.key' } })],
  ['a password', `Basic ${btoa('me:pw')}`, () => ({ user: { username: 'me', password: 'pw' } })],
  ['a password and a token', /both set/, () => ({ user: { username: 'me', token: 't' } })],
  ['a revoked token', /log in again/, () => ({ user: { token: 'revoked' } })],
  ['impersonation', 'Bearer t eve a,b x', () => ({ user: { token: 't', as: 'eve', 'as-groups': ['a', 'b'], 'as-user-extra': { scopes: ['x'] } } })],
  ['a repeated key and a second document', 'Bearer t', () => ({ edit: (text) => `current-context: old\n${text}---\n` })],
  ['a merge key', 'Bearer merged', () => ({ edit: (text) => text.replace('token: t', '<<: {token: merged}') })],
  ['a plugin', 'Bearer a-b', () => plugin(prints({ token: '$1-$WORD' }), { args: ['a'], env: [{ name: 'WORD', value: 'b' }] })],
  ['a plugin of v1beta1', 'Bearer p', () => plugin(prints({ token: 'p' }, `${V1}beta1`), { apiVersion: `${V1}beta1`, interactiveMode: undefined, args: null, env: null })],
  ['a plugin that prints YAML', 'Bearer p', () => plugin(`printf 'kind: ExecCredential\\napiVersion: ${V1}\\nstatus: {token: p}'`)],
  ['a plugin that gives a certificate', 'jane', ({ client }) => plugin(prints({ clientCertificateData: readFileSync(client.certFile, 'utf8'), clientKeyData: readFileSync(client.keyFile, 'utf8') }))],
  ['a plugin that is told the cluster', 'Bearer 1', (s) => plugin(prints({ token: `$(echo $KUBERNETES_EXEC_INFO | grep -c ${s.usual})` }), { provideClusterInfo: true })],
  ['a plugin beside a token', 'Bearer t', () => plugin('exit 1', {}, { token: 't' })],
  ['a plugin beside a certificate', 'jane', (s) => plugin('exit 1', {}, certificate(s))],
  ['a plugin that fails', /login failed with exit code 7/, () => plugin('exit 7')],
  ['a plugin that is not installed', /was not found; get it/, () => plugin('', { command: './none', installHint: 'get it' })],
  ['a plugin that answers in another version', /did not answer in/, () => plugin(prints({ token: 'p' }, `${V1}beta1`))],
  ['a plugin of v1alpha1', /apiVersion must be one of/, () => plugin(prints({ token: 'p' }, `${V1}alpha1`), { apiVersion: `${V1}alpha1` })],
  ['a plugin that gives nothing', /neither a token nor a certificate/, () => plugin(prints({}))],
  ['a plugin that needs a terminal and has none', /not a terminal/, () => plugin(prints({ token: 'p' }), { interactiveMode: 'Always' })],
  ['a valid ID token', 'Bearer valid', (s) => oidc(s, { 'id-token': idToken('valid', YEAR_2100) })],
  ['an expired ID token', 'Bearer refreshed', (s) => oidc(s)],
  ['a public OIDC client', 'Bearer refreshed', (s) => oidc(s, { 'client-id': 'form', 'client-secret': undefined, 'id-token': undefined })],
  ['an OIDC client whose secret belongs in the form', 'Bearer refreshed', (s) => oidc(s, { 'client-id': 'form' })],
  ['a used refresh token', /invalid_grant REDACTED.*log in again/, (s) => oidc(s, { 'refresh-token': 'used-up-token' })],
  ['no refresh token', /no refresh-token/, (s) => oidc(s, { 'refresh-token': undefined })],
  ['an issuer of another CA', /OIDC issuer.*idp-certificate-authority/, (s) => oidc(s, { 'idp-certificate-authority': s.otherRoot })],
  ['a provider that was removed', /gke-gcloud-auth-plugin/, () => ({ user: { 'auth-provider': { name: 'gcp', config: { 'access-token': 't' } } } })],
  ['a request that outlasts its timeout', /--request-timeout/, () => ({ user: { token: 'slow' }, flags: ['--request-timeout=50ms'] })],
  ['no timeout', 'Bearer t', () => ({ flags: ['--request-timeout=0'] })],
  ['a timeout that is no duration', /--request-timeout must be/, () => ({ flags: ['--request-timeout=soon'] })],
];

/** Writes a kubeconfig, and forgets earlier callers. @returns its path */
export const write = async (site: Site, setup: Setup): Promise<string> => {
  const { cluster, user = { token: 't' }, context, edit = String, script = '' } = setup;
  const text = stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'main',
    contexts: [{ name: 'main', context: { cluster: 'c', user: 'u', ...context } }],
    clusters: [{ name: 'c', cluster: { server: site.usual, [CA]: 'ca.crt', ...cluster } }],
    users: [{ name: 'u', user }],
  });
  const path = join(site.folder, 'config');
  await writeFile(path, edit(text));
  await writeFile(join(site.folder, 'login'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  site.callers.clear();
  return path;
};

/** Who the servers have seen since the kubeconfig was written. */
export const seenBy = ({ callers }: Site): string => [...callers].sort().join(', ');

/** A command of the plugin that only reads, since nothing is paused. */
export const READING = ['resume', 'namespace/shop'];
