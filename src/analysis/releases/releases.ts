// SPDX-License-Identifier: Apache-2.0

import { isRootOf } from '../../base/domain/diagnosis/disturbance.ts';
import type { ComparedRelease, WatchedRelease } from '../../base/domain/diagnosis/release.ts';
import { type ReleaseSuspicion, suspicionOf } from '../../base/domain/diagnosis/release.ts';
import { type Evidence, subjectKey } from '../../base/domain/evidence/evidence.ts';
import {
  COMPARED_MS,
  REQUEST_GROUPS,
  UNATTRIBUTED_TEXT,
} from '../../base/domain/evidence/sources.ts';
import type { AnalysisAnswer, AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { DiagnosisCache } from '../diagnosis/diagnosis.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import { SeriesSources } from '../triggers/series-sources.ts';
import { type WorkloadView, workloadView } from '../triggers/symptom.ts';
import { Triggers } from '../triggers/triggers.ts';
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

/** Runs a diagnosis only if a trigger fires for the workload, or the release does worse. */
const suspicionAbout = (
  use: Use,
  { workload }: WatchedRelease,
  { result, fault }: NonNullable<ReleaseWatch['attempt']>,
  { firing, nowMs }: { readonly firing: readonly Evidence[]; readonly nowMs: UnixMs },
): ReleaseSuspicion | undefined => {
  const diagnosis = use(DiagnosisCache);
  const all = firing.length === 0 ? [] : diagnosis.at(nowMs);
  const diagnosed = suspicionOf(
    all.find((each) => isRootOf(each, workload.uid)),
    firing,
  );
  if (diagnosed !== undefined || result.verdict !== 'Bad') return diagnosed;
  const { sinceMs = nowMs, measures = {} } = fault ?? {};
  const release = diagnosis.evidenceOn(
    workload,
    { sinceMs, buildsUp: measures['buildsUp'] === 1, baseline: result.baseline },
    nowMs,
  );
  return release && { workload, release, sinceMs, measures };
};

const reportOf = (
  use: Use,
  watched: WatchedRelease,
  { attempt }: ReleaseWatch,
  now: { readonly firing: readonly Evidence[]; readonly nowMs: UnixMs },
): ComparedRelease[] => {
  if (attempt === null) return [];
  const { id, result, startedAtMs, changedAtMs } = attempt;
  const { namespace, uid } = watched.workload;
  const sinceMs = startedAtMs - COMPARED_MS;
  const mayBeForged =
    (result.reason === 'Errors' || result.reason === 'Slow') &&
    use(SeriesSources).of({ namespace, workloads: [uid], groups: REQUEST_GROUPS, sinceMs })
      .isUnattributed;
  const message = mayBeForged ? `${result.message}; ${UNATTRIBUTED_TEXT}` : result.message;
  const release = { workloadUid: watched.workload.uid, startedAtMs, ...id, ...result, message };
  const suspicion = watched.isBad ? undefined : suspicionAbout(use, watched, attempt, now);
  if (suspicion?.release.template === id.template) return [{ ...release, suspicion }];
  return watched.isWanted || now.nowMs - changedAtMs <= REPORTED_MS ? [release] : [];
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
    const symptoms = Map.groupBy(use(Triggers).firing(), subjectKey);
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
      return reportOf(use, each, followed.watch, {
        firing: symptoms.get(workloadUid) ?? [],
        nowMs,
      });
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
