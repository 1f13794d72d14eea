// SPDX-License-Identifier: Apache-2.0
/** What keeps a policy from scaling a workload at all. The first that has something to say wins. */
import { isActingMode } from '../../api/healing-policy.ts';
import type { ReplicaHoldStatus } from '../../api/replica-hold.ts';
import { isNeverHealed, protectingMark } from '../../domain/marks.ts';
import { policyText, workloadText } from '../object-names.ts';
import { closureOf } from '../window-state.ts';
import type { ScalingFacts, Why } from './facts.ts';
import { yieldMsOf } from './settle.ts';

/** Why nothing is changed. */
export interface Brake extends Why {
  /** True: a floor of ours is given back. False: it stays, and is renewed. */
  readonly releases: boolean;
}

type Check = (facts: ScalingFacts, status: ReplicaHoldStatus) => Brake | null;

const leave = (reason: string, message: string): Brake => ({ reason, message, releases: true });
const stay = (reason: string, message: string): Brake => ({ reason, message, releases: false });

const isProtected: Check = ({ workload, owner, namespace, operatorNamespace }) => {
  const home = `namespace ${workload.ref.namespace}`;
  if (isNeverHealed(workload.ref.namespace, operatorNamespace))
    return leave('Protected', `${home} is left alone`);
  const marked = [
    [workloadText(workload.ref), protectingMark(workload)],
    [owner.text, owner.protectedBy],
    [home, protectingMark(namespace)],
  ].find(([, mark]) => mark !== null);
  return marked === undefined ? null : leave('Protected', marked.join(' carries '));
};

const conflict: Check = ({ policy, workload, owner, otherOwners, rivals, mode, hold }) => {
  const both = (names: readonly string[], remedy: string): Brake =>
    leave('Conflict', `${names.join(' and ')} each scale ${workloadText(workload.ref)}: ${remedy}`);
  if (otherOwners.length > 0) return both([owner.text, ...otherOwners], 'keep one of them');
  if (!isActingMode(mode)) return null;
  if (rivals.length > 0)
    return both(
      [policyText(policy), ...rivals],
      'leave it out of one, or give one a higher `spec.priority`',
    );
  return owner.floor !== null && owner.floor.hold !== hold
    ? stay('Conflict', `ReplicaHold ${owner.floor.hold} has a floor on ${owner.text}`)
    : null;
};

const yielded: Check = (facts, { overruled }) => {
  if (overruled?.generation !== facts.policy.metadata.generation) return null;
  if (overruled.reverts >= 2) {
    const again = `kubectl delete replicahold ${facts.hold} -n ${facts.workload.ref.namespace}`;
    return leave(
      'Contested',
      `${overruled.message} a second time, so nothing more is written. Once it leaves the field alone, change the policy or run \`${again}\``,
    );
  }
  const untilMs = Date.parse(overruled.time) + yieldMsOf(facts);
  return facts.nowMs < untilMs
    ? leave(
        'Overruled',
        `${overruled.message}: that stands, and nothing is written before ${new Date(untilMs).toISOString()}`,
      )
    : null;
};

const rejected: Check = (_, { approval }) =>
  approval?.decision === 'Reject'
    ? leave('Rejected', `${approval.approver} rejected it; other settings are asked about anew`)
    : null;

const paused: Check = ({ policy: { spec }, freezes }) => {
  const pauses = [
    ...(spec.suspend ? ['`spec.suspend` is true'] : []),
    ...spec.pauseRequests,
    ...freezes,
  ];
  return pauses.length === 0 ? null : stay('Paused', `paused: ${pauses.join(', ')}`);
};

const outsideWindow: Check = ({ policy, step, nowMs }) =>
  closureOf(policy.spec.windows ?? [], step.name, nowMs) === null
    ? null
    : stay('OutsideWindow', `the windows of ${policyText(policy)} are closed for ${step.name}`);

const switchedOff: Check = ({ workload, owner }) =>
  workload.desiredReplicas === 0 && owner.bounds?.min !== 0
    ? leave(
        'ScaledToZero',
        'somebody has set its replicas to 0: it stays off until they set others',
      )
    : null;

const unbounded: Check = ({ owner, step }) =>
  owner.bounds === null && step.params.maxReplicas === undefined
    ? stay(
        'NoMaximum',
        'no HPA or ScaledObject says how many replicas it may have: set `autoscale.maxReplicas`',
      )
    : null;

const CHECKS = [
  isProtected,
  conflict,
  yielded,
  rejected,
  paused,
  outsideWindow,
  switchedOff,
  unbounded,
];

/** Finds the brake that is on; `null`: none. */
export const brakeOn: Check = (facts, status) =>
  CHECKS.map((check) => check(facts, status)).find((brake) => brake !== null) ?? null;
