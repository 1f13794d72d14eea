// SPDX-License-Identifier: Apache-2.0
/**
 * Which of the lives of a container is the present one. After a restart cAdvisor goes on for minutes to tell of the
 * container that has ended, by the same names and often with the present time; only its control group differs, and its
 * memory never changes again. Told apart by that: a life that moves takes the place of one that stands still, or that
 * is no longer reported.
 */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** What was last heard of one life. */
interface Heard {
  readonly life: string;
  readonly series: string;
  readonly timeMs: UnixMs;
  readonly value: number;
}

/** What one sender says of the lives of one container. Immutable. */
export interface ContainerLives {
  readonly present: Heard;
  /** The present life had the same value twice. */
  readonly isStill: boolean;
  readonly others: readonly Heard[];
}

/** A container that restarts all the time leaves so many behind at once. */
const MAX_OTHERS = 4;

/**
 * Takes a sample in.
 * @returns what is known now, and whether the sample is of the present life; `replaced`: the series of the one before,
 * where it has just taken its place
 */
export const followLives = (
  before: ContainerLives | undefined,
  heard: Heard,
): {
  readonly lives: ContainerLives;
  readonly isPresent: boolean;
  readonly replaced?: string;
} => {
  if (before === undefined) {
    return { lives: { present: heard, isStill: false, others: [] }, isPresent: true };
  }
  const { present, isStill, others } = before;
  const isPresent = heard.life === present.life;
  const last = isPresent ? present : others.find(({ life }) => life === heard.life);
  // Sent again, or late: it says nothing of now.
  if (last !== undefined && heard.timeMs <= last.timeMs) return { lives: before, isPresent };
  const moves = last?.value !== heard.value;
  if (isPresent) return { lives: { present: heard, isStill: !moves, others }, isPresent };
  const rest = others.filter(({ life }) => life !== heard.life).slice(1 - MAX_OTHERS);
  const isGone = last !== undefined && last.timeMs > present.timeMs;
  if (!moves || !(isStill || isGone)) {
    return { lives: { present, isStill, others: [...rest, heard] }, isPresent };
  }
  const lives = { present: heard, isStill: false, others: [...rest, present] };
  return { lives, isPresent: true, replaced: present.series };
};
