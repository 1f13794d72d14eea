// SPDX-License-Identifier: Apache-2.0

import { traitsOf } from '../../../../base/domain/actions/action-traits.ts';
import type { ActionSummary } from '../../../../base/domain/actions/healing.ts';

/** A process that grows into its new limit looks like a leak at first, so the fixes for a leak wait meanwhile. */
export const verifiesRaisedMemory = ({ action, open, actedAtMs, trial }: ActionSummary): boolean =>
  traitsOf(action).effect === 'LimitRaised' &&
  open &&
  actedAtMs !== null &&
  trial?.measure === 'Survival';
