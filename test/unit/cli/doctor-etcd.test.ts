// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { RELEASED, SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { FORCE } from '../../../src/base/domain/cluster/repair-site.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import type { Check } from '../../../src/cli/doctor/check.ts';
import { etcdTokens } from '../../../src/cli/doctor/etcd-tokens.ts';
import { checks } from '../../../src/cli/doctor/index.ts';
import { unfinished } from '../../../src/cli/doctor/unfinished.ts';
import { afterLoss } from '../../model/repair-world.ts';
import { type Canned, CannedTransport, type Refusal } from './canned-cluster.ts';

const run = (check: Check, objects: readonly Canned[], refusals: readonly Refusal[] = []) => {
  const transport = new CannedTransport(objects, refusals) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'db', server: '' });
  return check({ cluster, operator: 'homeostat-system', program: 'homeostat' });
};
const meta = (name: string, namespace = 'db') => ({
  name,
  namespace,
  uid: `uid-${name}`,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: '2026-03-01T00:00:00Z',
});

it('doctor has both checks', () => {
  expect(checks).toEqual(expect.arrayContaining([etcdTokens, unfinished]));
});

describe('the token of etcd', () => {
  const token = (value: string, ...more: object[]) => ({
    env: [{ name: 'ETCD_AUTH_TOKEN', value }, ...more],
  });
  const BITNAMI = 'jwt,priv-key=/certs/jwt-token.pem,sign-method=RS256,ttl=10m';
  const objects = (container: object, action: object = { recoverQuorum: {} }): Canned[] => {
    const target = {
      name: 'db',
      kind: 'StatefulSet',
      resourceName: 'etcd',
      quorum: { system: 'etcd' },
    };
    const template = { spec: { containers: [{ name: 'etcd', ...container }] } };
    return [
      {
        in: 'healingpolicies',
        object: {
          metadata: meta('etcd'),
          spec: { targets: [target], actions: [{ name: 'a', ...action }] },
        },
      },
      { in: 'statefulsets', object: { metadata: meta('etcd'), spec: { replicas: 3, template } } },
      {
        in: 'configmaps',
        object: { metadata: meta('settings'), data: { ETCD_AUTH_TOKEN: BITNAMI } },
      },
    ];
  };

  it.each<[string[], object, object?]>([
    [['warning'], token(BITNAMI)],
    [['warning'], token('jwt,priv-key=k')],
    [['warning'], { args: ['--auth-token', 'jwt,ttl=20m,priv-key=k'] }],
    [['warning'], { envFrom: [{ configMapRef: { name: 'settings' } }] }],
    [['fine'], token('jwt,ttl=1h30m')],
    [['fine'], token(BITNAMI), { recoverQuorum: { after: '2m' } }],
    [['unknown'], { env: [{ name: 'ETCD_AUTH_TOKEN', valueFrom: { secretKeyRef: {} } }] }],
    [['unknown'], { args: ['--auth-token=$(TOKEN)'] }],
    [['unknown'], { command: ['sh', '-c', 'exec etcd --auth-token "$TOKEN"'] }],
    [['unknown'], token('jwt,priv-key=k,ttl=$(TTL)')],
    [[], { args: ['--auth-token=simple', '--auth-token-ttl=60'] }],
    [[], token(BITNAMI, { name: 'ALLOW_NONE_AUTHENTICATION', value: 'yes' })],
    [[], token(BITNAMI), { replaceMember: {} }],
  ])('is %j with %j and %j', async (states, container, action) => {
    const found = await run(etcdTokens, objects(container, action));
    expect(found.map(({ state }) => state)).toEqual(states);
  });

  it('is fine with the value that the warning advises', async () => {
    const [warning] = await run(etcdTokens, objects(token(BITNAMI)));
    const advised = /ETCD_AUTH_TOKEN=(.*)'$/.exec(warning!.mend![0]!)![1]!;
    expect(await run(etcdTokens, objects(token(advised)))).toMatchObject([{ state: 'fine' }]);
  });

  it('is checked for a ClusterHealingPolicy too', async () => {
    const [policy, ...rest] = objects(token(BITNAMI));
    const spec = { ...(policy!.object['spec'] as object), namespaceSelector: {} };
    const found = await run(etcdTokens, [
      ...rest,
      { in: 'clusterhealingpolicies', object: { metadata: meta('all', ''), spec } },
      { in: 'namespaces', object: { metadata: meta('db', '') } },
    ]);
    expect(found).toMatchObject([{ state: 'warning' }]);
  });

  it('is unknown where the StatefulSet cannot be read', async () => {
    const refusal = { path: /statefulsets/, code: 403, message: 'forbidden' };
    expect(await run(etcdTokens, objects({}), [refusal])).toMatchObject([{ state: 'unknown' }]);
  });
});

it('work in a namespace that is no longer watched is reported with its commands', async () => {
  const world = await afterLoss([2]);
  await world.approved(3);
  const pod = (name: string, marks: object): Canned => ({
    in: 'pods',
    object: { metadata: { ...meta(name), ...marks } },
  });
  const watching = (namespaces: string): Canned[] => [
    {
      in: 'pods',
      object: {
        metadata: meta('homeostat', 'homeostat-system'),
        spec: { containers: [{ args: [`--watch-namespaces=${namespaces}`] }] },
      },
    },
    { in: 'quorumgroups', object: { ...world.record } },
    pod('forced', { annotations: { [FORCE]: 'true' } }),
    pod('released', { annotations: { [RELEASED]: '{}' } }),
    pod('withdrawn', { labels: { [SERVING]: 'withdrawn' } }),
  ];
  expect([await run(unfinished, watching('')), await run(unfinished, watching('shop,db'))]).toEqual(
    [[], []],
  );
  expect((await run(unfinished, watching('shop'))).map(({ mend }) => mend)).toEqual([
    expect.arrayContaining([expect.stringContaining('etcdctl member add etcd-2 --learner')]),
    ['kubectl delete pod forced -n db'],
    ['kubectl delete pod released -n db'],
    [`kubectl label pod withdrawn -n db ${SERVING}=true --overwrite`],
  ]);
});
