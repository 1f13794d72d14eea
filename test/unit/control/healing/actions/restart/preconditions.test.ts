// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { PodFacts, WorkloadFacts } from '../../../../../../src/base/domain/actions/healing.ts';
import { preconditions } from '../../../../../../src/control/healing/actions/restart/preconditions.ts';
import { actFacts, pod, workload } from '../../../safety/valid-input.ts';

type Changes = { readonly target?: Partial<PodFacts>; readonly owner?: Partial<WorkloadFacts> };

/** The reason and the sentence of the first guard that objects; `null`: none does. */
const objection = ({ target = {}, owner = {} }: Changes) => {
  const facts = { ...actFacts, workload: { ...workload, ...owner } };
  for (const guard of preconditions) {
    const message = guard.objection({ ...facts, target: { ...pod, ...target } });
    if (message !== null) return `${guard.reason}: ${message}`;
  }
  return null;
};
const ofKind = (kind: string, apiVersion = 'apps/v1'): Changes => ({
  owner: { ref: { ...workload.ref, kind, apiVersion } },
});

describe('the preconditions of a restart', () => {
  it.each([{}, ofKind('StatefulSet')])('have nothing against a settled workload', (changes) => {
    expect(objection(changes)).toBeNull();
  });

  it.each([
    ['MemoryLeak', true, ['TargetBusy']],
    ['MemoryLeak', false, []],
    ['Livelock', true, []],
  ])('weigh a %s against a raised limit whose check is open: %s', (detector, open, reasons) => {
    const facts = {
      ...actFacts,
      evidence: { detector, measures: {} },
      history: [{ action: 'raiseLimit', open, actedAtMs: 1, trial: { measure: 'Survival' } }],
    } as unknown as typeof actFacts;
    const objecting = preconditions.filter((each) => each.objection(facts) !== null);
    expect(objecting.map(({ reason }) => reason)).toEqual(reasons);
  });

  it.each([
    ['ReplicaSet', 'apps/v1'],
    ['Job', 'batch/v1'],
    ['Deployment', 'example.com/v1'],
  ])('refuse a pod of a %s of %s', (kind, apiVersion) => {
    expect(objection(ofKind(kind, apiVersion))).toMatch(`UnsupportedOwner: ${kind} shop/web`);
  });

  it.each([
    ['a static pod', { target: { isStatic: true } }, /^UnsupportedOwner: .*static pod/],
    [
      'an unseen generation',
      { owner: { generation: 5 } },
      /^TargetBusy: .*generation 5.*observed 4/,
    ],
    ['a rollout', { owner: { updatedReplicas: 2 } }, /^TargetBusy: .*2 of 3/],
    [
      'a scale-down',
      { owner: { presentReplicas: 4, updatedReplicas: 4 } },
      /^TargetBusy: .*4 of 3/,
    ],
    ['what is no number', { owner: { observedGeneration: Number.NaN } }, /^TargetBusy/],
  ] as const)('refuse %s', (_, changes, says) => {
    expect(objection(changes)).toMatch(says);
  });
});
