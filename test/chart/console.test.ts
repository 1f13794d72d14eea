// SPDX-License-Identifier: Apache-2.0
// The shared console as helm renders it. test/cluster/console/namespace-routes.test.ts tries its RBAC.
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { readSettings } from '../../src/cli/shared-console/settings.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { readConfig } from '../../src/operator/config.ts';
import { NAMESPACE, template } from './helm.ts';

const ON = [
  '--set=crds.enabled=false,console.enabled=true,console.url=https://ops.example.com:8443/',
  '--set=console.oidc.issuer=https://id.example.com,console.oidc.clientID=homeostat',
];
const IMPERSONATE = 'console.impersonation.enabled=true';

const render = async (...args: readonly string[]) => {
  const { code, stdout, stderr } = await template([...ON, ...args]);
  expect(code, stderr).toBe(0);
  const objects = parseAllDocuments(stdout).map((each): unknown => each.toJSON());
  const all = (kind: string) => objects.filter((each) => textAt(each, 'kind') === kind);
  const named = (kind: string, name: string) =>
    all(kind).find((each) => textAt(each, 'metadata', 'name') === name);
  const pod = (name: string) => at(named('Deployment', name), 'spec', 'template');
  const argsOf = (name: string) =>
    listAt(listAt(pod(name), 'spec', 'containers')[0], 'args').map(String);
  return { stdout, objects, all, named, pod, argsOf };
};

it('connects a console without any permission or token to every shard, and keeps their pods apart', async () => {
  const { objects, all, named, pod, argsOf } = await render(
    '--set=shards.names={a,b},networkPolicy.enabled=true,console.ingress.enabled=true',
    '--set=console.podLabels.app\\.kubernetes\\.io/name=homeostat',
  );
  expect(pod('homeostat-console')).toMatchObject({ spec: { automountServiceAccountToken: false } });
  expect(JSON.stringify(pod('homeostat-console'))).not.toMatch(/serviceAccountToken|tls\.key/);
  const subjects = objects.flatMap((each) => listAt(each, 'subjects'));
  expect(subjects.map((each) => at(each, 'name'))).not.toContain('homeostat-console');
  const labels = at(pod('homeostat-console'), 'metadata', 'labels');
  const selects = (selector: unknown) =>
    selector !== undefined &&
    Object.entries(at(selector, 'matchLabels') ?? Object(selector)).every(
      ([name, value]) => at(labels, name) === value,
    );
  const selecting = objects.filter((each) =>
    selects(at(each, 'spec', 'selector') ?? at(each, 'spec', 'podSelector')),
  );
  expect(selecting.map((each) => at(each, 'metadata', 'name'))).toEqual(
    Array(4).fill('homeostat-console'),
  );
  const rules = listAt(named('NetworkPolicy', 'homeostat'), 'spec', 'ingress').filter((rule) =>
    listAt(rule, 'from').some((peer) => selects(at(peer, 'podSelector'))),
  );
  expect(rules).toMatchObject([{ ports: [{ port: 8443 }] }]);
  for (const name of ['homeostat-shard-a', 'homeostat-shard-b']) {
    const url = `--operator-url=https://${name}-queries.${NAMESPACE}.svc:8443`;
    expect(argsOf('homeostat-console')).toContain(url);
    expect(named('Service', `${name}-queries`)).toMatchObject({
      spec: { selector: at(named('Deployment', name), 'spec', 'selector', 'matchLabels') },
    });
    expect(readConfig(argsOf(name), {})).toMatchObject({
      namespaceQueryAddress: { port: 8443 },
      consoleUrl: 'https://ops.example.com:8443',
    });
  }
  expect(readSettings(argsOf('homeostat-console').slice(1)).impersonation).toBeNull();
  expect(all('Ingress')).toMatchObject([{ spec: { rules: [{ host: 'ops.example.com' }] } }]);
});

it('renders the same twice, and no Secret, with cert-manager and a cookie key of its own', async () => {
  const values = '--set=console.cookie.existingSecret=key,console.queryTLS.certManager=true';
  const [first, second] = await Promise.all([render(values), render(values)]);
  expect(first.stdout).toBe(second.stdout);
  expect(first.all('Secret')).toEqual([]);
  const secretName = textAt(first.all('Certificate').at(-1), 'spec', 'secretName');
  for (const name of ['homeostat', 'homeostat-console'])
    expect(
      listAt(first.pod(name), 'spec', 'volumes').map((each) => at(each, 'secret', 'secretName')),
    ).toContain(secretName);
});

