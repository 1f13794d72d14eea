// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { Diagnosis } from '../../../../../src/base/domain/actions/healing.ts';
import type { Evidence } from '../../../../../src/base/domain/evidence/evidence.ts';
import { actions as remedies } from '../../../../../src/control/healing/actions/index.ts';
import { restart } from '../../../../../src/control/healing/actions/restart/action.ts';
import { plansFor } from '../../../../../src/control/healing/plan/planner.ts';
import { MINUTE, NOW, plan, policy, recordAged, type SpecPatch } from '../../safety/valid-input.ts';

const { diagnosis } = plan;

const leak = (
  minutes: number,
  { pod = 'pod-1', workload = 'workload-1', evidence = {} as Partial<Evidence> } = {},
): Diagnosis => {
  const subject = {
    container: 'app',
    pod: { namespace: 'shop', name: pod, uid: pod },
    workload: { ...plan.target.workload, uid: workload },
  };
  return {
    incident: `leak-of-${pod}`,
    cause: 'MemoryLeak',
    subject,
    evidence: {
      ...diagnosis.evidence,
      subject,
      measures: { lower80TimeToOomMs: minutes * MINUTE, horizonMs: 30 * MINUTE },
      ...evidence,
    },
  };
};

const propose = (
  diagnoses: readonly Diagnosis[],
  { patch = {} as SpecPatch, mode = 'Auto' as 'Observe' | 'DryRun' | 'Auto' } = {},
) => plansFor([restart], { nowMs: NOW, policy: policy(patch), mode, diagnoses });
const podsOf = (diagnoses: readonly Diagnosis[]) =>
  propose(diagnoses).map(({ target }) => target.pod.uid);

