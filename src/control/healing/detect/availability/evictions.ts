// SPDX-License-Identifier: Apache-2.0

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { type Evaluation, type Finding, quoted } from './finding.ts';

/** A replacement has escaped when it has lived twice as long as the last evicted pod, within these bounds. */
const CALM_MS = { least: 120_000, most: 600_000, afterThree: 86_400_000 } as const;
const MAX_EVICTIONS = 8;
/** A replacement is created, and the status of the evicted pod is written, within this time. */
const SAME_TIME_MS = 60_000;

interface Eviction {
  readonly pod: PodFacts;
  readonly atMs: UnixMs;
  /** Missing if only an Event can say why it has ended, as when its containers exit with 0. */
  readonly words: string | undefined;
}

/** Returns whether the containers of a pod will not run again. */
export const hasEnded = ({ phase }: PodFacts): boolean =>
  phase === 'Failed' || phase === 'Succeeded';

/** A node that shuts down ends its pods in the same way, which is as ordinary as a drain. */
const evictionOf = ({ facts, obstacle }: ObservedPod): readonly Eviction[] => {
  if (!hasEnded(facts) || /Terminated|Shutdown/.test(obstacle?.reason ?? '')) return [];
  // A deleted pod ends too, in every rollout.
  if (facts.deleting && obstacle === undefined) return [];
  const ends = facts.containers.map(({ lastTermination }) => lastTermination?.finishedAtMs ?? 0);
  const atMs = Math.max(facts.createdAtMs, facts.notReadySinceMs ?? 0, ...ends);
  return [{ pod: facts, atMs, words: obstacle && quoted(obstacle) }];
};

const wordsOf = ({ pod, words }: Eviction, { eventsOf }: Evaluation): string | undefined => {
  if (words !== undefined) return words;
  const event = eventsOf(pod)?.find(({ reason }) => reason === 'Evicted');
  return event && quoted(event);
};

const findingOf = ({ pod }: Eviction, sinceMs: UnixMs, words: string): Finding => ({
  reason: 'Evicted',
  message: `the kubelet has ended pod ${pod.name}: ${words}`,
  fix: "compare the pod's use of memory and ephemeral storage with its requests and limits, and relieve the node",
  command: `describe pod/${pod.name}`,
  pods: [pod],
  sinceMs,
});

/** The last pods of a workload that a kubelet has evicted or rejected. A StatefulSet deletes them at once. */
export class Evictions {
  /** Newest first. */
  #known: readonly Eviction[] = [];

  follow(pods: readonly ObservedPod[]): void {
    const all = [...pods.flatMap(evictionOf), ...this.#known];
    if (all.length === 0) return;
    this.#known = [...new Map(all.map((each) => [each.pod.uid, each])).values()]
      .sort((a, b) => b.atMs - a.atMs)
      .slice(0, MAX_EVICTIONS);
  }

  /** Finds that a replacement was evicted as well. The workload may have all its replicas in between. */
  loop(evaluation: Evaluation): Finding | null {
    const { nowMs } = evaluation;
    const [last] = this.#known;
    if (last === undefined) return null;
    const livedMs = last.atMs - last.pod.createdAtMs;
    const replaced = this.#replacedBy(last);
    // Two evictions that are hours apart may be chance.
    const mostMs = replaced && this.#replacedBy(replaced) ? CALM_MS.afterThree : CALM_MS.most;
    const calmMs = Math.min(mostMs, Math.max(CALM_MS.least, 2 * livedMs));
    if (replaced === undefined || livedMs >= calmMs || nowMs - last.atMs >= calmMs) return null;
    // The words of the earlier one bridge the time in which the Events of the last are read.
    const [words, before] = [last, replaced].map((each) => wordsOf(each, evaluation));
    if ((words ?? before) === undefined) return null;
    const sequel = 'that happens to the replacements too';
    const found = findingOf(
      words ? last : replaced,
      replaced.atMs,
      `${words ?? before}; ${sequel}`,
    );
    return { ...found, isLatent: nowMs - last.atMs >= CALM_MS.most };
  }

  #replacedBy({ pod: { createdAtMs } }: Eviction): Eviction | undefined {
    return this.#known.find(
      ({ pod, atMs }) =>
        pod.createdAtMs < createdAtMs && Math.abs(createdAtMs - atMs) <= SAME_TIME_MS,
    );
  }

  /** Puts the eviction first, if the pod that finds no node replaces an evicted one. */
  behind(found: Finding, evaluation: Evaluation): Finding {
    const [pod] = found.pods ?? [];
    if (pod?.nodeName !== null) return found;
    const cause = this.#known.find(({ atMs }) => Math.abs(pod.createdAtMs - atMs) <= SAME_TIME_MS);
    const words = cause && wordsOf(cause, evaluation);
    return cause && words ? findingOf(cause, found.sinceMs, `${words}; ${found.message}`) : found;
  }
}