// A real API server takes the Ingress in console-pods.long.test.ts. The other kinds are only rendered: no test has their CRDs.
it('leads its Ingress and HTTPRoute to its Service, and each Certificate to an Issuer', async () => {
  const parentRefs = [{ name: 'public', namespace: 'gateways', sectionName: 'https' }];
  const values = {
    ingress: { enabled: true, className: 'nginx', tlsSecret: 'host', annotations: { a: '16k' } },
    httpRoute: { enabled: true, parentRefs },
    queryTLS: { certManager: true },
    service: { type: 'NodePort', annotations: { neg: '{"ingress": true}' } },
    clusterName: 'prod-eu',
  };
  const { all, named, argsOf } = await render(
    ...Object.entries(values).map(
      ([key, value]) => `--set-json=console.${key}=${JSON.stringify(value)}`,
    ),
  );
  const [name, host] = ['homeostat-console', 'ops.example.com'];
  expect(named('Service', name)).toMatchObject({
    metadata: { annotations: values.service.annotations },
    spec: { type: 'NodePort' },
  });
  const { clusterName, rolePrefix } = readSettings(argsOf(name).slice(1));
  expect([clusterName, named('ClusterRole', `${rolePrefix}-viewer`)]).toEqual([
    'prod-eu',
    expect.anything(),
  ]);
  const [port] = listAt(named('Service', name), 'spec', 'ports');
  const backend = { service: { name, port: { name: at(port, 'name') } } };
  expect(named('Ingress', name)).toMatchObject({
    metadata: { annotations: { a: '16k' } },
    spec: {
      ingressClassName: 'nginx',
      tls: [{ hosts: [host], secretName: 'host' }],
      rules: [{ host, http: { paths: [{ path: '/', backend }] } }],
    },
  });
  expect(at(named('HTTPRoute', name), 'spec')).toMatchObject({
    parentRefs,
    hostnames: [host],
    rules: [{ backendRefs: [{ name, port: at(port, 'port') }] }],
  });
  const [ca, leaf] = all('Certificate').map((each) => at(each, 'spec'));
  const issuerOf = (spec: unknown) =>
    at(named('Issuer', textAt(spec, 'issuerRef', 'name')), 'spec');
  expect([at(ca, 'isCA'), issuerOf(ca)]).toEqual([true, { selfSigned: {} }]);
  expect(issuerOf(leaf)).toEqual({ ca: { secretName: at(ca, 'secretName') } });
  const [url = ''] = readSettings(argsOf(name).slice(1)).operatorUrls;
  expect(at(leaf, 'dnsNames')).toEqual([new URL(url).hostname.replace(/^[^.]+/, '*')]);
});

it('grants only constrained verbs when told, and no group when none is listed', async () => {
  const { named, argsOf } = await render(
    `--set=${IMPERSONATE},console.impersonation.users={oidc:ann},console.impersonation.constrained=true`,
    '--set=console.oidc.existingSecret=client,console.oidc.caSecret=ca',
    '--set=console.impersonation.usernamePrefix=oidc:',
    '--kube-version=1.36.0',
  );
  expect(readSettings(argsOf('homeostat-console').slice(1))).toMatchObject({
    origin: 'https://ops.example.com:8443',
    impersonation: { usernamePrefix: 'oidc:', groups: [] },
    clientSecretFile: '/etc/homeostat/oidc/client-secret',
    issuerCaFile: '/etc/homeostat/oidc-ca/ca.crt',
  });
  const [identity, ...requests] = listAt(
    named('ClusterRole', `${NAMESPACE}-homeostat-console`),
    'rules',
  );
  expect(identity).toEqual({
    apiGroups: ['authentication.k8s.io'],
    resources: ['users'],
    resourceNames: ['oidc:ann'],
    verbs: ['impersonate:user-info'],
  });
  for (const verb of requests.flatMap((rule) => listAt(rule, 'verbs')))
    expect(verb).toMatch(/^impersonate-on:user-info:(get|list|watch|create|patch)$/);
});

it.each([
  [IMPERSONATE, 'console.impersonation.users must list'],
  [`${IMPERSONATE},console.impersonation.users={}`, 'lists ""'],
  [`${IMPERSONATE},console.impersonation.users={*}`, 'lists "*"'],
  [
    `${IMPERSONATE},console.impersonation.users={a},console.impersonation.groups={system:masters}`,
    'lists "system:masters"',
  ],
  ['console.impersonation.users={ann}', 'without console.impersonation.enabled'],
  ['console.oidc.issuer=', 'needs console.oidc.issuer'],
  ['console.url=http://ops.example.com', 'must be https://'],
  ['console.url=ops.example.com,console.enabled=false', 'must be https://'],
  ['console.url=https://ops.example.com/homeostat', 'no path'],
  ['console.sessionDuration=1d', '24h'],
  ['console.httpRoute.enabled=true', 'needs console.httpRoute.parentRefs'],
])('refuses %s', async (setting, says) => {
  const { code, stderr } = await template([...ON, `--set=${setting}`]);
  expect(code).not.toBe(0);
  expect(stderr).toContain(says);
});

it('still renders users without the prefix, so that such a release can be upgraded', async () => {
  const { all } = await render(
    `--set=${IMPERSONATE},console.impersonation.usernamePrefix=oidc:,console.impersonation.users={ann}`,
  );
  expect(all('Deployment')).toHaveLength(2);
});
