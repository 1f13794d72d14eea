// SPDX-License-Identifier: Apache-2.0
/** The history of a workload's pods. The API server shows only their current state, and forgets deleted ones. */

import type { ContainerFacts, ObjectDelta } from '../../base/domain/cluster/entity.ts';
import { isOnEachNode } from '../../base/domain/cluster/workload-kinds.ts';
import { backoffMs } from '../../base/domain/runtime/backoff.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

const KEPT = { runs: 24, losses: 8, templates: 4 } as const;
/** The kubelet's backoff between restarts. */
const BACKOFF = { firstMs: 10_000, maxMs: 300_000 };
/** The allowance for scheduling and image pull, if the start of a container was not seen. */
const START_MS = 20_000;
const TOGETHER_MS = 5_000;

/** A run of a container that has ended. */
export interface Run {
  readonly podUid: string;
  readonly template: string;
  readonly endedMs: UnixMs;
  readonly lengthMs: number;
  /** Its pod had been seen Ready before it ended. */
  readonly wasReady: boolean;
}

/** A Ready pod that stopped serving, other than by a rollout. */
export interface Loss {
  readonly podUid: string;
  readonly template: string;
  readonly nodeName: string | null;
  readonly atMs: UnixMs;
  readonly how: 'NodeLost' | 'Removed' | 'NotReady';
}

/** When the pods of a template became Ready. */
export interface Arrival {
  readonly firstReadyMs: UnixMs;
  /** The newest start of a container that became Ready. */
  readonly lastStartedMs: UnixMs;
  /** The shortest time from the start of a container until its pod was Ready. */
  readonly startMs: number;
  /** The longest that a pod had run without an exit when it was deleted, other than by a rollout. */
  readonly deletedAfterMs?: number;
  /** The time in which pods of other templates served beside these, weighted by their share of the serving pods. */
  readonly othersServedMs?: number;
}

interface Pod {
  readonly containers: readonly ContainerFacts[];
  readonly nodeName: string | null;
  readonly hasBeenReady: boolean;
}

/** The first run that ended after its pod had been Ready. Of several that ended together, the longest. */
export const firstServingRun = (runs: readonly Run[]): Run | undefined =>
  runs
    .filter(({ wasReady }) => wasReady)
    .filter(({ endedMs }, _, [first]) => endedMs <= (first?.endedMs ?? 0) + TOGETHER_MS)
    .sort((a, b) => b.lengthMs - a.lengthMs)[0];

/** The kubelet's minimum total backoff between `runs` runs. */
const totalBackoffMs = (runs: number): number => {
  let waitedMs = 0;
  for (let run = 1; run < Math.min(runs, 1_000); run += 1) waitedMs += backoffMs(BACKOFF, run);
  return waitedMs;
};

/** Runs that were not seen separately count as one. A run that was too short to be seen running has length 0. */
const endedRun = (
  now: ContainerFacts,
  before: ContainerFacts | undefined,
  wasReady: boolean,
): Run[] => {
  const endedMs = now.lastTermination?.finishedAtMs;
  if (endedMs === undefined || endedMs === before?.lastTermination?.finishedAtMs) return [];
  const startedMs =
    before === undefined ? now.podCreatedAtMs + START_MS : (before.startedAtMs ?? endedMs);
  const waitedMs = totalBackoffMs(now.restartCount - (before?.restartCount ?? 0));
  const { ref, templateHash: template } = now;
  return [
    {
      podUid: ref.pod.uid,
      template,
      endedMs,
      wasReady,
      lengthMs: Math.max(0, endedMs - startedMs - waitedMs),
    },
  ];
};

/** Many pods in a crash loop would soon displace the runs that show how it began, and that the previous template had it too. */
const keptRuns = (runs: readonly Run[]): readonly Run[] => {
  const notable = [...Map.groupBy(runs.toReversed(), ({ template }) => template).values()]
    .slice(0, KEPT.templates)
    .flatMap((own) => [own[0], own.at(-1), firstServingRun(own.toReversed())]);
  return runs.filter((run, at) => at >= runs.length - KEPT.runs || notable.includes(run));
};

/** A DaemonSet deletes an outdated pod as soon as it is not Ready, so its crash is seen together with its deletion. */
const isDeletedForCrash = ({ ref, lastTermination }: ContainerFacts): boolean =>
  isOnEachNode(ref.workload?.kind ?? '') &&
  lastTermination?.reason !== 'Completed' &&
  lastTermination?.isStopped !== true;

const howLost = (now: ContainerFacts | undefined): Loss['how'] | null => {
  if (now?.podTrouble?.state === 'NodeLost') return 'NodeLost';
  if (now === undefined || now.podLeaving === true) return 'Removed';
  return now.podReady ? null : 'NotReady';
};

export class PodHistory {
  /** Oldest first. */
  runs: readonly Run[] = [];
  losses: readonly Loss[] = [];
  /** When the workload last got a Ready pod after having none; 0: not seen. */
  recoveredMs: UnixMs = 0;
  /** When a pod of a previous template last stopped serving; 0: not seen. */
  previousServedMs: UnixMs = 0;
  /** The containers of the last pod that was deleted while it served. */
  lastRemoved: readonly ContainerFacts[] = [];
  /** The template whose last pull has found no image. The back-off that follows may not say why. */
  withoutImage: string | undefined;
  readonly arrivals = new Map<string, Arrival>();
  readonly #pods = new Map<string, Pod>();
  #ready = 0;
  /** The number of pods that get requests, by template, and since when that has not changed. */
  readonly #serving = new Map<string, number>();
  #servingSinceMs: UnixMs = 0;

