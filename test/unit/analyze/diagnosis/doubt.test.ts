// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { trial } from '../../../bench/rca/trials.ts';

it.each([
  ['a sound release whose callee goes down right after it', 2081],
  ['a service whose queue fills behind a slow network', 2079],
  ['a service whose queue fills two hops above a slow network', 3051],
  ['a service that is only passed a surge', 6083],
  ['a service that logs the failures of its callee before any trace tells of them', 6090],
  ['a service that logs the timeouts of its callee', 2020],
])('does not name as the cause %s', async (_, seed) => {
  const { wasHarmful, claims } = await trial(seed);
  expect(claims).not.toEqual([]);
  expect(wasHarmful).toBe(false);
});
