// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { startObstacleOf } from '../../../../../../src/control/quorum/adapters/etcd/start.ts';

interface Pod {
  readonly etcd?: object;
  readonly sidecar?: object;
  readonly init?: object;
}

const startsEtcd = ({ etcd, sidecar, init }: Pod): boolean =>
  startObstacleOf(
    [
      ...(sidecar ? [{ name: 'beside', ...sidecar }] : []),
      { name: 'etcd', image: 'quay.io/coreos/etcd:v3.6.0', ...etcd },
    ],
    init ? [{ name: 'before', ...init }] : [],
  ) === undefined;

const shell = (script: string) => ({ command: ['/bin/sh'], args: ['-ec', script] });
const mounted = (mountPath: string) => ({ volumeMounts: [{ name: 'scripts', mountPath }] });

test('a program or image that is not known, anywhere in the pod, forbids an eviction', async () => {
  const unknownName = fc.stringMatching(/^x[a-z-]{0,10}(etcd)?$/);
  const container = unknownName.chain((name) =>
    fc.constantFrom<object>(
      { command: [name] },
      { command: [name, 'etcd'] },
      { args: [`/${name}`] },
      { image: `${name}/etcd:3` },
      shell(`${name}; exec etcd`),
      shell(`mkdir /data && ${name}`),
      shell(`mkdir $(${name})`),
    ),
  );
  await fc.assert(
    fc.property(fc.constantFrom('etcd', 'sidecar', 'init'), container, (place, fields) => {
      expect(startsEtcd({ [place]: fields })).toBe(false);
    }),
    { seed: 1 },
  );
});

test.for<[string, Pod]>([
  ["the project's image", {}],
  ['a mirror of it', { etcd: { image: 'mirror.example:5000/etcd-development/etcd:v3@sha256:1' } }],
  ['the program in `args`', { etcd: { args: ['etcd', '--name=a'] } }],
  ['any image with the program in `command`', { etcd: { image: 'own', command: ['/bin/etcd'] } }],
  ['a directory made first', { init: shell('mkdir -p /var/db && chown -R 1:1 /var/db\n') }],
  ['a mesh', { init: { name: 'istio-init' }, sidecar: { name: 'istio-proxy' } }],
  ['a log forwarder', { sidecar: { image: 'fluent/fluent-bit:4' } }],
])('starts etcd itself: %s', ([, pod]) => {
  expect(startsEtcd(pod)).toBe(true);
});

test.for<[string, Pod]>([
  ['a shell', { etcd: shell('exec etcd') }],
  ['a shell in `args`', { etcd: { args: ['sh', '-c', 'etcd'] } }],
  ['a mounted file called etcd', { etcd: { command: ['/run/etcd'], ...mounted('/run/') } }],
  ['a mount over the program', { etcd: mounted('/usr/local/bin/etcd') }],
  ['a hook', { etcd: { lifecycle: { postStart: { exec: { command: ['join'] } } } } }],
  ['a configuration file', { etcd: { args: ['--config-file', '/etc/etcd.yaml'] } }],
  ['such a file in a variable', { etcd: { env: [{ name: 'ETCD_CONFIG_FILE', value: '/a' }] } }],
  ['an init container that removes files', { init: shell('mkdir -p /a; rm -r /a/member') }],
  ['an entrypoint that gets harmless arguments', { init: { image: 'own', args: ['mkdir', '/a'] } }],
  ['a script in a known image', { sidecar: { image: 'fluent-bit', command: ['/restore'] } }],
])('is not known to start only etcd: %s', ([, pod]) => {
  expect(startsEtcd(pod)).toBe(false);
});
