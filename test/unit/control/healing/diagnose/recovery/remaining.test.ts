// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { outcomeOf } from '../../../../../../src/api/incident-outcome.ts';
import { verifiedPhase } from '../../../../../../src/base/domain/actions/action-result.ts';
import { resolutionOf } from '../../../../../../src/control/healing/diagnose/faults/ending.ts';
import {
  awaitsResponses,
  dated,
  inLogs,
  inResponses,
  MAX_WAIT_MS,
  partialRecovery,
} from '../../../../../../src/control/healing/diagnose/recovery/remaining.ts';
import { ifRecoveryFollowed } from '../../../../../../src/control/healing/execute/shared/symptom-check.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';

const SHIFTED = { former: 1, share: 0.5, isBack: false, status: 409 };
const KNOWN = dated(inResponses('web', SHIFTED, undefined)!, undefined, 0);

it.each([
  ['good responses that are back', { isBack: true }, undefined, false],
  ['too few requests', { share: null, isBack: null }, undefined, false],
  ['no past', { former: null, isBack: null }, undefined, false],
  ['a known shift that has ended', { isBack: true }, KNOWN, false],
  ['a known shift without requests', { share: null, isBack: null }, KNOWN, true],
  ['a known shift after a restart', { former: null, isBack: null }, KNOWN, true],
  ['its end after a restart', { former: null, share: 0.97, isBack: null }, KNOWN, false],
])('judges %s', (_, shares, known, remains) => {
  expect(inResponses('web', { ...SHIFTED, ...shares }, known) !== undefined).toBe(remains);
});

it('waits for the first responses only briefly, and only if some were neither good nor errors', () => {
  const uncounted = { ...SHIFTED, share: null, isBack: null };
  expect([
    awaitsResponses(uncounted, 60_000),
    awaitsResponses(uncounted, 180_000),
    awaitsResponses({ ...uncounted, status: 0 }, 60_000),
    awaitsResponses({ ...uncounted, former: null }, 60_000),
  ]).toEqual([true, false, false, false]);
});

const LINE = 'kombu.exceptions.OperationalError: Error -2 connecting to broker:6379.';
const SAME = { quote: LINE, classes: ['Unreachable'], continues: true, lastMs: 60_000 };
const ALIKE = { ...SAME, quote: 'consumer: Cannot connect to redis://broker:6379/2' };

it.each<[string, Json, string?]>([
  ['a worker that words the error differently', { worker: [ALIKE] }, 'worker'],
  ['a worker whose error has stopped', { worker: [{ ...ALIKE, continues: false }] }],
  ['another error of the worker', { worker: [{ ...ALIKE, classes: ['Timeout'] }] }],
  ['a similar error of a restored worker', { worker: [ALIKE], keepsDeploy: false }],
  ['the very error of a restored worker', { worker: [SAME], keepsDeploy: false }, 'worker'],
  ['an error that may be chronic in both', { web: [SAME], worker: [SAME] }],
  ['a new error that goes on', { web: [SAME], history: 'New' }, 'web'],
  ['a log that was read before the end', { web: [{ ...SAME, lastMs: 0 }], history: 'New' }],
  ['unreadable logs', {}],
])('judges %s', (_, { web = [], worker = [], keepsDeploy = true, history }, name = undefined) => {
  const row: Json = { workload: 'Deployment/web', line: LINE, errorClass: 'Unreachable', history };
  const workloads = [
    { id: 'Deployment/web', name: 'web', keepsDeploy: false, errors: web },
    { id: 'Deployment/worker', name: 'worker', keepsDeploy, errors: worker },
  ];
  expect(inLogs(workloads, [row], 0)?.workload).toBe(name);
});

it('ends an Incident after the time limit, without claiming a recovery', () => {
  const resolutionAt = (nowMs: number): Json =>
    resolutionOf(partialRecovery(dated(KNOWN, KNOWN, nowMs), nowMs), () => ({
      outcome: 'Healed',
      cause: '',
    }));
  expect(resolutionAt(MAX_WAIT_MS - 1)).toBeUndefined();
  expect(outcomeOf(resolutionAt(MAX_WAIT_MS))).toEqual({ outcome: 'NoLongerObserved' });
});

it('gives an action more time, and then neither credit nor blame', () => {
  const incident = { metadata: { name: 'web' }, status: { harm: { remaining: KNOWN } } };
  const verdictAt = (elapsedMs: number): Json =>
    ifRecoveryFollowed(
      {
        record: { metadata: {}, spec: { cause: { since: 'then' }, incidentRef: { name: 'web' } } },
        answers: { incidents: { kind: 'object', object: { items: [incident] } } },
        elapsedMs,
        windowMs: 300_000,
      } as Json,
      { kind: 'end', phase: 'Succeeded', reason: 'Effective', message: '' },
    );
  expect(verdictAt(300_000)).toEqual({ kind: 'continue' });
  const late = verdictAt(400_000);
  expect([late.phase, late.reason, late.undoes, verifiedPhase(late)]).toEqual([
    'Inconclusive',
    'PartlyRecovered',
    undefined,
    'Succeeded',
  ]);
});
