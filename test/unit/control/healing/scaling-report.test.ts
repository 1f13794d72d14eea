// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import { withScaling } from '../../../../src/control/healing/report/scaling.ts';
import { harmOf } from '../../../../src/control/notifications/harm.ts';

const ONSET_MS = Date.UTC(2026, 2, 2);
const [since, workload] = [timeText(ONSET_MS), { uid: 'web', name: 'web' }];
const diagnosis = { since, check: 'Overload', cause: { kind: 'Surge', workloadUid: 'web' } };
const INCIDENT = {
  metadata: { creationTimestamp: since },
  spec: { detector: 'ErrorRate', subject: { workload } },
};

it.each([
  ['Floor', 200, 'Overloaded', false],
  ['an HPA', 200, 'Overloaded', false],
  ['Floor', 320, 'NoRemedy', true],
  ['Simulated', 200, 'NoRemedy', true],
  ['a replaced pod', 200, 'NoRemedy', true],
  ['a replaced pod', 60, 'NoRemedy', false],
])(
  'with %s, an overload of %i s is %s, and unattended: %s',
  (how, seconds, reason, isUnattended) => {
    const state = Object({
      holds: () => [
        { spec: { workload }, status: { changes: [{ how, time: since, to: 5, replicas: 1 }] } },
      ],
      podsOf: () => [0, ONSET_MS].map((createdAtMs) => ({ facts: { createdAtMs } })),
      workloads: () => [{ ref: workload, desiredReplicas: 2 }],
      changes: { of: () => (how === 'an HPA' ? [{ kind: 'Replicas' }] : []) },
    });
    const nowMs = ONSET_MS + 1_000 * seconds;
    const report = Object({ state: 'Open', reason: 'NoRemedy', openedAt: since, diagnosis });
    const status = withScaling(report, Object(INCIDENT), { state, nowMs, isFading: false });
    expect([status, harmOf([Object({ ...INCIDENT, status })], nowMs)]).toMatchObject([
      { reason },
      { isUnattended },
    ]);
  },
);
