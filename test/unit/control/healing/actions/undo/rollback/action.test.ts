// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ActionSummary,
  readyReplicasIn,
} from '../../../../../../../src/base/domain/actions/healing.ts';
import type { ApiRequest } from '../../../../../../../src/base/domain/cluster/cluster.ts';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import {
  difference,
  hasChange,
} from '../../../../../../../src/control/healing/diagnose/release/difference.ts';
import { appliedPatch } from '../../../../../../../src/offline/simulate/patches.ts';
import { askedText } from '../../why-ask.ts';
import { failing, objectionTo, released } from './released.ts';

const usual = released();
const withData = { ...usual, peers: [{ ...usual.target, claims: ['data'], templateHash: 'two' }] };
const earlier = (record: Partial<ActionSummary>) => ({
  ...usual,
  history: [{ action: 'rollback', ...record } as ActionSummary],
});

/** Three releases, of which the first was scaled down so many minutes ago, and these have a pod that serves. */
const third = (scaledMinutesAgo: number, ...serving: readonly string[]) => ({
  ...released({
    releases: [
      ['one', 600, {}, scaledMinutesAgo],
      ['two', 20],
      ['three', 2],
    ],
  }),
  peers: serving.map((templateHash) => ({ ...usual.target, templateHash })),
});

const underGit = (facts: typeof usual) => {
  Object(facts.read).workload.metadata.managedFields[0].manager = 'kustomize-controller';
  return facts;
};

