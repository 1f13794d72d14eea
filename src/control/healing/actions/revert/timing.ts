// SPDX-License-Identifier: Apache-2.0
/** When it is too early to ask for a revert, and when a rollback is the better way back. No I/O. */
import type { UnixMs } from '../../../../base/domain/clock.ts';
import { beganAtMs, isReportedByCallers, subjectKey } from '../../../../base/domain/evidence.ts';
import type { WorkloadFacts } from '../../../../base/domain/healing.ts';
import type { RevertProposal } from '../../../../base/domain/revert.ts';
import { RECOVERY_LAG_MS } from '../../diagnose/causes/cases.ts';
import { MIN_CRASHES } from './approval.ts';
import { harmsRequests, isOf, matters, type Scope } from './scope.ts';

/** A poll of the ConfigMaps is due by then. */
const POLL_MS = 90_000;
/** Most doubts end by themselves within this time, and so do the exits of pods that wait for one another. */
const DOUBT_MS = 60_000;
/** What a new pod gets to become Ready, if no other pod shows how long that takes. */
const START_MS = { unknown: 120_000, margin: 30_000 } as const;

const lastMsOf = ({ deploys, suspected }: Scope): UnixMs => (deploys.at(-1) ?? suspected).toMs;

/** Returns since when the pods of a deploy have served; -Infinity if they fail, and Infinity while they may yet start. */
const servingSinceMs = (
  scope: Scope,
  workload: WorkloadFacts,
  fromMs: UnixMs,
  nowMs: UnixMs,
): number[] => {
  const pods = scope.podsOf(workload).filter(({ facts }) => !facts.deleting);
  const tookMs = pods.flatMap(({ facts, readySinceMs }) =>
    readySinceMs === null ? [] : readySinceMs - facts.createdAtMs,
  );
  const startMs = Math.min(START_MS.unknown, ...tookMs) * 2 + START_MS.margin;
  return pods
    .filter(({ facts }) => facts.createdAtMs > fromMs - 1_000)
    .map(({ facts: { containers, createdAtMs, startsUntilMs = 0 }, readySinceMs }) => {
      if (containers.some(({ restartCount }) => restartCount >= MIN_CRASHES)) return -Infinity;
      if (readySinceMs !== null) return readySinceMs;
      // The image may still be on its way.
      const startedMs = Math.max(
        ...containers.map(({ startedAtMs }) => startedAtMs ?? createdAtMs + START_MS.unknown),
      );
      return nowMs < Math.max(startsUntilMs, startedMs + startMs) ? Infinity : -Infinity;
    });
};

/** A deploy that follows the failure may be its fix, until its pods fail too or the symptoms outlast it. */
const mayBeFixed = (scope: Scope, onsetMs: UnixMs, nowMs: UnixMs): boolean => {
  const last = scope.deploys.at(-1) ?? scope.suspected;
  if (
    scope.deploys.length === 1 ||
    last.fromMs <= onsetMs + (last === scope.suspected ? START_MS.margin : 0)
  )
    return false;
  const times = [...scope.workloads].flatMap((each) =>
    servingSinceMs(scope, each, last.fromMs, nowMs),
  );
  return (
    !times.includes(-Infinity) &&
    nowMs < Math.max(last.toMs, ...times) + RECOVERY_LAG_MS + START_MS.margin
  );
};

export const isTooEarly = (scope: Scope, { deploy }: RevertProposal, nowMs: UnixMs): boolean => {
  const { context, suspect, first } = scope;
  const onsetMs = Math.min(...context.symptoms.map(beganAtMs));
  const isUnread =
    deploy !== undefined &&
    nowMs < deploy.toMs + POLL_MS &&
    [...scope.workloads].some(({ ref }) =>
      context.state.changes
        .configMapReads(ref)
        .some(({ readMs }) => readMs !== null && readMs < deploy.toMs),
    );
  if (isUnread || mayBeFixed(scope, onsetMs, nowMs)) return true;
  if (suspect.change.kind !== 'Template' || suspect.change.operation !== 'Updated') return false;
  const isLikely = suspect.verdict === 'Certain' || suspect.verdict === 'Likely';
  return (
    (!isLikely && nowMs < onsetMs + DOUBT_MS) ||
    scope
      .podsOf(first)
      .some(
        ({ isStarting, facts }) =>
          isStarting &&
          facts.createdAtMs < lastMsOf(scope) + DOUBT_MS &&
          nowMs < (facts.startsUntilMs ?? 0),
      )
  );
};

/** One new template is left to `rollback`, unless none of its triggers would fire: the pods are Ready, and only others fail. */
export const isForRollback = (scope: Scope, { objects }: RevertProposal): boolean => {
  const { first, context } = scope;
  const [only, ...others] = scope.changes.filter(matters);
  const isAlone =
    only?.kind === 'Template' &&
    only.operation === 'Updated' &&
    others.length === 0 &&
    objects.every(
      (each) => isOf(each, first) && each.kinds.length === 1 && each.keptPaths.length === 0,
    );
  if (!isAlone || context.symptoms.some(({ outage }) => outage?.service !== undefined))
    return false;
  return (
    first.readyReplicas < first.presentReplicas ||
    context.symptoms.some(
      (each) => subjectKey(each) === first.ref.uid && !isReportedByCallers(each),
    )
  );
};

/** No verdict on a release makes its rollback possible while its settings would stay, so none is waited for. */
export const rulesOutRollback = (
  scope: Scope,
  { objects }: RevertProposal,
  nowMs: UnixMs,
): boolean =>
  objects.some(
    ({ object, mayBePruned, keptPaths }) =>
      (object.kind === 'ConfigMap' && !mayBePruned) || keptPaths.length > 0,
  ) &&
  scope.changes.some((each) => isOf(each, scope.first) && matters(each)) &&
  (harmsRequests(scope.context) || nowMs >= lastMsOf(scope) + DOUBT_MS);
