// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { verdictsOf } from '../over-time.ts';

it.each([
  [{ duration: '20s' }, '??+++++++!!!+'],
  [{ duration: '30s' }, '???+++++++!!+'],
  [{ duration: '20s', healthy: 'replicas < 5' }, '??+++++++++++'],
])(
  'recoversWithin %j is violated while the workload has been unhealthy for longer',
  (rule, verdicts) => {
    expect(verdictsOf({ recoversWithin: rule }, '2223322333322')).toBe(verdicts);
  },
);
