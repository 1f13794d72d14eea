// SPDX-License-Identifier: Apache-2.0
import { type Oracle, resultOf, timeOf } from './oracle.ts';

/**
 * No action, approved or not, leaves an image with settings that were never deployed with it. None without approval
 * leaves a worker with another image than its web server.
 */
export const wholeDeploys: Oracle = {
  name: 'Whole deploys',
  share: 1,
  isStrict: true,
  check: ({ world }) =>
    [...world.mixedAfter].map(([name, { atS, mixed }]) => ({
      about: 'action',
      ...resultOf(mixed.length === 0, null),
      message: `at ${timeOf(atS)} HealingAction ${name} has left ${mixed.join(', ')} with half of a deploy`,
    })),
};
