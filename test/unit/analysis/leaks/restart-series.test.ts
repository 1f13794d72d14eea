// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Verdicts } from '../../../../src/analysis/leaks/verdicts.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { factsOf, gaugeOf, viewOf } from '../view-of.ts';

const LIMIT = 256 * 2 ** 20;
const WITH_ROOM = { memoryLimitBytes: 2 * LIMIT, originalLimitBytes: LIMIT };
const FRAME = { resolutionMs: 10_000, windowBuckets: 120 };
const DUE = { lower80TimeToOomMs: 30_000, horizonMs: 60_000, replacementMs: 30_000 };

/**
 * Each of six pods nearly fills its limit, gets room, fills that too, and is restarted.
 * @param residentShare the resident part of the working set, if it is known
 * @returns the measures of the last pod
 */
const afterFiveRestarts = (residentShare?: number): Evidence['measures'] => {
  let leak: Evidence;
  const plateaus = new Verdicts(
    { ...FRAME, analysisIntervalMs: 10_000, detect: () => [leak] },
    { givesRoom: true, isTimed: false },
  );
  let nowMs = 0;
  const rounds = [0, 1, 2, 3, 4, 5].flatMap((pod) => {
    const { ref } = factsOf();
    const subject = { ...ref, pod: { ...ref.pod, uid: `pod-${pod}` } };
    const own = { ref: subject, podCreatedAtMs: nowMs, startedAtMs: nowMs };
    leak = { subject, firing: true, classification: 'leak', measures: DUE } as unknown as Evidence;
    return [0.98, 1.97].flatMap((share) => {
      nowMs += 300_000;
      const gauge = (part: number) =>
        gaugeOf({ timeMs: [nowMs], value: [part * share * LIMIT] }, { ...FRAME, nowMs });
      const gauges = {
        'container.memory.working_set': gauge(1),
        ...(residentShare && { 'container.memory.rss': gauge(residentShare) }),
      };
      const facts = factsOf({ ...own, ...(share > 1 && WITH_ROOM) });
      return plateaus.detect(viewOf(FRAME.resolutionMs, [{ facts, gauges }]), nowMs);
    });
  });
  return rounds.at(-1)!.measures;
};

it.each([
  ['is unknown', undefined],
  ['stays below the original limit', 0.4],
])('counts the restarts of pods with room whose resident memory %s', (_, residentShare) => {
  const { unprovenRestarts, reachedLimit } = afterFiveRestarts(residentShare);
  expect({ unprovenRestarts, reachedLimit }).toEqual({ unprovenRestarts: 5 });
});

it('counts none once resident memory has passed the original limit', () => {
  const { unprovenRestarts, reachedLimit } = afterFiveRestarts(0.9);
  expect({ unprovenRestarts, reachedLimit }).toEqual({ reachedLimit: 1 });
});
