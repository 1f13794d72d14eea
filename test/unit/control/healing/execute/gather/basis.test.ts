// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { basisOfPlan } from '../../../../../../src/control/healing/execute/gather/basis.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';
import { NOW, plan } from '../../../safety/valid-input.ts';

const { workload } = plan.target;

const basisFor = (detector: string, cause: Json, more: Json = {}) => {
  const evidence = {
    ...plan.diagnosis.evidence,
    detector,
    symptom: { sinceMs: NOW, traceIds: [] },
  };
  const { groups, workloads } = basisOfPlan(
    { ...plan, diagnosis: { ...plan.diagnosis, evidence }, ...more },
    { party: { name: 'web', workload }, victimUids: ['caller'], ...cause },
  );
  return { groups: [...new Set(groups)], hasCaller: workloads.includes('caller') };
};

const REQUESTS = ['spans', 'requests'];

it.each<[string, string, Json, readonly string[]]>([
  ['crashes', 'CrashLoop', { release: { fault: 'crashes' }, hasLoggedSign: true }, []],
  [
    'crashes of a release that errors convict',
    'CrashLoop',
    { release: { fault: 'errors' } },
    REQUESTS,
  ],
  ['errors', 'ErrorRate', {}, REQUESTS],
  ['errors that a log explains', 'ErrorRate', { hasLoggedSign: true }, [...REQUESTS, 'logs']],
])('a fix for %s rests on the telemetry that its diagnosis used', (_, detector, cause, groups) => {
  expect(basisFor(detector, cause)).toEqual({ groups, hasCaller: groups.length > 0 });
});

it('a rule rests on its trigger alone', () => {
  expect(basisFor('ErrorRate', { hasLoggedSign: true }, { rule: { revision: 'a' } })).toEqual({
    groups: REQUESTS,
    hasCaller: false,
  });
});

it("a trial of a backend rests on its caller's requests", () => {
  const trial = { measure: 'Errors', callerUid: 'caller' };
  expect(basisFor('Unavailable', { victimUids: [] }, { trial })).toEqual({
    groups: REQUESTS,
    hasCaller: true,
  });
});
