// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps one mistake from repeating in every replica. Caches fill in step, and look like a leak until they are full. If
 * all pods are replaced before that, none ever shows where the growth ends, and their replacements go the same way.
 *
 * So only the first pod is replaced by the estimated replacement time, which is generous. That measures the real time,
 * and the others wait for as long as it still lets each be replaced in turn. If one levels off, later pods wait below
 * its level too. If none does, no pod waits for a day.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { chooseMemorySource } from '../windows/memory-source.ts';
import { isDue, measureOf } from './evaluation.ts';
import { hasPeaks, MAX_INTERVAL_MS, NOISE_SHARE, steadyLeftMs } from './measured-headroom.ts';
import { TemplateHistory } from './template-history.ts';
import { COUNTDOWN_STEP_MS } from './urgency.ts';
import { keyOf, Wrapper } from './wrapper.ts';

/** A pod that waits is to be gone about this long before its limit, or more if a burst between two samples could use that up. */
const MARGIN_MS = 30_000;
/** Pods grow in step if they are due within this many replacement times of the first. */
const IN_STEP = 4;
/** Below this fraction of its limit, a pod says nothing about how the others will reach theirs. */
const HIGH_SHARE = 0.5;

/** The replacement of a first pod, and what has become of its siblings. */
interface Wave {
  readonly first: ContainerFacts;
  readonly evidence: Evidence;
  readonly sinceMs: UnixMs;
  readonly estimatedMs: number;
  /** Until the first pod was gone and all others were Ready; `null`: not yet. */
  tookMs: number | null;
  /** The containers that have been due. One whose wait has ended does not wait again. */
  readonly pods: Map<string, 'waits' | 'goes'>;
}

interface Sibling {
  readonly key: string;
  /** Memory as a fraction of the limit. */
  readonly share: number;
  /** Time until the pod must be gone; `null`: it cannot be predicted closely. */
  readonly spareMs: number | null;
}

const leftMsOf = (evidence: Evidence): number => measureOf(evidence, 'lower80TimeToOomMs');

const anyWaits = ({ pods }: Wave): boolean => [...pods.values()].includes('waits');

const siblingOf = (fine: ContainerView, { evidence }: Wave, nowMs: UnixMs): Sibling => {
  const { newestValue = 0, sampleIntervalMs = 0 } = chooseMemorySource(fine, nowMs)?.gauge ?? {};
  const leftMs = sampleIntervalMs <= MAX_INTERVAL_MS ? steadyLeftMs(fine, evidence, nowMs) : null;
  const marginMs = Math.max(MARGIN_MS, sampleIntervalMs + COUNTDOWN_STEP_MS);
  return {
    key: keyOf(fine.facts.ref),
    share: newestValue / (fine.facts.memoryLimitBytes ?? Infinity),
    spareMs: leftMs === null ? null : leftMs - marginMs,
  };
};

/** Returns the pods whose replacement need not begin yet, if they are replaced one at a time, the most urgent first. */
const withTimeLeft = (queue: readonly Sibling[], turnMs: number): readonly Sibling[] => {
  // They run the same program, so the peaks or bursts of one may be hidden between the samples of another.
  if (queue.some(({ spareMs }) => spareMs === null)) return [];
  let beginMs = Infinity;
  return queue
    .toSorted((a, b) => (b.spareMs ?? 0) - (a.spareMs ?? 0))
    .filter(({ spareMs }) => {
      beginMs = Math.min(beginMs, spareMs ?? 0) - turnMs;
      return beginMs > 0;
    });
};

