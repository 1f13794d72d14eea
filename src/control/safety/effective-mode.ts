// SPDX-License-Identifier: Apache-2.0

import { MODES, type Mode } from '../../api/healing-policy.ts';
import { lowerMode } from '../../api/step-mode.ts';
import { MAX_MODE, type Marks } from '../../base/domain/cluster/marks.ts';
import type { ChangeFacts } from './change-facts.ts';

/** Reads the cap that a namespace sets; a value that is no mode caps to Observe, the weakest. */
const namespaceCap = (annotations: Marks): Mode => {
  if (!Object.hasOwn(annotations, MAX_MODE)) return 'Auto';
  return MODES.find((mode) => mode === annotations[MAX_MODE]) ?? 'Observe';
};

/**
 * Computes the mode that is in force: the lowest of the policy's own, the operator's cap and the
 * namespace annotation `homeostat.dev/max-mode`. A cap never raises.
 */
export const effectiveMode = (caps: {
  readonly specMode: Mode;
  readonly operatorMaxMode: Mode;
  readonly namespaceAnnotations: Marks;
}): Mode =>
  lowerMode(
    lowerMode(caps.specMode, caps.operatorMaxMode),
    namespaceCap(caps.namespaceAnnotations),
  );

/**
 * Lowers Auto to Approve for an action that cannot check everything itself. While that is unknown a plan keeps its
 * mode, so that a failed read does not withdraw an approval request; the guard `ownership` does not pass meanwhile.
 */
export const modeForAction = (
  mode: Mode,
  { approvalReason, plan }: Pick<ChangeFacts, 'approvalReason' | 'plan'>,
): Mode => {
  if (approvalReason === undefined) return mode;
  const isAsked =
    approvalReason.kind === 'known' ? approvalReason.value !== null : plan.needsApproval === true;
  return isAsked ? lowerMode(mode, 'Approve') : mode;
};
