// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { WARMING_UP } from '../../../../../src/base/domain/warm-up.ts';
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

describe('warmedUp', () => {
  itJudges(
    warmedUp,
    [],
    [
      {
        when: 'the warm-up allowance covers the evidence',
        input: measuring(WARMING_UP),
        says: ['WarmingUp', 'shop/web'],
      },
      { when: 'it does not', input: measuring({ warmingUp: 0 }), says: 'Pass' },
    ],
  );
});
