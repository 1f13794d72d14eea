// SPDX-License-Identifier: Apache-2.0

import { type HealingPolicy, isActingMode, type Mode } from '../../api/healing-policy.ts';
import { stepMode } from '../../api/step-mode.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type {
  ActionSummary,
  PodFacts,
  RivalPolicy,
  WorkloadFacts,
} from '../../base/domain/actions/healing.ts';
import type { Charge } from '../../base/domain/actions/scaling.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { Marks } from '../../base/domain/cluster/marks.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** What every action says about a change that it proposes. */
export interface ProposedChange {
  readonly policyUid: string;
  /** The entry of `spec.actions`, and the id of its action. */
  readonly step: { readonly name: string; readonly action: string };
  readonly target: { readonly workload: WorkloadRef };
  /** False: it is only simulated. */
  readonly live: boolean;
  readonly needsApproval?: boolean;
  /** The only mode in which it may go on; missing: `live` and `needsApproval` decide. */
  readonly mode?: Mode;
}

/** The objects with which users pause Homeostat or cap its mode. They are read live before every write. */
export interface Controls {
  readonly policy: Fact<HealingPolicy>;
  readonly namespace: Fact<{
    readonly name: string;
    readonly labels: Marks;
    readonly annotations: Marks;
  }>;
  /** Annotations of the operator's namespace, where a freeze stops everything. */
  readonly operatorAnnotations: Fact<Marks>;
}

/** An object that a change writes to. */
export interface ChangedObject {
  /** Its kind and name, for messages. */
  readonly text: string;
  /** The label or annotation that protects it; `null`: none. */
  readonly protectedBy: string | null;
}

/** What the API server answered to `dryRun=All`. */
export type DryRunResult =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'pdbBlocked'; readonly message: string; readonly retryAfterMs: number }
  /** A permission is missing. */
  | { readonly kind: 'denied'; readonly message: string }
  /** A webhook, an admission policy or a quota forbids it. */
  | { readonly kind: 'notAdmitted'; readonly message: string }
  | { readonly kind: 'targetChanged'; readonly message: string }
  | { readonly kind: 'refused'; readonly status: number; readonly message: string };

/** The facts that every action gathers for the guards. */
export interface ChangeFacts extends Controls {
  readonly nowMs: UnixMs;
  readonly plan: ProposedChange;
  readonly operatorNamespace: string;
  readonly allowedProviderNamespaces?: readonly string[] | undefined;
  /** The operator's cap on the mode of every policy. */
  readonly operatorMaxMode: Mode;
  readonly leadership: Fact<{ readonly mayWrite: boolean }>;
  /** A known `null`: it is gone. */
  readonly workload: Fact<WorkloadFacts | null>;
  /** The pod that the change is about; a known `null`: it is gone, or there is no single one. */
  readonly target: Fact<PodFacts | null>;
  /** What it writes to besides that pod and the workload. */
  readonly alsoChanged?: readonly ChangedObject[];
  /** All HealingActions of the namespace. */
  readonly records: Fact<readonly ActionSummary[]>;
  /** What the budgets of the namespace count besides these. */
  readonly charges?: readonly Charge[] | undefined;
  /** Other policies that would act on the workload. */
  readonly rivals: Fact<readonly RivalPolicy[]>;
  /** Why the action needs approval whatever the mode; missing, or a known `null`: it does not. */
  readonly approvalReason?: Fact<string | null>;
  /** The result of the server-side dry run; `null`: it has not been sent. */
  readonly dryRun: Fact<DryRunResult> | null;
}

/** The same before a step of the policy has proposed anything. */
export type WorkloadSnapshot = Omit<ChangeFacts, 'plan'> & {
  readonly plan: Omit<ProposedChange, 'step'>;
};

/** Lowers the mode of a snapshot to that of a step, which may be given by its action. */
export const inStepMode = (
  snapshot: WorkloadSnapshot,
  step: string | ProposedChange['step'],
): WorkloadSnapshot => {
  const { plan, policy } = snapshot;
  if (plan.mode === undefined || policy.kind === 'unknown') return snapshot;
  const mode = stepMode(plan.mode, policy.value, step);
  return mode === plan.mode
    ? snapshot
    : { ...snapshot, plan: { ...plan, mode, live: isActingMode(mode) } };
};

/** Completes a snapshot with the step that proposes a change, and the objects that it would write to. */
export const proposing = (
  snapshot: WorkloadSnapshot,
  step: ProposedChange['step'],
  alsoChanged: readonly ChangedObject[],
): ChangeFacts => ({
  ...snapshot,
  plan: { ...inStepMode(snapshot, step).plan, step },
  alsoChanged,
});
