// SPDX-License-Identifier: Apache-2.0

import type { AnalysisAnswer, AnalysisQuery } from '../../base/domain/analysis.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ComparedRelease, WatchedRelease } from '../../base/domain/release.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import { type WorkloadView, workloadView } from '../triggers/symptom.ts';
import { ReleaseWatch } from './release-watch.ts';

/** Between releases, the pods of a workload without requests are read only this often. */
const QUIET_MS = 60_000;
/** An amended verdict is reported this long, so that it also reaches a new leader. */
const REPORTED_MS = 600_000;

interface FollowedWorkload {
  readonly watch: ReleaseWatch;
  readonly params: string;
  evaluatedAtMs: UnixMs;
}

const viewOf = (use: Use, watched: WatchedRelease): WorkloadView | null => {
  const pods = use(PodDirectory);
  const containers = pods
    .podsOf(watched.workload)
    .flatMap((uid) => pods.containersOf(uid))
    .filter(({ ref }) => ref.workload?.uid === watched.workload.uid)
    .filter(({ ref }) => watched.containers?.includes(ref.container) ?? true);
  const workload = containers[0]?.ref.workload;
  return workload ? workloadView(use, workload, containers) : null;
};

/** Compares the releases of the workloads that the last query named, and forgets all others. */
export class Releases {
  #followed = new Map<string, FollowedWorkload>();

  compare(
    use: Use,
    { kind, watched, nowMs }: AnalysisQuery<'releases'>,
  ): AnalysisAnswer<'releases'> {
    const before = this.#followed;
    this.#followed = new Map();
    const releases = watched.flatMap((each): ComparedRelease[] => {
      const workloadUid = each.workload.uid;
      const params = JSON.stringify(each.params);
      const known = before.get(workloadUid);
      const followed =
        known?.params === params
          ? known
          : { watch: new ReleaseWatch(each.params), params, evaluatedAtMs: 0 };
      this.#followed.set(workloadUid, followed);
      if (this.#isDue(followed, each, use, nowMs)) {
        followed.evaluatedAtMs = nowMs;
        followed.watch.look(each, viewOf(use, each), nowMs);
      }
      const { attempt } = followed.watch;
      if (attempt === null || (!each.isWanted && nowMs - attempt.changedAtMs > REPORTED_MS))
        return [];
      return [{ workloadUid, startedAtMs: attempt.startedAtMs, ...attempt.id, ...attempt.result }];
    });
    return { kind, releases };
  }

  #isDue(
    { watch, evaluatedAtMs }: FollowedWorkload,
    watched: WatchedRelease,
    use: Use,
    nowMs: UnixMs,
  ): boolean {
    if (watch.isNew(watched) || watched.isAborted || watch.attempt?.isClosed !== true) return true;
    const pauseMs = Math.abs(nowMs - evaluatedAtMs);
    if (pauseMs < SLICE_MS) return false;
    const slices = use(TrafficStore).served(watched.workload, nowMs);
    return pauseMs >= QUIET_MS || slices.length > 0;
  }
}
