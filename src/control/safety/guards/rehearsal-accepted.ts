// SPDX-License-Identifier: Apache-2.0

import { type BlockReason, PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import type { ChangeFacts, DryRunResult } from '../change-facts.ts';
import type { Guard } from '../guard.ts';
import { withFacts } from '../required-facts.ts';

const refuse = (reason: BlockReason, message: string): Verdict => ({
  kind: 'Refuse',
  reason,
  message,
});

/** Since Kubernetes 1.36, admission refuses what the kubelet would call Infeasible. No exception helps against that. */
const INFEASIBLE = /node didn't have enough allocatable resources|resize is only supported on/;
const POD_LEVEL = /pods with pod-level resources (cannot be resized|is forbidden)/;

const verdictOf = (answer: DryRunResult): Verdict => {
  const message = 'message' in answer ? answer.message : '';
  if (INFEASIBLE.test(message))
    return refuse('NotResizable', `the API server rejects the resize (Infeasible: ${message})`);
  if (POD_LEVEL.test(message))
    return refuse('NotResizable', `this resize needs Kubernetes 1.36 or later: ${message}`);
  switch (answer.kind) {
    case 'accepted':
      return PASS;
    case 'pdbBlocked':
      return refuse('PDBBlocked', `a PodDisruptionBudget refuses the dry run: ${answer.message}`);
    case 'denied':
      return refuse('RBACDenied', `the dry run was denied: ${answer.message}`);
    case 'notAdmitted':
      return refuse(
        'DryRunRefused',
        `admission control denied the dry run and needs an exception for the operator: ${answer.message}`,
      );
    case 'targetChanged':
      return refuse(
        'TargetChanged',
        `the dry run found that the target has changed: ${answer.message}`,
      );
    case 'refused':
      return refuse('DryRunRefused', `the dry run answered ${answer.status}: ${answer.message}`);
  }
};

/** Refuses what the API server would refuse, before anything is written. */
export const rehearsalAccepted: Guard<'rehearsalAccepted', ChangeFacts> = {
  id: 'rehearsalAccepted',
  title: 'Did the API server accept the dry run of every request?',
  check: ({ dryRun }) =>
    dryRun === null
      ? { kind: 'Unknown', missing: 'the result of the dry run: it has not been sent' }
      : withFacts({ dryRun }, (known) => verdictOf(known.dryRun)),
};
