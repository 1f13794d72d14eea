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

/** Returns the revision from before the release that `revision` belongs to. It skips the short-lived steps of that release. */
export const revisionBefore = (revision: Revision, all: Revisions): Revision | undefined => {
  const upToRevision = all.filter(({ number }) => number <= revision.number);
  const older = upToRevision.slice(1);
  const hasLasted = ({ createdAtMs }: Revision, index: number): boolean => {
    const replacedAtMs = upToRevision[index]?.createdAtMs ?? 0;
    return replacedAtMs - createdAtMs >= MIN_REVISION_AGE_MS;
  };
  return older.find(hasLasted) ?? older[0];
};

/** If the rollout of `to` was stuck until `from` came, returns the older revision whose pods served meanwhile. */
export const servedInstead = (
  { from, to, revisions }: Record<'from' | 'to', Revision> & { readonly revisions: Revisions },
  { peers = [], nowMs = 0 }: HealthFacts,
): Revision | undefined => {
  const hasServingPod = ({ hash }: Revision): boolean =>
    peers.some(({ templateHash, ready, deleting }) => templateHash === hash && ready && !deleting);
  // A revision that was scaled after `from` came still had pods at that time.
  const wasScaledSince = ({ scaledAtMs }: Revision): boolean =>
    scaledAtMs >= from.createdAtMs && scaledAtMs <= nowMs;
  if (hasServingPod(to)) return undefined;
  return revisions
    .filter(({ number, createdAtMs }) => number < to.number && createdAtMs < to.createdAtMs)
    .find((revision) => hasServingPod(revision) || wasScaledSince(revision));
};

/**
 * Returns whether the previous revision crashed too. The onset of crashes starts again with each template, so the only
 * sign is an undo of the previous revision that was still waiting when the newest came.
 */
const previousCrashedToo = (
  [newest, previous]: Revisions,
  { release, history = [] }: HealthFacts,
): boolean => {
  if (newest === undefined || previous === undefined) return false;
  if (release?.kind !== 'None' || release.fault !== 'crashes') return false;
  return history.some(({ action, createdAtMs, actedAtMs, finishedAtMs }) => {
    const wasForPrevious = createdAtMs >= previous.createdAtMs && createdAtMs < newest.createdAtMs;
    const wasStillWaiting = actedAtMs === null && (finishedAtMs ?? Infinity) >= newest.createdAtMs;
    return isUndo(action) && wasForPrevious && wasStillWaiting;
  });
};

/** Returns the oldest revision for which an undo was created during this fault, while that revision was the current one. */
const blamedEarlier = (all: Revisions, facts: HealthFacts): Revision | undefined => {
  const { sinceMs = Number.NaN, history = [] } = facts;
  const undos = history.filter(({ action }) => isUndo(action));
  const blamed = all.findLast(({ createdAtMs: rolledOutMs }, index) => {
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
 * Returns the revision that the fault began with. An onset in metrics is the start of an export interval, so it may be a
 * little earlier than that revision.
 */
const firstFaulty = (all: Revisions, facts: HealthFacts): Revision | undefined => {
  const { sinceMs = Number.NaN, release } = facts;
  const blamed = blamedEarlier(all, facts);
  if (blamed && sinceMs - blamed.createdAtMs <= BEFORE_MS.listed) return blamed;

  // A contrast shows that the previous pods were healthy.
  const [newest] = all;
  const isCompared = release?.kind === 'Contrast' || release?.kind === 'Pending';
  if (isCompared && (newest?.createdAtMs ?? 0) <= sinceMs + 2 * AFTER_MS.reported) return newest;

  const isNearOnset = ({ createdAtMs, template }: Revision, index: number): boolean => {
    if (createdAtMs <= sinceMs) return createdAtMs >= sinceMs - BEFORE_MS.usual;
    // A mere restart just after the onset is a response to the fault.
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
  const beganWith = faulty && !cameFromUndo(faulty, revisions, facts) ? faulty : newest;
  const before = revisionBefore(beganWith, revisions);
  if (before === undefined) return undefined;
  const to = servedInstead({ from: beganWith, to: before, revisions }, facts) ?? before;

  const isOlderFault = beganWith !== newest && sinceMs < newest.createdAtMs - AFTER_MS.reported;
  const isUsualTarget = to === revisionBefore(newest, revisions);
  return isOlderFault || !isUsualTarget ? { to, beganWith } : undefined;
};
