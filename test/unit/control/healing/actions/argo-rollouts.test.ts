// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { resize } from '../../../../../src/control/healing/actions/resize/action.ts';
import { restart } from '../../../../../src/control/healing/actions/restart/action.ts';
import { rollback } from '../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { planRollback } from '../../../../../src/control/healing/diagnose/release/revisions.ts';
import { healingPolicySpecSchema } from '../../../../../src/control/registered.ts';
import { claimsOf } from '../../../../../src/control/scaling/claims.ts';
import { selectingBudget } from '../../../../../src/kubernetes/objects/selecting-facts.ts';
import { asRollout, released } from './undo/rollback/released.ts';
import { askedText } from './why-ask.ts';

type Facts = ReturnType<typeof asRollout>;

const UPDATING = { stableRS: 'one' };
const verbsOf = (facts: Facts) => rollback.intents(facts).map(({ verb }) => verb);
const asks = (facts: Facts) =>
  askedText(rollback, { ...facts, policyParams: { argoRollouts: 'Allow' } }) !== null;
const refusal = (action: typeof rollback | typeof restart, facts: Facts) =>
  action.preconditions.find(({ objection }) => objection(facts) !== null)?.reason;

describe('rollback', () => {
  it('aborts during an update, and restores and promotes after it', () => {
    expect(verbsOf(asRollout(UPDATING))).toEqual(['abort']);
    expect(verbsOf(asRollout())).toEqual(['revert', 'handBack', 'promote']);
    expect(verbsOf(asRollout({ ...UPDATING, abort: true }))).toEqual([]);
  });

  it.each(['Pending', 'Running', 'Inconclusive', 'Failed', 'Successful'])(
    'leaves the decision to an analysis unless it has passed: %s',
    (status) => {
      const run = { name: 'web-1', status };
      for (const part of [
        { canary: { currentStepAnalysisRunStatus: run } },
        { blueGreen: { postPromotionAnalysisRunStatus: run } },
      ]) {
        expect(asks(asRollout({ ...UPDATING, ...part }))).toBe(status !== 'Successful');
        expect(asks(asRollout(part))).toBe(false);
      }
    },
  );

  it('sends no abort that was planned before the promotion', () => {
    const facts = asRollout();
    const spec = Object({ intents: rollback.intents(asRollout(UPDATING)) });
    expect(refusal(rollback, facts)).toBeUndefined();
    expect(refusal(rollback, { ...facts, record: { ...facts.record, spec } })).toBe(
      'TargetChanged',
    );
  });

  it.each([
    [50, false],
    [2, true],
  ])('skips a canary that ended %i minutes ago; asks: %s', (ended, isDoubtful) => {
    const facts = asRollout(
      {},
      {},
      released({
        releases: [
          ['one', 600, {}, 1],
          ['canary', 60, {}, ended],
          ['two', 3],
        ],
      }),
    );
    expect(planRollback(facts)).toMatchObject({ to: { hash: 'one' } });
    expect(asks(facts)).toBe(isDoubtful);
  });

  it('leaves a promoted template to Git', () => {
    const fromGit = released({ manager: 'argocd-controller' });
    expect(refusal(rollback, asRollout({}, {}, fromGit))).toBe('OwnedByGit');
    expect(refusal(rollback, asRollout(UPDATING, {}, fromGit))).toBeUndefined();
  });

  it.each([
    [{}, 'notDone'],
    [{ promoteFull: true }, 'done'],
    [{ stableRS: 'one' }, 'done'],
    [{ currentPodHash: 'three' }, 'conflict'],
    [{ abort: true }, 'conflict'],
    [{ observedGeneration: '2' }, 'unknown'],
  ])('promotes only the template that it has restored: %o', (change, result) => {
    const status = { currentPodHash: 'one', stableRS: 'two', observedGeneration: '3', ...change };
    expect(
      rollback.probe(rollback.intents(asRollout())[2]!, { metadata: { generation: 3 }, status }),
    ).toBe(result);
  });

  it.each([
    [{}, 0, undefined],
    [{}, 2, 'TargetBusy'],
    [{ generation: 5 }, 0, 'TargetBusy'],
    [{ ownerReferences: [{ uid: 'other', controller: true }] }, 0, 'TargetBusy'],
    [{ annotations: { 'homeostat.dev/no-rollback': 'true' } }, 0, 'NoWayBack'],
  ])(
    'writes a workloadRef with %j and %i replicas, or refuses: %s',
    (metadata, replicas, reason) => {
      const own = asRollout(
        { workloadObservedGeneration: '4' },
        { workloadRef: { kind: 'Deployment', name: 'base' } },
      );
      const { template } = Object(own.read?.['workload']).spec;
      const holder = { metadata: { generation: 4, ...metadata }, spec: { replicas, template } };
      const facts = { ...own, read: { ...own.read, holder } };
      expect(refusal(rollback, facts)).toBe(reason);
      expect(rollback.intents(facts)[0]?.path).toMatch(/deployments.base$/);
      const beside = (uid: string, name: string) => {
        const siblings = [{ metadata: { uid }, spec: { workloadRef: { name } } }];
        return refusal(rollback, { ...facts, read: { ...facts.read, siblings } });
      };
      expect(beside(own.workload.ref.uid, 'base')).toBe(reason);
      expect(beside('other', 'other')).toBe(reason);
      expect(beside('other', 'base')).toBeDefined();
    },
  );
});

