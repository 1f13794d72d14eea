// SPDX-License-Identifier: Apache-2.0
// The instructions of docs/howto/send-telemetry.md, with a real Collector and the Go clients of Jaeger and Zipkin.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { codeBlocks, textOf } from '../docs/markdown.ts';
import { type Rig, startRig } from '../fixtures/otlp/receiver-rig.ts';
import { DEADLINE } from '../patience.ts';
import { type Collector, startCollector } from '../rig/collector/collector.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { freePort } from '../rig/control-plane/ports.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { runOrThrow } from '../rig/toolchain/run-command.ts';

const HOST = '127.0.0.1';
const PAGE = textOf('docs/howto/send-telemetry.md');
const ports: Record<string, number> = {
  14268: await freePort(),
  6831: await freePort(),
  9411: await freePort(),
};

/** Only the addresses differ from the page. */
const local = (text = ''): string =>
  text.replace(/(?:0\.0\.0\.0|COLLECTOR):(\d+)/g, (_, port) => `${HOST}:${ports[port]}`);
const urlAt = (port: number): string => {
  const [url] = new RegExp(`http://COLLECTOR:${port}[\\w/]+`).exec(PAGE) ?? [];
  if (url === undefined) throw new Error(`the page has no URL with the port ${port}`);
  return local(url);
};

let cluster: ControlPlane;
let rig: Rig;
let collector: Collector;
let client: string;

beforeAll(async () => {
  client = (await ensureBinaries(['legacy-tracing', 'legacy-tracing-client']))[
    'legacy-tracing-client'
  ];
  cluster = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  await cluster.kubectl(['create', 'serviceaccount', 'default']);
  await cluster.kubectl(['run', 'web-1', '--image=simulated']);
  await cluster.request('PATCH', '/api/v1/namespaces/default/pods/web-1/status', {
    status: { phase: 'Running', podIP: HOST, podIPs: [{ ip: HOST }] },
  });
  rig = await startRig();
  collector = await startCollector({
    program: 'legacy-tracing',
    env: { KUBECONFIG: cluster.kubeconfigPath },
    configs: ({ grpc, http }) => [
      'examples/collector/gateway.yaml',
      ...['thrift_http', 'thrift_compact'].map((protocol) =>
        parse(local(codeBlocks(PAGE).find(({ body }) => body.includes(protocol))?.body)),
      ),
      {
        receivers: {
          otlp: {
            protocols: {
              grpc: { endpoint: `${HOST}:${grpc}` },
              http: { endpoint: `${HOST}:${http}` },
            },
          },
        },
        processors: {
          k8s_attributes: { auth_type: 'kubeConfig' },
          'k8s_attributes/udp': { auth_type: 'kubeConfig' },
        },
        exporters: { otlp_grpc: { endpoint: `${HOST}:${rig.grpcPort}` } },
      },
    ],
  });
}, 25 * 60_000);

afterAll(async () => {
  await collector?.stop();
  await rig?.stop();
  await cluster?.stop();
});

it.each([
  ['Jaeger over HTTP', { JAEGER_ENDPOINT: urlAt(14268) }],
  // In a pod, the client finds this tag itself.
  [
    'Jaeger over UDP',
    { JAEGER_AGENT_HOST: HOST, JAEGER_AGENT_PORT: `${ports[6831]}`, JAEGER_TAGS: `ip=${HOST}` },
  ],
  ['Zipkin', { ZIPKIN_URL: urlAt(9411) }],
])('counts a request from %s for its pod', async (_, settings) => {
  rig.sink.batches.length = 0;
  const env = { JAEGER_SAMPLER_TYPE: 'const', JAEGER_SAMPLER_PARAM: '1', ...settings };
  await runOrThrow(client, [], { env });
  await vi.waitFor(() => expect(rig.sink.batches).not.toEqual([]), DEADLINE);
  expect(rig.sink.batches.flatMap(({ requests }) => requests)).toMatchObject([
    { claim: { namespace: 'default', podName: 'web-1' }, count: 1 },
  ]);
});
