// SPDX-License-Identifier: Apache-2.0
/** Traced applications in several namespaces, each with one pod. */
import { expect, it, onTestFinished } from 'vitest';
import { app, object } from '../../model/platform-objects.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { OutageStage } from './outage-stage.ts';

const ours = (resource: string) => ({ group: 'homeostat.dev', resource });
const NODES = { alpha: 'a', beta: 'a', gamma: 'a', delta: 'b', epsilon: 'b', omega: 'a' };
const attributes = (all: object) =>
  Object.entries(all).map(([key, stringValue]) => ({ key, value: { stringValue } }));

it('blames the node on which three namespaces become slow, but not for other failures', async () => {
  const stage = new OutageStage([
    { name: 'slow', latency: {} },
    { name: 'errors', errorRate: {} },
  ]);
  onTestFinished(() => stage.stop());
  const { server, clock } = stage;
  const [{ spec }] = server.all(ours('healingpolicies')) as Json;
  server.put(ours('clusterhealingpolicies'), {
    metadata: { name: 'all' },
    spec: { ...spec, namespaceSelector: {} },
  });
  for (const [team, node] of Object.entries(NODES))
    for (const each of [
      object('v1 Namespace', team),
      ...app(`${team}/web`, [node], { ageS: 86_400 }),
    ])
      server.put(
        {
          group: each.kind === 'Deployment' ? 'apps' : '',
          resource: `${each.kind.toLowerCase()}s`,
        },
        each,
      );
  let serial = 0;
  const span = (ms: number, fails: boolean) => {
    const endMs = clock.wallMs() - (++serial % 10) * 450;
    const id = (serial * 2_654_435_761).toString(16).padStart(16, '1');
    return {
      traceId: id + id,
      spanId: id,
      name: 'GET /items',
      kind: 2,
      startTimeUnixNano: `${endMs - ms - (serial % 7)}000000`,
      endTimeUnixNano: `${endMs}000000`,
      status: fails ? { code: 2, message: 'password authentication failed' } : {},
    };
  };
  const traces =
    (ms: number, failing = '') =>
    () => {
      const resourceSpans = server.all({ group: '', resource: 'pods' }).map(({ metadata }) => ({
        resource: {
          attributes: attributes({
            'service.name': 'web',
            'k8s.namespace.name': metadata.namespace,
            'k8s.pod.uid': metadata.uid,
          }),
        },
        scopeSpans: [
          { spans: Array.from({ length: 10 }, () => span(ms, metadata.namespace === failing)) },
        ],
      }));
      const body = new TextEncoder().encode(JSON.stringify({ resourceSpans })).buffer;
      return [{ signal: 'traces' as const, contentType: 'json', body }];
    };
  await stage.run(300, traces(20));
  await stage.run(90, traces(900));
  await stage.run(90, traces(900, 'omega'));
  const ofNode = stage.incidents.filter(
    ({ status }) => status?.state !== 'Resolved' && status?.diagnosis?.cause?.kind === 'Node',
  );
  expect(ofNode.map(({ metadata }) => metadata.namespace).sort()).toEqual([
    'alpha',
    'beta',
    'gamma',
  ]);
  expect(ofNode[0]?.status?.diagnosis?.check).toBe('SharedSlowness');
  expect(JSON.stringify(ofNode.find(({ metadata }) => metadata.namespace === 'alpha'))).not.toMatch(
    /beta|gamma|omega/,
  );
  expect(server.all(ours('healingactions'))).toEqual([]);
});
