// SPDX-License-Identifier: Apache-2.0
/** For a rollback or a revert: collects from the change log what else may belong to the deploy that it undoes. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { actionOf, type HealingPolicy, isActingMode } from '../../../../api/healing-policy.ts';
import { stepMode } from '../../../../api/step-mode.ts';
import { isUndo, restoresObjects } from '../../../../base/domain/actions/action-traits.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { Plan } from '../../../../base/domain/actions/healing.ts';
import { isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isRestartOnly, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { changesSamePart, DEPLOY_MS } from '../../../../base/domain/diagnosis/deploy.ts';
import { likenessOf } from '../../../../base/domain/diagnosis/twins.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { suspectRows } from '../../diagnose/assessment/assessment.ts';
import { dependentsOf, sharedEdits } from '../../diagnose/changes/dependents.ts';
import { raisesOn } from '../../diagnose/release/lost-limit.ts';
import type { DeployFacts } from '../../diagnose/release/undo.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

interface Reads {
  readonly policy: Fact<HealingPolicy>;
  readonly records: Fact<readonly HealingAction[]>;
  readonly revertSecret: string | undefined;
}

/** Returns whether reverts are enabled, and the policy has a revert step that may act and is not a rule. */
const canRevert = ({ policy, revertSecret }: Reads): boolean => {
  if (!revertSecret || policy.kind === 'unknown') return false;
  return policy.value.spec.actions
    .filter(({ triggers }) => !triggers)
    .map(actionOf)
    .some(
      ({ type }) => restoresObjects(type) && isActingMode(stepMode('Auto', policy.value, type)),
    );
};

/**
 * Returns whether a workload that no action can restore, such as a CronJob, may need the deploy's new settings. A
 * revert would be refused then, so it is no alternative.
 */
const mustSettingsStay = (
  { changes, clock }: ExecutionPorts,
  deployChanges: readonly ObservedChange[],
): boolean =>
  changes !== undefined &&
  dependentsOf(sharedEdits(deployChanges), [], { changes, nowMs: clock.wallMs() }).some(
    ({ workload }) => !isHealable(workload.kind),
  );

/**
 * Names the workloads and CronJobs whose last change of the pod template, apart from restarts, has a variable or an
 * image in common with a release.
 */
const twinsOf = (release: ObservedChange, log: readonly ObservedChange[]): readonly string[] => {
  const edits = log.filter((each) => !isRestartOnly(each));
  return edits
    .filter((each) => likenessOf(release, each))
    .filter((each) => !edits.some((next) => changesSamePart(next, each) && next.atMs > each.atMs))
    .map(({ object }) => `${object.kind} ${object.name}`);
};

/** Collects the facts about the workload's last deploy; `undefined` for other actions, or without a change log. */
export const deployFacts = (
  ports: ExecutionPorts,
  { step, target: { workload }, incident, diagnosis }: Plan,
  reads: Reads,
): DeployFacts | undefined => {
  if (ports.changes === undefined || !isUndo(step.action)) return undefined;
  const changes = ports.changes.of(workload, 0);
  // The deploy is the last change of the pod template, and the other changes near that time.
  const release = changes.findLast(
    ({ kind, operation }) => kind === 'Template' && operation !== 'Created',
  );
  const releasedMs = release?.atMs;
  const deployChanges = changes.filter(
    ({ atMs }) => Math.abs(atMs - (releasedMs ?? 0)) <= DEPLOY_MS.slow,
  );
  const onsetMs = beganAtMs(diagnosis.evidence);
  const findings = ports.findingsOf?.(workload.namespace, incident);
  return {
    changes,
    canRevert: canRevert(reads) && !mustSettingsStay(ports, deployChanges),
    twins: release ? twinsOf(release, ports.changes.in(workload.namespace, 0)) : [],
    raises: raisesOn(workload.uid, reads.records.kind === 'known' ? reads.records.value : []),
    jobs: ports.changes.jobs.in(workload.namespace),
    migration: findings?.deploy?.migration,
    suspects: findings ? suspectRows(findings) : [],
    // True if the change log has no gap in its ConfigMaps from the release until the failure began.
    knowsConfigMaps:
      releasedMs !== undefined &&
      !ports.changes
        .unknown(workload, releasedMs, Math.max(releasedMs, onsetMs))
        .includes('ConfigMap'),
  };
};
