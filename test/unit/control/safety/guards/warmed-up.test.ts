// SPDX-License-Identifier: Apache-2.0

import { describe } from 'vitest';
import { WARMING_UP } from '../../../../../src/base/domain/evidence/warm-up.ts';
import { mapFact } from '../../../../../src/control/gather/reads.ts';
import { warmedUp } from '../../../../../src/control/safety/guards/warmed-up.ts';
import { plan, valid } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const measuring = (measures: Readonly<Record<string, number>>) => ({
  ...valid,
  plan: {
    ...plan,
    diagnosis: { ...plan.diagnosis, evidence: { ...plan.diagnosis.evidence, measures } },
  },
});

const unreadySince = (notReadySinceMs: number) => ({
  ...valid,
  target: mapFact(valid.target, (pod) => ({
    ...pod!,
    ready: false,
    notReadySinceMs,
    containers: [
      { ...pod!.containers[0]!, startedAtMs: 0 },
      { ...pod!.containers[0]!, name: 'other', startedAtMs: 2 },
    ],
  })),
});

describe('warmedUp', () => {
  itJudges(
    warmedUp,
    ['target'],
    [
      {
        when: 'the warm-up allowance covers the evidence',
        input: measuring(WARMING_UP),
        says: ['WarmingUp', 'shop/web'],
      },
      { when: 'it does not', input: measuring({ warmingUp: 0 }), says: 'Pass' },
      {
        when: 'another container of a leaking pod is starting',
        input: unreadySince(1),
        says: ['WarmingUp', 'shop/web'],
      },
      { when: 'a leaking pod has lost its readiness', input: unreadySince(3), says: 'Pass' },
    ],
  );
});
