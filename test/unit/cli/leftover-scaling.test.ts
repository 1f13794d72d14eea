// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { FLOOR, HELD } from '../../../src/base/domain/cluster/marks.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const time = '2026-03-01T00:00:00Z';
const meta = (namespace: string, name: string) => ({
  namespace,
  name,
  uid: name,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: time,
});

const hpa = (name: string, until: string): Canned => ({
  in: 'horizontalpodautoscalers',
  object: {
    metadata: {
      ...meta('shop', name),
      labels: { [HELD]: 'true' },
      annotations: { [FLOOR]: JSON.stringify({ hold: name, before: 2, value: 8, until }) },
    },
    spec: { minReplicas: 8 },
  },
});

const hold = (namespace: string): Canned => ({
  in: 'replicaholds',
  object: {
    metadata: meta(namespace, 'web-1'),
    spec: {
      policyRef: { name: 'web', uid: 'p', generation: 1 },
      workload: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'w' },
    },
    status: {
      phase: 'Holding',
      reason: 'Steady',
      message: '',
      held: { uid: 'w', before: 3, value: 1 },
    },
  },
});

it('doctor prints the command for an expired floor, and for replicas in a namespace that is not watched', async () => {
  const operator = {
    metadata: {
      ...meta('homeostat-system', 'operator'),
      labels: { 'app.kubernetes.io/name': 'homeostat' },
    },
    spec: { containers: [{ args: ['--watch-namespaces=shop'] }] },
  };
  const transport = new CannedTransport([
    hpa('expired', '2000-01-01T00:00:00Z'),
    hpa('renewed', '2999-01-01T00:00:00Z'),
    hold('shop'),
    hold('dropped'),
    { in: 'pods', object: operator },
  ]);
  const { out } = await say(transport, ['doctor', '-o', 'json']);
  const commands = (JSON.parse(out) as { mend?: string[] }[])
    .flatMap(({ mend = [] }) => mend)
    .filter((command) => /horizontalpodautoscalers|current-replicas/.test(command));
  expect(commands).toEqual([
    expect.stringMatching(/ expired -n shop .*"value":8.*"value":2/),
    'kubectl scale deployment.apps web -n dropped --current-replicas=1 --replicas=3',
  ]);
});
