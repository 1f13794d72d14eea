// SPDX-License-Identifier: Apache-2.0
// Faults of the platform, and faults that no undo, restart or resize cures.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { manifest, quota, service } from '../application.ts';
import { NEXT, of, POSTGRES, REDIS, STOCK } from './shop.ts';
import {
  deploys,
  inTurn,
  NEW_LOG_LEVEL,
  redis,
  rolledOut,
  type Step,
  type TeamCase,
  waits,
} from './team-case.ts';

const PLATFORM = {
  row: 'Platform',
  cure: 'person',
  marks: ['visible', 'harms'],
  at: ['orders'],
} as const;
const PERSON = { row: 'Needs a person', cure: 'person', marks: ['harms'] } as const;

const losesPods: Step = (to) => to.deletePods('orders');
/** Controllers and the kubelet would otherwise wait out their back-off. */
const restarts: Step = (to) => to.restart('orders');

/** It covers only the namespace of its case, and its Service has no pod. */
const webhook = (namespace: string) =>
  manifest('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'pod-policy', {
    webhooks: [
      {
        name: 'pod-policy.example.com',
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        timeoutSeconds: 2,
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
        rules: [
          { apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] },
        ],
        clientConfig: { service: { namespace, name: 'pod-policy', port: 8080 } },
      },
    ],
  });

const certificate: Step = (to) =>
  to.apply(manifest('v1', 'Secret', 'orders-tls', { stringData: { 'tls.crt': 'none' } }));

/** A provider outside the cluster, behind a Service without a selector. */
const provider = () => {
  let status = 200;
  const answers =
    (next: number): Step =>
    async () => {
      status = next;
    };
  const prepare: Step = async (to) => {
    const server = createServer((_, response) => response.writeHead(status).end('{"price": 1}'));
    await once(server.listen(0, to.stage.cluster.hostIp).unref(), 'listening');
    const { address, port } = server.address() as AddressInfo;
    await to.apply(
      manifest('v1', 'Service', 'payments', { spec: { ports: [{ port: 8080 }] } }),
      manifest('discovery.k8s.io/v1', 'EndpointSlice', 'payments', {
        metadata: { name: 'payments', labels: { 'kubernetes.io/service-name': 'payments' } },
        addressType: 'IPv4',
        endpoints: [{ addresses: [address] }],
        ports: [{ port }],
      }),
    );
  };
  const soundRelease = inTurn(deploys(of('orders', NEXT)), rolledOut('orders'), waits(20));
  return { prepare, inject: inTurn(soundRelease, answers(503)), fix: answers(200) };
};

const volume: Step = (to) => {
  const [spec, size] = [
    { storageClassName: 'local', accessModes: ['ReadWriteOnce'] },
    { storage: '1Gi' },
  ];
  const hostPath = { path: `${to.stage.cluster.dir}/redis`, type: 'DirectoryOrCreate' };
  return to.apply(
    manifest('v1', 'PersistentVolume', 'redis', { spec: { ...spec, capacity: size, hostPath } }),
    manifest('v1', 'PersistentVolumeClaim', 'redis', {
      spec: { ...spec, resources: { requests: size } },
    }),
  );
};

const dumpAt = (file: string) =>
  of('redis', {
    volumes: { data: { persistentVolumeClaim: { claimName: 'redis' } } },
    container: { args: ['--dir', '/data', '--dbfilename', file] },
  });

export const OTHERS: readonly TeamCase[] = [
  {
    ...PERSON,
    name: 'redis-dump-corrupt',
    marks: ['visible', 'harms'],
    at: ['redis'],
    causes: ['Crash', 'Crashing'],
    values: [REDIS, dumpAt('dump.rdb')],
    prepare: volume,
    inject: inTurn(
      (to) =>
        to.kubectl('exec', 'redis-0', '--', '/bin/sh', '-c', 'echo truncated > /data/dump.rdb'),
      redis('SHUTDOWN NOSAVE'),
    ),
    fix: inTurn(deploys(dumpAt('restored.rdb')), (to) => to.deletePods('redis')),
  },
  {
    ...PERSON,
    name: 'slow-database',
    at: ['postgres', 'postgresql'],
    causes: ['SlowQuery', 'Database'],
    values: [POSTGRES],
    inject: inTurn(NEW_LOG_LEVEL, (to) =>
      to.sql(
        'DROP TABLE items; CREATE VIEW items AS SELECT 1 AS id FROM pg_sleep(2.5); GRANT SELECT ON items TO app',
      ),
    ),
    fix: (to) => to.sql('CREATE OR REPLACE VIEW items AS SELECT 1 AS id'),
  },
  {
    ...PERSON,
    name: 'flag-in-redis',
    at: ['orders'],
    causes: ['Code'],
    values: [REDIS, of('orders', { replicas: 2 })],
    inject: redis('SET flag:new-checkout 1'),
    fix: redis('DEL flag:new-checkout'),
  },
  {
    ...PERSON,
    ...provider(),
    name: 'provider-down',
    at: ['payments'],
    causes: ['Upstream'],
    values: [of('orders', { env: { UPSTREAM: 'http://payments:8080/' } })],
  },
  {
    ...PLATFORM,
    name: 'dead-webhook',
    changed: { kind: 'ValidatingWebhookConfiguration', name: 'pod-policy' },
    at: ['orders', 'pod-policy'],
    causes: ['PodsNotCreated'],
    inject: inTurn(
      (to) => to.apply(service('pod-policy'), webhook(to.namespace)),
      waits(5),
      losesPods,
    ),
    fix: inTurn(
      (to) =>
        to.kubectl('delete', 'validatingwebhookconfiguration/pod-policy', '--ignore-not-found'),
      restarts,
    ),
  },
  {
    ...PLATFORM,
    name: 'certificate-not-issued',
    changed: { kind: 'Secret', name: 'orders-tls' },
    causes: ['ConfigMissing', 'VolumeUnavailable'],
    values: [of('orders', { volumes: { tls: { secret: { secretName: 'orders-tls' } } } })],
    prepare: certificate,
    inject: inTurn((to) => to.kubectl('delete', 'secret/orders-tls'), losesPods),
    fix: inTurn(certificate, restarts),
  },
  {
    ...PLATFORM,
    name: 'quota-blocks-sound-release',
    marks: ['visible'],
    changed: { kind: 'ResourceQuota', name: 'team-quota' },
    causes: ['QuotaExceeded'],
    prepare: (to) => to.apply(quota(2)),
    inject: deploys(of('orders', NEXT)),
    fix: inTurn((to) => to.apply(quota(10)), deploys(of('orders', NEXT)), restarts),
  },
  {
    ...PLATFORM,
    name: 'cluster-dns-down',
    marks: ['harms'],
    at: ['DNS'],
    causes: ['Dns'],
    values: [STOCK],
    inject: (to) => to.component('coredns').stop(),
    fix: (to) => to.component('coredns').start(),
    // It runs last, and the fix has ended it.
    repair: async () => undefined,
  },
];
