// SPDX-License-Identifier: Apache-2.0
/** The state of a container that has room, and its evidence. See base/domain/evidence/room.ts for the measures. */
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { isInsideHeap } from '../../base/domain/evidence/room.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import { measureOf, withMeasures } from './evaluation.ts';
import { APPROVAL_MS, ofGrowth, recentGrowth, type Step } from './near-limit.ts';
import { withReclaimed } from './page-cache.ts';
import { isNear, type Run } from './plateaus.ts';
import type { TemplateState } from './templates.ts';
import { COUNTDOWN_STEP_MS } from './urgency.ts';

/** A leak in its room is reported this long before its kill, or from this fraction of the limit on, so that an approver has time. */
const REPORTED = { aheadMs: 600_000, share: 0.92 } as const;
/** Memory still rises if it has had a new high within this time, and two samples. */
const RISING_MS = 30_000;
/** Room of less than this fraction of the original limit is little. */
const LITTLE_SHARE = 0.75;
/** Growth that cannot be measured counts as this fraction of the limit per ms: a hundredth in an hour. */
const SLOWEST_SHARE = 0.01 / 3_600_000;
/** So much of the original limit in memory of an unknown kind is worth a word. */
const UNEXPLAINED_SHARE = 0.25;

/** See the diagram in docs/reference/leaks.md. room.ts has the state before these, `NearLimit`. */
type ContainerState = 'HasRoom' | 'Outgrown' | 'LeveledOff' | 'Due';

const leftMs = (evidence: Evidence): number => measureOf(evidence, 'lower80TimeToOomMs');
const slackMs = (evidence: Evidence): number => leftMs(evidence) - measureOf(evidence, 'horizonMs');

const heldBytes = ({ sharedBytes }: Run, { memory }: Step): number =>
  (memory.resident ?? memory.gauge).newestValue + sharedBytes;

/** A process that started under the raised limit may have sized its heap by it, and pass the original one while healthy. */
export const hasPassed = ({ template }: Run, { memory, facts }: Step): boolean =>
  !facts.startedWithRoom && (memory.resident?.newestValue ?? 0) >= template.limitBytes;

/** The trend needs minutes for a result, and a fast leak has none to spare. Returns 0 if the trend decides alone. */
const risingRate = (run: Run, step: Step): number => {
  const { gauge, limitBytes } = step.memory;
  const isRising = gauge.newestSampleMs - run.high.atMs <= RISING_MS + 2 * gauge.sampleIntervalMs;
  // A process that starts in its room loads faster than it grows later.
  if (!isRising || step.facts.startedWithRoom) return 0;
  const { bytesPerMs } = recentGrowth(step.memory);
  const originalBytes = run.template.limitBytes;
  // With little room, a request at the original limit would come too late.
  const neededBytes = bytesPerMs * (APPROVAL_MS + step.replacementMs);
  const isTight = limitBytes - originalBytes < Math.min(neededBytes, LITTLE_SHARE * originalBytes);
  return isTight || heldBytes(run, step) >= originalBytes ? bytesPerMs : 0;
};

/**
 * Predicts the kill under the raised limit. It fires only when that is near, so that nobody is asked for nothing.
 * @param turns how many pods of the workload may have to be replaced in turn
 */
export const forecastInRoom = (run: Run, step: Step, turns: number): Evidence => {
  const { known, memory } = step;
  const { gauge, resident, omits, limitBytes } = memory;
  if (isInsideHeap(known)) return known;
  // The trend follows the working set, but the kernel reclaims the page cache in it before it kills.
  const otherBytes = Math.max(0, gauge.newestValue - (resident ?? gauge).newestValue);
  run.sharedBytes = omits ? Math.min(run.sharedBytes, otherBytes) : 0;
  const forecasts = known.firing ? [withReclaimed(known, otherBytes - run.sharedBytes)] : [];
  const bytesPerMs = risingRate(run, step);
  if (bytesPerMs > 0) {
    const own = ofGrowth(step, bytesPerMs, Math.max(heldBytes(run, step), run.topBytes));
    forecasts.push(withMeasures(own, { horizonMs: measureOf(own, 'replacementMs') }));
  }
  const [first] = forecasts.sort((a, b) => slackMs(a) - slackMs(b));
  if (first === undefined) return known;
  const othersMs = (turns - 1) * measureOf(first, 'replacementMs');
  const isSoon = leftMs(first) < REPORTED.aheadMs + othersMs;
  // An approval must not end the test, unless the request would expire meanwhile.
  const canWait = isSoon && slackMs(first) > othersMs + COUNTDOWN_STEP_MS;
  return {
    ...withMeasures(first, { ...(canWait && { mayLevelOff: 1 }) }),
    firing: isSoon || isNear(first) || heldBytes(run, step) > REPORTED.share * limitBytes,
  };
};

