// SPDX-License-Identifier: Apache-2.0
/**
 * Hides the start-up of containers from the leak analysis. What a container loads before its pod is Ready, such as a
 * write-ahead log or a model, its replacement would load too.
 */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BoundDetector } from '../core/detector.ts';
import { withFacts } from './with-facts.ts';

/** The analysis discounts a start this short by itself, and a fast leak needs every sample. */
const SHORT_START_MS = 30_000;

/** Facts whose `startedAtMs` is the end of a long start-up, and `null` until then. */
export interface FactsAfterStartup extends ContainerFacts {
  /** How long that start-up took; Infinity: it goes on. */
  readonly startupMs?: number;
}

export const isStarting = ({ startupMs }: FactsAfterStartup): boolean => startupMs === Infinity;

/**
 * Reads the length of a run's start-up from the pod's status, so that a new operator process knows it too. That process
 * takes a recovery from a failed probe for the end of the start-up, which only costs it the history before.
 */
const startupMsOf = (facts: ContainerFacts, startedAtMs: UnixMs): number => {
  const { podReady, podTrouble, podCreatedAtMs, readyAfterMs } = facts;
  if (podReady) return readyAfterMs === undefined ? 0 : podCreatedAtMs + readyAfterMs - startedAtMs;
  const wasReady = podTrouble !== undefined && podTrouble.sinceMs > startedAtMs;
  return wasReady ? 0 : Infinity;
};

const keyOf = ({ ref }: ContainerFacts): string => containerKey(ref.pod.uid, ref.container);

/** Wraps the analysis of one workload. */
export const afterStartup = (analysis: BoundDetector): BoundDetector => {
  /** The first end of each run's start-up: the status shows only the last change of readiness. */
  let runs = new Map<string, { readonly startedAtMs: UnixMs; readonly startupMs: number }>();
  const runOf = (facts: ContainerFacts, startedAtMs: UnixMs) => {
    const known = runs.get(keyOf(facts));
    return known?.startedAtMs === startedAtMs && known.startupMs < Infinity
      ? known
      : { startedAtMs, startupMs: startupMsOf(facts, startedAtMs) };
  };
  const { resolutionMs, windowBuckets, furtherWindows, analysisIntervalMs } = analysis;
  return {
    resolutionMs,
    windowBuckets,
    analysisIntervalMs,
    ...(furtherWindows && { furtherWindows }),
    save: () => analysis.save?.(),
    restore: (saved) => analysis.restore?.(saved),
    detect: (view, nowMs) => {
      const present: typeof runs = new Map();
      const changed = new Map<string, FactsAfterStartup>();
      for (const { facts } of view.containers()) {
        if (facts.startedAtMs === null) continue;
        const run = runOf(facts, facts.startedAtMs);
        present.set(keyOf(facts), run);
        const { startupMs } = run;
        if (Math.min(startupMs, nowMs - run.startedAtMs) <= SHORT_START_MS) continue;
        const startedAtMs = startupMs === Infinity ? null : run.startedAtMs + startupMs;
        changed.set(keyOf(facts), { ...facts, startedAtMs, startupMs });
      }
      runs = present;
      const shown =
        changed.size === 0 ? view : withFacts(view, (facts) => changed.get(keyOf(facts)) ?? facts);
      return analysis.detect(shown, nowMs);
    },
  };
};
