// SPDX-License-Identifier: Apache-2.0
/** Reads a HealingAction as limits, statuses and notifications see it. */
import { type HealingAction, OPEN_PHASES, type Phase } from '../../api/healing-action.ts';
import { policyUidOf } from '../../api/policy-ref.ts';
import {
  changesWorkload,
  isReplacement,
  isStopgap,
  restoresObjects,
  traitsOf,
} from '../../base/domain/actions/action-traits.ts';
import type { ActionSummary } from '../../base/domain/actions/healing.ts';

/** Where records live in the API. */
export const RECORDS = {
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource: 'healingactions',
} as const;

/** Builds a merge patch of a record's status, which fails if the record has changed since it was read. */
export const recordPatch = ({ metadata }: HealingAction, status: object) =>
  ({
    ...RECORDS,
    verb: 'patch',
    namespace: metadata.namespace,
    name: metadata.name,
    subresource: 'status',
    patchType: 'merge',
    body: { metadata: { resourceVersion: metadata.resourceVersion }, status },
  }) as const;

/** The phase of a record; one that has no status yet is Planned. */
export const phaseOf = (record: HealingAction): Phase => record.status?.phase ?? 'Planned';

/** Returns whether something is still to be done about a record. */
export const isOpen = (record: HealingAction): boolean =>
  OPEN_PHASES.some((phase) => phase === phaseOf(record));

/** Returns whether a record only waits for approval: it does nothing, and blocks no other action. */
export const isAwaitingApproval = (record: HealingAction): boolean =>
  phaseOf(record) === 'AwaitingApproval';

/** Returns whether a model has proposed a record that is not admitted yet. Homeostat's own fixes do not wait for it. */
export const isProposedRequest = (record: HealingAction): boolean =>
  record.spec.proposal !== undefined && ['Planned', 'AwaitingApproval'].includes(phaseOf(record));

/** API name of a record's action, which this version may not have. */
export const actionIdOf = ({ spec }: HealingAction): string => Object.keys(spec.action)[0] ?? '';

/** A remedy that had to go to all pods at once is remembered by its verification. */
const WITHOUT_COMPARISON: Readonly<Record<string, 'Better' | 'NotBetter'>> = {
  Effective: 'Better',
  Ineffective: 'NotBetter',
};

export const isTrial = ({ spec }: HealingAction): boolean => spec.trial !== undefined;

export const isLeakRule = ({ spec }: HealingAction): boolean =>
  spec.rule !== undefined && spec.cause.type === 'MemoryLeak';

/** Returns whether a record may restore any objects of a deploy, and not only a pod template. */
export const undoesDeploy = (record: HealingAction): boolean => restoresObjects(actionIdOf(record));

/** Returns whether a record undoes the deploy of this workload together with that of its own. */
export const alsoRestores = (record: HealingAction, workloadUid: string): boolean =>
  undoesDeploy(record) &&
  (record.spec.together ?? []).some(({ workload }) => workload.uid === workloadUid);

export const restoredConfigMaps = ({ spec }: HealingAction): readonly string[] =>
  (spec.revert?.objects ?? []).flatMap(({ resource, name }) =>
    resource === 'configmaps' ? name : [],
  );

export const wordsOf = (record: HealingAction) => {
  const { words, ruleWords } = traitsOf(actionIdOf(record));
  return { ...words, ...(record.spec.rule && ruleWords) };
};

/** The object that a record acts on, for messages. */
export const actedOn = (
  record: HealingAction,
): { readonly kind: string; readonly name: string } => {
  const { workload, target, together = [] } = record.spec;
  const id = actionIdOf(record);
  if (changesWorkload(id) || isTrial(record) || (record.spec.rule && !isReplacement(id)))
    return record.spec.revert ?? workload;
  const name = [target, ...together].map((pod) => pod.name).join(', ');
  return { kind: together.length === 0 ? 'pod' : 'pods', name };
};

/** Returns the record as it reads for each other pod of a call cycle, with that pod's workload and policy. */
export const otherPartsOf = (record: HealingAction): readonly HealingAction[] => {
  const { together = [], ...spec } = record.spec;
  return together.map(({ workload, policyRef, trigger, step, ...pod }) => ({
    ...record,
    spec: {
      ...spec,
      workload,
      policyRef,
      target: { ...spec.target, ...pod },
      step: { ...spec.step, name: step },
      cause: { ...spec.cause, trigger },
    },
  }));
};

/** Returns whether a record only gains time for another; see {@link isStopgap}. */
export const isStopgapRecord = (record: HealingAction): boolean => isStopgap(actionIdOf(record));

/** Says why the kubelet has put off a resize. Such a HealingAction is open for long, and holds nothing up. */
export const deferralOf = ({ status }: HealingAction): string | undefined =>
  status?.reason === 'Deferred' ? status.message : undefined;

/** Returns when a change took effect, unless it was undone. A resize does when the pod's status shows it. */
export const appliedAt = (record: HealingAction): string | undefined => {
  const { actedAt, verification, trial } = record.status ?? {};
  const phase = phaseOf(record);
  if (record.spec.mode === 'DryRun' || ['Undoing', 'Undone'].includes(phase)) return undefined;
  if (isStopgapRecord(record))
    return verification?.startedAt ?? (phase === 'Succeeded' ? actedAt : undefined);
  const awaitsFirstPod = trial !== undefined && !trial.pod && !trial.completed;
  return record.spec.intents[0]?.verb === 'resize' && awaitsFirstPod ? undefined : actedAt;
};

