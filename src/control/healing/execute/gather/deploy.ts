// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../../../api/healing-action.ts';
import { actionOf, type HealingPolicy, isActingMode } from '../../../../api/healing-policy.ts';
import { stepMode } from '../../../../api/step-mode.ts';
import type { ObservedChange } from '../../../../base/domain/change.ts';
import { DEPLOY_MS } from '../../../../base/domain/deploy.ts';
import { beganAtMs } from '../../../../base/domain/evidence.ts';
import type { Fact } from '../../../../base/domain/fact.ts';
import { changesWorkload, type Plan } from '../../../../base/domain/healing.ts';
import { parseQuantity } from '../../../../base/domain/quantity-text.ts';
import { isHealable } from '../../../../base/domain/workload-kinds.ts';
import { summarise } from '../../../../kubernetes/objects/healing-action.ts';
import { dependentsOf, sharedEdits } from '../../diagnose/changes/dependents.ts';
import { hasHelped } from '../../plan/trial-history.ts';
import type { ExecutionPorts } from '../executor-ports.ts';
import type { DeployFacts, Raise } from '../shared/deploy/facts.ts';

export const raisesOn = (uid: string, records: readonly HealingAction[]): readonly Raise[] =>
  records.flatMap((record) => {
    const { raisedLimit, workload, target, trial } = record.spec;
    if (raisedLimit === undefined || workload.uid !== uid) return [];
    const summary = summarise(record);
    if (summary.actedAtMs === null || !(summary.open || hasHelped(summary))) return [];
    return {
      container: target.container,
      resource: raisedLimit.type === 'Cpu' ? 'cpu' : 'memory',
      from: parseQuantity(raisedLimit.current) ?? 0,
      to: parseQuantity(raisedLimit.proposed) ?? 0,
      atMs: summary.actedAtMs,
      isForErrors: trial?.measure === 'Errors',
    };
  });

interface Reads {
  readonly policy: Fact<HealingPolicy>;
  readonly records: Fact<readonly HealingAction[]>;
  readonly revertSecret: string | undefined;
}

const canRevert = ({ policy, revertSecret }: Reads): boolean =>
  Boolean(revertSecret) &&
  policy.kind === 'known' &&
  policy.value.spec.actions.some((step) => actionOf(step).type === 'revert') &&
  isActingMode(stepMode('Auto', policy.value, 'revert'));

/** A revert takes no CronJob back, and so is refused if one may need the new settings. */
const mustSettingsStay = (
  { changes, clock }: ExecutionPorts,
  ofDeploy: readonly ObservedChange[],
): boolean =>
  changes !== undefined &&
  dependentsOf(sharedEdits(ofDeploy), [], { changes, nowMs: clock.wallMs() }).some(
    ({ workload }) => !isHealable(workload.kind),
  );

export const deployFacts = (
  ports: ExecutionPorts,
  { step, target: { workload }, incident, diagnosis }: Plan,
  reads: Reads,
): DeployFacts | undefined => {
  if (ports.changes === undefined || !changesWorkload(step.action)) return undefined;
  const changes = ports.changes.of(workload, 0);
  const releasedMs = changes.findLast(
    ({ kind, operation }) => kind === 'Template' && operation !== 'Created',
  )?.atMs;
  const ofDeploy = changes.filter(
    ({ atMs }) => Math.abs(atMs - (releasedMs ?? 0)) <= DEPLOY_MS.slow,
  );
  const onsetMs = beganAtMs(diagnosis.evidence);
  const status = ports.inGit?.(workload.namespace, incident);
  return {
    changes,
    canRevert: canRevert(reads) && !mustSettingsStay(ports, ofDeploy),
    raises: raisesOn(workload.uid, reads.records.kind === 'known' ? reads.records.value : []),
    jobs: ports.changes.jobs.in(workload.namespace),
    migration: status?.deploy?.migration,
    suspects: status?.changes?.filter(({ suspect }) => suspect) ?? [],
    knowsConfigMaps:
      releasedMs !== undefined &&
      !ports.changes
        .unknown(workload, releasedMs, Math.max(releasedMs, onsetMs))
        .includes('ConfigMap'),
  };
};
