// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers the pods of a workload that a kubelet has evicted. One eviction is no outage. It is reported if the
 * replacement is evicted too, or finds no node.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { type Evaluation, type Finding, quoted } from './finding.ts';

/**
 * An eviction loop is over when a replacement has lived twice as long as the last evicted pod. That time is kept
 * between `least` and `most`. After three evictions in a row, the upper bound is `afterThree`.
 */
const CALM_MS = { least: 120_000, most: 600_000, afterThree: 86_400_000 } as const;
const MAX_EVICTIONS = 8;
/** A pod that was created within this time of an eviction is taken to be the replacement. */
const SAME_TIME_MS = 60_000;

interface Eviction {
  readonly pod: PodFacts;
  readonly atMs: UnixMs;
  /** From the pod's status. Missing if only an Event says why the pod ended, as when its containers exit with 0. */
  readonly explanation: string | undefined;
}

/** Returns whether the containers of a pod will not run again. */
export const hasEnded = ({ phase }: PodFacts): boolean =>
  phase === 'Failed' || phase === 'Succeeded';

/**
 * Returns the eviction of a pod that has ended, as a list of at most one. A node shutdown ends pods in the same way,
 * but is as ordinary as a drain, and does not count.
 */
const evictionOf = ({ facts, obstacle }: ObservedPod): readonly Eviction[] => {
  if (!hasEnded(facts) || /Terminated|Shutdown/.test(obstacle?.reason ?? '')) return [];
  // Every rollout deletes pods, and those end too. Without a reason in its status, such a pod was not evicted.
  if (facts.deleting && obstacle === undefined) return [];
  const ends = facts.containers.map(({ lastTermination }) => lastTermination?.finishedAtMs ?? 0);
  const atMs = Math.max(facts.createdAtMs, facts.notReadySinceMs ?? 0, ...ends);
  return [{ pod: facts, atMs, explanation: obstacle && quoted(obstacle) }];
};

const explanationOf = (
  { pod, explanation }: Eviction,
  { eventsOf }: Evaluation,
): string | undefined => {
  if (explanation !== undefined) return explanation;
  const event = eventsOf(pod)?.find(({ reason }) => reason === 'Evicted');
  return event && quoted(event);
};

const findingOf = ({ pod }: Eviction, sinceMs: UnixMs, explanation: string): Finding => ({
  reason: 'Evicted',
  message: `the kubelet has ended pod ${pod.name}: ${explanation}`,
  fix: "compare the pod's use of memory and ephemeral storage with its requests and limits, and relieve the node",
  command: `describe pod/${pod.name}`,
  pods: [pod],
  sinceMs,
});

/**
 * The last pods of a workload that a kubelet has evicted or rejected. They are remembered because a StatefulSet
 * deletes them at once.
 */
export class Evictions {
  /** Newest first. */
  #recent: readonly Eviction[] = [];

  /** Adds the evictions that the pods show now to the remembered ones. */
  follow(pods: readonly ObservedPod[]): void {
    const all = [...pods.flatMap(evictionOf), ...this.#recent];
    if (all.length === 0) return;
    // The map keeps the last entry for each pod, so an eviction stays as it was first seen.
    this.#recent = [...new Map(all.map((each) => [each.pod.uid, each])).values()]
      .sort((a, b) => b.atMs - a.atMs)
      .slice(0, MAX_EVICTIONS);
  }

  /** Finds that a replacement was evicted as well. The workload may have all its replicas in between. */
  loop(evaluation: Evaluation): Finding | null {
    const { nowMs } = evaluation;
    const [last] = this.#recent;
    if (last === undefined) return null;
    const livedMs = last.atMs - last.pod.createdAtMs;
    const previous = this.#predecessorOf(last);
    if (previous === undefined) return null;
    // Two evictions that are hours apart may be chance, but three are not.
    const mostMs = this.#predecessorOf(previous) ? CALM_MS.afterThree : CALM_MS.most;
    const calmMs = Math.min(mostMs, Math.max(CALM_MS.least, 2 * livedMs));
    // No loop: the last pod lived too long for one, or its replacement has by now.
    if (livedMs >= calmMs || nowMs - last.atMs >= calmMs) return null;
    // The Events of the last eviction may not have been read yet. The previous eviction is quoted until they are.
    const lastExplanation = explanationOf(last, evaluation);
    const previousExplanation = explanationOf(previous, evaluation);
    const explanation = lastExplanation ?? previousExplanation;
    // Nothing confirms that the kubelet ended these pods.
    if (explanation === undefined) return null;
    const finding = findingOf(
      lastExplanation ? last : previous,
      previous.atMs,
      `${explanation}; that happens to the replacements too`,
    );
    // After a long time without an eviction, the workload probably serves. Any other finding then matters more.
    return { ...finding, isLatent: nowMs - last.atMs >= CALM_MS.most };
  }

  /** Finds the evicted pod that this pod was created to replace. */
  #predecessorOf({ pod: { createdAtMs } }: Eviction): Eviction | undefined {
    return this.#recent.find(
      ({ pod, atMs }) =>
        pod.createdAtMs < createdAtMs && Math.abs(createdAtMs - atMs) <= SAME_TIME_MS,
    );
  }

  /** Reports the eviction as the reason, if the pod that finds no node replaces an evicted pod. */
  explain(finding: Finding, evaluation: Evaluation): Finding {
    const [pod] = finding.pods ?? [];
    const waitsForNode = pod?.nodeName === null;
    if (!waitsForNode) return finding;
    const eviction = this.#recent.find(
      ({ atMs }) => Math.abs(pod.createdAtMs - atMs) <= SAME_TIME_MS,
    );
    if (eviction === undefined) return finding;
    const explanation = explanationOf(eviction, evaluation);
    if (!explanation) return finding;
    return findingOf(eviction, finding.sinceMs, `${explanation}; ${finding.message}`);
  }
}
