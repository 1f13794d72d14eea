// SPDX-License-Identifier: Apache-2.0
/**
 * Telemetry alone never causes disruption. Whoever can send OTLP can claim that any pod leaks, so
 * the claim is compared with what the kubelet measured: metrics.k8s.io, read by ourselves from the
 * API server.
 */
import { isReplacement, isUndo } from '../../../base/domain/actions/action-traits.ts';
import { unknown } from '../../../base/domain/actions/fact.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { DEADLOCK } from '../../../base/domain/evidence/deadlock.ts';
import { SEND_MEMORY } from '../../../base/domain/telemetry/coverage.ts';
import { RESOURCE_METRICS } from '../../../base/domain/telemetry/telemetry.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { levelDisagreement, levelToConfirm, memoryDisagreement } from '../memory-agreement.ts';
import { podText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/** Without memory telemetry, metrics.k8s.io is the only source, and it cannot corroborate itself. A restart asks for approval instead. */
const checkSingleSource = ({ live, target, step }: Plan): Verdict =>
  live && !isReplacement(step.action)
    ? {
        kind: 'Refuse',
        reason: 'NotCorroborated',
        message: `${podText(target.pod)}, container ${target.container}: its memory is known from metrics.k8s.io alone, which is enough for a dry run but not for a ${step.action}; \`${SEND_MEMORY}\` sends it`,
      }
    : PASS;

/**
 * Only telemetry counts errors, so the second source is the pod's readiness, or an approver. A rollback asks the
 * API server by itself whether there was a rollout.
 */
const checkSymptom = ({ plan, target, peers }: GuardInput): Verdict =>
  withFacts({ target }, (known) => {
    if (isUndo(plan.step.action) || plan.needsApproval === true || known.target?.ready === false)
      return PASS;
    // Only healthy replicas of the same code and configuration show that the fault would end with the process.
    const advice =
      peers.kind === 'known' && peers.value.length > 1
        ? 'the other replicas do not have it, so a restart may help: set `mode: Approve` to decide yourself'
        : 'nothing shows that a restart would help';
    const message = `${podText(plan.target.pod)} is Ready and only telemetry reports a problem; ${advice}`;
    return { kind: 'Refuse', reason: 'NotCorroborated', message };
  });

/** The restart knows whether a second source confirms a deadlock. If none does, an approver has to. */
const checkDeadlock = ({ plan, approvalReason }: GuardInput): Verdict =>
  withFacts({ why: approvalReason ?? unknown('what confirms the deadlock') }, ({ why }) =>
    why === null || plan.needsApproval === true || !plan.live
      ? PASS
      : { kind: 'Refuse', reason: 'NotCorroborated', message: why },
  );

/** Refuses evidence that no independent source confirms. */
export const corroborated: Guard<'corroborated'> = {
  id: 'corroborated',
  title:
    'Does metrics.k8s.io show the same growth, or was the container OOMKilled in that time? For room, and once the original limit is passed: does it show that level? If it is the only source: is the action a restart, which then asks? For a symptom: is the pod not Ready, is approval required, or is the action a rollback? For a deadlock: does a probe fail, do known senders of two workloads agree, or is approval required?',
  check: (input) => {
    const { nowMs, plan, corroboration } = input;
    if (plan.diagnosis.cause === DEADLOCK && !isUndo(plan.step.action)) return checkDeadlock(input);
    if (plan.diagnosis.evidence.symptom !== undefined) return checkSymptom(input);
    const level = levelToConfirm(plan);
    if (level === undefined && plan.diagnosis.evidence.quantity === RESOURCE_METRICS)
      return checkSingleSource(plan);
    return withFacts({ corroboration }, ({ corroboration: series }) => {
      const found =
        level === undefined
          ? memoryDisagreement(series, plan.diagnosis.evidence, nowMs)
          : levelDisagreement(series, level, nowMs);
      if (found === null) return PASS;
      const message = `${podText(plan.target.pod)}, container ${plan.target.container}: ${found}`;
      return { kind: 'Refuse', reason: 'NotCorroborated', message };
    });
  },
};
