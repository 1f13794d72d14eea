// SPDX-License-Identifier: Apache-2.0
import { caseOf, reasonText } from '../../../../../src/base/domain/actions/approval-case.ts';
import type { Action, ActionFacts } from '../../../../../src/control/healing/execute/action.ts';

/** The text of an action's own reasons to ask; `null`: it has none. */
export const askedText = (action: Action | undefined, facts: ActionFacts): string | null =>
  reasonText(caseOf(action?.whyAsk?.(facts) ?? []));