/** Returns the keys of the containers that can wait. */
const whoCanWait = (
  wave: Wave,
  containers: readonly ContainerView[],
  due: ReadonlyMap<string, Evidence>,
  nowMs: UnixMs,
): readonly string[] => {
  const { first, sinceMs, estimatedMs, tookMs, pods } = wave;
  const same = containers.filter(
    ({ facts: { ref } }) =>
      ref.container === first.ref.container && pods.get(keyOf(ref)) !== 'goes',
  );
  const isRolling = same.some(({ facts }) => facts.templateHash !== first.templateHash);
  if (isRolling || [...due.values()].some(hasPeaks)) return [];
  const siblings = same
    .map((container) => siblingOf(container, wave, nowMs))
    .filter(({ share }) => share > HIGH_SHARE);
  const full = siblings.filter(({ key }) => pods.has(key) && !due.has(key));
  const level = Math.max(...full.map(({ share }) => share));
  const isInStep = nowMs - sinceMs < IN_STEP * estimatedMs;
  const queue = isInStep ? siblings : siblings.filter((each) => !full.includes(each));
  return withTimeLeft(queue, tookMs ?? nowMs - sinceMs + COUNTDOWN_STEP_MS)
    .filter(({ share }) => isInStep || share < level + NOISE_SHARE)
    .map(({ key }) => key);
};

/** The evidence keeps firing, so the Incident stays and an approver is still asked. The samples leave at least the margin. */
const postponed = (evidence: Evidence): Evidence => {
  const measures: Record<string, number> = { ...evidence.measures, horizonMs: MARGIN_MS };
  for (const name of Object.keys(measures))
    if (name.endsWith('TimeToOomMs'))
      measures[name] = Math.max(MARGIN_MS, measureOf(evidence, name));
  return { ...evidence, measures };
};

/** Wraps the analysis of one workload, which must report a container at every step while it is due. */
export class Siblings extends Wrapper implements BoundDetector {
  /** Templates with an OOM kill, or whose pods have waited in vain. */
  readonly #leaks = new TemplateHistory<true>();
  #wave: Wave | null = null;

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const found = this.analysis.detect(view, nowMs);
    if (this.#wave !== null) this.#follow(this.#wave, view.containers(), nowMs);
    if (!found.some(isDue)) return found;
    const due = new Map(found.filter(isDue).map((each) => [keyOf(each.subject), each]));
    for (const { facts } of view.containers()) {
      const end = facts.lastTermination;
      if (end?.reason === 'OOMKilled') this.#leaks.note(facts, true, end.finishedAtMs);
    }
    this.#wave ??= this.#begin([...due.values()], view.containers(), nowMs);
    if (this.#wave === null || this.#leaks.of(this.#wave.first)) return found;
    const { first, pods } = this.#wave;
    const hadWaiting = anyWaits(this.#wave);
    const waiting = new Set(whoCanWait(this.#wave, view.containers(), due, nowMs));
    for (const key of due.keys()) pods.set(key, waiting.has(key) ? 'waits' : 'goes');
    if (hadWaiting && !anyWaits(this.#wave)) this.#leaks.note(first, true, nowMs);
    return found.map((each) =>
      isDue(each) && waiting.has(keyOf(each.subject)) ? postponed(each) : each,
    );
  }

  #begin(due: Evidence[], containers: readonly ContainerView[], nowMs: UnixMs): Wave | null {
    const urgent = due.reduce((a, b) => (leftMsOf(b) < leftMsOf(a) ? b : a));
    const key = keyOf(urgent.subject);
    const first = containers.find(({ facts }) => keyOf(facts.ref) === key)?.facts;
    // A declared ceiling already says where healthy growth ends.
    if (first === undefined || first.heapCeiling !== undefined) return null;
    const estimatedMs = measureOf(urgent, 'replacementMs');
    return {
      first,
      evidence: urgent,
      sinceMs: nowMs,
      estimatedMs,
      tookMs: null,
      pods: new Map([[key, 'goes']]),
    };
  }

  /** Times the first replacement. The wave is remembered for as long as a pod that has waited runs. */
  #follow(wave: Wave, containers: readonly ContainerView[], nowMs: UnixMs): void {
    const { first, sinceMs, estimatedMs, pods } = wave;
    const keys = new Set(containers.map(({ facts }) => keyOf(facts.ref)));
    for (const key of pods.keys()) if (!keys.has(key)) pods.delete(key);
    if (!keys.has(keyOf(first.ref)) && containers.every(({ facts }) => facts.podReady))
      wave.tookMs ??= nowMs - sinceMs;
    const isOver = nowMs - sinceMs >= IN_STEP * estimatedMs;
    const isDeployed = containers.some(({ facts }) => facts.templateHash === first.templateHash);
    if (!isDeployed || (isOver && !anyWaits(wave))) this.#wave = null;
  }
}
