// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { startControlPlane } from '../control-plane/start-control-plane.ts';
import type { Pod } from './pod-spec.ts';
import { type ProcessNode, startProcessNode } from './process-node.ts';
import { loopbackServiceRange } from './service-proxy.ts';

const PODS = '/api/v1/namespaces/default/pods';
const program = (source: string) => ({ command: process.execPath, args: ['-e', source] });

const SERVER = `
const server = require('node:http').createServer((_, response) => response.end(process.env.GREETING));
console.log('starting');
server.listen(8080, process.env.POD_IP);
process.on('SIGTERM', () => { console.log('asked to stop'); process.exit(0); });`;
const RELAY = `require('node:http').createServer(async (_, response) =>
  response.end(await fetch('http://greeter:8081').then((reply) => reply.text(), String))).listen(8080);`;
const HOG = `const kept = []; setInterval(() => kept.push(Buffer.alloc(4 << 20, 1)), 20);`;

type WithStatus = Pod & {
  status: {
    podIP: string;
    containerStatuses: {
      ready: boolean;
      restartCount: number;
      lastState: { terminated?: { reason: string; exitCode: number } };
    }[];
  };
};

const pod = (name: string, image: string, memory?: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { image } },
  spec: {
    terminationGracePeriodSeconds: 5,
    containers: [
      {
        name: 'main',
        image,
        env: [
          { name: 'POD_IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
          { name: 'WHO', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
          { name: 'GREETING', value: 'hello from $(WHO)' },
        ],
        ...(memory === undefined
          ? { readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 } }
          : {}),
        ...(memory === undefined ? {} : { resources: { limits: { memory } } }),
      },
    ],
  },
});

describe('startProcessNode', () => {
  let cluster: ControlPlane;
  let node: ProcessNode;
  const read = async (name: string) =>
    (await cluster.request<WithStatus>('GET', `${PODS}/${name}`)).body;

  beforeAll(async () => {
    cluster = await startControlPlane({
      name: 'process-node',
      serviceClusterIpRange: loopbackServiceRange(),
    });
    node = await startProcessNode(cluster, {
      programs: { server: program(SERVER), relay: program(RELAY), hog: program(HOG) },
      hasServices: true,
    });
    await cluster.waitFor('the default ServiceAccount exists', async () => {
      const { status } = await cluster.request(
        'GET',
        '/api/v1/namespaces/default/serviceaccounts/default',
      );
      return status === 200;
    });
  });
  afterAll(async () => {
    await node?.stop();
    await cluster?.stop();
  });

  it('runs two pods on the same port, each Ready under its own address with its own environment', async () => {
    for (const name of ['one', 'two']) {
      expect((await cluster.request('POST', PODS, pod(name, 'server'))).status).toBe(201);
      await cluster.waitFor(
        `${name} is Ready`,
        async () => (await read(name)).status?.containerStatuses?.[0]?.ready,
      );
    }
    for (const name of ['one', 'two']) {
      const { status } = await read(name);
      expect(await (await fetch(`http://${status.podIP}:8080/`)).text()).toBe(`hello from ${name}`);
    }
  });

  it('serves the log of a container', async () => {
    expect((await cluster.kubectl(['logs', 'one', '--limit-bytes=5'])).stdout).toBe('start');
  });

  it('passes connections to a Service to the pods that it selects, and lets pods find it by name', async () => {
    await cluster.request('POST', PODS, pod('relay', 'relay'));
    const { body } = await cluster.request<{ spec: { clusterIP: string } }>(
      'POST',
      '/api/v1/namespaces/default/services',
      {
        metadata: { name: 'greeter' },
        spec: { selector: { image: 'server' }, ports: [{ port: 8081, targetPort: 8080 }] },
      },
    );
    const text = async (address: string) =>
      (await fetch(`http://${address}`, { headers: { connection: 'close' } })).text();
    const greeting = () => text(`${body.spec.clusterIP}:8081`);
    await cluster.waitFor('the Service answers', greeting);
    expect([await greeting(), await greeting()].sort()).toEqual([
      'hello from one',
      'hello from two',
    ]);
    const relayed = await cluster.waitFor('the relay answers', async () => {
      const { status } = await read('relay');
      return status.containerStatuses[0]?.ready && text(`${status.podIP}:8080`);
    });
    expect(relayed).toMatch(/^hello from (one|two)$/);
  });

  it('reports CPU use over metrics.k8s.io', async () => {
    await cluster.waitFor('requests have cost CPU time', async () => {
      await (await fetch(`http://${(await read('one')).status.podIP}:8080/`)).text();
      const { body } = await cluster.request<{ containers: { usage: { cpu: string } }[] }>(
        'GET',
        '/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/one',
      );
      return Number.parseInt(body.containers[0]!.usage.cpu, 10) > 0;
    });
  });

  it('reports memory over metrics.k8s.io', async () => {
    const { body } = await cluster.request<{ containers: { usage: { memory: string } }[] }>(
      'GET',
      '/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/one',
    );
    expect(Number.parseInt(body.containers[0]!.usage.memory, 10)).toBeGreaterThan(1024);
  });

  it('sends SIGTERM on deletion and lets the object go', async () => {
    await cluster.request('DELETE', `${PODS}/two`);
    await cluster.waitFor(
      'two is gone',
      async () => (await cluster.request('GET', `${PODS}/two`)).status === 404,
    );
    expect(
      readFileSync(node.logFile({ namespace: 'default', name: 'two' }, 'main'), 'utf8'),
    ).toContain('asked to stop');
  });

  it('kills a container beyond its memory limit, says OOMKilled and starts it again', async () => {
    await cluster.request('POST', PODS, pod('hog', 'hog', '128Mi'));
    const status = await cluster.waitFor('hog was restarted', async () => {
      const container = (await read('hog')).status?.containerStatuses?.[0];
      return container !== undefined && container.restartCount >= 1 ? container : undefined;
    });
    expect(status.lastState.terminated).toMatchObject({ reason: 'OOMKilled', exitCode: 137 });
    await cluster.request('DELETE', `${PODS}/hog`);
  });

  it('refuses an image it does not know, with the reason in the log', async () => {
    await cluster.request('POST', PODS, pod('stranger', 'nginx'));
    const logFile = join(node.logFile({ namespace: 'default', name: 'stranger' }, 'main'));
    await cluster.waitFor('the reason is logged', () =>
      readFileSync(logFile, 'utf8').includes('no image called nginx'),
    );
    await cluster.request('DELETE', `${PODS}/stranger`);
  });
});
