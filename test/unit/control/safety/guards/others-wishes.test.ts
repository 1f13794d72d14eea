// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { othersWishes } from '../../../../../src/control/safety/guards/others-wishes.ts';
import { having, pod } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const SAFE = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
const DO_NOT = 'karpenter.sh/do-not-disrupt';
const annotated = (name: string, value: string, ageMs = 1_799_000) =>
  having({
    target: { ...pod, startTimeMs: having({}).nowMs - ageMs, annotations: { [name]: value } },
  });

describe('othersWishes', () => {
  itJudges(
    othersWishes,
    ['target'],
    [
      ...['false', 'False', 'no'].map((value) => ({
        when: `the pod says that it is not safe to evict: ${value}`,
        input: annotated(SAFE, value),
        says: ['Protected', SAFE, value, 'pod template'] as const,
      })),
      ...['true', '30m', '1 m'].map((value) => ({
        when: `the pod asks not to be disrupted: ${value}`,
        input: annotated(DO_NOT, value),
        says: ['Protected', DO_NOT, value] as const,
      })),
      {
        when: 'its protection has ended',
        input: annotated(DO_NOT, '30m', 1_800_000),
        says: 'Pass',
      },
      { when: 'it is safe to evict', input: annotated(SAFE, 'true'), says: 'Pass' },
      { when: 'it may be disrupted', input: annotated(DO_NOT, 'false'), says: 'Pass' },
      {
        when: 'the pod is gone, which others refuse',
        input: having({ target: null }),
        says: 'Pass',
      },
    ],
  );
});
