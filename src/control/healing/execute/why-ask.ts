// SPDX-License-Identifier: Apache-2.0
/** Collects why an action asks for approval. Pure. */
import { type ApprovalCase, because, caseOf } from '../../../base/domain/approval-case.ts';
import type { Action, ActionFacts } from './action.ts';
import { imageDoubt } from './images/known.ts';

export const approvalCaseFor = (action: Action, facts: ActionFacts): ApprovalCase =>
  caseOf([...(action.whyAsk?.(facts) ?? []), because('NewImage', imageDoubt(action, facts))]);
