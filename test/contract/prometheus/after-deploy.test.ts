// SPDX-License-Identifier: Apache-2.0
/** The requests that are read between two polls. */
import { expect, it } from 'vitest';
import { pollsAfterDeploys } from '../../../src/base/domain/telemetry/polled.ts';
import type { JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';
import { justDeployed } from '../../../src/kubernetes/cache/changes/just-deployed.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';

const at = (second: number): number => Date.UTC(2026, 2, 2) + 1_000 * second;
const NAMESPACES = ['bank', 'shop'];

const proxyLabels = (index: number) => ({
  namespace: 'monitoring',
  pod: `proxy-${index}`,
  instance: `10.2.0.${index}:9100`,
  proxy: 'shop_svc_web_80',
  code: '2xx',
});

const polled = async (proxies: number) => {
  const store = new ModelPrometheus();
  const record = (name: string, labels: Record<string, string>): void => {
    const series = store.series(name, labels);
    for (let second = 0; second <= 300; second += 15) series.append(at(second), second);
  };
  for (const namespace of NAMESPACES) {
    const pod = { namespace, pod: `${namespace}-web`, instance: `${namespace}:80` };
    record('http_requests_total', { ...pod, status_code: '200' });
    record('container_memory_working_set_bytes', { ...pod, container: 'app' });
  }
  for (let index = 0; index < proxies; index += 1)
    record('haproxy_backend_http_responses_total', proxyLabels(index));
  const [queries, sent] = [[] as string[], [] as string[]];
  const json: JsonApi['json'] = (path, form) => {
    queries.push(`${form?.['query']}`);
    return store.json(path, form);
  };
  const filter = { matchLabels: {}, trustedNamespaces: ['monitoring'] };
  const poller = new PrometheusPoller({ json }, filter, async (request) => sent.push(request));
  for (const second of [195, 210]) await poller.poll(NAMESPACES, at(second));
  [queries.length, sent.length] = [0, 0];
  const pods = () => ['bank-web', 'proxy-0', 'shop-web'].filter((pod) => sent.join().includes(pod));
  return { poller, queries, record, pods };
};

it.each([
  [1, ['shop'], ['proxy-0']],
  [2, ['shop'], []],
  [1, [], []],
])('reads only a proxy, with %i pods and deploys in %j', async (count, deployed, read) => {
  const { poller, queries, pods } = await polled(count);
  const { sources } = poller.status();
  await poller.pollRequests(deployed, at(215));
  expect(pods()).toEqual(read);
  expect(queries.join()).not.toContain('container_memory');
  expect(poller.status().sources).toEqual(sources);
});

it('does not skip a poll that begins meanwhile', async () => {
  const { poller, queries } = await polled(1);
  await Promise.all([poller.pollRequests(['shop'], at(215)), poller.poll(NAMESPACES, at(216))]);
  expect(queries.filter((each) => /^topk.*haproxy/.test(each))).toHaveLength(2);
});

it('reads a new source at the next poll, as it would if another namespace had it already', async () => {
  const { poller, record } = await polled(0);
  const read = () => poller.status().sources.filter(({ series }) => series > 0).length;
  const before = read();
  record('haproxy_backend_http_responses_total', proxyLabels(0));
  await poller.poll(NAMESPACES, at(225));
  expect(read()).toBe(before + 1);
});

it('reads nothing more if the interval was raised to save queries', () => {
  expect([5_000, 15_000, 30_000].map(pollsAfterDeploys)).toEqual([false, true, false]);
});

it('takes a recent edit for a deploy, but no scaling', () => {
  const log: Record<string, object> = {
    edited: { kind: 'Service', atMs: at(200) },
    old: { kind: 'Template', atMs: at(100) },
    scaled: { kind: 'Replicas', atMs: at(200) },
  };
  const changes = (namespace: string, fromMs: number) =>
    [{ operation: 'Updated', atMs: 0, ...log[namespace] }].filter(({ atMs }) => atMs >= fromMs);
  expect(justDeployed({ in: changes as never }, Object.keys(log), at(300))).toEqual(['edited']);
});
