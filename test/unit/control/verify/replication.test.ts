// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { SERVING } from '../../../../src/base/domain/cluster/marks.ts';
import { configurationFindings } from '../../../../src/control/verify/configuration/findings.ts';
import { inventoriesOf } from '../../../../src/control/verify/inventory.ts';
import {
  CIRCUMSTANCES,
  hpa,
  invariant,
  manifestsOf,
  policy,
  type Raw,
  reportOf,
  spreadBy,
  statefulSet,
} from '../../../fixtures/verified-objects.ts';

const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
const set = (replicas: number | undefined, more: object = {}) =>
  statefulSet({ replicas, volumeClaimTemplates, pod: spreadBy(), ...more });
const watching = (system: string, ids: readonly string[], trigger = 'memoryLeak') =>
  policy(set(3), {
    targets: [{ name: 'main', kind: 'StatefulSet', resourceName: 'web', quorum: { system } }],
    triggers: [{ name: 'fault', [trigger]: {} }],
    actions: ids.map((id) => ({ name: id.toLowerCase(), [id]: {} })),
  });
const HEALS = ['restart', 'moveLeader'];
const labeled = { labels: { app: 'web', [SERVING]: 'true' } };

it.each<[string, readonly Raw[], readonly string[]]>([
  ['Patroni survives a lost pod during a restart', [set(3), watching('patroni', HEALS)], []],
  ['three Sentinels then cannot vote', [set(3), watching('sentinel', HEALS)], ['note QuorumLost']],
  ['five can', [set(5), watching('sentinel', HEALS)], []],
  ['nothing moves a primary', [set(3), watching('patroni', ['restart'])], ['note Unhealable']],
  [
    'a rollback reaches the primary',
    [
      set(3, { volumeClaimTemplates: [] }),
      watching('patroni', ['rollback', 'moveLeader'], 'rolloutRegression'),
    ],
    ['warning Unhealable'],
  ],
  [
    'two Sentinels',
    [set(2), watching('sentinel', ['fence'], 'replicationFailure')],
    ['warning CannotFailOver', 'warning NeverFires'],
  ],
  ['two members of Patroni', [set(2), watching('patroni', ['reload'], 'replicationFailure')], []],
  [
    'one',
    [set(1), watching('patroni', ['reload'], 'replicationFailure')],
    ['note CannotFailOver', 'warning NeverFires'],
  ],
  [
    'an HPA',
    [set(undefined), hpa(set(3), 3, 5), watching('sentinel', ['fence'], 'quorumLoss')],
    ['warning CannotFailOver'],
  ],
  [
    'no volume',
    [set(3, { volumeClaimTemplates: [] }), watching('sentinel', ['fence'], 'quorumLoss')],
    ['note NoPersistence'],
  ],
  [
    'no serving label',
    [set(3), watching('patroni', ['steer'], 'quorumLoss')],
    ['warning NeverFires'],
  ],
  ['the serving label', [set(3, labeled), watching('patroni', ['steer'], 'quorumLoss')], []],
  [
    'etcd has no primary',
    [set(3), watching('etcd', ['moveLeader'], 'replicationFailure')],
    ['warning NeverFires'],
  ],
])('%s', (_, objects, expected) => {
  const manifests = manifestsOf(objects);
  const findings = [
    ...reportOf(manifests).findings,
    ...configurationFindings(inventoriesOf(manifests, CIRCUMSTANCES), []),
  ];
  expect(findings.map(({ level, rule }) => `${level} ${rule}`).toSorted()).toEqual(expected);
  expect(findings.map(({ message }) => message).join()).not.toMatch(/voter|majority/);
});

it.each([
  ['RequireApproval', undefined, true],
  ['Allow', undefined, false],
  ['Allow', 'Approve', true],
  ['Allow', 'DryRun', false],
])(
  'explores the restart of a store with `stateful: %s` and step mode %s',
  (stateful, mode, isApproved) => {
    const objects = [
      set(3),
      policy(set(3), { actions: [{ name: 'restart', mode, restart: { stateful } }] }),
      invariant(set(3), { minReady: { replicas: 3 }, enforcement: 'Monitor' }),
    ];
    const [found] = reportOf(manifestsOf(objects)).findings;
    expect(found?.rule).toBe('InvariantBroken');
    expect(JSON.stringify(found?.counterexample).includes('approved')).toBe(isApproved);
  },
);

it('leaves out a step in mode Observe', () => {
  const objects = [
    set(3),
    policy(set(3), { actions: [{ name: 'restart', mode: 'Observe', restart: {} }] }),
    invariant(set(3), { minReady: { replicas: 3 }, enforcement: 'Monitor' }),
  ];
  expect(reportOf(manifestsOf(objects)).findings).toEqual([]);
});
