// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Cluster } from '../../../src/cli/cluster.ts';
import { findWorkload } from '../../../src/cli/workload.ts';

it.each([
  ['web', {}, 'Deployment'],
  ['rollout/web', {}, 'Rollout'],
  ['web', { workloadRef: { name: 'web' } }, 'Rollout'],
])('beside a Deployment of the same name, %s with %j is the %s', async (said, spec, kind) => {
  const objects: Record<string, object> = { Deployment: {}, Rollout: { spec } };
  const get = async (type: { kind: string }) => objects[type.kind] ?? null;
  const found = await findWorkload({ namespace: 'shop', get } as unknown as Cluster, said);
  expect(found.type.kind).toBe(kind);
});
