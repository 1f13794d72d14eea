// SPDX-License-Identifier: Apache-2.0
/**
 * What a rollback suspends with `git: Suspend`, so that the next sync does not undo it: the workload itself under Flux,
 * or its Application under Argo CD.
 */

import { isSuspendable } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../../kubernetes/objects/replica-owner.ts';
import { templateHashOf, unlabelledHashOf } from '../../../../gitops/suspension.ts';
import type { PatchOperation } from '../../../diagnose/release/difference.ts';
import type { Revision } from '../../../diagnose/release/last-healthy.ts';
import type {
  Intent,
  IntentTarget,
  ObjectPreconditions,
  SettleInput,
  SettleResult,
} from '../../../execute/action.ts';
import {
  afterSuspension,
  fluxLabels,
  planSuspension,
  type Suspendable,
  type SuspendFacts,
  whyNotSuspended,
  whyUnrecognizable,
} from '../../../execute/shared/suspend.ts';

/**
 * After so many rejected patches, the template counts as changed. A changed template fails every attempt, whereas a
 * race with the workload's controller fails only a few.
 */
const MAX_FAILED_TESTS = 3;

/** Describes what to suspend. The "baseline" is what the Incident has recorded about the release's source in Git. */
export const suspendable = (facts: SuspendFacts): Suspendable => {
  const raw = at(facts.read, 'workload');
  const { kind } = facts.workload.ref;
  const shouldSuspend =
    facts.params.git === 'Suspend' && isSuspendable(kind) && gitToolOf(raw, 'template') !== null;
  const { gitBaseline } = facts.inGit ?? {};
  // A baseline that was read for another template, or for a revert (it has a `deployHash`), says nothing about this
  // one.
  const isBaselineCurrent =
    shouldSuspend && gitBaseline?.templateHash === unlabelledHashOf(raw) && !gitBaseline.deployHash;
  return {
    facts,
    // `member` is the object by which the application is found; `undefined` means that nothing is suspended.
    member: shouldSuspend ? raw : undefined,
    objects: [{ kind, raw }],
    badTemplate: templateHashOf(raw),
    baseline: isBaselineCurrent ? gitBaseline : undefined,
  };
};

export const suspension = (facts: SuspendFacts) => planSuspension(suspendable(facts));

export const cannotSuspend = (facts: SuspendFacts): string | null =>
  isSuspendable(facts.workload.ref.kind)
    ? whyNotSuspended(suspendable(facts))
    : 'gets its template from Git, and reconciliation cannot be suspended for this kind: revert the commit';

/** Refuses if a fix in Git could not be recognized, so that the suspension would not end. */
export const unrecognizable = (
  facts: SuspendFacts,
  from: Revision,
  to: Revision,
): string | null => {
  const { source } = facts.inGit ?? {};
  const release = source?.templateHash === from.hash ? source : undefined;
  return whyUnrecognizable(suspendable(facts), { release, goodTemplate: to.template });
};

/** The labels that suspend Flux, which are written in the same patch as the template. */
export const fluxChanges = (facts: SuspendFacts): readonly PatchOperation[] =>
  Object.entries(fluxLabels(suspendable(facts))).map(([key, value]) => ({
    op: 'add',
    // A JSON pointer writes `/` as `~1`.
    path: `/metadata/labels/${key.replace('/', '~1')}`,
    value,
  }));

/**
 * Picks the resourceVersion for the write of the template. No guard runs between the suspension and that write, so this
 * has to notice a new release itself. While the workload still has the bad template, the current version is used, so
 * that a mere status update does not fail the write. Otherwise the patch keeps the version that it was computed from,
 * and fails.
 */
export const revertPreconditions = (
  intent: Intent,
  { suspension: recorded }: IntentTarget,
  sending: { readonly preconditions: ObjectPreconditions; readonly object?: unknown },
): ObjectPreconditions =>
  sending.object === undefined || templateHashOf(sending.object) === recorded?.badTemplate
    ? sending.preconditions
    : intent.preconditions;

/** Decides when the template is written, once the Application is suspended. */
export const settleSuspension = (record: SettleInput['record'], nowMs: number): SettleResult => {
  // Write 1 is the patch of the template, and status 422 means that a `test` operation in it has failed.
  const failed = record.status?.steps?.filter(
    ({ seq, httpStatus }) => seq === 1 && httpStatus === 422,
  );
  return (failed?.length ?? 0) >= MAX_FAILED_TESTS
    ? { kind: 'obsolete', what: 'the template changed after the rollback was planned' }
    : afterSuspension(record, nowMs);
};
