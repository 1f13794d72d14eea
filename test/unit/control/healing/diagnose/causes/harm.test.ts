// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Disturbance } from '../../../../../../src/base/domain/diagnosis/disturbance.ts';
import type { Evidence } from '../../../../../../src/base/domain/evidence/evidence.ts';
import {
  doubtSlightDelay,
  groupSymptoms,
} from '../../../../../../src/control/healing/diagnose/faults/group-symptoms.ts';
import { problemOf } from '../../../../../../src/control/healing/diagnose/faults/problems.ts';
import { disturbanceAt, errorsIn } from '../../../../../model/disturbances.ts';
import { Watched } from '../../../../analysis/watched.ts';
import { nextDiagnosis } from './shown.ts';

const workload = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name: 'web',
  uid: 'web',
};
const [web, db] = [
  { name: 'web', workload },
  { name: 'db', workload: null },
];
const subject = { workload, pod: { namespace: 'shop', name: '', uid: '' }, container: '' };
const symptom = (detector: string, sinceMs: number): Evidence => ({
  ...errorsIn(subject, {} as never, sinceMs, 300_000),
  detector,
});
const [slow, failing] = [symptom('Latency', 0), symptom('ErrorRate', 200_000)];
const outage = {
  reason: 'Crashing',
  message: '',
  advice: { text: '' },
  ready: 0,
  desired: 2,
  nodes: [],
} as const;
const jitter = disturbanceAt([web], { kind: 'Network', probability: 0.99, isSlightDelay: true });
const refusal = disturbanceAt([db, web], { kind: 'Database', probability: 0.6 }, 200_000);

/** The diagnosis of an Incident that began with jitter, once another symptom has joined. */
const afterJitter = (next: Evidence, disturbances: readonly Disturbance[]) => {
  const before = nextDiagnosis('shop', { symptoms: [slow], disturbance: jitter, incident: null });
  const fault = groupSymptoms([slow, next], disturbances).find(({ symptoms }) =>
    symptoms.includes(next),
  )!;
  const { cause, doubt } = nextDiagnosis(
    'shop',
    { ...doubtSlightDelay(fault), incident: null },
    before,
  );
  return `${cause?.kind}${doubt ? ' in doubt' : ''}`;
};

it.each([
  ['Crash', { ...symptom('Unavailable', 200_000), outage }, [jitter]],
  ['Database in doubt', failing, [jitter, refusal]],
  ['Network in doubt', failing, [jitter]],
  ['Network in doubt', symptom('ErrorRate', 0), [jitter]],
])('lets failures after a slight delay name the Incident: %s', (expected, next, disturbances) => {
  expect(afterJitter(next, disturbances)).toBe(expected);
});

it('lets a later outage replace the confirmed cause of errors', () => {
  const disturbance = disturbanceAt([web], { kind: 'Configuration' });
  const before = nextDiagnosis('shop', { symptoms: [failing], disturbance, incident: null });
  const [stopped] = groupSymptoms(
    [{ ...symptom('Unavailable', 100_000), outage: { ...outage, reason: 'ScaledToZero' } }],
    [],
  );
  const outageCase = { ...stopped!, incident: null };
  expect(nextDiagnosis('shop', outageCase, before).cause?.kind).toBe('Unavailable');
});

it('keeps a diagnosis while only the alarm is left', () => {
  const fading = { ...slow, symptom: { ...slow.symptom!, harmSeenMs: 100_000 } };
  const diagnose = (disturbance: Disturbance, before?: ReturnType<typeof nextDiagnosis>) =>
    nextDiagnosis('shop', { symptoms: [fading], disturbance, incident: null }, before);
  expect(diagnose(jitter, diagnose(refusal)).cause?.name).toBe('db');
});

it.each([
  [5_000, 'Fading'],
  [60_000, 'Active'],
])('with a sample every %i ms, takes harm of 100 s ago for %s', (sampleIntervalMs, state) => {
  const earlier = { ...failing.symptom!, harmSeenMs: 200_000 };
  expect(problemOf({ ...failing, symptom: earlier, sampleIntervalMs }).state).toBe(state);
});

it('dates the last harm while the alarm still fires', () => {
  const watched = new Watched('ErrorRate').run(90).run(60, { errorShare: 1 });
  const endMs = watched.nowMs;
  const { evidence } = watched.run(10);
  expect(evidence?.firing).toBe(true);
  expect(Math.abs(evidence!.symptom!.harmSeenMs! - endMs)).toBeLessThanOrEqual(5_000);
});

it('keeps no guess against a later one, however likely it was', () => {
  const guess = (disturbance: Disturbance, before?: ReturnType<typeof nextDiagnosis>) =>
    nextDiagnosis('shop', { symptoms: [failing], disturbance, incident: null }, before);
  const later = disturbanceAt([web], { kind: 'Code', probability: 0.4 });
  expect(guess(later, guess(refusal)).cause?.name).toBe('web');
});
