// SPDX-License-Identifier: Apache-2.0
// Two releases of each layout in one namespace, with the pods that share their labels.
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { selectorMatches } from '../../../src/base/domain/cluster/label-selector.ts';
import { SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { quorumSetup } from '../../../src/cli/doctor/quorum-setup.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { textAt, textsAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const canned = (plural: string, name: string, spec: object, labels: object = {}): Canned => ({
  in: plural,
  object: {
    metadata: {
      name,
      namespace: 'shop',
      uid: name,
      labels,
      resourceVersion: '1',
      generation: 1,
      creationTimestamp: '2026-03-01T00:00:00Z',
    },
    spec,
  },
});
const pod = (name: string, labels: object) =>
  canned('pods', name, {}, { ...labels, [SERVING]: 'true' });
const group = (name: string, containers: object[], matchLabels: object, more: object = {}) => {
  const labels = { ...matchLabels, version: name, ...more };
  const template = { metadata: { labels }, spec: { containers } };
  return [
    canned('statefulsets', name, {
      replicas: 2,
      serviceName: 'peers',
      selector: { matchLabels },
      template,
    }),
    ...['master', 'replica'].map((role, at) =>
      pod(`${name}-${at}`, { ...labels, 'spilo-role': role }),
    ),
  ];
};
const SERVER = { name: 'redis', ports: [{ containerPort: 6380 }] };
const REDIS = [SERVER, { name: 'sentinel' }];
const SPILO = [{ name: 'postgres', image: 'example.com:5000/spilo-17:4' }];
const ETCD = [{ name: 'main', args: ['--listen-client-urls', 'https://[::]:2479'] }];
const OBJECTS = ['a', 'b'].flatMap((release) => [
  ...group(`${release}-redis`, REDIS, { app: 'redis', release }, { server: 'yes' }),
  pod(`${release}-redis-test`, { app: 'redis', release }),
  ...group(`${release}-pg`, SPILO, { application: 'spilo', 'cluster-name': release }),
  pod(`${release}-pooler`, {
    application: 'pooler',
    'cluster-name': release,
    'spilo-role': 'master',
  }),
  ...group(`${release}-etcd`, ETCD, { app: 'etcd', release }),
]);

const run = (args: string, ...more: Canned[]) =>
  say(new CannedTransport([...OBJECTS, ...more]), [
    'manifests',
    'quorum',
    ...args.split(' '),
    '-n',
    'shop',
  ]);
const printed = async (args: string, ...more: Canned[]) => {
  const { out, complaint } = await run(args, ...more);
  expect(complaint).toBe('');
  return parseAllDocuments(out, { version: '1.1' }).map((each) => each.toJS());
};
const selected = (matchLabels: Record<string, string>) =>
  OBJECTS.filter(({ object }) =>
    selectorMatches({ matchLabels }, textsAt(object, 'metadata', 'labels')),
  ).map(({ object }) => textAt(object, 'metadata', 'name'));

test.for([
  ['a-redis', { system: 'sentinel' }, 6380, [[0, 1]]],
  ['b-pg', { system: 'patroni' }, 5432, [[0, 1], [0]]],
  [
    'a-etcd',
    {
      system: 'etcd',
      port: 2479,
      serverName: '{pod}.peers.shop.svc.cluster.local',
    },
    2479,
    [[0, 1]],
  ],
] as const)(
  'the Services of %s select exactly its members',
  async ([name, quorum, port, members]) => {
    const [policy, ...services] = await printed(`sts/${name}`);
    expect(healingPolicySpecSchema.parse(policy.spec)).toMatchObject({
      mode: 'DryRun',
      targets: [{ resourceName: name, quorum }],
    });
    expect(services.map(({ spec }) => selected(spec.selector))).toEqual(
      members.map((each) => each.map((at) => `${name}-${at}`)),
    );
    for (const { spec } of services) {
      expect(spec).toMatchObject({ selector: { [SERVING]: 'true' }, ports: [{ port }] });
      expect(spec.selector).not.toHaveProperty('version');
    }
  },
);

test.for<[object, boolean]>([
  [{}, true],
  [{ ingress: [{ ports: [{ port: 6380 }] }] }, true],
  [{ ingress: [{ from: [{ podSelector: {} }] }] }, true],
  [{ ingress: [{ ports: [{ port: 6380 }, { port: 26_379 }] }] }, false],
  [{ policyTypes: ['Egress'] }, false],
  [{ podSelector: { matchLabels: { release: 'b' } } }, false],
  [{ podSelector: { matchLabels: { 'spilo-role': 'master' } } }, false],
])('beside the NetworkPolicy %j, one is printed: %s', async ([spec, isPrinted]) => {
  const objects = await printed('a-redis --operator ops', canned('networkpolicies', 'own', spec));
  const from = [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'ops' } } }];
  expect(objects.slice(2)).toMatchObject(
    isPrinted ? [{ spec: { ingress: [{ from, ports: [{ port: 6380 }, { port: 26_379 }] }] } }] : [],
  );
});

test.for<[string, object]>([
  ['a-redis', { name: 'fence', fence: { disconnectClients: true } }],
  ['a-etcd', { name: 'steer', steer: { evictIsolated: true } }],
])('the policy for %s moves kept connections', async ([name, step]) => {
  const [{ spec }] = await printed(name);
  expect(spec.actions).toContainEqual(step);
});

test('what exists is not printed again, nor a rival for the Service that Patroni manages', async () => {
  const [{ spec }] = await printed('a-pg');
  expect(
    await printed(
      'a-pg',
      canned('healingpolicies', 'mine', spec),
      canned('services', 'a-pg-read', {}),
      canned('services', 'a', {}),
    ),
  ).toEqual([]);
});

test.for<[string, number, string, Canned[]]>([
  ['redis', 1, 'a-redis', []],
  ['a-pg', 1, 'second', group('second', SPILO, { 'cluster-name': 'a' })],
  ['a-etcd', 1, 'twin', [pod('twin', { app: 'etcd', release: 'a' })]],
  ['alone', 1, '--system', group('alone', [SERVER], { app: 'alone' })],
  ['alone --system Sentinel', 0, '', group('alone', [SERVER], { app: 'alone' })],
  ['a-pg --system mysql', 2, '--system', []],
])('%s exits with %i, naming "%s"', async ([args, code, named, more]) => {
  expect(await run(args, ...more)).toMatchObject({
    code,
    complaint: expect.stringContaining(named),
  });
});

test('doctor finds the databases without a policy, and a Service that includes a pooler', async () => {
  const [policy, read] = await printed('a-pg');
  const transport = new CannedTransport([
    ...OBJECTS,
    canned('healingpolicies', 'mine', policy.spec),
    canned('services', 'exact', read.spec),
    canned('services', 'wide', { selector: { 'cluster-name': 'a' } }),
  ]) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'default', server: '' });
  expect(
    await quorumSetup({ cluster, operator: 'homeostat-system', program: 'homeostat' }),
  ).toMatchObject([
    ...['a-redis', 'a-etcd', 'b-redis', 'b-pg', 'b-etcd'].map((name) => ({
      mend: [`homeostat manifests quorum ${name} -n shop`],
    })),
    { state: 'warning', says: expect.stringMatching(/wide.*a-pooler/) },
  ]);
});
