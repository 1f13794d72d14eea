// SPDX-License-Identifier: Apache-2.0
/** What a rollback suspends with `git: Suspend`: its workload, or the Application of that. */
import { isSuspendable } from '../../../../base/domain/cluster/workload-kinds.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../kubernetes/objects/replica-owner.ts';
import { templateHashOf, unlabelledHashOf } from '../../../gitops/suspension.ts';
import type { PatchOperation } from '../../diagnose/release/difference.ts';
import type { Revision } from '../../diagnose/release/last-healthy.ts';
import type {
  Intent,
  IntentTarget,
  ObjectPreconditions,
  SettleInput,
  SettleResult,
} from '../../execute/action.ts';
import {
  afterSuspension,
  fluxLabels,
  planSuspension,
  type Suspendable,
  type SuspendFacts,
  whyNotSuspended,
  whyUnrecognizable,
} from '../../execute/shared/suspend.ts';

/** A template that has changed fails every attempt; a race with the workload's controller fails few. */
const MAX_FAILED_TESTS = 3;

export const suspendable = (facts: SuspendFacts): Suspendable => {
  const [raw, { kind }] = [at(facts.read, 'workload'), facts.workload.ref];
  const isWanted =
    facts.params.git === 'Suspend' && isSuspendable(kind) && gitToolOf(raw, 'template') !== null;
  const { gitBaseline } = facts.inGit ?? {};
  // One that was read for another template, or for a revert, says nothing about this one.
  const fits =
    isWanted && gitBaseline?.templateHash === unlabelledHashOf(raw) && !gitBaseline.deployHash;
  return {
    facts,
    member: isWanted ? raw : undefined,
    objects: [{ kind, raw }],
    badTemplate: templateHashOf(raw),
    baseline: fits ? gitBaseline : undefined,
  };
};

export const suspension = (facts: SuspendFacts) => planSuspension(suspendable(facts));

export const cannotSuspend = (facts: SuspendFacts): string | null =>
  isSuspendable(facts.workload.ref.kind)
    ? whyNotSuspended(suspendable(facts))
    : 'gets its template from Git, and reconciliation cannot be suspended for this kind: revert the commit';

export const unrecognizable = (
  facts: SuspendFacts,
  from: Revision,
  to: Revision,
): string | null => {
  const { source } = facts.inGit ?? {};
  const release = source?.templateHash === from.hash ? source : undefined;
  return whyUnrecognizable(suspendable(facts), { release, goodTemplate: to.template });
};

export const fluxChanges = (facts: SuspendFacts): readonly PatchOperation[] =>
  Object.entries(fluxLabels(suspendable(facts))).map(([key, value]) => ({
    op: 'add',
    path: `/metadata/labels/${key.replace('/', '~1')}`,
    value,
  }));

/**
 * No guard runs between the two writes. If the template has changed meanwhile, the patch keeps the version that it was
 * computed from, and fails.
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
  const failed = record.status?.steps?.filter(
    ({ seq, httpStatus }) => seq === 1 && httpStatus === 422,
  );
  return (failed?.length ?? 0) >= MAX_FAILED_TESTS
    ? { kind: 'obsolete', what: 'the template changed after the rollback was planned' }
    : afterSuspension(record, nowMs);
};
