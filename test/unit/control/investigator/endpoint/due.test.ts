// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../../src/api/healing-action.ts';
import type { Incident } from '../../../../../src/api/incident.ts';
import type { ModelCall } from '../../../../../src/api/incident-model-calls.ts';
import { timeText } from '../../../../../src/base/domain/runtime/clock.ts';
import { dueCall, isWithinCap } from '../../../../../src/control/investigator/endpoint/due.ts';

const MINUTE = 60_000;
const CONFIRMED = { check: 'Change', cause: { name: 'web', kind: 'Rollout' } };

const incident = (status: object = {}) =>
  ({
    metadata: { name: 'web', creationTimestamp: timeText(0) },
    status: { state: 'Open', openedAt: timeText(0), diagnosis: CONFIRMED, ...status },
  }) as Incident;

const action = (phase: string, status: object = {}, of = 'web') =>
  ({
    metadata: { name: phase },
    spec: { incidentRef: { name: of } },
    status: { phase, ...status },
  }) as HealingAction;

describe('dueCall', () => {
  const asking = action('AwaitingApproval');
  const diagnosis = (more: object) => ({ diagnosis: { ...CONFIRMED, ...more } });
  const recurred = { occurrences: { lastOccurredAt: timeText(MINUTE) } };

  it.each([
    ['no fix', {}, [], 'NoFix'],
    ['a rejected fix', {}, [action('Rejected')], 'NoFix'],
    ["another Incident's fix", {}, [action('Verifying', {}, 'db')], 'NoFix'],
    ['an earlier cure', recurred, [action('Succeeded', { finishedAt: timeText(1) })], 'NoFix'],
    ['a failed fix', {}, [action('Failed'), asking], 'FixFailed'],
    ['a doubt', diagnosis({ doubt: 'only logs' }), [asking], 'CauseNotConfirmed'],
    ['an unknown cause', diagnosis({ check: 'NotKnown' }), [asking], 'CauseNotConfirmed'],
    [
      'a trial',
      {},
      [{ ...asking, spec: { ...asking.spec, trial: {} } } as HealingAction],
      'CauseNotConfirmed',
    ],
    ['a confirmed cause with a request', {}, [asking], undefined],
    ['a confirmed cause with a dry run', {}, [action('Simulated')], undefined],
    ['a leak with a request', { diagnosis: undefined }, [asking], undefined],
    ['a running fix', {}, [action('Failed'), action('Verifying')], undefined],
    ['a cure', {}, [action('Failed'), action('Succeeded')], undefined],
    ['added replicas', { reason: 'Scaling' }, [], undefined],
    ['a symptom', { foldedInto: 'shop/db' }, [], undefined],
    ['an end', { state: 'Resolved' }, [], undefined],
    ['a young Incident', { openedAt: timeText(9.5 * MINUTE) }, [], undefined],
  ])('decides on %s', (_, status, actions, reason) => {
    expect(dueCall(incident(status), actions, 10 * MINUTE)?.reason).toBe(reason);
  });

  it('calls once for each evidence, a minute apart, and three times at most', async () => {
    const step = fc.record({ seconds: fc.nat(90), cause: fc.nat(2), hasFailed: fc.boolean() });
    const history = fc.array(step, { maxLength: 40, size: 'max' });
    const property = fc.property(history, (steps) => {
      const modelCalls: ModelCall[] = [];
      const seen = new Set<string>();
      let [nowMs, lastMs] = [0, 0];
      for (const { seconds, cause, hasFailed } of steps) {
        nowMs += 1_000 * seconds;
        // The score changes all the time, and is no evidence.
        const status = diagnosis({ cause: { name: `w${cause}`, percent: seconds } });
        const actions = hasFailed ? [action('Failed')] : [];
        const call = dueCall(incident({ ...status, modelCalls }), actions, nowMs);
        const key = `${cause} ${hasFailed}`;
        const isDue = !seen.has(key) && seen.size < 3 && nowMs - lastMs >= MINUTE;
        expect(call !== undefined).toBe(isDue);
        if (call === undefined) continue;
        modelCalls.push(call);
        seen.add(key);
        lastMs = nowMs;
      }
    });
    await fc.assert(property, { seed: 1 });
  });
});

describe('isWithinCap', () => {
  const play = (cap: number, askers: readonly string[]) => {
    const used = new Map<string, number>();
    for (const each of askers)
      if (isWithinCap(used, each, cap)) used.set(each, (used.get(each) ?? 0) + 1);
    return used;
  };

  it('never exceeds the cap, and gives no namespace more than half', async () => {
    const askers = fc.array(fc.constantFrom(...'abcdef'), { maxLength: 200, size: 'max' });
    const property = fc.property(fc.integer({ min: 1, max: 40 }), askers, (cap, all) => {
      const counts = [...play(cap, all).values()];
      expect(counts.reduce((a, b) => a + b, 0)).toBeLessThanOrEqual(cap);
      expect(Math.max(...counts)).toBeLessThanOrEqual(Math.ceil(cap / 2));
    });
    await fc.assert(property, { seed: 1 });
  });

  it('leaves calls to the others, whatever one namespace asks for or claims', () => {
    const greedy = [...'a'.repeat(500), ...'b'.repeat(500), 'c'];
    expect(Object.fromEntries(play(100, greedy))).toEqual({ a: 50, b: 25, c: 1 });
    expect(isWithinCap(new Map([['a', 10_000]]), 'b', 100)).toBe(true);
  });
});
