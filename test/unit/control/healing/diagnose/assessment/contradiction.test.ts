// SPDX-License-Identifier: Apache-2.0
// `web` fails since 500 s, and calls `db`.

import { expect, it } from 'vitest';
import type { IncidentDiagnosis } from '../../../../../../src/api/incident-diagnosis.ts';
import { classifyError } from '../../../../../../src/base/domain/telemetry/logs/error-classes.ts';
import { withContradiction } from '../../../../../../src/control/healing/diagnose/assessment/contradiction.ts';
import { NO_CLUES } from '../../../../../../src/control/healing/diagnose/causes/surroundings.ts';
import { disturbanceAt, errorsIn } from '../../../../../model/disturbances.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';

const [ONSET_MS, NOW_MS] = [500_000, 600_000];
const refOf = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name,
  uid: name,
});
const [web, db] = [refOf('web'), refOf('db')];
const pod = { namespace: 'shop', name: 'web-0', uid: 'web-0' };

const logs = (name: string, quote: string, more: object = {}) => ({
  type: 'Error',
  workload: refOf(name),
  source: 'Log',
  quote,
  classes: classifyError(quote),
  pods: [pod],
  perMinute: { before: 0, after: 60 },
  count: 50,
  lastMs: NOW_MS,
  continues: true,
  ...more,
});

const undo = (status: object) => ({
  metadata: { creationTimestamp: '2026-01-01T12:05:00Z' },
  spec: { workload: web, action: { revert: {} } },
  status: { actedAt: '2026-01-01T12:05:01Z', ...status },
});
const IN_VAIN = undo({ phase: 'Failed', reason: 'Ineffective' });
const FULL = logs('db', 'PANIC: no space left on device');

const assessed = (kind: string, scene: Json): IncidentDiagnosis => {
  const { errors = [], actions = [], restartedMs, readySinceMs = 0, suspect, diagnosis } = scene;
  const link = { type: 'Dependency', workload: web, server: db, hop: 1, restartedMs };
  const clues = [{ ...link, sources: [{ type: 'Setting' }] }, ...errors];
  const fault = {
    symptoms: [errorsIn({ workload: web, pod, container: 'app' }, {} as never, ONSET_MS, NOW_MS)],
    disturbance: disturbanceAt([{ name: 'web', workload: web }], {}, ONSET_MS),
  };
  const input = {
    update: { incident: { metadata: { namespace: scene.namespace ?? 'shop' } } },
    reportedCase: scene.isOver ? null : fault,
    actions,
    around: {
      state: {
        podsOf: () =>
          Array(scene.replicas ?? 1).fill({ facts: { ready: true, containers: [] }, readySinceMs }),
      },
      investigationOf: (uid: string) => (uid === 'web' ? { ...NO_CLUES, clues } : NO_CLUES),
      calleesOf: () => [],
      nowMs: NOW_MS,
    },
  };
  const cause = { name: 'web', workloadUid: 'web', kind, percent: 99, ...scene.cause };
  const leads = suspect ? [{ row: { suspect: true, ...suspect } }] : [];
  return withContradiction({ cause, ...diagnosis }, { leads } as never, input as never);
};

it.each<[string, string, Json]>([
  ['Surge', 'a call that times out', { errors: [logs('web', 'timed out', { server: db })] }],
  ['Cpu', 'a refused login', { errors: [logs('web', 'authentication failed')] }],
  ['Configuration', "the backend's full disk", { errors: [FULL] }],
  ['Configuration', 'a restart of the backend', { restartedMs: 520_000, readySinceMs: 590_000 }],
  ['Configuration', 'an undo that did not help', { actions: [IN_VAIN] }],
  ['Surge', 'a clue that ended with it', { isOver: true, diagnosis: { contradiction: 'a' } }],
])('only suspects %s beside %s', (kind, _, scene) => {
  const { contradiction, ...rest } = assessed(kind, scene);
  expect(contradiction).toBeDefined();
  // Decisions read all other fields.
  expect(rest).toEqual(assessed(kind, {}));
});

it.each<[string, string, Json]>([
  ['Surge', 'its own timeouts', { errors: [logs('web', 'timed out')] }],
  ['Surge', 'a clue that has gone', { diagnosis: { contradiction: 'a' } }],
  ['Configuration', 'what the edit breaks', { errors: [logs('web', 'connection refused')] }],
  ['Configuration', 'a login that it got wrong', { errors: [logs('db', 'authentication failed')] }],
  ['Rollout', 'a usual error', { errors: [{ ...FULL, perMinute: { before: 5, after: 60 } }] }],
  ['Rollout', 'a changed backend', { errors: [FULL], suspect: { name: 'db' } }],
  ['Rollout', 'an outlasted restart', { restartedMs: 490_000, readySinceMs: 495_000 }],
  ['Rollout', 'an undo that helped', { errors: [FULL], actions: [undo({ phase: 'Succeeded' })] }],
  ['Rollout', 'an older undo', { actions: [IN_VAIN], suspect: { time: '2026-01-01T12:09:00Z' } }],
  ['Rollout', 'the logs of another namespace', { errors: [FULL], namespace: 'other' }],
  ['Crash', 'the word of Kubernetes', { errors: [FULL], cause: { fact: true } }],
  ['Database', 'the logs that chose it', { errors: [FULL], diagnosis: { check: 'OwnError' } }],
  ['Rollout', 'a rolling update', { restartedMs: 520_000, readySinceMs: 590_000, replicas: 2 }],
  ['Node', 'what fails with it', { errors: [FULL] }],
])('keeps %s beside %s', (kind, _, scene) => {
  expect(assessed(kind, scene).contradiction).toBeUndefined();
});

it('states no host from a log', () => {
  const errors = [logs('web', 'connection refused', { host: 'evil.example' })];
  expect(assessed('Surge', { errors }).contradiction).toMatch(/^(?!.*evil).+$/);
});
