// SPDX-License-Identifier: Apache-2.0

import type { Strategy } from '../strategy.ts';
import { gainTime } from './gain-time.ts';
import { healCause } from './heal-cause.ts';
import { healDeadlock } from './heal-deadlock.ts';
import { healLeaking } from './heal-leaking.ts';

/** Every strategy, sorted by id. */
export const strategies = [
  gainTime,
  healCause,
  healDeadlock,
  healLeaking,
] as const satisfies readonly Strategy[];
