// SPDX-License-Identifier: Apache-2.0
/** Rules about who else decides the replicas of a workload. */
import { workloadText } from '../../safety/object-names.ts';
import type { AutoscaleFacts, ScalingRefusal } from './change.ts';
import { yieldMsOf } from './settle.ts';

type Rule = (facts: AutoscaleFacts) => ScalingRefusal | null;

const otherScaler: Rule = ({ scaling: { workload, owner, otherOwners, hold }, plan }) => {
  if (otherOwners.length > 0) {
    const message = `${[owner.text, ...otherOwners].join(' and ')} each scale ${workloadText(workload.ref)}: keep one of them`;
    return { reason: 'Conflict', message, releases: true };
  }
  return plan.live && owner.floor !== null && owner.floor.hold !== hold
    ? {
        reason: 'Conflict',
        message: `ReplicaHold ${owner.floor.hold} has a floor on ${owner.text}`,
      }
    : null;
};

const overruled: Rule = ({ scaling, status }) => {
  const last = status.overruled;
  if (last?.generation !== scaling.policy.metadata.generation) return null;
  if (last.reverts >= 2) {
    const command = `kubectl delete replicahold ${scaling.hold} -n ${scaling.workload.ref.namespace}`;
    const message = `${last.message} a second time, so Homeostat has stopped writing. Once it leaves the field alone, change the policy or run \`${command}\``;
    return { reason: 'Contested', message, releases: true };
  }
  const untilMs = Date.parse(last.time) + yieldMsOf(scaling);
  const message = `${last.message}; Homeostat keeps that value until ${new Date(untilMs).toISOString()}`;
  return scaling.nowMs < untilMs ? { reason: 'Overruled', message, releases: true } : null;
};

const atZero: Rule = ({ scaling: { workload, owner, step } }) => {
  if (workload.desiredReplicas > 0) return null;
  const mayIdle =
    owner.bounds !== null && owner.value === 0 && step.params.minReplicas === undefined;
  if (owner.idlesAtZero || mayIdle) {
    const message = `${owner.text} keeps the workload at 0 replicas while it is idle`;
    return { reason: 'Idle', message, releases: true };
  }
  const message = 'the replicas were set to 0; scaling resumes when they are set again';
  return owner.bounds?.min === 0 ? null : { reason: 'ScaledToZero', message, releases: true };
};

const unbounded: Rule = ({ scaling: { owner, step } }) =>
  owner.bounds === null && step.params.maxReplicas === undefined
    ? {
        reason: 'NoMaximum',
        message: 'no HPA or ScaledObject limits the replicas: set `autoscale.maxReplicas`',
      }
    : null;

/** Refuses while the replicas are somebody else's to set, or have no upper limit. */
export const notOursToScale: Rule = (facts) =>
  otherScaler(facts) ?? overruled(facts) ?? atZero(facts) ?? unbounded(facts);

/**
 * Refuses while the autoscaler is paused. A paused KEDA ignores the minimum, so a floor would only add pods when the
 * pause ends. An HPA that may not scale up still goes to its minimum. Lowering the minimum removes no pod by itself, so
 * a pause of scale-down needs no check.
 */
export const scalerPaused: Rule = ({ scaling: { owner, workload }, from, to }) => {
  const { all, up } = owner.pauses;
  if (all !== null) {
    const message = `${owner.text} is paused by ${all}; remove it to scale again`;
    return { reason: 'Paused', message, releases: true };
  }
  // Zero replicas have a reason of their own.
  if (owner.downtime !== null && (workload.desiredReplicas > 0 || owner.bounds !== null)) {
    const message = `${owner.text} is scaled down by ${owner.downtime}; scaling resumes when that restores it`;
    return { reason: 'Paused', message, releases: true };
  }
  const addsPods = owner.floor?.value === owner.value && owner.value > workload.desiredReplicas;
  if (up === null || (to <= from && !addsPods)) return null;
  const message = `${to} replicas are wanted, but scale-up of ${owner.text} is paused by ${up}`;
  return { reason: 'Paused', message, releases: addsPods };
};
