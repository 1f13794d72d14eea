// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../src/api/healing-action.ts';
import type { ActionSummary } from '../../../../src/base/domain/actions/healing.ts';
import { FIELD_MANAGER } from '../../../../src/base/domain/cluster/cluster.ts';
import type { ObservedChange } from '../../../../src/base/domain/diagnosis/change.ts';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import { proposal } from '../../../../src/control/healing/actions/restart/propose.ts';
import type { PlanInput } from '../../../../src/control/healing/plan/remedy.ts';
import { helpedBefore } from '../../../../src/control/healing/plan/trial-history.ts';
import { whyNoCredit } from '../../../../src/control/incidents/credit.ts';
import { deadlineText, lengthText } from '../../../../src/control/incidents/text/time.ts';
import { breakerState } from '../../../../src/control/safety/breaker-state.ts';
import { HOUR, MINUTE, NOW, record } from '../safety/valid-input.ts';

const time = (second: number): string => timeText(NOW + 1_000 * second);

describe('an action that begins at second 0 and is complete at second 100', () => {
  const action = {
    spec: { intents: [{ verb: 'evict' }], limits: { verify: { initialDelay: '30s' } } },
    status: { actedAt: time(0), verification: { startedAt: time(100) } },
  } as HealingAction;
  const objection = (
    [detector, ended, cleared]: [string, number, number],
    ...changes: ObservedChange[]
  ) => {
    const times = { endedAt: time(ended), lastTransitionTime: time(cleared) };
    return whyNoCredit(action, {
      detector,
      problems: [{ workload: 'web', workloadUid: 'web', detector, state: 'Clear', ...times }],
      changes,
      wasWatched: true,
    })?.kind;
  };

  it.each([
    ['ErrorRate', -40, 5, 'early'],
    ['ErrorRate', -5, 1, undefined],
    // With little traffic, failures are far apart.
    ['ErrorRate', -40, 300, undefined],
    ['CrashLoop', -200, 5, undefined],
    ['ErrorRate', 155, 600, undefined],
    ['ErrorRate', 165, 200, 'late'],
  ])('%s that ends at %i and clears at %i: %s', (detector, ended, cleared, kind) => {
    expect(objection([detector, ended, cleared])).toBe(kind);
  });

  const scaled = (from: string) =>
    ({ kind: 'Replicas', fields: [{ path: 'spec.replicas', from, to: '5' }] }) as const;

  it.each<[Partial<ObservedChange>, number, number, string | undefined]>([
    [{}, 140, 150, 'contested'],
    [scaled('0'), 140, 150, 'contested'],
    [scaled('3'), 140, 150, undefined],
    [{ kind: 'Node' }, 140, 150, undefined],
    [{ manager: FIELD_MANAGER }, 140, 150, undefined],
    [{}, 170, 150, undefined],
    [{}, 115, 120, undefined],
  ])('a change %j at %i, and a recovery at %i: %s', (fields, changed, ended, kind) => {
    const change: ObservedChange = {
      kind: 'ConfigMap',
      object: { kind: 'ConfigMap', namespace: 'shop', name: 'web' },
      operation: 'Updated',
      fields: [],
      manager: 'kubectl-edit',
      atMs: NOW + 1_000 * changed,
      ...fields,
    };
    expect(objection(['ErrorRate', ended, 200], change)).toBe(kind);
  });
});

describe('an action without credit for the recovery', () => {
  const DENIED = { phase: 'Inconclusive', reason: 'SignalCleared' };
  const EFFECTIVE = { phase: 'Succeeded', reason: 'Effective' };
  const UNVERIFIED = { phase: 'Inconclusive', reason: 'TooFewSamples' };

  it('leaves the circuit breaker as a success would', async () => {
    const limits = { failures: 3, windowMs: 4 * HOUR, openForMs: HOUR };
    const property = fc.property(fc.array(fc.boolean()), (recoveries) => {
      const stateWith = (ending: typeof DENIED) => {
        const records = recoveries.map((hasRecovered, age) => {
          const atMs = NOW - 40 * MINUTE * age;
          const times = { actedAtMs: atMs, finishedAtMs: atMs };
          return { ...record, ...times, ...(hasRecovered ? ending : UNVERIFIED) };
        });
        return breakerState(records, limits, NOW);
      };
      expect(stateWith(DENIED)).toEqual(stateWith(EFFECTIVE));
    });
    await fc.assert(property, { seed: 1 });
  });

  it('does not prevent a restart if a deadlock returns', () => {
    const subject = { pod: { uid: 'web-1' }, workload: { uid: 'web' } };
    const deadlock = { kind: 'Lock', blockers: [subject] };
    const plansAfter = (ending: typeof DENIED) => {
      const problem: unknown = {
        mode: 'Auto',
        policy: { metadata: {}, spec: { triggers: [], actions: [] } },
        diagnoses: [{ cause: 'Deadlock', subject, evidence: { firing: true, deadlock } }],
        records: [{ ...record, action: 'restart', live: true, ...ending }],
      };
      return proposal.propose(problem as PlanInput, [{ index: 0, name: 'a', action: 'restart' }]);
    };
    expect([EFFECTIVE, DENIED, UNVERIFIED].map((each) => plansAfter(each).length)).toEqual([
      1, 1, 0,
    ]);
  });

  it('is not said to have helped in the next request', () => {
    const timesAfter = (ending: typeof DENIED) =>
      helpedBefore([{ ...record, ...ending, trial: { verdict: 'Better' } } as ActionSummary], NOW)
        ?.times;
    expect([EFFECTIVE, DENIED].map(timesAfter)).toEqual([1, undefined]);
  });
});

it('rounds a duration to the nearest minute, and the time that is left down', () => {
  expect([59, 89, 119, 130, 165].map((seconds) => lengthText(1_000 * seconds))).toEqual([
    'less than a minute',
    '1 minute',
    '2 minutes',
    '2 minutes',
    '3 minutes',
  ]);
  expect(deadlineText(NOW + 165_000, { nowMs: NOW, medium: 'message' })).toContain('2 minutes');
});
