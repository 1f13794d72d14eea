// SPDX-License-Identifier: Apache-2.0
/** Converts a stored HealingAction ("the record") back to the plan and the trigger that it came from. */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { CLUSTER_POLICY, policyUidOf } from '../../../../api/policy-ref.ts';
import type { Plan } from '../../../../base/domain/actions/healing.ts';
import type { Evidence, TriggerRef } from '../../../../base/domain/evidence/evidence.ts';
import { actionIdOf } from '../../../../kubernetes/objects/healing-action.ts';

/** The trigger that a record came from. */
export const triggerOf = (record: HealingAction): TriggerRef => ({
  policyUid: policyUidOf(record),
  policyNamespace: record.metadata.namespace,
  policyName: record.spec.policyRef.name,
  ...(record.spec.policyRef.kind === CLUSTER_POLICY ? { ofCluster: true } : {}),
  trigger: record.spec.cause.trigger,
});

/** The uid of the workload in which the trigger fired. For a trial, that may be a caller of the target. */
export const symptomUidOf = ({ spec }: HealingAction): string =>
  spec.trial?.callerUid ?? spec.workload.uid;

const subjectOf = ({ spec, metadata }: HealingAction): Plan['target'] => ({
  pod: { namespace: metadata.namespace, name: spec.target.name, uid: spec.target.uid },
  workload: { ...spec.workload, namespace: metadata.namespace },
  container: spec.target.container,
});

/**
 * Rebuilds the evidence from the record, with its original timestamps. It does not fire and has no samples, so that no
 * guard mistakes it for current telemetry.
 */
const recordedEvidence = (record: HealingAction): Evidence => {
  const { cause } = record.spec;
  const observedAtMs = Date.parse(cause.observedAt);
  return {
    detector: cause.type,
    trigger: triggerOf(record),
    subject: subjectOf(record),
    ...(cause.since !== undefined && {
      symptom: { sinceMs: Date.parse(cause.since), traceIds: [] },
    }),
    classification: 'remembered',
    firing: false,
    quantity: cause.quantity,
    window: { fromMs: observedAtMs, toMs: observedAtMs },
    newestSampleMs: observedAtMs,
    sampleIntervalMs: 0,
    samples: 0,
    summary: cause.summary,
    measures: Object.fromEntries(
      Object.entries(cause.measures).map(([name, text]) => [name, Number(text)]),
    ),
  };
};

/**
 * Converts a record back to a plan, so that the same guards evaluate it before its first write.
 * @param evidence the latest evidence about the target; if `null`, the recorded evidence is used
 */
export const planOfRecord = (record: HealingAction, evidence: Evidence | null): Plan => {
  const { spec } = record;
  const target = subjectOf(record);
  return {
    policyUid: policyUidOf(record),
    incident: spec.incidentRef.name,
    step: {
      index: spec.step.index,
      name: spec.step.name,
      action: actionIdOf(record),
    },
    target,
    diagnosis: {
      incident: spec.incidentRef.name,
      cause: spec.cause.type,
      subject: target,
      evidence: evidence ?? recordedEvidence(record),
    },
    ...(spec.revert?.takesBack && { takesBack: spec.revert.takesBack }),
    ...(spec.exceptions?.includes('Cooldown') && { skipsCooldown: true }),
    live: spec.mode !== 'DryRun',
    needsApproval: spec.mode === 'Approve',
    ...(spec.proposal && { proposal: spec.proposal }),
    ...(spec.trial && { trial: spec.trial }),
    ...(spec.rule && { rule: spec.rule }),
  };
};
