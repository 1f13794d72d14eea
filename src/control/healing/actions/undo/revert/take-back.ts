// SPDX-License-Identifier: Apache-2.0
/**
 * Handles a revert that has made things worse. The previous version may fail more requests than the deploy did, as when
 * a program has migrated its data by itself.
 *
 * `ifWorse` detects that during verification. `takeBackFor` then proposes a second revert, and `takenBack` gives it the
 * values of the deploy. That brings the first fault back, so it always needs approval.
 */

import type { HealingAction } from '../../../../../api/healing-action.ts';
import type { IncidentProblem } from '../../../../../api/incident-problems.ts';
import type { RevertProposal } from '../../../../../base/domain/actions/revert.ts';
import type { ComparedStep } from '../../../../../base/domain/actions/trial.ts';
import { FIELD_MANAGER } from '../../../../../base/domain/cluster/cluster.ts';
import type { Cause } from '../../../../../base/domain/diagnosis/cause.ts';
import {
  isHomeostatChange,
  MOUNT_DELAY_MS,
  type ObservedChange,
} from '../../../../../base/domain/diagnosis/change.ts';
import { deploysIn } from '../../../../../base/domain/diagnosis/deploy.ts';
import { subjectKey } from '../../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { phaseOf } from '../../../../../kubernetes/objects/healing-action.ts';
import { at, listAt, timeAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { VerifyInput, VerifyResult } from '../../../execute/action.ts';
import {
  allWithin,
  endedAs,
  lastingRise,
  share,
  WINDOW_MS,
} from '../../../execute/shared/verdict.ts';
import type { PlanInput } from '../../../plan/remedy.ts';
import { placeOf } from './adapters.ts';
import { isDeleted, type ObjectEdit, type Reversal } from './edits.ts';
import { needsUndo } from './scope.ts';

const MAX_WORKLOADS = 24;
/** For how long after a revert taking it back is offered. */
const OFFERED_MS = 3_600_000;

const workloadsIn = ({ spec }: HealingAction) =>
  [spec, ...(spec.together ?? [])].map(({ workload }) => workload);

const objectsIn = (record: HealingAction) => [
  ...workloadsIn(record),
  ...(record.spec.revert?.fields ?? []),
];

const actedMsOf = ({ status }: HealingAction): UnixMs => Date.parse(status?.actedAt ?? '');

/**
 * Whether a recent change outside the undone deploy may be what fails. From when a change counts depends on its object:
 * - an object of the revert: once the revert has finished, since its own writes may lack a field manager
 * - another object of the undone deploy: once the revert was planned, since earlier changes are that deploy
 * - any other object: unless it had its whole effect before the compared window began
 */
const mayBeOtherChange = (record: HealingAction, changes: readonly ObservedChange[]): boolean => {
  const revertedKeys = objectsIn(record).map(keyOf);
  const plannedMs = Date.parse(record.metadata.creationTimestamp);
  const isUndone = ({ object, atMs }: ObservedChange): boolean =>
    revertedKeys.includes(keyOf(object)) && atMs < plannedMs;
  const deployed = deploysIn(changes).flatMap((each) =>
    each.changes.some(isUndone) ? each.changes : [],
  );
  const countsFromMs = (change: ObservedChange): UnixMs => {
    if (revertedKeys.includes(keyOf(change.object)))
      return Date.parse(record.status?.finishedAt ?? '');
    return deployed.includes(change) ? plannedMs : plannedMs - MOUNT_DELAY_MS - WINDOW_MS.before;
  };
  return changes.some((change) => {
    const { kind, atMs, earliestMs = atMs } = change;
    return (needsUndo(change) || kind === 'Flag') && earliestMs >= countsFromMs(change);
  });
};

/** When the revert has taken effect. Without new pods, the values of a mounted file need time to spread. */
const effectiveMsOf = ({ spec, status }: HealingAction): UnixMs => {
  const { objects = [] } = spec.revert ?? {};
  const isMounted =
    objects.every(({ group }) => group === '') &&
    objects.some(({ resource }) => resource === 'configmaps');
  return Date.parse(status?.verification?.startedAt ?? '') + (isMounted ? MOUNT_DELAY_MS : 0);
};

export const isComparisonDue = ({ record, nowMs }: VerifyInput): boolean => {
  const elapsedMs = nowMs - effectiveMsOf(record);
  return elapsedMs >= WINDOW_MS.least && elapsedMs <= WINDOW_MS.most;
};

/** The parts of an object, in `managedFields`, that a deploy writes and no controller does. */
const DEPLOYED_PARTS = [
  ['f:data'],
  ['f:binaryData'],
  ['f:spec', 'f:template'],
  ['f:spec', 'f:ports'],
  ['f:spec', 'f:selector'],
  ['f:spec', 'f:rules'],
];

/**
 * Returns `result` unless another deploy or edit has followed the revert, after which the failures say nothing about
 * it. Fields that were handed back keep their time, and so do not count.
 */
const unlessChangedSince = (
  { record, answers }: VerifyInput,
  result: VerifyResult,
): VerifyResult | undefined => {
  const { namespace } = record.metadata;
  for (const object of objectsIn(record)) {
    const as = keyOf(object);
    const request = { ...placeOf({ ...object, namespace }), verb: 'get' } as const;
    if (answers[as] === undefined) return { kind: 'ask', as, question: { kind: 'read', request } };
    const isChanged = listAt(answers, as, 'object', 'metadata', 'managedFields').some(
      (each) =>
        at(each, 'manager') !== FIELD_MANAGER &&
        (timeAt(each, 'time') ?? 0) > actedMsOf(record) &&
        DEPLOYED_PARTS.some((path) => at(each, 'fieldsV1', ...path)),
    );
    if (isChanged) return undefined;
  }
  return result;
};

/**
 * Ends a revert after which more requests fail. Returns `undefined` if they do not, or if that is not known. A result
 * of kind `ask` has the caller fetch data, and call again with it in `answers`.
 */
export const ifWorse = (
  check: VerifyInput,
  problems: readonly IncidentProblem[],
): VerifyResult | undefined => {
  const { record, answers, nowMs } = check;
  if (mayBeOtherChange(record, check.changes?.() ?? [])) return undefined;
  const actedMs = actedMsOf(record);
  const effectiveMs = effectiveMsOf(record);
  const sinceMs = actedMs - WINDOW_MS.before;
  const uids = new Set([
    ...workloadsIn(record).map(({ uid }) => uid),
    ...problems.map((each) => each.workloadUid),
  ]);
  const steps: ComparedStep[] = [];
  for (const workloadUid of [...uids].slice(0, MAX_WORKLOADS)) {
    const answer = answers[workloadUid];
    const query = {
      kind: 'compared-requests',
      workloadUid,
      // No pod is singled out, and slow requests do not count as failed.
      podUid: '',
      slowMs: undefined,
      sinceMs,
      nowMs,
    } as const;
    if (answer === undefined)
      return { kind: 'ask', as: workloadUid, question: { kind: 'query', query } };
    // The query has failed, so it is not known whether more requests fail.
    if (answer.kind !== query.kind) return undefined;
    // A workload with requests only before or only after the revert would distort the comparison.
    const sides = [
      allWithin(answer.steps, sinceMs, actedMs),
      allWithin(answer.steps, effectiveMs, nowMs),
    ];
    if (sides.every(({ total }) => total > 0)) steps.push(...answer.steps);
  }
  const rise = lastingRise(steps, actedMs, effectiveMs);
  if (rise === undefined) return undefined;
  const { before, after } = rise;
  const worsened = {
    beforePercent: Math.round(100 * share(before)),
    afterPercent: Math.round(100 * share(after)),
  };
  const message = `${worsened.afterPercent} % of the requests fail since the revert, and ${worsened.beforePercent} % did before`;
  return unlessChangedSince(check, {
    ...endedAs('Worse', message),
    measurements: { samples: Math.round(after.total), worsened },
  });
};

/**
 * Whether the diagnosis confirms a cause that the revert cannot have brought about: a node, a zone, DNS, or another
 * workload that is down or crashes. Mere errors of another workload do not count, since a caller's may well come from
 * the revert.
 */
const hasOtherCause = (record: HealingAction, cause?: Cause | null): boolean => {
  if (!cause?.isConfirmed) return false;
  const { kind, party } = cause;
  if (kind === 'Node' || kind === 'Zone' || kind === 'Dns') return true;
  const isOutside = workloadsIn(record).every(({ uid }) => uid !== party.workload?.uid);
  return isOutside && (kind === 'Unavailable' || kind === 'Crash');
};

/**
 * Proposes to take back the last revert that made things worse. The new failures may have an Incident of their own, so
 * all reverts of the namespace are considered.
 */
export const takeBackFor = ({
  changes,
  incident,
  suspects = [],
  nowMs,
}: PlanInput): RevertProposal | undefined => {
  const records = (incident && changes?.state.actions(incident.metadata.namespace)) ?? [];
  const failing = new Set(changes?.symptoms.map(subjectKey));
  const wasOffered = ({ metadata }: HealingAction): boolean =>
    records.some(
      (each) =>
        each.spec.revert?.takesBack === metadata.name &&
        !['Blocked', 'Expired'].includes(phaseOf(each)),
    );
  const concernsIncident = (revert: HealingAction): boolean =>
    revert.spec.incidentRef.name === incident?.metadata.name ||
    workloadsIn(revert).some(({ uid }) => failing.has(uid));
  const isOnlyExplanation = (revert: HealingAction): boolean =>
    suspects.every(({ change }) => isHomeostatChange(change) || change.atMs < actedMsOf(revert)) &&
    !mayBeOtherChange(revert, changes?.state.changes.in(revert.metadata.namespace, 0) ?? []) &&
    !hasOtherCause(revert, changes?.cause);
  const record = records.findLast(
    (each) =>
      each.status?.verification?.worsened &&
      // The stored values are only a part of what Helm has restored.
      each.spec.revert?.helm === undefined &&
      nowMs - actedMsOf(each) < OFFERED_MS &&
      concernsIncident(each) &&
      isOnlyExplanation(each) &&
      !wasOffered(each),
  );
  if (record === undefined) return undefined;
  const { name } = record.metadata;
  const { beforePercent, afterPercent } = record.status?.verification?.worsened ?? {};
  return {
    objects: [],
    takesBack: { name, actedMs: actedMsOf(record) },
    workloads: workloadsIn(record).map(keyOf),
    summary: `${afterPercent} % of the requests fail since HealingAction ${name} undid a change, and ${beforePercent} % did before`,
    doubts: [
      {
        reason: 'EarlierFix',
        text: 'the first fault comes back with these values, and still needs a fix',
      },
    ],
  };
};

/**
 * Splits a field that has all pod annotations into one field for each; any other field stays as it is. The revert's
 * restart may have added an annotation since, so the map as a whole would match neither side.
 */
const byAnnotation = (field: ObjectEdit['fields'][number]): ObjectEdit['fields'] =>
  field.path.join('.') === 'spec.template.metadata.annotations'
    ? Object.keys(field.healthy ?? field.changed ?? {}).map((key) => ({
        path: [...field.path, key],
        healthy: at(field.healthy, key),
        changed: at(field.changed, key),
      }))
    : [field];

/**
 * Builds the revert that undoes a stored one, by swapping its healthy and changed values. An object that the stored
 * revert has created again is not deleted.
 * @param done the stored revert; `undefined` if its values are lost, which leads to a refusal
 */
export const takenBack = (
  { objects: _, ...texts }: RevertProposal,
  done: Reversal | undefined,
): Reversal => ({
  ...texts,
  ...(done === undefined && {
    refusal: "the operator's Secret no longer has the values that it replaced",
  }),
  edits: (done?.edits ?? [])
    .filter((each) => !isDeleted(each))
    .map((each) => ({
      ...each,
      manager: FIELD_MANAGER,
      atMs: texts.takesBack?.actedMs ?? each.atMs,
      fields: each.fields
        .flatMap(byAnnotation)
        .map(({ path, healthy, changed }) => ({ path, healthy: changed, changed: healthy })),
    })),
});
