// SPDX-License-Identifier: Apache-2.0
/**
 * Verifies the restart of a leaking pod. The replacement must stay Ready, must not be OOM-killed, and must start with
 * the headroom that the previous pod started with. "Headroom" is the memory left below the limit, and the "floor" is
 * the baseline of the usage, without peaks. That the same code leaks again is not a failure of the restart; the
 * `recurrence` guard limits how soon that may happen.
 *
 * A fast leak is watched for only a quarter of its time to OOM, so that the next restart does not interrupt the
 * verification. Too few samples never count as success.
 */
import type { HealingActionSpec } from '../../../../api/healing-action.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs, humanDuration } from '../../../../base/domain/text/duration.ts';
import { wholeMib } from '../../../../base/domain/text/format.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

/** A signal is fresh within this many ms, or three observed intervals if that is more. */
const FRESH_MS = 60_000;
/** Fraction of the previous headroom that the replacement needs, since no two starts are alike. */
const MIN_HEADROOM = 0.8;
/** The replacement is watched for at most this fraction of its expected time to OOM. */
const WATCHED_RUN_FRACTION = 0.25;

/** The memory samples of the replacement since the restart. */
export interface SampleFacts {
  readonly count: number;
  readonly newestMs: UnixMs;
  /** 30th percentile in bytes. */
  readonly floorBytes: number;
  /** When a steady leak reaches that floor: the same percentile of the samples' times, which may have gaps. */
  readonly floorMs: UnixMs;
}

/** What one check of the verification has found. */
export interface ReplacementFacts {
  readonly spec: HealingActionSpec;
  readonly replacement: { readonly uid: string; readonly readyAtMs: UnixMs };
  /** The replacement as read now; `null`: it is gone. */
  readonly pod: ObservedPod | null;
  /** `null` if there is no sample since the restart, or the analysis was unavailable. */
  readonly samples: SampleFacts | null;
  /** Time since the verification began in ms, by the monotonic clock. */
  readonly elapsedMs: number;
  /** Time in ms since this process began to watch it; less than `elapsedMs` if the operator has restarted. */
  readonly watchedMs: number;
  readonly actedAtMs: UnixMs;
  readonly nowMs: UnixMs;
}

/** What a check concludes. */
export type ReplacementResult =
  | { readonly kind: 'continue' }
  | {
      readonly kind: 'end';
      readonly phase: 'Succeeded' | 'Failed' | 'Inconclusive';
      readonly reason:
        | 'Effective'
        | 'Ineffective'
        | 'OOMKilled'
        | 'ReplacementLost'
        | 'ReplacementNotReady'
        | 'TooFewSamples';
      readonly message: string;
      readonly afterTimeToOomMs: number | null;
    };

/** Reads a measurement of the evidence; `null` if it is absent. */
export const measure = (spec: HealingActionSpec, name: string): number | null => {
  const text = spec.cause.measures[name];
  const value = text === undefined ? Number.NaN : Number(text);
  return Number.isNaN(value) ? null : value;
};

type PodState = Pick<ReplacementFacts, 'spec' | 'pod' | 'replacement'>;

const container = ({ spec, pod }: PodState) =>
  pod?.facts.containers.find(({ name }) => name === spec.target.container);

/** Memory left below the limit before and after the restart, and the rate of the leak. */
interface Headroom {
  /** Headroom of the previous pod when its trend began, in bytes. */
  readonly before: number;
  readonly now: number;
  /** Bytes that have leaked again since the restart, which do not count against it. */
  readonly leakedAgain: number;
  readonly bytesPerMs: number;
}

/** Compares both pods, with the same allowance for peaks above the baseline; `null` if a value is missing. */
const headroomOf = (facts: ReplacementFacts): Headroom | null => {
  const { spec, samples } = facts;
  // A missing measurement becomes NaN, which spreads through the arithmetic and is caught once at the end.
  const value = (name: string): number => measure(spec, name) ?? Number.NaN;
  const limit = value('limitBytes');
  const floor = value('floorBytes');
  const bytesPerMs = value('slopeBytesPerSecond') / 1000;
  // The analysis took the headroom as the limit minus the floor and the peaks, so the peaks are the remainder.
  const peak = Math.max(0, limit - floor - value('headroomBytes'));
  // The old pod's floor when its leak began, found by following the trend backwards. If the leak is younger than the
  // fitted window, that line ends below any memory that the pod ever had, so the lowest real floor bounds it.
  const initialFloor = Math.max(
    measure(spec, 'lowestFloorBytes') ?? 0,
    floor - Math.max(0, bytesPerMs) * value('trendAgeMs'),
  );
  const limitNow = container(facts)?.memoryLimitBytes ?? limit;
  const sinceMs = Math.max(facts.actedAtMs, container(facts)?.startedAtMs ?? 0);
  const untilFloorMs = Math.max(0, (samples?.floorMs ?? Number.NaN) - sinceMs);
  const result = {
    // The old pod may have been resized, which the replacement does not inherit. So the lower limit counts.
    before: Math.min(limit, limitNow) - initialFloor - peak,
    now: limitNow - (samples?.floorBytes ?? Number.NaN) - peak,
    leakedAgain: Math.max(0, bytesPerMs) * untilFloorMs,
    bytesPerMs,
  };
  return Object.values(result).some(Number.isNaN) ? null : result;
};

