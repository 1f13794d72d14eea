// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { mayBeRecovering } from '../../../../../src/control/healing/diagnose/restart/neighbors.ts';

const NOW_S = 1_000;
const workloadOf = (uid: string) => ({
  ref: { kind: 'Deployment', namespace: 'shop', name: uid, uid },
  desiredReplicas: 1,
});

/** What happens, since when the database is Ready, the last failure, the newest sample, and whether a restart waits. */
it.each([
  ['nothing has failed since the database came back', 880, 885, 930, true],
  ['requests have failed well after that', 880, 985, 990, false],
  ['the failures have ended by themselves', 0, 885, 990, true],
  ['the last sample still had failures', 0, 885, 900, false],
])('%s', (_, readyS, failedS, sampleS, waits) => {
  const state = {
    workloads: () => ['web', 'db'].map(workloadOf),
    podsOf: (uid: string) => [{ readySinceMs: uid === 'db' ? 1_000 * readyS : 0 }],
  };
  const evidence = {
    symptom: { failingMs: 1_000 * failedS, harmSeenMs: 1_000 * failedS },
    newestSampleMs: 1_000 * sampleS,
    sampleIntervalMs: 30_000,
  };
  const input = { state, disturbance: null, nowMs: 1_000 * NOW_S };
  const subject = { workload: workloadOf('web'), symptoms: [] };
  expect(mayBeRecovering(input as never, subject as never, evidence as never)).toBe(waits);
});
