// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { resize } from '../../../../src/control/healing/actions/resize/action.ts';
import { restart } from '../../../../src/control/healing/actions/restart/action.ts';
import { modeInForce } from '../../../../src/control/healing/execute/admission.ts';
import type { GuardInput } from '../../../../src/control/safety/guard.ts';
import { firstRefusal, refusalOf } from '../../../../src/control/safety/guard-table.ts';
import { guards } from '../../../../src/control/safety/guards/index.ts';
import { causeAt } from '../../../model/disturbances.ts';
import { factsOf, invariantOf } from './invariant-of.ts';
import { deepFreeze, randomInput } from './random-input.ts';
import {
  FACTS,
  HOUR,
  having,
  MINUTE,
  missing,
  NOW,
  pod,
  points,
  policy,
  population,
  recordAged,
  states,
  valid,
  workload,
} from './valid-input.ts';

/** For each guard, in order, an input that it alone refuses. */
const REFUSED: readonly (readonly [string, GuardInput])[] = [
  ['leader', having({ leadership: { mayWrite: false } })],
  ['notPaused', having({ policy: policy({ suspend: true }) })],
  [
    'notRejected',
    having({ records: [recordAged(HOUR, { phase: 'Rejected', targetUid: 'pod-1' })] }),
  ],
  [
    'protected',
    having({ workload: { ...workload, labels: { 'homeostat.dev/protected': 'true' } } }),
  ],
  [
    'othersWishes',
    having({ target: { ...pod, annotations: { 'karpenter.sh/do-not-disrupt': 'true' } } }),
  ],
  [
    'maintenanceWindow',
    having({
      policy: policy({
        windows: [{ name: 'noon', kind: 'deny', schedule: '0 12 * * *', duration: '1h' }],
      }),
    }),
  ],
  ['sameTarget', having({ target: { ...pod, deleting: true } })],
  [
    'fresh',
    {
      ...valid,
      plan: {
        ...valid.plan,
        diagnosis: {
          ...valid.plan.diagnosis,
          evidence: { ...valid.plan.diagnosis.evidence, newestSampleMs: NOW - HOUR },
        },
      },
    },
  ],
  [
    'warmedUp',
    {
      ...valid,
      plan: {
        ...valid.plan,
        diagnosis: {
          ...valid.plan.diagnosis,
          evidence: {
            ...valid.plan.diagnosis.evidence,
            measures: { ...valid.plan.diagnosis.evidence.measures, warmingUp: 1 },
          },
        },
      },
    },
  ],
  [
    'corroborated',
    having({
      corroboration: { quantity: 'container.memory.rss', points, oomKilledAtMs: null },
    }),
  ],
  ['notInhibited', having({ cause: causeAt([{ name: 'db', workload: null }]) })],
  [
    'confident',
    {
      ...having({ policy: policy({ mode: 'Approve' }) }),
      plan: {
        ...valid.plan,
        needsApproval: true,
        diagnosis: {
          ...valid.plan.diagnosis,
          evidence: { ...valid.plan.diagnosis.evidence, symptom: { sinceMs: NOW, traceIds: [] } },
        },
      },
    },
  ],
  ['noStorm', having({ population: population(3, 9) })],
  ['minHealthy', having({ predicted: states([3, 1, 3]) })],
  [
    'breaker',
    having({
      records: [2, 3, 3.9].map((hours) => recordAged(hours * HOUR, { phase: 'Failed' })),
      policy: policy({ safety: { breaker: { openFor: '3h' } } }),
    }),
  ],
  [
    'recurrence',
    having({
      target: { ...pod, createdAtMs: NOW - HOUR },
      records: [recordAged(2 * HOUR, { lineageGeneration: 3 })],
    }),
  ],
  ['cooldown', having({ records: [recordAged(4 * MINUTE)] })],
  [
    'budget',
    having({
      records: [recordAged(30 * MINUTE)],
      policy: policy({ safety: { budgets: [{ name: 'one', max: 1, scope: 'Policy' }] } }),
    }),
  ],
  ['ownership', having({ objection: { reason: 'TargetBusy', message: 'a rollout' } })],
  ['conflict', having({ rivals: [{ name: 'other', uid: 'policy-2', priority: 0 }] })],
  [
    'invariants',
    having({
      invariantInputs: { specs: [invariantOf({ minReady: { replicas: 3 } })], ...factsOf() },
    }),
  ],
  [
    'quorum',
    having({
      invariantInputs: {
        specs: [],
        ...factsOf({ group: { text: '', isCalm: false, voters: [], serving: null } }),
      },
    }),
  ],
  ['rehearsalAccepted', having({ dryRun: { kind: 'denied', message: 'no' } })],
];

type Tree = Readonly<Record<string, unknown>>;

