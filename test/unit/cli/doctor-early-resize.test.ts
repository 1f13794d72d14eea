// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { earlyResize } from '../../../src/cli/doctor/early-resize.ts';
import type { ApiRequest } from '../../../src/kubernetes/client/transport/transport.ts';
import { at, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CannedTransport } from './canned-cluster.ts';

const PLACE = { namespace: 'shop', server: 'https://cluster' };
const labels = { 'app.kubernetes.io/name': 'homeostat' };
const annotations = {
  'meta.helm.sh/release-name': 'ops',
  'meta.helm.sh/release-namespace': 'infra',
};

interface World {
  readonly mode?: string;
  readonly served?: string;
  /** Resources that the operator may not read in all namespaces. */
  readonly denied?: readonly string[];
  readonly args?: readonly string[];
  readonly lacksRss?: string;
  readonly hasNoMemory?: boolean;
}

const findings = async (world: World) => {
  const { mode = 'Auto', served = 'pods/resize', args = [] } = world;
  const policy = {
    metadata: { namespace: 'shop', name: 'ops-recommended', labels, annotations },
    spec: { mode, actions: [{ name: 'room', resize: {} }] },
  };
  const pod = {
    metadata: { namespace: 'homeostat-system', name: 'operator', labels },
    spec: { containers: [{ args }] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  };
  const row = {
    workload: { namespace: world.lacksRss, name: 'web' },
    signals: { resources: { newestMs: world.hasNoMemory ? null : 0 } },
    lacksRss: true,
  };
  const canned = new CannedTransport([
    { in: 'healingpolicies', object: policy },
    { in: 'pods', object: pod },
  ]);
  const request = async (sent: ApiRequest) => {
    const answer = (body: unknown) => ({ status: 200, headers: {}, body });
    const review = at(sent.body, 'spec', 'resourceAttributes');
    if (sent.path === '/api/v1') return answer({ resources: [{ name: served }] });
    if (review === undefined) return canned.request(sent);
    const isDenied =
      textAt(review, 'namespace') === '' && world.denied?.includes(textAt(review, 'resource'));
    return answer({ status: { allowed: !isDenied } });
  };
  const forward = async () => ({ status: 200, body: JSON.stringify({ workloads: [row] }) });
  const cluster = new Cluster(Object({ request, forward }), PLACE);
  return earlyResize({ cluster, operator: 'homeostat-system', program: 'homeostat' });
};

const upgrade = (values: string) => ({
  state: 'warning',
  mend: [`helm upgrade ops charts/homeostat -n infra --reuse-values --set ${values}`],
});

it.each<[World, object[]]>([
  [{ lacksRss: 'elsewhere' }, [{ state: 'fine' }]],
  [{ lacksRss: 'shop', hasNoMemory: true }, [{ state: 'fine' }]],
  [{ mode: 'Observe', denied: ['nodes'] }, []],
  [{ served: 'pods' }, [{ state: 'note', says: expect.stringContaining('1.33') }]],
  [{ denied: ['nodes'] }, [upgrade('rbac.nodeMetrics=true')]],
  [{ denied: ['nodes'], mode: 'DryRun' }, [upgrade('rbac.nodeMetrics=true')]],
  [
    { denied: ['pods'], args: ['--watch-namespaces=shop'] },
    [{ ...upgrade('rbac.nodePods=true'), state: 'note' }],
  ],
  [
    { lacksRss: 'shop' },
    [
      { state: 'fine' },
      { state: 'warning', mend: [expect.stringContaining('manifests collector')] },
    ],
  ],
])('says what a resize near the limit lacks with %j', async (world, expected) => {
  expect(await findings(world)).toMatchObject(expected);
});
