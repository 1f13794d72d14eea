// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { ownership } from '../../../../../src/control/safety/guards/ownership.ts';
import { having } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

describe('ownership', () => {
  itJudges(
    ownership,
    ['workload', 'objection'],
    [
      {
        when: 'nothing owns the pod',
        input: having({ workload: null }),
        says: ['UnsupportedOwner', 'pod shop/web-1'],
      },
      {
        when: 'the action has something against it',
        input: having({ objection: { reason: 'TargetBusy', message: 'a rollout is under way' } }),
        says: ['TargetBusy', 'a rollout is under way'],
      },
    ],
  );
});
