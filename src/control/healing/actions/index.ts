// SPDX-License-Identifier: Apache-2.0
/**
 * The list of all healing actions. Each is a folder whose `action.ts` implements the contract in execute/action.ts.
 * The planner asks each action for proposals, and the executor carries out the best one.
 */

import type { ActionId } from '../../../base/domain/actions/action-traits.ts';
import type { Action } from '../execute/action.ts';
import { raiseLimit } from './raise-limit/action.ts';
import { resize } from './resize/action.ts';
import { restart } from './restart/action.ts';
import { restartWorkload } from './restart-workload/action.ts';
import { runbook } from './runbook/action.ts';
import { revert } from './undo/revert/action.ts';
import { rollback } from './undo/rollback/action.ts';

/** Sorted by id. An action that is missing in action-traits.ts does not compile. */
export const actions = [
  raiseLimit,
  resize,
  restart,
  restartWorkload,
  revert,
  rollback,
  runbook,
] as const satisfies readonly Action<ActionId>[];
