// SPDX-License-Identifier: Apache-2.0
import type { AnalysisAnswer, AnalysisQuery } from '../../domain/analysis.ts';
import type { UnixMs } from '../../domain/clock.ts';
import type { ComparedRelease, WatchedRelease } from '../../domain/release.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { WorkloadView } from '../triggers/symptom.ts';
import type { KnowledgeStore } from '../windows/window-store.ts';
import { ReleaseWatch } from './release-watch.ts';

/** Between releases, the pods of a workload without requests are read only this often. */
const QUIET_MS = 60_000;
/** An amended verdict is reported this long, so that it also reaches a new leader. */
const REPORTED_MS = 600_000;
/** A workload's telemetry does not depend on the window of the view that it is read through. */
const ANY_WINDOW = { resolutionMs: SLICE_MS, windowBuckets: 0 };

interface Followed {
  readonly watch: ReleaseWatch;
  readonly params: string;
  lookedAtMs: UnixMs;
}

const viewOf = (store: KnowledgeStore, watched: WatchedRelease): WorkloadView | null => {
  const containers = store
    .podsOf(watched.workload)
    .flatMap((uid) => store.containersOf(uid))
    .filter(({ ref }) => ref.workload?.uid === watched.workload.uid)
    .filter(({ ref }) => watched.containers?.includes(ref.container) ?? true);
  const refs = containers.slice(0, 1).map(({ ref }) => ({ ...ref, podUid: ref.pod.uid }));
  const { workload } = store.view(refs, ANY_WINDOW);
  return workload === undefined ? null : { ...workload, containers };
};

/** Compares the releases of the workloads that the last query named, and forgets all others. */
export class Releases {
  #followed = new Map<string, Followed>();

  compare(
    store: KnowledgeStore,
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
          : { watch: new ReleaseWatch(each.params), params, lookedAtMs: 0 };
      this.#followed.set(workloadUid, followed);
      if (this.#isDue(followed, each, store, nowMs)) {
        followed.lookedAtMs = nowMs;
        followed.watch.look(each, viewOf(store, each), nowMs);
      }
      const { attempt } = followed.watch;
      if (attempt === null || (!each.isWanted && nowMs - attempt.changedAtMs > REPORTED_MS))
        return [];
      return [{ workloadUid, startedAtMs: attempt.startedAtMs, ...attempt.id, ...attempt.result }];
    });
    return { kind, releases };
  }

  #isDue(
    { watch, lookedAtMs }: Followed,
    watched: WatchedRelease,
    store: KnowledgeStore,
    nowMs: UnixMs,
  ): boolean {
    if (watch.isNew(watched) || watched.isAborted || watch.attempt?.isClosed !== true) return true;
    const pauseMs = Math.abs(nowMs - lookedAtMs);
    if (pauseMs < SLICE_MS) return false;
    const slices = store.workloads.read(watched.workload.uid, 'served', nowMs).served(nowMs);
    return pauseMs >= QUIET_MS || slices.length > 0;
  }
}
