// SPDX-License-Identifier: Apache-2.0
/** Memory or a volume that is running out. The detector's own sentence counts down from when it was written, so this uses its values. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { mib } from '../../../base/domain/text/format.ts';

/** A row of `Incident.status.evidence`, or `HealingAction.spec.cause`. */
export interface Observation {
  readonly observedAt: string;
  readonly summary: string;
  readonly measures: Readonly<Record<string, string>>;
  readonly key?: string | undefined;
}

/** What is running out, and when. */
export interface Exhaustion {
  /** A clause without an estimate. */
  readonly text: string;
  /** Follows "expected to". */
  readonly end: string;
  readonly observedMs: UnixMs;
  /** NaN if there is no estimate. */
  readonly endMs: UnixMs;
  /** The memory limit that the estimate assumes. */
  readonly limitBytes?: number;
}

const MIB = 1_048_576;

const rateText = (hourly: number): string =>
  hourly < 1_024 * MIB ? `${mib(hourly, 1)} an hour` : `${mib(hourly / 60, 1)} a minute`;

/** Reads an observation; `null` if nothing is running out in it. @param container whose memory it would be */
export const exhaustionOf = (
  { measures, observedAt, key }: Observation,
  container: string,
): Exhaustion | null => {
  const value = (name: string): number => Number(measures[name]);
  const observedMs = Date.parse(observedAt);
  if (value('fullInMs') >= 0) {
    const volume = key === undefined ? 'a volume' : `volume ${key.split('/').at(-1)}`;
    const text = `${volume} is filling up, with ${Math.floor(100 * value('usedShare'))} % used`;
    return { text, end: 'be full', observedMs, endMs: observedMs + value('fullInMs') };
  }
  const hourly = 3_600 * value('slopeBytesPerSecond');
  // Only a trend that was confirmed as a leak has confirmations.
  if (!(hourly > 0 && value('limitBytes') > 0) || value('confirmations') === 0) return null;
  return {
    text: `the memory of container ${container} grows by ${rateText(hourly)}, with ${mib(Math.min(value('floorBytes'), value('limitBytes')), 1)} of ${mib(value('limitBytes'), 1)} used`,
    end: 'run out of memory',
    observedMs,
    endMs: observedMs + value('ttoMedianTimeToOomMs'),
    limitBytes: value('limitBytes'),
  };
};

/** Says what was observed, in a clause that stays true. */
export const observedText = (observation: Observation, container: string): string =>
  exhaustionOf(observation, container)?.text ?? observation.summary;
