// SPDX-License-Identifier: Apache-2.0
import type { Episode } from '../episode.ts';
import type { Played } from '../play.ts';
import type { Scheduled } from './schedule.ts';

/** What an oracle knows. */
export interface Run extends Played {
  readonly episode: Episode;
  readonly schedule: readonly Scheduled[];
  /** The same episode beside its neighbor, if it has one. */
  readonly beside?: Played;
}

/** One thing that an oracle has checked. */
export interface Check {
  /** What it is about, in a word or two. Results are counted by it. */
  readonly about: string;
  /** `apart`: nobody could have known the truth, or the policy forbids the cure. */
  readonly result: 'passed' | 'failed' | 'apart';
  readonly message: string;
  /** From the start of a fault until the first action that ends it. */
  readonly afterS?: number;
}

/** Compares what the operator did with the truth. To add one, list it in index.ts. */
export interface Oracle {
  readonly name: string;
  /** The goal: the share of its checks that should pass. */
  readonly share: number;
  /** One failure fails a run. Other oracles are compared with their recorded rate. */
  readonly isStrict?: boolean;
  check(run: Run): readonly Check[];
}

/** Formats a second of an episode as minutes and seconds. */
export const timeOf = (second: number): string =>
  `${Math.floor(second / 60)}:${String(Math.floor(second % 60)).padStart(2, '0')}`;
