// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ClusterHealingPolicy,
  clusterPolicySpecSchema,
} from '../../../../src/api/cluster-healing-policy.ts';
import { registered } from '../../../../src/control/registered.ts';
import { ClusterIndex } from '../../../../src/kubernetes/cache/cluster-index.ts';
import { policySpec } from '../../control/safety/valid-input.ts';

const OPERATOR = 'homeostat-system';
const metadataOf = (name: string, more: object = {}) => ({
  name,
  uid: name,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: '',
  ...more,
});

const clusterPolicy = (change: object, status?: ClusterHealingPolicy['status']) => ({
  metadata: metadataOf('wide'),
  spec: clusterPolicySpecSchema(registered).parse({ ...policySpec(), ...change }),
  status,
});

/** An index that has heard of these namespaces, each with the labels given. */
const indexOf = (namespaces: Readonly<Record<string, Readonly<Record<string, string>>>>) => {
  const index = new ClusterIndex(OPERATOR);
  for (const [name, labels] of Object.entries(namespaces)) {
    const object = { metadata: metadataOf(name, { labels }) };
    index.apply({ resource: 'namespaces', namespace: '', name, object });
  }
  const put = (object: object | null): void => {
    index.apply({ resource: 'clusterhealingpolicies', namespace: '', name: 'wide', object });
  };
  const putOwn = (namespace: string): void => {
    const object = { metadata: metadataOf('own', { namespace }), spec: policySpec() };
    index.apply({ resource: 'healingpolicies', namespace, name: 'own', object });
  };
  const places = (): readonly string[] =>
    index.policies().map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
  return { index, put, putOwn, places };
};

describe('PolicyExpansion', () => {
  it.each([
    ['everything but what is never healed', {}, ['a/wide', 'b/wide', 'c/wide']],
    ['by labels', { matchLabels: { team: 'x' } }, ['a/wide', 'b/wide']],
    [
      'by expressions',
      { matchExpressions: [{ key: 'tier', operator: 'DoesNotExist' }] },
      ['a/wide', 'c/wide'],
    ],
    [
      'by both, which must hold',
      {
        matchLabels: { team: 'x' },
        matchExpressions: [{ key: 'tier', operator: 'In', values: ['gold'] }],
      },
      ['b/wide'],
    ],
  ])('selects %s', (_, namespaceSelector, expected) => {
    const { index, put, places } = indexOf({
      a: { team: 'x' },
      b: { team: 'x', tier: 'gold' },
      c: {},
      d: { 'homeostat.dev/protected': 'true', team: 'x' },
      'kube-system': { team: 'x' },
      [OPERATOR]: { team: 'x' },
    });
    put(clusterPolicy({ namespaceSelector }));
    expect(places()).toEqual(expected);
    // Whatever else it says counts there as in a HealingPolicy.
    expect(index.policies()[0]?.spec).toEqual(policySpec());
    put(null);
    expect(places()).toEqual([]);
  });

  it('must be told which namespaces: a selector that is left out is refused', () => {
    expect(() => clusterPolicy({})).toThrow(/namespaceSelector/);
    const { index, put } = indexOf({ a: {} });
    put({ ...clusterPolicy({ namespaceSelector: {} }), spec: policySpec() });
    expect(index.policies()).toEqual([]);
    expect(index.invalidPolicies()).toMatchObject([
      { metadata: { name: 'wide', namespace: '' }, message: /^spec.namespaceSelector: / },
    ]);
  });

  it('changes a policy only where what it means changes', () => {
    const { index, put, putOwn } = indexOf({ a: {}, b: {}, c: {} });
    const namespaceSelector = {};
    put(clusterPolicy({ namespaceSelector }));
    const before = index.policies();
    expect(index.policies()).toBe(before);
    const since = '2026-01-01T00:00:00Z';
    put(clusterPolicy({ namespaceSelector }, { storms: [{ namespace: 'b', since }] }));
    putOwn('c');
    const [own, a, b, c] = index.policies();
    expect(own?.metadata.name).toBe('own');
    expect(a).toBe(before[0]);
    expect(b?.status).toEqual({ storm: { since } });
    expect(c?.cluster?.own).toEqual([own]);
  });

  it('gives what a look at everything gives, whatever changes in whatever order', async () => {
    const NAMES = ['a', 'b', 'c'] as const;
    const change = fc.oneof(
      fc.record({ name: fc.constantFrom(...NAMES), team: fc.constantFrom('x', 'y') }),
      fc.record({ wanted: fc.constantFrom('x', 'y', null) }),
    );
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 20 }), (changes) => {
        const { index, put, places } = indexOf({});
        const teams = new Map<string, string>();
        let wanted: string | null = null;
        for (const each of changes) {
          if ('name' in each) {
            const { name, team } = each;
            teams.set(name, team);
            const object = { metadata: metadataOf(name, { labels: { team } }) };
            index.apply({ resource: 'namespaces', namespace: '', name, object });
          } else {
            wanted = each.wanted;
            const matchLabels = { team: wanted ?? '' };
            const { spec } = clusterPolicy({ namespaceSelector: { matchLabels } });
            // Each edit is a generation of its own.
            const metadata = metadataOf('wide', { generation: changes.indexOf(each) + 1 });
            put(wanted === null ? null : { metadata, spec });
          }
          const expected = NAMES.filter((name) => wanted !== null && teams.get(name) === wanted);
          expect(places().toSorted()).toEqual(expected.map((name) => `${name}/wide`));
        }
      }),
      { numRuns: 50 },
    );
  });
});
