// SPDX-License-Identifier: Apache-2.0
/**
 * How a writer of the undo describes what it takes back. `checks.ts` and `risks.ts` are written once over this, for
 * the workload's own history (`rollback`) and for stored values (`revert`).
 */

import type { ManualStep } from '../../../../api/replication.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { Reference } from '../../../../kubernetes/objects/template-references.ts';
import type { Undo } from '../../diagnose/release/undo.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import type { Suspendable } from '../../execute/shared/suspend.ts';
import type { Setting } from './settings/settings.ts';

/** What goes back in one workload. */
export interface Part {
  readonly undo: Undo;
  /** The pods need the undo: they get another template, or have read a setting that goes back. */
  readonly reachesPods: boolean;
  /** Whether a pod is replaced. */
  stops(pod: PodFacts): boolean;
  /** The objects that only the previous template refers to, and that are not restored with it. */
  readonly needs: readonly Reference[];
  /** More than a template goes back, which may lead to another server, user or password. */
  readonly changesLogin: boolean;
  /** The release could not even be created, so only the releases before it can have touched data. */
  readonly hasNotRun?: boolean;
  /** The release has run on a volume claim, and that counts as a risk even without a new image. */
  readonly hasRunOnClaim?: boolean;
  /** What does not count as a migration: anything, or Jobs and init containers. */
  readonly ignores?: 'AnyMigration' | 'MigrationSteps' | undefined;
}

export interface Writer<Params> {
  /** The facts of each workload, the failing one first. */
  workloadsOf(facts: ActionFacts<Params>): readonly ActionFacts<Params>[];
  /** `undefined` if the workload has no previous state. One of the writer's own checks then says why. */
  partOf(facts: ActionFacts<Params>): Part | undefined;
  /** The settings that go back outside of pod templates. */
  otherSettings?(facts: ActionFacts<Params>): readonly Setting[];
  suspendable(facts: ActionFacts<Params>): Suspendable;
  /** Says what outside of the deploy is wrong with the new pods, so that restored ones would fare no better. */
  outsideCause(facts: ActionFacts<Params>): string | null;
  /** The deploy tool's own undo. */
  stepOfOwner(facts: ActionFacts<Params>): ManualStep | undefined;
  /** The same, but only where it is safe to advise in place of this undo. */
  wholeDeployStep(facts: ActionFacts<Params>): ManualStep | undefined;
}

/** The checks that only one writer has, by their place in the common list. */
export interface OwnChecks<Params> {
  /** Whether there is something to undo, and it is as it was planned. */
  readonly plan: readonly Precondition<Params>[];
  /** These follow the checks on data, so their advice may be the deploy tool's undo. */
  readonly reach: readonly Precondition<Params>[];
  readonly last: readonly Precondition<Params>[];
}

/** Makes a check of one workload cover all of them. */
export const onEveryWorkload = <Params>(
  { workloadsOf }: Pick<Writer<Params>, 'workloadsOf'>,
  { objection, manualStep, ...check }: Precondition<Params>,
): Precondition<Params> => ({
  ...check,
  objection: (facts) => workloadsOf(facts).flatMap((each) => objection(each) ?? [])[0] ?? null,
  manualStep: (facts) => manualStep?.(workloadsOf(facts).find(objection) ?? facts),
});
