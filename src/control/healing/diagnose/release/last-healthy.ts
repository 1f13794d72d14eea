// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the last revision that was healthy, for revisions.ts to roll back to. Users often respond to a bad release with
 * a restart or with another release, so the previous revision may have the fault too.
 */

import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { AFTER_MS, BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { DEPLOY_MS } from '../../../../base/domain/diagnosis/deploy.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../kubernetes/objects/replica-owner.ts';
import type { VerdictFacts } from './facts.ts';
import { couldBeCause } from './relevance.ts';

/** A template that was replaced sooner was one step of a release, such as `set image` before `set env`. */
const MIN_REVISION_AGE_MS = 60_000;

export interface Revision {
  readonly number: number;
  /** The `templateHash` of its pods. */
  readonly hash: string;
  readonly createdAtMs: UnixMs;
  /** How many pods its ReplicaSet wants; 0 for a StatefulSet. */
  readonly replicas: number;
  /** When its replicas were last set; 0 if unknown, as for a StatefulSet. */
  readonly scaledAtMs: UnixMs;
  /** Whether the workload left this revision and later returned to it. */
  readonly isReused: boolean;
  readonly template: unknown;
  readonly changeCause: string | undefined;
}

/** Newest first. */
type Revisions = readonly Revision[];
export type HealthFacts = Partial<
  Pick<VerdictFacts, 'read' | 'peers' | 'history' | 'sinceMs' | 'nowMs' | 'release' | 'evidence'>
>;

/**
 * Returns the revision from before the release that `revision` belongs to. It skips the short-lived steps of that
 * release. If all older revisions were short-lived, it returns the one right before.
 */
export const revisionBefore = (revision: Revision, all: Revisions): Revision | undefined => {
  const upToRevision = all.filter(({ number }) => number <= revision.number);
  const older = upToRevision.slice(1);
  const hasLasted = ({ createdAtMs }: Revision, index: number): boolean => {
    // `older` is `upToRevision` without its first item, so the same index there is the next newer revision.
    const replacedAtMs = upToRevision[index]?.createdAtMs ?? 0;
    return replacedAtMs - createdAtMs >= MIN_REVISION_AGE_MS;
  };
  return older.find(hasLasted) ?? older[0];
};

/**
 * Returns an older revision to go back to, if `to` never took over. For example, the rollout of revision 5 got stuck,
 * and the pods of 4 served until 6 came. A rollback of 6 should then return to 4. Returns `undefined` if a pod of `to`
 * serves, or if no older revision had pods when `from` came.
 */
export const servedInstead = (
  { from, to, revisions }: Record<'from' | 'to', Revision> & { readonly revisions: Revisions },
  { peers = [], nowMs = 0 }: HealthFacts,
): Revision | undefined => {
  const hasServingPod = ({ hash }: Revision): boolean =>
    peers.some(({ templateHash, ready, deleting }) => templateHash === hash && ready && !deleting);
  // Old revisions stay at zero replicas. So one that was scaled after `from` came must still have had pods at that
  // time.
  const wasScaledSince = ({ scaledAtMs }: Revision): boolean =>
    scaledAtMs >= from.createdAtMs && scaledAtMs <= nowMs;
  if (hasServingPod(to)) return undefined;
  return revisions
    .filter(({ number, createdAtMs }) => number < to.number && createdAtMs < to.createdAtMs)
    .find((revision) => hasServingPod(revision) || wasScaledSince(revision));
};

/**
 * Returns whether the previous revision crashed too, although nothing but the timing blames the newest. The onset of
 * crashes is dated anew with each template, so it cannot show that. The only sign is an undo of the previous revision
 * that was still waiting when the newest came.
 */
const previousCrashedToo = (
  [newest, previous]: Revisions,
  { release: comparison, history = [] }: HealthFacts,
): boolean => {
  if (newest === undefined || previous === undefined) return false;
  if (comparison?.kind !== 'None' || comparison.fault !== 'crashes') return false;
  return history.some(({ action, createdAtMs, actedAtMs, finishedAtMs }) => {
    const wasForPrevious = createdAtMs >= previous.createdAtMs && createdAtMs < newest.createdAtMs;
    const wasStillWaiting = actedAtMs === null && (finishedAtMs ?? Infinity) >= newest.createdAtMs;
    return isUndo(action) && wasForPrevious && wasStillWaiting;
  });
};

/**
 * Returns a replaced revision that was already blamed for this fault: the oldest for which an undo was created during
 * the fault, while it was the current one. Failing that, it returns the previous revision if that crashed too.
 */
const blamedEarlier = (all: Revisions, facts: HealthFacts): Revision | undefined => {
  const { sinceMs = Number.NaN, history = [] } = facts;
  const undos = history.filter(({ action }) => isUndo(action));
  const blamed = all.findLast(({ createdAtMs: rolledOutMs }, index) => {
    // The newest revision has not been replaced, and gets 0 here, so it is never found.
    const replacedAtMs = all[index - 1]?.createdAtMs ?? 0;
    const fitsOnset = rolledOutMs <= sinceMs + AFTER_MS.reported;
    const hadUndo = undos.some(
      ({ createdAtMs }) =>
        createdAtMs >= Math.max(rolledOutMs, sinceMs) && createdAtMs < replacedAtMs,
    );
    return fitsOnset && hadUndo;
  });
  if (blamed) return blamed;
  return previousCrashedToo(all, facts) ? all[1] : undefined;
};

/**
 * Returns the revision that the fault began with, or `undefined` if none fits. It goes by the strongest sign that it
 * has: an earlier undo, then a comparison of the pods, and last the revision that is nearest to the onset.
 */
const firstFaulty = (all: Revisions, facts: HealthFacts): Revision | undefined => {
  const { sinceMs = Number.NaN, release: comparison } = facts;
  const blamed = blamedEarlier(all, facts);
  if (blamed && sinceMs - blamed.createdAtMs <= BEFORE_MS.listed) return blamed;

  // If a comparison blames the newest pods, or is about to, the fault is theirs. An onset in metrics is the start of an
  // export interval, so it may be a little earlier than their revision.
  const [newest] = all;
  const isCompared = comparison?.kind === 'Contrast' || comparison?.kind === 'Pending';
  if (isCompared && (newest?.createdAtMs ?? 0) <= sinceMs + 2 * AFTER_MS.reported) return newest;

  const isNearOnset = ({ createdAtMs, template }: Revision, index: number): boolean => {
    if (createdAtMs <= sinceMs) return createdAtMs >= sinceMs - BEFORE_MS.usual;
    // The onset may be dated too early, so a revision just after it can be the cause. But not a mere restart, which is
    // someone's response to the fault.
    const isJustAfter = createdAtMs <= sinceMs + AFTER_MS.reported;
    return isJustAfter && couldBeCause(template, all[index + 1]?.template);
  };
  const distanceMs = ({ createdAtMs }: Revision): number => Math.abs(createdAtMs - sinceMs);
  return all.filter(isNearOnset).sort((a, b) => distanceMs(a) - distanceMs(b))[0];
};

/** Returns whether an undo may have made a revision current. The revision before it is then a bad one. */
const cameFromUndo = (
  revision: Revision,
  all: Revisions,
  { history = [] }: HealthFacts,
): boolean => {
  // An undo reuses an old ReplicaSet, which is then older than the revision before it.
  const predecessor = all[all.indexOf(revision) + 1];
  const isInOrder = (predecessor?.createdAtMs ?? Infinity) <= revision.createdAtMs;
  if (!isInOrder) return true;
  // An undo can also create a new revision, which then appears at about the time when the undo acted.
  return history.some(
    ({ action, actedAtMs }) =>
      isUndo(action) && Math.abs((actedAtMs ?? 0) - revision.createdAtMs) <= DEPLOY_MS.usual,
  );
};

/**
 * Returns the revision to go back to, and the one that the fault began with. Returns `undefined` if only the last release
 * is to be undone.
 */
export const furtherBack = (
  revisions: Revisions,
  facts: HealthFacts,
): Record<'to' | 'beganWith', Revision> | undefined => {
  const [newest] = revisions;
  const { sinceMs, evidence } = facts;
  if (newest === undefined || sinceMs === undefined || evidence?.deadlock) return undefined;
  // Under GitOps, a suspended sync or a pull request covers the commits of only one release.
  if (gitToolOf(at(facts.read, 'workload'), 'template') !== null) return undefined;

  const faulty = firstFaulty(revisions, facts);
  // Going back behind a revision that an undo made current would bring back the release that was undone.
  const beganWith = faulty && !cameFromUndo(faulty, revisions, facts) ? faulty : newest;
  const before = revisionBefore(beganWith, revisions);
  if (before === undefined) return undefined;
  const to = servedInstead({ from: beganWith, to: before, revisions }, facts) ?? before;

  // The result is needed if the fault is clearly older than the last release, or if the target differs from that of an
  // ordinary rollback.
  const isOlderFault = beganWith !== newest && sinceMs < newest.createdAtMs - AFTER_MS.reported;
  const isUsualTarget = to === revisionBefore(newest, revisions);
  return isOlderFault || !isUsualTarget ? { to, beganWith } : undefined;
};