describe('restart', () => {
  it.each([
    [{}, undefined],
    [{ currentPodHash: 'three' }, 'TargetBusy'],
    [{ currentPodHash: 'three', abort: true }, undefined],
    [{ ...UPDATING, abort: true }, 'TargetBusy'],
  ])('replaces only a stable pod, outside an update: %o', (status, reason) => {
    expect(refusal(restart, asRollout(status))).toBe(reason);
  });

  it('changes no label, also when it gives the pod back', () => {
    const facts = { ...asRollout(), params: { order: 'ReplacementFirst' } } as const;
    const writes = [...restart.intents(facts), ...restart.undo.intents!(facts)];
    expect(writes.map(({ verb }) => verb)).toEqual(['release', 'evict', 'giveBack']);
    expect(JSON.stringify(writes)).not.toContain('/labels');
  });

  it.each([
    [{ minAvailable: 1 }, 'ReplacementFirst'],
    [{ minAvailable: '50%' }, 'EvictFirst'],
    [{ maxUnavailable: 1 }, 'EvictFirst'],
  ])('under the budget %o: %s', (spec, order) => {
    const selecting = [selectingBudget({ spec: { ...spec, selector: {} } })!];
    const surroundings = known({ selecting, claims: {} }, 0, 'test');
    expect(restart.resolve?.({ ...asRollout(), surroundings }, null)).toMatchObject({
      params: { order },
    });
  });
});

it.each([{ selector: {} }, { resourceName: 'web' }])(
  'autoscale claims a Rollout once: %o',
  (selection) => {
    const { workload } = asRollout();
    const ref = { ...workload.ref, name: 'web' };
    const spec = healingPolicySpecSchema.parse({
      targets: [{ name: 'all', apiVersion: ref.apiVersion, kind: ref.kind, ...selection }],
      actions: [{ name: 'scale', autoscale: { slo: { latency: '1s', concurrency: 4 } } }],
    });
    const watched = {
      policy: { metadata: ref, spec },
      targets: { workloads: [{ ...workload, ref }] },
    };
    expect([
      ...claimsOf([Object(watched)])
        .get(ref.namespace)!
        .values(),
    ]).toMatchObject([{ target: { kind: 'Rollout' }, watched: null }]);
  },
);

it.each([
  ['two', 1],
  ['three', 0],
])('resize does not help a release through its analysis: %s', (currentPodHash, more) => {
  const objections = (status: string) => {
    const canary = { currentStepAnalysisRunStatus: { name: 'web-1', status } };
    const facts = {
      ...asRollout({ ...UPDATING, currentPodHash, canary }),
      params: resize.params.parse({}),
    };
    return resize.preconditions.filter(({ objection }) => objection(facts) !== null).length;
  };
  expect(objections('Running') - objections('Successful')).toBe(more);
});
