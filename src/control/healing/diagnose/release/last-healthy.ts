// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the last revision that was healthy. People answer a bad release with a restart or with another release, so the
 * previous revision may have the fault too. Pure.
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
  /** What its pods have as their `templateHash`. */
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

/** Returns the revision from before the release that one belongs to. */
export const revisionBefore = (revision: Revision, all: Revisions): Revision | undefined => {
  const rest = all.filter(({ number }) => number <= revision.number);
  const hasLasted = ({ createdAtMs }: Revision, index: number): boolean =>
    (rest[index]?.createdAtMs ?? 0) - createdAtMs >= MIN_REVISION_AGE_MS;
  return rest.slice(1).find(hasLasted) ?? rest[1];
};

/** If the rollout of `to` was stuck until `from` came, returns the older revision whose pods served meanwhile. */
export const servedInstead = (
  { from, to, revisions }: Record<'from' | 'to', Revision> & { readonly revisions: Revisions },
  { peers = [], nowMs = 0 }: HealthFacts,
): Revision | undefined => {
  const serves = ({ hash }: Revision): boolean =>
    peers.some(({ templateHash, ready, deleting }) => templateHash === hash && ready && !deleting);
  return (serves(to) ? [] : revisions)
    .filter(({ number, createdAtMs }) => number < to.number && createdAtMs < to.createdAtMs)
    .find(
      (each) => serves(each) || (each.scaledAtMs >= from.createdAtMs && each.scaledAtMs <= nowMs),
    );
};

/** Crashes are dated for each template. The previous one had them too if its undo was still waiting when the next came. */
const crashedBefore = (
  [newest, previous]: Revisions,
  { release, history = [] }: HealthFacts,
): boolean =>
  newest !== undefined &&
  previous !== undefined &&
  release?.kind === 'None' &&
  release.fault === 'crashes' &&
  history.some(
    ({ action, createdAtMs, actedAtMs, finishedAtMs }) =>
      isUndo(action) &&
      actedAtMs === null &&
      createdAtMs >= previous.createdAtMs &&
      createdAtMs < newest.createdAtMs &&
      (finishedAtMs ?? Infinity) >= newest.createdAtMs,
  );

/** The revision that the fault began with. An onset in metrics is the start of an export, and so may precede it. */
const firstFaulty = (all: Revisions, facts: HealthFacts): Revision | undefined => {
  const { sinceMs = Number.NaN, release, history = [] } = facts;
  const wasBlamed = ({ createdAtMs: fromMs }: Revision, index: number): boolean =>
    fromMs <= sinceMs + AFTER_MS.reported &&
    history.some(
      ({ action, createdAtMs }) =>
        isUndo(action) &&
        createdAtMs >= Math.max(fromMs, sinceMs) &&
        createdAtMs < (all[index - 1]?.createdAtMs ?? 0),
    );
  const blamed = all.findLast(wasBlamed) ?? (crashedBefore(all, facts) ? all[1] : undefined);
  if (blamed && sinceMs - blamed.createdAtMs <= BEFORE_MS.listed) return blamed;
  // A contrast shows that the previous pods were well.
  const isCompared = release?.kind === 'Contrast' || release?.kind === 'Pending';
  if (isCompared && (all[0]?.createdAtMs ?? 0) <= sinceMs + 2 * AFTER_MS.reported) return all[0];
  const isNear = ({ createdAtMs, template }: Revision, index: number): boolean =>
    createdAtMs <= sinceMs
      ? createdAtMs >= sinceMs - BEFORE_MS.usual
      : createdAtMs <= sinceMs + AFTER_MS.reported &&
        couldBeCause(template, all[index + 1]?.template);
  const distance = ({ createdAtMs }: Revision): number => Math.abs(createdAtMs - sinceMs);
  return all.filter(isNear).sort((a, b) => distance(a) - distance(b))[0];
};

/** The revision before an undo is the one that was bad. */
const cameFromUndo = (revision: Revision, all: Revisions, { history = [] }: HealthFacts): boolean =>
  !((all[all.indexOf(revision) + 1]?.createdAtMs ?? Infinity) <= revision.createdAtMs) ||
  history.some(
    ({ action, actedAtMs }) =>
      isUndo(action) && Math.abs((actedAtMs ?? 0) - revision.createdAtMs) <= DEPLOY_MS.usual,
  );

/** Returns where to go back to, and the revision that the fault began with; `undefined`: the last release alone is undone. */
export const furtherBack = (
  revisions: Revisions,
  facts: HealthFacts,
): Record<'to' | 'beganWith', Revision> | undefined => {
  const [[newest], raw, { sinceMs, evidence }] = [revisions, at(facts.read, 'workload'), facts];
  if (newest === undefined || sinceMs === undefined || evidence?.deadlock) return undefined;
  // A suspension and a pull request cover the commits of one release.
  if (gitToolOf(raw, 'template') !== null) return undefined;
  const first = firstFaulty(revisions, facts);
  const from = first === undefined || cameFromUndo(first, revisions, facts) ? newest : first;
  const before = revisionBefore(from, revisions);
  if (before === undefined) return undefined;
  const to = servedInstead({ from, to: before, revisions }, facts) ?? before;
  const isOlderFault = from !== newest && sinceMs < newest.createdAtMs - AFTER_MS.reported;
  return isOlderFault || to !== revisionBefore(newest, revisions)
    ? { to, beganWith: from }
    : undefined;
};
