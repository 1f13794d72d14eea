// SPDX-License-Identifier: Apache-2.0
/** Puts a change that kube-state-metrics has shown into the context of what the watches have seen. Pure. */

import { isMetadataOnly, type ObservedChange } from '../../../base/domain/diagnosis/change.ts';
import { belongsToRelease, DEPLOY_MS } from '../../../base/domain/diagnosis/deploy.ts';
import type { SeenJob } from '../../../base/domain/diagnosis/migration.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { type Consumer, usesOfChange } from './reach.ts';

/** What is known of one namespace. */
export interface Context {
  readonly changes: readonly ObservedChange[];
  readonly jobs: readonly SeenJob[];
  readonly consumers: readonly Consumer[];
  /** When an object last got the labels of another version. */
  readonly relabeledMs: UnixMs;
}

/** Helm stores a revision first, then runs its hooks, and then writes its objects. */
const lastWriteMs = (
  release: ObservedChange,
  untilMs: UnixMs,
  { changes, jobs }: Context,
): UnixMs => {
  const writes = changes.filter(
    (each) => each.manager !== '' && each.atMs <= untilMs && belongsToRelease(each, release),
  );
  const hooks = jobs.filter(
    ({ createdMs }) => createdMs >= release.atMs && createdMs <= release.atMs + DEPLOY_MS.usual,
  );
  return Math.max(
    release.atMs,
    ...writes.map(({ atMs }) => atMs),
    ...hooks.map(({ endedMs = release.atMs }) => endedMs),
  );
};

/** Returns the change with its revision, if it has one; `undefined`: it concerns no workload and no revision. */
export const inContext = (secret: ObservedChange, context: Context): ObservedChange | undefined => {
  const { atMs, earliestMs = atMs } = secret;
  const sinceMs = earliestMs - DEPLOY_MS.usual;
  const users = context.consumers.filter((each) => usesOfChange(secret, each).length > 0);
  const releases = context.changes.filter(
    (each) =>
      each.kind === 'Release' && each.atMs <= atMs && lastWriteMs(each, atMs, context) >= sinceMs,
  );
  const release =
    releases.findLast((each) => users.some((user) => belongsToRelease(user, each))) ??
    releases.at(-1);
  if (release === undefined && users.length === 0) return undefined;
  const isRelabeled =
    context.relabeledMs >= sinceMs ||
    context.changes.some((each) => each.atMs >= sinceMs && isMetadataOnly(each));
  return {
    ...secret,
    ...(isRelabeled && secret.operation === 'Updated' && { mayBeUnchanged: true }),
    // The revision dates it better than two scrapes do.
    ...(release && {
      origin: release.origin,
      atMs: Math.max(release.atMs, earliestMs),
      earliestMs: undefined,
    }),
  };
};
