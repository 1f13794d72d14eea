// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { HealingPolicy } from '../../../../src/api/healing-policy.ts';
import type { ClusterPort } from '../../../../src/base/domain/cluster/cluster.ts';
import { RequestedPermissions } from '../../../../src/control/status/requested-permissions.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';

const OF_CHART = { 'app.kubernetes.io/name': 'homeostat' };
const denying = {
  send: async () => ({ kind: 'ok', body: { status: { allowed: false } } }),
} as unknown as ClusterPort;

// `offerFixes` would put the chart's policy into mode Approve, which is the next step only after its dry run.
it.each([
  [OF_CHART, 'DryRun', 'offerFixes=true'],
  [OF_CHART, 'Auto', 'rbac.rollback=true'],
  [{}, 'DryRun', 'rbac.rollback=true'],
])('advises for labels %j in mode %s to set %s', async (labels, mode, value) => {
  const policy = {
    metadata: { namespace: 'shop', labels },
    spec: { mode, targets: [{ kind: 'Deployment' }], actions: [{ name: 'back', rollback: {} }] },
  } as unknown as HealingPolicy;
  const missing = await new RequestedPermissions(denying, new VirtualClock()).missingFor(policy);
  expect(missing.map((each) => /--set ([\w.=]+)/.exec(each)?.[1])).toEqual([value]);
});