const stateOf = (run: Run, step: Step, template: TemplateState): ContainerState => {
  if (run.isLevel && !isInsideHeap(run.newest)) return 'LeveledOff';
  // A peak that is over, such as that of a snapshot, leaves nothing for a restart to free.
  if (hasPassed(run, step) && (template === 'Untested' || template === 'Leaks')) return 'Due';
  return heldBytes(run, step) >= run.template.limitBytes ? 'Outgrown' : 'HasRoom';
};

/** The rest of the room is the time for the restart, and for its approval. */
const asDue = ({ newest, template }: Run, step: Step): Evidence => {
  const { memory, facts } = step;
  const bytesPerMs = Math.max(
    recentGrowth(memory).bytesPerMs,
    (newest.measures['slopeLowBytesPerSecond'] ?? 0) / 1_000,
    SLOWEST_SHARE * memory.limitBytes,
  );
  const own = ofGrowth(step, bytesPerMs);
  const evidence = newest.firing && leftMs(newest) < leftMs(own) ? newest : own;
  const horizonMs = Math.max(measureOf(evidence, 'horizonMs'), leftMs(evidence) + 1);
  return {
    ...withMeasures(evidence, { horizonMs, mayLevelOff: 0 }),
    summary: `${facts.ref.container}: resident memory has passed the original limit of ${wholeMib(template.limitBytes)}, where the container would have been OOM-killed; it was given room up to ${wholeMib(memory.limitBytes)}`,
  };
};

/** A cache must get its chance to level off, unless little room or a slow start leaves no time for that. */
const asWaiting = ({ newest }: Run): Evidence =>
  newest.firing &&
  !isInsideHeap(newest) &&
  measureOf(newest, 'ttoMedianTimeToOomMs') > measureOf(newest, 'replacementMs')
    ? withMeasures(newest, { awaitsProof: 1, mayLevelOff: 1 })
    : newest;

const EVIDENCE: Record<ContainerState, (run: Run, step: Step) => Evidence> = {
  HasRoom: asWaiting,
  // The test: the forecast for the raised limit decides.
  Outgrown: ({ newest }, { memory: { gauge, limitBytes }, facts }) => ({
    ...newest,
    summary: `${facts.ref.container}: memory has grown to ${wholeMib(gauge.newestValue)}, beyond the original limit; with its room it has ${wholeMib(limitBytes)}`,
  }),
  LeveledOff: (run, step) => ({
    ...withMeasures(run.newest, { leveledBytes: heldBytes(run, step) - run.sharedBytes }),
    firing: false,
  }),
  Due: asDue,
};

export const evidenceInRoom = (run: Run, step: Step, template: TemplateState): Evidence => {
  const state = stateOf(run, step, template);
  const { gauge, resident, omits } = step.memory;
  const originalLimitBytes = run.template.limitBytes;
  const unexplainedBytes =
    resident && omits !== 'Unknown' ? 0 : gauge.newestValue - (resident?.newestValue ?? 0);
  run.isExempt = state === 'Due';
  return withMeasures(EVIDENCE[state](run, step), {
    originalLimitBytes,
    ...(hasPassed(run, step) && { passedLimit: 1 }),
    ...(unexplainedBytes > UNEXPLAINED_SHARE * originalLimitBytes && { unexplainedBytes }),
  });
};
