// SPDX-License-Identifier: Apache-2.0
// What `manifests quorum` and `doctor` say of options that a database's objects rule out.
import { expect, test } from 'vitest';
import { SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { quorumOptions } from '../../../src/cli/doctor/quorum-options.ts';
import { type Canned, CannedTransport, type Refusal, say } from './canned-cluster.ts';

const REVIEWS = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
const LABELS = { app: 'db', [SERVING]: 'true' };

const canned = (plural: string, name: string, fields: object, metadata: object = {}): Canned => ({
  in: plural,
  object: {
    metadata: {
      name,
      namespace: 'shop',
      uid: name,
      resourceVersion: '1',
      generation: 1,
      creationTimestamp: '2026-03-01T00:00:00Z',
      ...metadata,
    },
    ...fields,
  },
});

/** As in groundhog2k's chart, the data directory is in a ConfigMap. */
const ETCD = {
  name: 'etcd',
  image: 'quay.io/coreos/etcd:v3.6.0',
  envFrom: [{ configMapRef: { name: 'db' } }],
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
};
const REPAIRABLE = {
  ...ETCD,
  env: [{ name: 'ETCD_DATA_DIR', value: '/data/etcd' }],
  envFrom: [{ configMapRef: { name: 'db-join' } }],
};
const REDIS = ['redis', 'sentinel'].map((name) => ({ name, image: 'redis:8' }));
const EVICT = { steer: { evictIsolated: true } };

interface Setup {
  readonly containers?: readonly object[];
  readonly labels?: object;
  readonly annotations?: object;
  readonly quorum?: object;
  readonly step?: object;
  readonly more?: readonly Canned[];
  readonly readsConfigMaps?: boolean;
  readonly refusals?: readonly Refusal[];
}

const transportOf = (setup: Setup, hasPolicy: boolean) => {
  const { containers = [ETCD], labels = LABELS, annotations = {}, step = EVICT } = setup;
  const { quorum = { system: 'etcd' }, more = [], readsConfigMaps = true, refusals } = setup;
  const spec = {
    replicas: 3,
    serviceName: 'peers',
    selector: { matchLabels: { app: 'db' } },
    template: { metadata: { labels }, spec: { containers } },
    volumeClaimTemplates: [{ metadata: { name: 'data' } }],
  };
  const policy = {
    targets: [{ name: 'db', kind: 'StatefulSet', resourceName: 'db', quorum }],
    triggers: [{ name: 'cut', networkPartition: {} }],
    actions: [{ name: 'step', ...step }],
  };
  const objects = [
    canned('statefulsets', 'db', { spec }),
    canned('pods', 'db-0', { spec: { containers } }, { labels, annotations }),
    canned('configmaps', 'db', { data: { ETCD_DATA_DIR: '/data/etcd' } }),
    canned('configmaps', 'db-join', {}),
    ...(hasPolicy
      ? [
          canned('healingpolicies', 'mine', { spec: policy }),
          canned('services', 'clients', { spec: { selector: LABELS } }),
        ]
      : []),
    ...more,
  ];
  return new CannedTransport(objects, refusals, {
    [REVIEWS]: { status: { allowed: readsConfigMaps } },
  });
};

const doctor = (setup: Setup) => {
  const transport = transportOf(setup, true) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'default', server: '' });
  return quorumOptions({ cluster, operator: 'homeostat-system', program: 'homeostat' });
};

const notes = async (setup: Setup, system = 'etcd'): Promise<readonly string[]> => {
  const argv = ['manifests', 'quorum', 'db', '-n', 'shop', '--system', system];
  const { out, code } = await say(transportOf(setup, false), argv);
  expect(code).toBe(0);
  return out.split('\n').filter((line) => /^# .*effect/.test(line));
};

const budget = (spec: object) =>
  canned('poddisruptionbudgets', 'strict', {
    spec: { selector: { matchLabels: { app: 'db' } }, ...spec },
  });
const volume = (persistentVolumeReclaimPolicy: string) =>
  canned('persistentvolumes', 'pv-0', {
    spec: { persistentVolumeReclaimPolicy, claimRef: { namespace: 'shop', name: 'data-db-0' } },
  });

test.for<[string | null, Setup]>([
  [null, {}],
  ['rbac.configMaps', { readsConfigMaps: false }],
  [null, { readsConfigMaps: false, containers: [REPAIRABLE] }],
  ['`command`', { containers: [{ ...ETCD, image: 'bitnami/etcd' }] }],
  ['container backup', { containers: [ETCD, { name: 'backup', image: 'backup' }] }],
  ['volumeClaimTemplates', { containers: [{ ...ETCD, volumeMounts: [] }] }],
  ['PodDisruptionBudget strict', { more: [budget({ minAvailable: '100%' })] }],
  ['PodDisruptionBudget strict', { more: [budget({ maxUnavailable: 0 })] }],
  [null, { more: [budget({ minAvailable: 2 })] }],
  ['safe-to-evict', { annotations: { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' } }],
  ["peers' Service", { more: [canned('services', 'peers', { spec: { selector: LABELS } })] }],
])('both commands name %s for the generated policy of etcd', async ([named, setup]) => {
  const expected = named === null ? [] : [expect.stringContaining(named)];
  expect(await notes(setup)).toEqual(expected);
  expect(await doctor(setup)).toEqual(expected.map((says) => ({ state: 'warning', says })));
});

test.for<[string | null, Setup]>([
  [SERVING, { labels: { app: 'db' } }],
  [null, { step: { steer: {} }, readsConfigMaps: false }],
  ['druid', { quorum: { system: 'etcd', managedBy: 'druid' } }],
  ['system: etcd', { quorum: { system: 'patroni' } }],
  ['db-join', { step: { replaceMember: {} } }],
  [null, { step: { replaceMember: {} }, containers: [REPAIRABLE], more: [volume('Retain')] }],
  ['pv-0', { step: { replaceMember: {} }, containers: [REPAIRABLE], more: [volume('Delete')] }],
  ['Parallel', { step: { recoverQuorum: {} }, containers: [REPAIRABLE] }],
  ['Valkey', { step: { moveLeader: {} }, quorum: { system: 'sentinel' }, containers: REDIS }],
])('doctor names %s', async ([named, setup]) => {
  expect(await doctor(setup)).toEqual(
    named === null ? [] : [{ state: 'warning', says: expect.stringContaining(named) }],
  );
});

test.for([/subjectaccessreviews/, /configmaps/, /poddisruptionbudgets/])(
  'without access to %s, doctor does not know',
  async (path) => {
    const refusals = [{ path, code: 403, message: 'forbidden' }];
    expect(await doctor({ refusals })).toMatchObject([{ state: 'unknown' }]);
  },
);

test('manifests quorum names the sidecar that limits disconnectClients', async () => {
  const containers = [...REDIS, { name: 'split-brain-fix', image: 'redis:8', command: ['/fix'] }];
  expect(await notes({ containers }, 'sentinel')).toContainEqual(
    expect.stringMatching(/disconnectClients.*split-brain-fix/),
  );
});