/** Carries every difference of `other` from `base` over to `target`; lists are put together. */
const carried = (target: unknown, other: unknown, base: unknown): unknown => {
  if (other === base) return target;
  if (Array.isArray(target) && Array.isArray(other)) return [...target, ...other];
  if (typeof target !== 'object' || typeof other !== 'object' || other === null) return other;
  const merged: Record<string, unknown> = { ...target };
  for (const [key, value] of Object.entries(other)) {
    merged[key] = carried(merged[key], value, (base as Tree | undefined)?.[key]);
  }
  return merged;
};

/** Refused by both. */
const merged = (first: GuardInput, second: GuardInput): GuardInput =>
  carried(first, second, valid) as GuardInput;

const decide = (input: GuardInput) => firstRefusal(restart, input);

describe('guards', () => {
  it('stand in the order of the design', () => {
    expect(guards.map(({ id }) => id)).toEqual(REFUSED.map(([id]) => id));
  });
});

describe('firstRefusal', () => {
  it('goes when every guard passes', () => {
    expect(decide(valid)).toBeNull();
  });

  it.each(REFUSED)('refuses with the guard, its reason and its sentence: %s', (id, input) => {
    const guard = guards.find((each) => each.id === id)!;
    expect(decide(input)).toEqual({ guard: id, ...refusalOf(guard.check(input)) });
    const others = guards.filter((each) => each.id !== id);
    expect(others.filter((each) => each.check(input).kind !== 'Pass')).toEqual([]);
  });

  it.each(REFUSED.slice(1).map(([id], i) => [REFUSED[i]![0], id, i] as const))(
    'asks %s before %s',
    (before, _, i) => {
      const both = merged(REFUSED[i]![1], REFUSED[i + 1]![1]);
      const verdicts = guards.slice(i, i + 2).map((guard) => guard.check(both).kind);
      expect(verdicts).toEqual(['Refuse', 'Refuse']);
      const decision = decide(both);
      expect(decision?.guard).toBe(before);
    },
  );

  it.each(FACTS.filter((name) => name !== 'peers'))(
    'never goes while %s is unknown, and says what is missing',
    (name) => {
      expect(decide(missing(name))).toMatchObject({
        reason: 'FactMissing',
        message: expect.stringContaining(`${name} could not be read`),
      });
    },
  );

  it('evaluates all other guards before the dry run has been sent', () => {
    for (const [id, refused] of REFUSED)
      expect(decide({ ...refused, dryRun: null })?.guard).toBe(
        id === 'rehearsalAccepted' ? undefined : id,
      );
  });

  it.each(REFUSED)('skips %s exactly where an action is exempt from it', (id, input) => {
    const isExempt = ['othersWishes', 'notInhibited', 'cooldown', 'quorum'].includes(id);
    expect(firstRefusal(resize, input)?.guard).toBe(isExempt ? undefined : id);
  });

  it('evaluates the own rule of an action in place of the guard', () => {
    const refusal = { reason: 'TargetBusy', message: 'own' } as const;
    const own = {
      ...restart,
      guards: { ...restart.guards, leader: { applies: '', check: () => refusal } },
    };
    expect(firstRefusal(own, having({ leadership: { mayWrite: false } }))).toEqual({
      ...refusal,
      guard: 'leader',
    });
  });

  it('lets the first objection win over an unknown fact behind it', () => {
    const input = missing('rivals', having({ leadership: { mayWrite: false } }));
    expect(decide(input)).toMatchObject({ guard: 'leader' });
  });

  it('never goes when any guard objects or any fact is unknown, and never throws', async () => {
    let went = 0;
    await fc.assert(
      fc.property(randomInput, (input) => {
        deepFreeze(input);
        const decision = decide(input);
        const objecting = guards.find((guard) => guard.check(input).kind !== 'Pass');
        const isUnknown = FACTS.some((name) => input[name]?.kind !== 'known');
        if (objecting === undefined) went++;
        expect(decision?.guard).toBe(objecting?.id);
        if (isUnknown && input.peers.kind === 'known') expect(decision).not.toBeNull();
      }),
      { numRuns: 2_000 },
    );
    // Else the property above would hold of a decide that never goes.
    expect(went).toBeGreaterThan(20);
  });

  it('gives each refusal a sentence that is short enough for an Event', async () => {
    await fc.assert(
      fc.property(randomInput, (input) => {
        const decision = decide(input);
        const text = decision?.reason === 'FactMissing' ? '' : (decision?.message ?? '');
        expect(text.length).toBeLessThanOrEqual(1_024);
      }),
      { numRuns: 500 },
    );
  });
});

describe('modeInForce', () => {
  it('knows the mode in force, or that it does not', () => {
    expect(modeInForce(valid)).toBe('Auto');
    expect(modeInForce({ ...valid, operatorMaxMode: 'DryRun' })).toBe('DryRun');
    const annotations = { 'homeostat.dev/max-mode': 'Observe' };
    expect(modeInForce(having({ namespace: { name: 'shop', labels: {}, annotations } }))).toBe(
      'Observe',
    );
    expect(modeInForce(missing('policy'))).toBeNull();
    expect(modeInForce(missing('namespace'))).toBeNull();
  });
});