const timeOrNull = (text: string | undefined): number | null => {
  const ms = text === undefined ? Number.NaN : Date.parse(text);
  return Number.isNaN(ms) ? null : ms;
};

/** Returns whether a record may have suspended Argo CD or Flux, and has not resumed it yet. */
export const isSuspending = ({ spec, status }: HealingAction): boolean =>
  spec.suspension !== undefined &&
  status?.steps !== undefined &&
  status.suspension?.state !== 'Resumed';

/** Returns when a rollback restored the template; `null` if it has not. */
export const revertedAtMs = ({ spec, status }: HealingAction): number | null =>
  timeOrNull(status?.doneAt?.[spec.intents.findIndex(({ verb }) => verb === 'revert')]);

/** The same, or when a revert restored its last object. */
export const restoredAtMs = (record: HealingAction): number | null =>
  revertedAtMs(record) ??
  timeOrNull(
    record.status?.doneAt?.[
      record.spec.intents.findLastIndex(({ verb }) => verb === 'restore' || verb === 'helmDone')
    ],
  );

/** Returns whether a later revert has written the values again that this one replaced. */
export const isTakenBack = ({ metadata }: HealingAction, all: readonly HealingAction[]): boolean =>
  all.some((each) => each.spec.revert?.takesBack === metadata.name && restoredAtMs(each) !== null);

export const isOverwritten = ({ status }: HealingAction): boolean =>
  status?.phase === 'Failed' && status.reason === 'OwnedByController';

/** What it replaced is back, or returns with the next sync. */
export const hasNotLasted = (record: HealingAction): boolean =>
  isOverwritten(record) ||
  ['Redeployed', 'RestoredByParent'].includes(record.status?.suspension?.reason ?? '');

const overwriteOf = (record: HealingAction) =>
  isOverwritten(record) ? { overwritten: record.status?.message ?? '' } : {};

const replacementDetails = ({ spec, status }: HealingAction) => ({
  ...(spec.exceptions && { exceptions: spec.exceptions }),
  ...(status?.replacementRan && { replacementRan: status.replacementRan }),
  ...(status?.newImage && {
    newImage: { ...status.newImage, revision: spec.images?.revision ?? '' },
  }),
});

/** Reduces a record to what budgets, breaker, recurrence and cooldown count. */
export const summarise = (record: HealingAction): ActionSummary => {
  const { spec, status, metadata } = record;
  return {
    name: metadata.name,
    policyUid: policyUidOf(record),
    policyName: spec.policyRef.name,
    action: actionIdOf(record),
    cause: spec.cause.type,
    targetUid: spec.target.uid,
    workloadUid: spec.workload.uid,
    container: spec.target.container,
    live: spec.mode !== 'DryRun',
    phase: phaseOf(record),
    reason: status?.reason ?? null,
    open: isOpen(record) && !isAwaitingApproval(record),
    ...(spec.proposal && { isProposed: true }),
    lineageGeneration: spec.lineageGeneration,
    attempt: spec.step.attempt,
    // Records of the first release lack this field.
    disrupts: spec.predicted.keepsReady !== true,
    // A record without a readable creation time counts as just made: it holds back, it never frees.
    createdAtMs: timeOrNull(metadata.creationTimestamp) ?? Number.MAX_SAFE_INTEGER,
    actedAtMs: timeOrNull(status?.actedAt) ?? timeOrNull(status?.steps?.[0]?.sentAt),
    replacedAtMs: timeOrNull(status?.replacement?.readyAt),
    finishedAtMs: timeOrNull(status?.finishedAt),
    ...(spec.suspension !== undefined && { resumedFor: status?.suspension?.reason ?? null }),
    ...overwriteOf(record),
    ...replacementDetails(record),
    ...(spec.revert !== undefined && { digest: spec.revert.digest }),
    ...(spec.rule !== undefined && { rule: spec.step.name }),
    ...(spec.trial !== undefined && {
      trial: {
        ...spec.trial,
        incident: spec.incidentRef.name,
        onsetMs: Date.parse(spec.cause.since ?? spec.cause.observedAt),
        verdict: status?.trial ? status.trial.verdict : WITHOUT_COMPARISON[status?.reason ?? ''],
        appliedMs: timeOrNull(status?.verification?.startedAt ?? status?.finishedAt),
      },
    }),
    ...(spec.together !== undefined && {
      together: otherPartsOf(record).map((part) => ({
        policyUid: policyUidOf(part),
        workloadUid: part.spec.workload.uid,
        container: part.spec.target.container,
      })),
    }),
  };
};

/** Returns whether a restart for a symptom asks because of a doubt, which new evidence may remove at any moment. */
export const isDoubtedRestart = (record: HealingAction): boolean =>
  isReplacement(actionIdOf(record)) &&
  isAwaitingApproval(record) &&
  record.spec.approvalReason !== undefined &&
  record.spec.cause.since !== undefined;
