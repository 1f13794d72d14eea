// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { helloObstacleOf } from '../../../../../../src/control/quorum/adapters/sentinel/sidecars.ts';

interface Pod {
  readonly sentinel?: object;
  readonly sidecar?: object;
  readonly init?: object;
  readonly injected?: string;
}

const image = 'redis:8';

const getsHello = ({ sentinel, sidecar, init, injected }: Pod): boolean => {
  const containers = [
    { name: 'redis', image, command: ['redis-server'] },
    { name: 'sentinel', image, ...sentinel },
    ...(sidecar ? [{ name: 'beside', image, ...sidecar }] : []),
  ];
  const initContainers = init ? [{ name: 'before', image, ...init }] : [];
  const running = [...containers.map(({ name }) => name), ...(injected ? [injected] : [])];
  const pods = [{ name: 'db-0', host: null, serverName: '', labels: {}, containers: running }];
  const template = { spec: { containers, initContainers } };
  return helloObstacleOf({ template, pods }) === undefined;
};

const shell = (script: string) => ({ command: ['bash', '-c'], args: [script] });

test('a program that is not known, and keeps running anywhere in the pod, forbids a hello', async () => {
  const pod = fc
    .stringMatching(/^x[a-z-]{0,10}(exporter|proxy)?$/)
    .chain((name) =>
      fc.constantFrom<Pod>(
        { sidecar: { image: name } },
        { sidecar: { command: [name] } },
        { sidecar: { name: 'metrics', image: 'redis_exporter', args: ['sh', name] } },
        { init: { restartPolicy: 'Always', command: [name] } },
        { injected: name },
        { sentinel: { command: [name, 'redis-sentinel'] } },
        { sentinel: shell(`${name} &\nexec redis-sentinel /a.conf`) },
        { sentinel: shell(`redis-sentinel /a.conf --daemonize yes && ${name}`) },
        { sentinel: { lifecycle: { postStart: { exec: { command: [name] } } } } },
      ),
    );
  await fc.assert(
    fc.property(pod, (each) => !getsHello(each)),
    { seed: 1 },
  );
});

test("a third container forbids a hello even with the database's image, and so does an unknown template", () => {
  expect(getsHello({ sidecar: {} })).toBe(false);
  expect(helloObstacleOf({ template: undefined, pods: [] })).toBeDefined();
});

test.for<[string, Pod]>([
  ["the image's entrypoint", { sentinel: { args: ['/a.conf', '--sentinel'] } }],
  ['an inline script', { sentinel: shell('cp /a /b 2>&1 && exec valkey-sentinel \\\n /b\n') }],
  ["Bitnami's script", { sentinel: shell('/opt/bitnami/scripts/start-scripts/start-sentinel.sh') }],
  ['an init container that has ended', { init: { command: ['/init.sh'] } }],
  ['an exporter', { sidecar: { image: 'oliver006/redis_exporter:v1', args: ['--debug'] } }],
  ['an exporter in a shell', { sidecar: shell('export A=$(cat /a)\nredis_exporter\n') }],
  ['an injected mesh proxy', { injected: 'linkerd-proxy' }],
])('sends a hello with %s', ([, pod]) => {
  expect(getsHello(pod)).toBe(true);
});
