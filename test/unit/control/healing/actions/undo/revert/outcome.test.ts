// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { verify } from '../../../../../../../src/control/healing/actions/undo/revert/outcome.ts';

const timeOf = (second: number): string => new Date(1_000 * second).toISOString();

const incident = (uid: string, createdS: number, states: readonly string[]) => ({
  metadata: { creationTimestamp: timeOf(createdS) },
  spec: { subject: { workload: { uid } } },
  status: {
    problems: states.map((state) => ({
      state,
      detector: 'ErrorRate',
      workload: uid,
      workloadUid: uid,
      lastTransitionTime: timeOf(createdS),
    })),
  },
});

it.each([
  ['cart', 20, 'Clear', 'end'],
  ['cart', 20, 'Firing', 'continue'],
  ['cart', 0, 'Clear', 'continue'],
  ['blog', 20, 'Clear', 'continue'],
])(
  'follows the problems that have left its Incident: to %s at %d s, %s',
  (uid, createdS, state, kind) => {
    const answers = {
      incident: { object: incident('web', 10, []) },
      others: { object: { items: [incident(uid, createdS, [state])] } },
    };
    const record = { spec: { workload: { uid: 'cart' } } };
    expect(verify({ record, answers, elapsedMs: 1, watchedMs: 1, windowMs: 1 } as never).kind).toBe(
      kind,
    );
  },
);
