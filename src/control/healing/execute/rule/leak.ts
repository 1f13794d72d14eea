// SPDX-License-Identifier: Apache-2.0
/**
 * Adapts a rule's action to a memory leak. The leak's trigger stops firing for any new pod, which proves nothing. So
 * the verification waits until the memory of each container run shows whether the leak is over.
 */

import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { because } from '../../../../base/domain/actions/approval-case.ts';
import type { Evidence, TriggerRef } from '../../../../base/domain/evidence/evidence.ts';
import { isNearLimit } from '../../../../base/domain/evidence/room.ts';
import { unconfirmedLeak } from '../../actions/restart/single-source.ts';
import { fillingMs, isFreeOf } from '../../diagnose/leaks/growth.ts';
import type { Action, VerifyInput, VerifyResult } from '../action.ts';
import { triggerOf } from '../protocol/plan-of-record.ts';
import { bufferAtRisk } from '../shared/buffer.ts';
import { LEAK_RULE_GUARDS } from './guards.ts';
import { takenByRule } from './rule.ts';

/** How long the verification may outlast its window. The detector needs minutes for a first verdict. */
const OVERTIME = { leastMs: 600_000, mostMs: 24 * 3_600_000 } as const;
/** A trend goes on firing after the growth has stopped, for a time that depends on its length. */
const LAG = { leastMs: 120_000, shareOfTrend: 0.5 } as const;

/**
 * Returns the result once the leak is over. It is a success only if no later restart or release can explain that.
 * @param runs the evidence about the container in each pod of the workload
 * @param sinceMs when the verification began
 */
const resultWhenOver = (
  check: VerifyInput,
  runs: readonly Evidence[],
  sinceMs: number,
): VerifyResult => {
  const { job, target, cause, workload } = check.record.spec;
  const isSameRun = runs.some(
    ({ subject, measures }) =>
      subject.pod.uid === target.uid &&
      String(measures['restartCount']) === cause.measures['restartCount'],
  );
  const isRedeployed = check
    .changes?.()
    .some(
      ({ kind, object, atMs }) =>
        kind === 'Template' && object.name === workload.name && atMs > sinceMs,
    );
  const message = `the memory of every pod of ${workload.name} shows that the leak is over`;
  // An action that runs a Job leaves the pod running, so a restart of its container was not the action's doing.
  const isRestartedByOthers = job !== undefined && !isSameRun;
  if (!isRedeployed && !isRestartedByOthers)
    return { kind: 'end', phase: 'Succeeded', reason: 'Effective', message };
  return {
    kind: 'end',
    phase: 'Inconclusive',
    reason: 'SignalCleared',
    message: `${message}, but a later restart or release may have ended it`,
  };
};

/** Fails as soon as a container leaks again, succeeds once all are free of the leak, and otherwise waits. */
const verifyLeak = (check: VerifyInput, triggerEvidence: readonly Evidence[]): VerifyResult => {
  const { record, elapsedMs, watchedMs, windowMs, nowMs } = check;
  const { cause, workload, target, peersBefore } = record.spec;
  const sinceMs = Date.parse(record.status?.verification?.startedAt ?? '');
  // The window starts again for a new leader, which has watched for less time than has elapsed.
  const pastWindowMs = Math.min(elapsedMs, watchedMs) - windowMs;
  const runs = triggerEvidence.filter(
    ({ subject }) =>
      subject.workload?.uid === workload.uid && subject.container === target.container,
  );
  const lagMs = Math.max(LAG.leastMs, LAG.shareOfTrend * Number(cause.measures['trendAgeMs'] ?? 0));
  const judged = runs.filter((run) => !isNearLimit(run));
  const leaking = judged.find(({ firing, subject, newestSampleMs }) => {
    // A pod from before the action keeps its old trend, which goes on firing for a while even if the leak has stopped.
    // A new pod has no old trend, so its firing counts at once.
    const graceMs = peersBefore.includes(subject.pod.uid) ? Math.max(windowMs, lagMs) : 0;
    return firing && newestSampleMs > sinceMs + graceMs;
  });
  if (leaking !== undefined) {
    const message = `the leak goes on in pod ${leaking.subject.pod.name}: ${leaking.summary}`;
    return { kind: 'end', phase: 'Failed', reason: 'Ineffective', message };
  }
  if (pastWindowMs < 0) return { kind: 'continue' };
  const isLeakFree = (run: Evidence): boolean =>
    run.newestSampleMs > sinceMs &&
    isFreeOf(cause, run, { startedMs: nowMs - (run.measures['ageMs'] ?? 0), nowMs });
  if (runs.length > 0 && runs.every(isLeakFree)) return resultWhenOver(check, runs, sinceMs);
  // A slow leak needs time to show, so wait up to twice as long as it takes to fill a new container.
  const mayYetShow = runs.length > 0 && elapsedMs < Math.min(OVERTIME.mostMs, 2 * fillingMs(cause));
  if (mayYetShow || pastWindowMs < OVERTIME.leastMs) return { kind: 'continue' };
  const message = `the memory samples of ${workload.name} do not show whether the leak is over`;
  return { kind: 'end', phase: 'Inconclusive', reason: 'TooFewSamples', message };
};

/** Returns the action as a rule runs it on a leak; `undefined` if no rule can run it. */
export const takenForLeak = (
  action: Action | undefined,
  evidenceOf: (trigger: TriggerRef) => readonly Evidence[],
): Action | undefined => {
  const asRule = action?.asRule;
  if (!action || !asRule) return undefined;
  const rule = takenByRule({
    ...action,
    asRule: {
      ...asRule,
      risks: (facts) => [
        ...asRule.risks(facts),
        because('SingleSource', unconfirmedLeak({ ...facts, policyParams: {} })),
        because('DataAtRisk', bufferAtRisk(facts)),
        because(
          'PreviousUnproven',
          isUndo(action.id) && facts.needsApproval && 'the previous release may have the leak too',
        ),
      ],
      verify: (check) => verifyLeak(check, evidenceOf(triggerOf(check.record))),
    },
  });
  return rule && { ...rule, guards: { ...rule.guards, ...LEAK_RULE_GUARDS } };
};
