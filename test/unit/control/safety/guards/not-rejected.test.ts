// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { notRejected } from '../../../../../src/control/safety/guards/not-rejected.ts';
import { HOUR, having, recordAged, simulated } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const rejected = (change: Parameters<typeof recordAged>[1] = {}) =>
  having({
    records: [recordAged(HOUR, { phase: 'Rejected', targetUid: 'pod-1', name: 'no-1', ...change })],
  });

describe('notRejected', () => {
  itJudges(
    notRejected,
    ['records'],
    [
      {
        when: 'an approver has rejected the same action on this pod',
        input: rejected(),
        says: ['Rejected', 'restart', 'shop/web-1', 'no-1'],
      },
      { when: 'it was another pod', input: rejected({ targetUid: 'pod-2' }), says: 'Pass' },
      { when: 'it was another action', input: rejected({ action: 'scale' }), says: 'Pass' },
      { when: 'nobody answered', input: rejected({ phase: 'Expired' }), says: 'Pass' },
      { when: 'it is only rehearsed', input: simulated(rejected()), says: 'Pass' },
    ],
  );
});
