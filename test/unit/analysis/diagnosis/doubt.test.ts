// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { judged, trial } from '../../../bench/rca/trials.ts';

// The weights were not fitted on these seeds.
it.each([
  ['a service whose queue fills behind a slow network', 2080, 'network'],
  ['a service that is only passed a surge', 6084, 'surge'],
  ['a service that logs the failures of its callee, with 10 % of the traces', 6090, 'frozen'],
  ['a service that logs the failures of an outside API, with 2 % of the traces', 2023, 'upstream'],
] as const)('does not name as the cause %s', async (_, seed, fault) => {
  const { wasHarmful, answers } = judged(await trial(seed, fault));
  expect(answers).toBeGreaterThan(0);
  expect(wasHarmful).toBe(false);
});