/** How long the leak takes to fill so many bytes. */
const lastsMs = (bytes: number, { bytesPerMs }: Headroom): number =>
  bytesPerMs > 0 ? Math.max(0, bytes) / bytesPerMs : Number.POSITIVE_INFINITY;

const end = (
  phase: 'Succeeded' | 'Failed' | 'Inconclusive',
  reason: Extract<ReplacementResult, { kind: 'end' }>['reason'],
  message: string,
  afterTimeToOomMs: number | null = null,
): ReplacementResult => ({ kind: 'end', phase, reason, message, afterTimeToOomMs });

/** Checks the status of the replacement, regardless of telemetry; `null` if nothing is wrong. */
export const evaluatePod = (facts: PodState): ReplacementResult | null => {
  const { pod, replacement } = facts;
  if (pod === null || pod.facts.uid !== replacement.uid) {
    return end(
      'Inconclusive',
      'ReplacementLost',
      'the replacement was deleted before it was verified',
    );
  }
  const name = `pod ${pod.facts.namespace}/${pod.facts.name}`;
  // The pod is new, so any OOM kill happened after the restart.
  if (container(facts)?.lastTermination?.reason === 'OOMKilled') {
    return end('Failed', 'OOMKilled', `${name} was OOM-killed during verification`);
  }
  if (pod.facts.deleting) {
    return end('Inconclusive', 'ReplacementLost', `${name} is being deleted`);
  }
  // A later transition than the recorded one means that it was not Ready in between.
  if (pod.readySinceMs === null || pod.readySinceMs > replacement.readyAtMs) {
    return end('Failed', 'ReplacementNotReady', `${name} did not stay Ready`);
  }
  return null;
};

const isFresh = ({ samples, actedAtMs, nowMs }: ReplacementFacts): boolean => {
  if (samples === null) return false;
  const intervalMs = (samples.newestMs - actedAtMs) / Math.max(1, samples.count);
  return nowMs - samples.newestMs <= Math.max(FRESH_MS, 3 * intervalMs);
};

/** Returns which data is missing for a verdict; `null` if there is enough. */
const missingData = (facts: ReplacementFacts, headroom: Headroom | null): string | null => {
  const { minSamples } = facts.spec.limits.verify;
  const count = facts.samples?.count ?? 0;
  if (count < minSamples || !isFresh(facts)) {
    return `${count} samples of ${facts.spec.cause.quantity} since the action, but ${minSamples} fresh samples are required`;
  }
  return headroom === null ? 'the headroom cannot be computed: a measurement is missing' : null;
};

/**
 * Evaluates one verification check. A problem with the pod ends it at once; the headroom is judged only at the end of
 * the window.
 */
export const evaluateReplacement = (facts: ReplacementFacts): ReplacementResult => {
  const podFailure = evaluatePod(facts);
  if (podFailure !== null) return podFailure;
  const { initialDelay, window } = facts.spec.limits.verify;
  const headroom = headroomOf(facts);
  const missing = missingData(facts, headroom);
  const fullWindowMs = durationMs(window);
  const timeToOomMs =
    headroom === null ? Number.POSITIVE_INFINITY : lastsMs(headroom.before, headroom);
  // The window is shortened for a fast leak, but only once there is enough data for a verdict.
  const windowMs =
    missing === null ? Math.min(fullWindowMs, WATCHED_RUN_FRACTION * timeToOomMs) : fullWindowMs;
  const endsAfterMs = durationMs(initialDelay) + windowMs;
  if (facts.elapsedMs < endsAfterMs) return { kind: 'continue' };

  const leftMs = headroom === null ? null : lastsMs(headroom.now, headroom);
  if (missing !== null || headroom === null) {
    // Samples sent before this process started are lost, so it watches a whole window itself.
    if (facts.watchedMs < endsAfterMs) return { kind: 'continue' };
    return end('Inconclusive', 'TooFewSamples', missing ?? '', leftMs);
  }
  const lasts =
    leftMs !== null && Number.isFinite(leftMs) ? `, enough for ${humanDuration(leftMs)}` : '';
  const compared = `${wholeMib(headroom.now)} of memory left below its limit${lasts}; before its memory grew, the old pod had ${wholeMib(headroom.before)} left`;
  return headroom.now + headroom.leakedAgain >= MIN_HEADROOM * headroom.before
    ? end('Succeeded', 'Effective', `the new pod stayed Ready and has ${compared}`, leftMs)
    : end('Failed', 'Ineffective', `the replacement has only ${compared}`, leftMs);
};
