// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  isFence,
  withFence,
  withoutFence,
} from '../../../../../../src/control/quorum/adapters/sentinel/fence-setting.ts';
import {
  locate,
  outlastsPod,
} from '../../../../../../src/kubernetes/objects/stores/sentinel-layout.ts';

test('a fence is in force, can be repeated, and holds the settings that it replaced', async () => {
  const limits = fc.record({ replicas: fc.nat(999_999), maxLagSeconds: fc.nat(20) });
  await fc.assert(
    fc.property(limits, (limit) => {
      const fenced = withFence(limit)!;
      expect([isFence(limit), isFence(fenced), fenced.maxLagSeconds > 0]).toEqual([
        false,
        true,
        true,
      ]);
      expect(withFence(fenced)).toEqual(fenced);
      expect(withoutFence(fenced)).toEqual(limit);
    }),
  );
  expect(withFence({ replicas: 2 ** 31 - 1, maxLagSeconds: 10 })).toBeNull();
});

type Containers = Record<string, Record<string, number>>;

const templateOf = (
  containers: Containers,
  volumeMounts: object[] = [],
  volumes: object[] = [],
) => ({
  spec: {
    volumes,
    containers: Object.entries(containers).map(([name, ports]) => ({
      name,
      volumeMounts,
      ports: Object.entries(ports).map(([port, containerPort]) => ({ name: port, containerPort })),
    })),
  },
});

const REDIS_HA = {
  'redis-exporter': { 'exporter-port': 9121 },
  redis: { redis: 1, 'redis-tls': 3 },
  sentinel: { sentinel: 2, 'sentinel-tls': 4 },
  'split-brain-fix': {},
};

test.for<[string, Containers, object, number[]]>([
  ['Bitnami redis', { redis: { redis: 1 }, sentinel: { 'redis-sentinel': 2 } }, {}, [1, 2]],
  [
    'Bitnami valkey with TLS',
    { valkey: { valkey: 1 }, sentinel: { 'valkey-sentinel': 2 } },
    { serverName: 'a' },
    [1, 2],
  ],
  ['redis-ha', REDIS_HA, {}, [1, 2]],
  ['redis-ha with TLS', REDIS_HA, { serverName: 'a' }, [3, 4]],
  ['a target with ports', REDIS_HA, { port: 7, sentinelPort: 8 }, [7, 8]],
  ['one container', { 'redis-sentinel': { a: 26_379, b: 6379 } }, {}, [6379, 26_379]],
  ['no ports', { main: {} }, {}, [6379, 26_379]],
])('finds the ports of %s', ([, containers, target, ports]) => {
  const group = {
    template: templateOf(containers),
    target: { system: 'sentinel', ...target },
  } as const;
  expect([locate(group, 'server').port, locate(group, 'sentinel').port]).toEqual(ports);
});

test('only a directory on a claim outlasts its pod', () => {
  const mounts = [
    { name: 'claim', mountPath: '/data/' },
    { name: 'scratch', mountPath: '/data/tmp' },
  ];
  const template = templateOf(REDIS_HA, mounts, [{ name: 'scratch', emptyDir: {} }]);
  const target = { system: 'sentinel' } as const;
  const found = ['/data', '/data/db', '/data/tmp', '/database'].map((directory) =>
    outlastsPod({ template, target }, directory),
  );
  expect(found).toEqual([true, true, false, false]);
  expect(outlastsPod({ template: undefined, target }, '/data')).toBeUndefined();
});