  /** `null`: the pod is not scheduled, or not known. */
  nodeOf(podUid: string): string | null {
    return this.#pods.get(podUid)?.nodeName ?? null;
  }

  /** @param current the template that the workload runs or rolls out; `undefined`: it has had only one */
  apply(delta: ObjectDelta, current: string | undefined, nowMs: UnixMs): void {
    const { podUid } = delta;
    const before = this.#pods.get(podUid);
    const wasDown = this.arrivals.size > 0 && this.#ready === 0;
    const containers = delta.kind === 'upsert' ? delta.containers : [];
    const [was, now] = [before?.containers[0], containers[0]];
    const wasReady = before?.hasBeenReady === true;
    const hasBeenReady = wasReady || now?.podReady === true;
    if (delta.kind === 'delete') this.#pods.delete(podUid);
    else
      this.#pods.set(podUid, {
        containers,
        nodeName: delta.placement?.nodeName ?? null,
        hasBeenReady,
      });
    this.#ready += Number(now?.podReady === true) - Number(was?.podReady === true);
    this.#noteServing(was, now, nowMs);
    if (wasDown && this.#ready > 0) this.recoveredMs = nowMs;
    if (now?.podReady === true) this.#arrive(now, nowMs);
    this.#notePull(now);
    const ended = containers
      .filter((each) => !each.podLeaving || (was && !was.podLeaving && isDeletedForCrash(each)))
      .flatMap((each) =>
        endedRun(
          each,
          before?.containers.find(({ ref }) => ref.container === each.ref.container),
          wasReady,
        ),
      );
    if (ended.length > 0) this.runs = keptRuns([...this.runs, ...ended]);
    if (was?.podReady === true && was.podLeaving !== true)
      this.#noteLoss(was, now, { before, current, nowMs });
  }

  #noteServing(was: ContainerFacts | undefined, now: ContainerFacts | undefined, nowMs: UnixMs) {
    const all = [...this.#serving.values()].reduce((sum, count) => sum + count, 0);
    for (const [template, count] of this.#serving) {
      const known = this.arrivals.get(template);
      if (known === undefined || count === all) continue;
      const addedMs = (nowMs - this.#servingSinceMs) * (1 - count / all);
      const othersServedMs = (known.othersServedMs ?? 0) + addedMs;
      this.arrivals.set(template, { ...known, othersServedMs });
    }
    this.#servingSinceMs = nowMs;
    this.#countServing(was, -1);
    this.#countServing(now, 1);
  }

  #countServing(pod: ContainerFacts | undefined, change: number): void {
    if (pod?.podReady !== true || pod.podLeaving === true) return;
    const count = (this.#serving.get(pod.templateHash) ?? 0) + change;
    if (count > 0) this.#serving.set(pod.templateHash, count);
    else this.#serving.delete(pod.templateHash);
  }

  #notePull(now: ContainerFacts | undefined): void {
    if (now?.podTrouble?.isImageMissing !== undefined)
      this.withoutImage = now.podTrouble.isImageMissing ? now.templateHash : undefined;
  }

  #noteLoss(
    was: ContainerFacts,
    now: ContainerFacts | undefined,
    {
      before,
      current,
      nowMs,
    }: { before: Pod | undefined; current: string | undefined; nowMs: UnixMs },
  ): void {
    const how = howLost(now);
    if (how === null) return;
    const { nodeName = null, containers = [] } = before ?? {};
    if (how === 'Removed') this.lastRemoved = containers;
    const template = was.templateHash;
    const isPrevious = template !== (current ?? template);
    if (isPrevious && template !== '') this.previousServedMs = nowMs;
    if (how === 'Removed' && isPrevious) return;
    if (how === 'Removed') this.#noteDeletion(template, containers, nowMs);
    const loss = { podUid: was.ref.pod.uid, template, nodeName, atMs: nowMs, how };
    this.losses = [...this.losses, loss].slice(-KEPT.losses);
  }

  #noteDeletion(template: string, containers: readonly ContainerFacts[], nowMs: UnixMs): void {
    const known = this.arrivals.get(template);
    if (known === undefined) return;
    const ranMs = nowMs - Math.max(...containers.map(({ startedAtMs }) => startedAtMs ?? nowMs));
    const deletedAfterMs = Math.max(ranMs, known.deletedAfterMs ?? 0);
    this.arrivals.set(template, { ...known, deletedAfterMs });
  }

  #arrive(
    { templateHash, podCreatedAtMs, readyAfterMs, startedAtMs }: ContainerFacts,
    nowMs: UnixMs,
  ): void {
    const readyMs = readyAfterMs === undefined ? nowMs : podCreatedAtMs + readyAfterMs;
    const known = this.arrivals.get(templateHash);
    this.arrivals.set(templateHash, {
      ...known,
      firstReadyMs: Math.min(readyMs, known?.firstReadyMs ?? Infinity),
      lastStartedMs: Math.max(startedAtMs ?? 0, known?.lastStartedMs ?? 0),
      startMs: Math.min(readyMs - (startedAtMs ?? podCreatedAtMs), known?.startMs ?? Infinity),
    });
    dropOldest(this.arrivals, KEPT.templates);
  }
}
