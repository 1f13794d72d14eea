// SPDX-License-Identifier: Apache-2.0
/** Builds the HealingAction ("the record") of a plan, and reads back which of its writes are done. */

import type {
  HealingAction,
  HealingActionSpec,
  RecordedInvariant,
} from '../../../../api/healing-action.ts';
import { TARGET_KINDS } from '../../../../api/healing-action.ts';
import {
  APPROVAL_TIMEOUT,
  type HealingPolicy,
  type PolicyActionStep,
} from '../../../../api/healing-policy.ts';
import { limitsFor } from '../../../../api/limits.ts';
import { policyRefOf, policyUidOf } from '../../../../api/policy-ref.ts';
import { API_VERSION } from '../../../../api/scalars.ts';
import {
  isDisruptive,
  modeOfPlan,
  type Plan,
  type PredictedState,
  readyReplicasIn,
} from '../../../../base/domain/actions/healing.ts';
import type { ApiRequest } from '../../../../base/domain/cluster/cluster.ts';
import { isOnEachNode } from '../../../../base/domain/cluster/workload-kinds.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { hashName } from '../../../../base/domain/runtime/hash-name.ts';
import { durationText } from '../../../../base/domain/text/duration.ts';
import { isOpen, phaseOf, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import type { Action, ActionFacts, Intent } from '../action.ts';
import { knownImages } from '../images/known.ts';
import { recordedCase } from './recorded-case.ts';

/** The schema's limits for texts and lists. */
const MAX_SUMMARY = 1024;
const MAX_MEASURES = 48;
const MAX_MEASURE_NAME = 64;
const MAX_PEERS = 256;
const MAX_PREDICTED = 8;
const MAX_INVARIANTS = 32;

/** What a record's name is hashed from, apart from the attempt. */
export interface RecordKey {
  readonly policyUid: string;
  readonly incident: string;
  readonly targetUid: string;
  readonly step: string;
  readonly live: boolean;
  /** Keeps a plan of Homeostat from adopting the request of a model, and so from waiting for it. */
  readonly proposal?: string | undefined;
}

/** The key of a plan's record. */
export const recordKeyOf = (plan: Plan): RecordKey => ({
  policyUid: plan.policyUid,
  incident: plan.incident,
  targetUid: plan.target.pod.uid,
  step: plan.step.name,
  live: plan.live,
  proposal: plan.proposal?.name,
});

/** Names a record. The same plan always gets the same name, so a repeated create conflicts with the first. */
export const recordName = (policyName: string, key: RecordKey, attempt: number): string =>
  hashName(policyName, [
    key.policyUid,
    key.incident,
    key.targetUid,
    key.step,
    attempt,
    key.live ? 'live' : 'simulated',
    ...(key.proposal === undefined ? [] : [key.proposal]),
  ]);

/** The epoch (the number of the leader's term) of the newest leader that has written the record. */
export const fenceEpochOf = (record: HealingAction): number =>
  Math.max(record.spec.fencing.epoch, record.status?.fence?.epoch ?? 0);

/** The completion times of the writes that are in effect, in order. */
export const doneTimes = ({ status }: HealingAction): readonly string[] => status?.doneAt ?? [];

/** The write to send next: the next intent, or the undo of the last one. */
export interface DueWrite {
  readonly intent: Intent;
  readonly isUndo: boolean;
}

/** Finds the write to send next; `null` if there is none. */
export const dueIntent = (record: HealingAction): DueWrite | null => {
  const { intents, undo = [] } = record.spec;
  const doneCount = doneTimes(record).length;
  const isUndo = phaseOf(record) === 'Undoing';
  // Writes are undone from the last to the first. A final undo intent may follow, with the `seq` after all writes.
  const undoSeq = doneCount === 0 ? intents.length : doneCount - 1;
  const intent = isUndo
    ? undo.find(({ seq }) => seq === undoSeq)
    : (record.status?.extraIntent ?? intents[doneCount]);
  return intent === undefined ? null : { intent, isUndo };
};

/** Returns whether there are writes in effect and all of them can be undone. */
export const canUndo = (record: HealingAction): boolean => {
  const { undo = [] } = record.spec;
  const done = doneTimes(record);
  return done.length > 0 && done.every((_, seq) => undo.some((intent) => intent.seq === seq));
};

const keyOf = (record: HealingAction): RecordKey => ({
  policyUid: policyUidOf(record),
  incident: record.spec.incidentRef.name,
  targetUid: record.spec.target.uid,
  step: record.spec.step.name,
  live: record.spec.mode !== 'DryRun',
  proposal: record.spec.proposal?.name,
});

const isSameKey = (a: RecordKey, b: RecordKey): boolean =>
  a.policyUid === b.policyUid &&
  a.incident === b.incident &&
  a.targetUid === b.targetUid &&
  a.step === b.step &&
  a.live === b.live &&
  a.proposal === b.proposal;

/**
 * Returns the attempt number for a new record of this key, and its open record, if any. The number is part of the name,
 * and only finished records raise it. So while a record is open, the same plan gets the same name and adopts it.
 */
export const attemptFor = (
  records: readonly HealingAction[],
  key: RecordKey,
): { readonly attempt: number; readonly open: HealingAction | null } => {
  const same = records.filter((record) => isSameKey(keyOf(record), key));
  const highest = Math.max(
    0,
    ...same.filter((record) => !isOpen(record)).map(({ spec }) => spec.step.attempt),
  );
  return { attempt: highest + 1, open: same.find(isOpen) ?? null };
};

/** Everything a record is built from; all of it was read or decided just before. */
export interface RecordParts {
  readonly facts: GatheredFacts;
  readonly policy: HealingPolicy;
  readonly action: Action;
  readonly actFacts: ActionFacts;
  /** Why the preferred variant is not used; `null` if it is used. */
  readonly fallbackReason: string | null;
  /** Why the API server did not check a simulated action; missing: it did. */
  readonly missingPermission?: string | undefined;
  readonly predicted: readonly PredictedState[];
  readonly attempt: number;
  readonly invariants: readonly RecordedInvariant[];
  readonly lineageGeneration: number;
  readonly fencing: HealingActionSpec['fencing'];
}

const measureTexts = (measures: Readonly<Record<string, number>>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(measures)
      .slice(0, MAX_MEASURES)
      .map(([name, value]) => [name.slice(0, MAX_MEASURE_NAME), String(value)]),
  );

const iso = (ms: number): string => new Date(ms).toISOString();

const limitsOf = (
  policy: HealingPolicy,
  step: PolicyActionStep,
  { diagnosis, needsApproval }: Plan,
): HealingActionSpec['limits'] => {
  const { horizonMs, resolutionMs } = diagnosis.evidence.measures;
  return {
    timeout: step.timeout,
    settle: step.settle,
    ...(needsApproval === true
      ? { approval: policy.spec.approval?.timeout ?? APPROVAL_TIMEOUT }
      : {}),
    verify: policy.spec.verify,
    ...(horizonMs === undefined ? {} : { horizon: durationText(horizonMs) }),
    ...(resolutionMs === undefined ? {} : { resolution: durationText(resolutionMs) }),
  };
};

/** The undo intents, stored before anything is sent, or why there are none. */
const undoOf = (
  { undo }: Action,
  facts: ActionFacts,
): Pick<HealingActionSpec, 'undo' | 'undoUnavailableReason' | 'undoCommand'> => {
  const intents = undo.intents?.(facts) ?? [];
  if (intents.length > 0) return { undo: [...intents] };
  const undoCommand = undo.command?.(facts);
  return { undoUnavailableReason: undo.reason, ...(undoCommand !== undefined && { undoCommand }) };
};

/** Keeps as many invariants and states as the schema allows. The guard has evaluated all of them regardless. */
const invariantsOf = ({
  invariants,
}: RecordParts): Pick<HealingActionSpec['predicted'], 'invariants'> =>
  invariants.length === 0
    ? {}
    : {
        invariants: invariants
          .slice(0, MAX_INVARIANTS)
          .map(({ name, states }) => ({ name, states: states.slice(0, 1 + MAX_PREDICTED) })),
      };

/** Lists the further pods or workloads that the action covers. The guards have passed, so each policy is known. */
const togetherOf = ({ together }: GatheredFacts): Pick<HealingActionSpec, 'together'> => {
  const rows = together?.flatMap(({ plan: { target, diagnosis, step }, policy }) => {
    if (policy.kind === 'unknown') return [];
    const { apiVersion, kind, name, uid } = target.workload;
    return {
      name: target.pod.name,
      uid: target.pod.uid,
      container: target.container,
      workload: { apiVersion, kind, name, uid },
      policyRef: policyRefOf(policy.value),
      trigger: diagnosis.evidence.trigger.trigger,
      step: step.name,
    };
  });
  return rows === undefined ? {} : { together: rows };
};

/** Returns the type of the target: a Pod, unless the workload has no pods and is therefore its own target. */
const typeOfTarget = ({ target, workload: { ref } }: RecordParts['actFacts']) => {
  const kind = target.uid === ref.uid ? TARGET_KINDS.find((each) => each === ref.kind) : undefined;
  return kind ? { apiVersion: ref.apiVersion, kind } : ({ apiVersion: 'v1', kind: 'Pod' } as const);
};

/** Builds `spec`; `null` when the policy no longer has the plan's step or trigger. */
const specOf = (parts: RecordParts): HealingActionSpec | null => {
  const { policy, action, actFacts, facts } = parts;
  const { target, workload, peers, params } = actFacts;
  const { plan } = facts;
  const { evidence } = plan.diagnosis;
  const step = policy.spec.actions.find(({ name }) => name === plan.step.name);
  const trigger = policy.spec.triggers.find(({ name }) => name === evidence.trigger.trigger);
  if (step === undefined || trigger === undefined) return null;
  const { uid, resourceVersion, name, namespace } = target;
  const suspension = action.suspension?.(actFacts);
  return {
    policyRef: policyRefOf(policy),
    incidentRef: { name: plan.incident },
    target: {
      ...typeOfTarget(actFacts),
      namespace,
      name,
      uid,
      resourceVersion,
      container: plan.target.container || (target.containers[0]?.name ?? ''),
      podCreatedAt: iso(target.createdAtMs),
      ...(isOnEachNode(plan.target.workload.kind) &&
        target.nodeName && { nodeName: target.nodeName }),
    },
    workload: {
      apiVersion: plan.target.workload.apiVersion,
      kind: plan.target.workload.kind,
      name: plan.target.workload.name,
      uid: plan.target.workload.uid,
    },
    ...togetherOf(facts),
    peersBefore: peers.slice(0, MAX_PEERS).map((peer) => peer.uid),
    step: { index: plan.step.index, name: plan.step.name, attempt: parts.attempt },
    action: { [action.id]: params },
    mode: modeOfPlan(plan),
    ...recordedCase(facts, action, actFacts),
    ...(plan.proposal && { proposal: plan.proposal }),
    cause: {
      type: plan.diagnosis.cause,
      trigger: evidence.trigger.trigger,
      summary: evidence.summary.slice(0, MAX_SUMMARY),
      quantity: evidence.quantity,
      measures: measureTexts(evidence.measures),
      observedAt: iso(evidence.newestSampleMs),
      ...(evidence.symptom !== undefined && { since: iso(beganAtMs(evidence)) }),
    },
    intents: action.intents(actFacts).map((each) => action.masking?.mask(each, actFacts) ?? each),
    ...undoOf(action, actFacts),
    ...knownImages(action, actFacts),
    ...(suspension && { suspension }),
    ...(plan.trial && { trial: plan.trial }),
    ...(plan.rule && { rule: plan.rule }),
    ...(parts.fallbackReason === null
      ? {}
      : { fallback: parts.fallbackReason.slice(0, MAX_SUMMARY) }),
    ...(parts.missingPermission !== undefined && {
      // Keep the end of a long message, which says how to grant the permission.
      missingPermission: parts.missingPermission.slice(-MAX_SUMMARY),
    }),
    predicted: {
      // The first state is the current one, not a prediction.
      readyReplicas: parts.predicted.slice(1, 1 + MAX_PREDICTED).map(readyReplicasIn),
      desiredReplicas: workload.desiredReplicas,
      ...(isDisruptive(parts.predicted) ? {} : { keepsReady: true }),
      ...invariantsOf(parts),
    },
    // This comes after `trial` and `predicted`, so that an action can replace them.
    ...action.ownSpec?.(actFacts),
    lineageGeneration: parts.lineageGeneration,
    budgetsCharged: limitsFor(policy.spec.safety, isDisruptive(parts.predicted)).budgets.value.map(
      ({ name: budget }) => budget,
    ),
    limits: limitsOf(policy, step, plan),
    fencing: parts.fencing,
  };
};

/** Builds the create request of a record; `null` when the policy no longer has its step or trigger. */
export const recordCreation = (parts: RecordParts): ApiRequest | null => {
  const spec = specOf(parts);
  if (spec === null) return null;
  const { plan } = parts.facts;
  const name = recordName(spec.policyRef.name, recordKeyOf(plan), parts.attempt);
  return {
    verb: 'create',
    ...RECORDS,
    namespace: spec.target.namespace,
    body: {
      apiVersion: API_VERSION,
      kind: 'HealingAction',
      metadata: {
        name,
        namespace: spec.target.namespace,
        labels: {
          'homeostat.dev/policy-uid': spec.policyRef.uid,
          'homeostat.dev/incident': spec.incidentRef.name,
          'homeostat.dev/action': plan.step.action,
          'homeostat.dev/mode': spec.mode,
        },
      },
      spec,
    },
  };
};
