// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  type ClusterPolicyStatus,
  clusterPolicySpecSchema,
  clusterPolicyStatusSchema,
  policyIn,
} from '../../../../src/api/cluster-healing-policy.ts';
import type { HealingPolicyStatus } from '../../../../src/api/healing-policy.ts';
import { registered } from '../../../../src/control/registered.ts';
import { shardPolicyStatus } from '../../../../src/control/status/shard-policy-status.ts';
import { NOW, policy, policySpec } from '../safety/valid-input.ts';

const wide = {
  metadata: { ...policy().metadata, namespace: '' },
  spec: clusterPolicySpecSchema(registered).parse({ ...policySpec(), namespaceSelector: {} }),
};
const TIME = new Date(NOW).toISOString();
const FINE: HealingPolicyStatus = {
  targets: { workloads: 1, pods: 3, healthy: 3, protected: 0 },
  conditions: [
    { type: 'Ready', status: 'True', reason: 'Watching', message: '', lastTransitionTime: TIME },
  ],
};

const written = (
  status: ClusterPolicyStatus,
  name: string,
  namespaces: Readonly<Record<string, HealingPolicyStatus>>,
  { all = ['a', 'b'], nowMs = NOW } = {},
): ClusterPolicyStatus => {
  const namespaceStatuses = Object.entries(namespaces).map(([namespace, own]) => ({
    namespace,
    status: own,
    overridden: [],
  }));
  const input = { policy: { ...wide, status }, namespaceStatuses, nowMs };
  return clusterPolicyStatusSchema.parse(
    shardPolicyStatus({ ...input, effectiveMode: 'Auto' }, { name, all }),
  );
};
const ready = ({ conditions }: ClusterPolicyStatus) =>
  conditions?.find(({ type }) => type === 'Ready')?.status;
const stormIn = (status: ClusterPolicyStatus) =>
  policyIn({ ...wide, status }, 'bank', []).status?.storm;

describe('shardPolicyStatus', () => {
  it('is Unknown until every shard has reported, then adds them up, and comes to rest', () => {
    const first = written({}, 'a', { shop: FINE });
    expect(ready(first)).toBe('Unknown');
    const second = written(first, 'b', { bank: FINE, mail: FINE });
    expect({ ...second, shards: second.shards?.slice(0, 1) }).toEqual(first);
    const sum = written(second, 'a', { shop: FINE });
    expect([ready(sum), sum.namespaces, sum.targets?.pods]).toEqual(['True', 3, 9]);
    const later = { nowMs: NOW + 60_000 };
    expect(written(sum, 'a', { shop: FINE }, later)).toEqual(sum);
    expect(written(sum, 'b', { bank: FINE, mail: FINE }, later)).toEqual(sum);
  });

  it('is Ready when only another shard has selected namespaces', () => {
    expect(ready(written(written({}, 'b', { bank: FINE }), 'a', {}))).toBe('True');
  });

  it.each([
    ['a', 'b'],
    ['b', 'a'],
  ])('keeps a storm from before there were shards if %s reports before %s', (one, other) => {
    const before = { storms: [{ namespace: 'bank', since: TIME }] };
    expect(stormIn(written(written(before, one, {}), other, {}))).toMatchObject({ since: TIME });
  });

  it('keeps the storm of a namespace for its next owner, also when the shard is removed', () => {
    const storming = written({}, 'b', { bank: { ...FINE, storm: { since: TIME } } });
    expect(stormIn(storming)).toEqual({ since: TIME });
    const ended = { since: TIME, until: expect.any(String) };
    const left = written(storming, 'b', {});
    expect(stormIn(left)).toEqual(ended);
    expect(stormIn(written(left, 'b', {}, { nowMs: NOW + 86_400_000 }))).toBeUndefined();
    const removed = written(storming, 'a', {}, { all: ['a'] });
    expect([removed.shards?.length, stormIn(removed)]).toEqual([1, ended]);
  });
});