describe('rollback', () => {
  it('makes any template of any other, and knows when it has', async () => {
    const { tree } = fc.letrec((tie) => ({
      tree: fc.oneof(
        { maxDepth: 3 },
        fc.nat(2),
        fc.array(tie('tree'), { maxLength: 2 }),
        fc.dictionary(fc.constantFrom('a', '0', 'b/c', '~1'), tie('tree')),
      ),
    }));
    await fc.assert(
      fc.property(tree, tree, (from, to) => {
        const before = { metadata: { uid: 'u', resourceVersion: '1' }, spec: from };
        const body = difference(from, to, '/spec');
        const after = appliedPatch(before, { patchType: 'json', body } as ApiRequest);
        expect(after).toEqual({ ...before, spec: to });
        expect(
          body.filter((change) => hasChange(before, change) || !hasChange(after, change)),
        ).toEqual([]);
      }),
      { seed: 17, numRuns: 500 },
    );
  });

  it('goes back past the steps of one release, and no further', () => {
    const facts = released({
      releases: [
        ['old', 900],
        ['good', 600],
        ['half', 2.1],
        ['bad', 2],
      ],
    });
    expect(objectionTo(facts)).toBe('');
    expect(JSON.parse(rollback.intents(facts)[0]?.body ?? '')).toEqual([
      { op: 'replace', path: '/spec/template/spec/containers/0/image', value: 'good' },
    ]);
  });

  it.each([
    ['has no previous revision', released({ releases: [['one', 2]] })],
    [
      'had the same containers',
      released({
        releases: [
          ['one', 600],
          ['one', 2, { restartedAt: 'now' }],
        ],
      }),
    ],
    [
      'does not override that decision',
      released({
        releases: [
          ['bad', 3],
          ['good', 30],
        ],
      }),
    ],
    [
      'does not override that decision',
      earlier({ actedAtMs: usual.nowMs, createdAtMs: usual.nowMs, reason: 'Ineffective' }),
    ],
    [
      'If image automation committed it',
      released({
        manager: 'kustomize-controller',
        releases: [
          ['later', 1],
          ['good', 30],
          ['bad', 2],
        ],
      }),
    ],
    ['has been updated to revision 2 since', earlier({ name: usual.record.name, createdAtMs: 0 })],
    ['was already failing before', { ...usual, sinceMs: usual.nowMs - 600_000 }],
    [
      '`rollback.within` is 1h',
      released({
        releases: [
          ['one', 600],
          ['two', 62],
        ],
      }),
    ],
    [
      'from Flux: revert the Git commit that created revision 2 (two, previously one)',
      released({ manager: 'kustomize-controller' }),
    ],
    [
      'no-rollback',
      released({
        releases: [
          ['one', 600],
          ['two', 2, { 'homeostat.dev/no-rollback': 'migration' }],
        ],
      }),
    ],
    [
      'too large to record',
      released({
        releases: [
          ['x'.repeat(9000), 600],
          ['two', 2],
        ],
      }),
    ],
    [
      'no-rollback',
      released({
        releases: [
          ['one', 600],
          ['two', 2.1, { 'homeostat.dev/no-rollback': 'migration' }],
          ['three', 2],
        ],
      }),
    ],
    ['never finished the rollout of revision 2', underGit(third(600, 'one'))],
    ['--to-revision=1', underGit(third(1.5, 'three'))],
    [
      'is paused',
      {
        ...usual,
        workload: {
          ...usual.workload,
          update: { ...usual.workload.update, mode: 'Paused' as const },
        },
      },
    ],
  ])('objects: %s', (text, facts) => {
    expect(objectionTo(facts)).toContain(text);
  });

  it.each([
    ['persistent data', withData],
    ['came back', earlier({ actedAtMs: usual.nowMs, createdAtMs: usual.nowMs })],
    ['last healthy with revision 1', failing(third(600, 'one'))],
    ['last healthy with revision 1', failing(third(1.5, 'three'))],
    [
      'a changed configuration',
      released({
        releases: [
          ['one', 600],
          ['two', 2, { 'checksum/config': 'b' }],
        ],
      }),
    ],
  ])('asks for approval: %s', (text, facts) => {
    expect(objectionTo(facts)).toBe('');
    expect(askedText(rollback, facts)).toContain(text);
  });

  it.each([
    ['was rolled out', third(19, 'three')],
    ['still serves', third(1.5, 'one', 'two', 'three')],
    [
      'was held at a partition',
      {
        ...third(600, 'one', 'three'),
        workload: { ...usual.workload, update: { ...usual.workload.update, partition: 1 } },
      },
    ],
    [
      'was being returned to',
      released({
        releases: [
          ['bad', 20, {}, 1.5],
          ['good', 600],
          ['three', 2],
        ],
      }),
    ],
  ])('returns to a template that %s', (_, facts) => {
    expect(objectionTo(facts)).toBe('');
  });

  it('leaves data to a person who is asked', () => {
    expect(objectionTo({ ...withData, needsApproval: true })).toBe('');
  });

  it.each([
    ['RollingUpdate', '25%', '25%', 3],
    ['RollingUpdate', '0', '25%', 2],
    ['RollingUpdate', '1', '2', 1],
    ['Recreate', '1', '0', 0],
  ])(
    'expects of %s with surge %s and %s unavailable that %i of three serve',
    (strategy, maxSurge, maxUnavailable, ready) => {
      const workload = {
        ...usual.workload,
        desiredReplicas: 3,
        rollout: { strategy, maxSurge, maxUnavailable, minReadySeconds: 0 },
      };
      const peers = ['a', 'b', 'c'].map((uid) => ({ ...usual.target, uid }));
      expect(rollback.predict({ ...usual, workload, peers }).map(readyReplicasIn)).toEqual([
        3,
        ready,
        3,
      ]);
    },
  );
});

it.each([
  [
    'after an unfinished rollout',
    [
      ['one', 600, {}, 1.5],
      ['two', 30],
    ],
  ],
  ['too large to record', [['x'.repeat(9000), 600]]],
] as const)('prints no command for half of a deploy that is %s', (_, earlier) => {
  const hasCommand = (annotations: object) => {
    const facts = underGit(released({ releases: [...earlier, ['new', 2, annotations]] }));
    for (const { spec } of Object(facts.read).revisions)
      spec.template.spec.containers[0].envFrom = [{ secretRef: { name: 'web' } }];
    return objectionTo(facts).includes('kubectl rollout undo');
  };
  expect([{}, { 'checksum/secret': 'new' }].map(hasCommand)).toEqual([true, false]);
});
