// SPDX-License-Identifier: Apache-2.0
/**
 * Finds containers whose memory baseline grows towards their limit. Without a `resolution` it evaluates several at once
 * (`ladder.ts`) and chooses when to act. With one, every duration is a multiple of it.
 */

import { containerKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { type BoundDetector, defineDetector } from '../core/detector.ts';
import type { DetectorView } from '../core/view.ts';
import { chooseMemorySource } from '../windows/memory-source.ts';
import { Ceilings } from './ceilings.ts';
import { FullHeaps } from './full-heaps.ts';
import { Ladder } from './ladder.ts';
import { Level, type LevelSettings } from './level.ts';
import { LiveHeaps } from './live-heap.ts';
import { boundMemoryLeakParams, DEFAULTS, memoryLeakParams } from './params.ts';
import { GivingRoom } from './room.ts';
import { Siblings } from './siblings.ts';
import { afterStartup } from './startup.ts';
import { neededMs, usualReplacementMs, within, withReplacementTime } from './urgency.ts';
import { Verdicts } from './verdicts.ts';

/** One day of five-minute buckets. */
const WINDOW_BUCKETS = 288;
const ANALYSIS_BUCKETS = 2;
const LEAST_POINTS = 12;
/** Within this many buckets of the OOM kill, any growth counts. */
const LAST_BUCKETS = 6;

class FixedResolution implements BoundDetector {
  readonly resolutionMs: number;
  readonly windowBuckets = WINDOW_BUCKETS;
  readonly analysisIntervalMs: number;
  readonly #level: Level;
  readonly #horizonMs: number;

  constructor(setting: LevelSettings, horizonMs: number) {
    this.resolutionMs = setting.resolutionMs;
    this.analysisIntervalMs = ANALYSIS_BUCKETS * setting.resolutionMs;
    this.#level = new Level(setting);
    this.#horizonMs = horizonMs;
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const urgency = within(this.#horizonMs, LAST_BUCKETS * this.resolutionMs);
    const containers = view.containers();
    const replacementMs = usualReplacementMs(containers.map(({ facts }) => facts));
    const evidence = containers.map((container) => {
      const source = chooseMemorySource(container, nowMs);
      const found = this.#level.evaluate({ container, source, nowMs, urgency });
      return withReplacementTime(found, neededMs(replacementMs, found.sampleIntervalMs));
    });
    const keys = containers.map(({ facts: { ref } }) => containerKey(ref.pod.uid, ref.container));
    this.#level.keepOnly(new Set(keys));
    return evidence;
  }
}

const bound = defineDetector({
  id: 'MemoryLeak',
  title: 'The memory baseline grows towards the limit',
  needs: ['metrics'],
  params: boundMemoryLeakParams,
  reference:
    'Sen 1968 (trend), Huber 1981 (regression), Schwarz 1978 (shapes), Gibbs and Candès 2021 (intervals)',
  bind: (params, trigger) => {
    const minSlopeBytesPerHour = params.minSlopeBytesPerHour ?? DEFAULTS.minSlopeBytesPerHour;
    const general = { trigger, detector: 'MemoryLeak', minSlopeBytesPerHour };
    const { resolution, horizon } = params;
    const withRoom = (trend: BoundDetector): BoundDetector => {
      const isTimed = (resolution ?? horizon) !== undefined;
      const givesRoom = params.room !== undefined;
      // A heap fills whatever the working set does, so it overrules the test for a cache.
      const tested = new LiveHeaps(new Verdicts(trend, { givesRoom, isTimed }));
      const asks = params.room === 'AfterApproval';
      return givesRoom ? new GivingRoom(tested, { trigger, asks }) : tested;
    };
    if (resolution === undefined) {
      const horizonMs = horizon === undefined ? null : durationMs(horizon);
      const trend = new Ceilings(new Ladder(general, horizonMs));
      return afterStartup(
        new FullHeaps(withRoom(horizonMs === null ? new Siblings(trend) : trend)),
      );
    }
    const setting = { ...general, resolutionMs: durationMs(resolution), leastPoints: LEAST_POINTS };
    const horizonMs = durationMs(horizon ?? DEFAULTS.horizon);
    return afterStartup(withRoom(new Ceilings(new FixedResolution(setting, horizonMs))));
  },
});

/** A policy cannot set what the operator adds to the parameters. */
export const memoryLeak = { ...bound, params: memoryLeakParams };
