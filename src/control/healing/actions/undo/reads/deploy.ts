// SPDX-License-Identifier: Apache-2.0
/** For a rollback or a revert: collects from the change log what else may belong to the deploy that it undoes. */

import type { HealingAction } from '../../../../../api/healing-action.ts';
import { isUndo } from '../../../../../base/domain/actions/action-traits.ts';
import type { Fact } from '../../../../../base/domain/actions/fact.ts';
import type { Plan } from '../../../../../base/domain/actions/healing.ts';
import { isRestartOnly, type ObservedChange } from '../../../../../base/domain/diagnosis/change.ts';
import { changesSamePart } from '../../../../../base/domain/diagnosis/deploy.ts';
import { areAlike } from '../../../../../base/domain/diagnosis/twins.ts';
import { beganAtMs } from '../../../../../base/domain/evidence/evidence.ts';
import { suspectRows } from '../../../diagnose/assessment/assessment.ts';
import { raisesOn } from '../../../diagnose/release/lost-limit.ts';
import type { DeployFacts } from '../../../diagnose/release/undo.ts';
import type { ExecutionPorts } from '../../../execute/executor-ports.ts';

/**
 * Names the workloads and CronJobs whose last change of the pod template, apart from restarts, has a variable or an
 * image in common with a release.
 */
const twinsOf = (release: ObservedChange, log: readonly ObservedChange[]): readonly string[] => {
  const edits = log.filter((each) => !isRestartOnly(each));
  return edits
    .filter((each) => areAlike(release, each))
    .filter((each) => !edits.some((next) => changesSamePart(next, each) && next.atMs > each.atMs))
    .map(({ object }) => `${object.kind} ${object.name}`);
};

/** Collects the facts about the workload's last deploy; `undefined` for other actions, or without a change log. */
export const deployFacts = (
  ports: ExecutionPorts,
  { step, target: { workload }, incident, diagnosis }: Plan,
  records: Fact<readonly HealingAction[]>,
): DeployFacts | undefined => {
  if (ports.changes === undefined || !isUndo(step.action)) return undefined;
  const changes = ports.changes.of(workload, 0);
  const release = changes.findLast(
    ({ kind, operation }) => kind === 'Template' && operation !== 'Created',
  );
  const releasedMs = release?.atMs;
  const onsetMs = beganAtMs(diagnosis.evidence);
  const findings = ports.findingsOf?.(workload.namespace, incident);
  return {
    changes,
    twins: release ? twinsOf(release, ports.changes.in(workload.namespace, 0)) : [],
    raises: raisesOn(workload.uid, records.kind === 'known' ? records.value : []),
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
