// SPDX-License-Identifier: Apache-2.0
// These objects are stored past every check of the API server, so they are checked here.
import { describe, expect, it } from 'vitest';
import { ClusterIndex } from '../../../../src/kubernetes/cache/cluster-index.ts';
import type { WatchedResource } from '../../../../src/kubernetes/cache/cluster-state.ts';
import { makeCrowd } from '../../../bench/scale/crowd.ts';
import { shortPolicy } from '../../../bench/scale/leaks.ts';

describe('a crowd', () => {
  const crowd = makeCrowd('shop', { pods: 60, policies: 20, services: 5 }, shortPolicy);
  const index = new ClusterIndex();
  for (const { key, object } of crowd.objects) {
    const [name = '', namespace = '', resource] = key.split('/').toReversed();
    const { metadata, ...rest } = object as { readonly metadata: object };
    index.apply({
      // Services alone have a folder more.
      resource: (resource === 'specs' ? 'services' : resource) as WatchedResource,
      namespace,
      name,
      object: { ...rest, metadata: { ...metadata, resourceVersion: '1' } },
    });
  }

  it('has valid policies', () => {
    expect(index.invalidPolicies().map(({ message }) => message)).toEqual([]);
    expect(index.policies()).toHaveLength(20);
  });

  it('has pods of 9 KiB that belong to its Deployments', () => {
    const owned = index.workloads('shop').map(({ ref }) => index.podsOf(ref.uid).length);
    expect(owned).toEqual(Array(20).fill(3));
    const bytes = JSON.stringify(crowd.podAfter(0, 0).object).length;
    expect(bytes / 1_024).toBeCloseTo(9, 0);
  });
});