describe('the restart of a leaking pod', () => {
  it('proposes a restart of the pod that leaks, with all that the guards need', () => {
    const one = leak(10);
    expect(propose([one])).toEqual([
      {
        policyUid: 'policy-1',
        incident: 'leak-of-pod-1',
        step: { index: 0, name: 'restart', action: 'restart' },
        target: one.subject,
        diagnosis: one,
        live: true,
      },
    ]);
  });

  it('asks an approver before the horizon, and after an expiry only once the request would last to the kill', () => {
    const asks = (hours: number, records: readonly ReturnType<typeof recordAged>[] = []) =>
      plansFor([restart], {
        nowMs: NOW,
        policy: policy(),
        mode: 'Approve',
        diagnoses: [leak(60 * hours)],
        records,
      }).map(({ needsApproval }) => needsApproval);
    const expired = [recordAged(MINUTE, { phase: 'Expired', targetUid: 'pod-1' })];
    expect([asks(25), asks(25, expired), asks(23, expired)]).toEqual([[true], [], [true]]);
    expect(propose([leak(60)])).toEqual([]);
  });

  it('does not become due by a resize', () => {
    const resize = { action: 'resize', phase: 'Succeeded', targetUid: 'pod-1', container: 'app' };
    const records = [recordAged(10 * MINUTE, resize)];
    const input = { nowMs: NOW, policy: policy(), diagnoses: [leak(3_000)], records };
    expect(plansFor([restart], { ...input, mode: 'Auto' })).toEqual([]);
  });

  it('asks for the exception from a cooldown with a pod that has no request yet', () => {
    const plans = plansFor([restart], {
      nowMs: NOW,
      policy: policy(),
      mode: 'Approve',
      diagnoses: [leak(2, { pod: 'new' }), leak(3, { pod: 'asked' })],
      records: [recordAged(0, { phase: 'AwaitingApproval', open: false, targetUid: 'asked' })],
      paceOf: () => ({ turnMs: 0, isAsked: false, limited: { waitMs: 0, pauseMs: 10 * MINUTE } }),
    });
    expect(plans.filter((each) => each.skipsCooldown).map(({ target }) => target.pod.uid)).toEqual([
      'new',
    ]);
  });

  it('names the step as the policy does', () => {
    const patch = { actions: [{ name: 'evict-it', restart: {} }] };
    expect(propose([leak(10)], { patch })[0]?.step.name).toBe('evict-it');
  });

  it('proposes the action that the step of the policy names', () => {
    const before = policy();
    const [step] = before.spec.actions;
    const { restart: _, ...settings } = step!;
    const spec = { ...before.spec, actions: [{ ...settings, recycle: {} }] };
    const input = { nowMs: NOW, policy: { ...before, spec }, mode: 'Auto', diagnoses: [leak(10)] };
    const [proposed] = plansFor(
      [{ ...restart, id: 'recycle' }],
      input as Parameters<typeof plansFor>[1],
    );
    expect(proposed?.step.action).toBe('recycle');
  });

  it('passes over a step that ends no leak', () => {
    const before = policy();
    const scaling = { name: 'scale', autoscale: {}, timeout: '10m', settle: '2m' };
    const stepsFor = (actions: typeof before.spec.actions) =>
      plansFor([restart], {
        nowMs: NOW,
        policy: { ...before, spec: { ...before.spec, actions } },
        mode: 'Auto',
        diagnoses: [leak(10)],
      }).map(({ step }) => step);
    expect(stepsFor([scaling, ...before.spec.actions])).toEqual([
      { index: 1, name: 'restart', action: 'restart' },
    ]);
    expect(stepsFor([scaling])).toEqual([]);
  });

  it('simulates in mode DryRun and proposes nothing in mode Observe', () => {
    expect(propose([leak(10)], { mode: 'DryRun' })[0]?.live).toBe(false);
    expect(propose([leak(10)], { mode: 'Observe' })).toEqual([]);
  });

  it('compares the time to OOM with the horizon that the detector was given', () => {
    expect(propose([leak(29.9)])).toHaveLength(1);
    expect(propose([leak(30)])).toEqual([]);
    const measures = { lower80TimeToOomMs: 59.9 * MINUTE, horizonMs: 60 * MINUTE };
    expect(propose([leak(59.9, { evidence: { measures } })])).toHaveLength(1);
  });

  it('takes the worst first, of all workloads', () => {
    const all = [
      leak(20, { pod: 'a' }),
      leak(5, { pod: 'b' }),
      leak(10, { pod: 'c', workload: 'workload-2' }),
      leak(7, { pod: 'd' }),
    ];
    expect(podsOf(all)).toEqual(['b', 'd', 'c', 'a']);
    expect(podsOf(all.toReversed())).toEqual(['b', 'd', 'c', 'a']);
  });

  it('chooses the same of two that are equally bad, in whatever order they come', () => {
    const twins = [leak(5, { pod: 'b' }), leak(5, { pod: 'a' })];
    expect(podsOf(twins)).toEqual(podsOf(twins.toReversed()));
  });

  it.each<[string, Diagnosis]>([
    ['does not fire', leak(5, { evidence: { firing: false } })],
    ['has no time to OOM', leak(5, { evidence: { measures: {} } })],
    ['never ends in OOM', leak(Number.POSITIVE_INFINITY)],
    ['has a time to OOM that is no number', leak(Number.NaN)],
    [
      'belongs to another policy',
      leak(5, { evidence: { trigger: { ...diagnosis.evidence.trigger, policyUid: 'policy-2' } } }),
    ],
    [
      'comes from a trigger that the policy has no more',
      leak(5, { evidence: { trigger: { ...diagnosis.evidence.trigger, trigger: 'old' } } }),
    ],
    ['comes from another detector', leak(5, { evidence: { detector: 'SlowQuery' } })],
    ['has another cause', { ...leak(5), cause: 'Deadlock' }],
    ['is about a bare pod', { ...leak(5), subject: { ...leak(5).subject, workload: null } }],
  ])('proposes nothing for evidence that %s', (_, each) => {
    expect(propose([each])).toEqual([]);
  });
});

describe('remedies', () => {
  it('are sorted by unique ids', () => {
    const ids = remedies.map(({ id }) => id);
    expect(ids).toEqual([...new Set(ids)].toSorted());
  });
});
