// SPDX-License-Identifier: Apache-2.0
import type { Truth } from '../edge/truth.ts';
import type { Episode } from '../episode.ts';
import type { Played } from '../play.ts';
import type { Scheduled } from './schedule.ts';

/** What an oracle knows. */
export interface Run extends Played {
  readonly episode: Episode;
  readonly schedule: readonly Scheduled[];
  /** The same episode beside its neighbor, if it has one. */
  readonly beside?: Played;
  /** With a shared ingress: the same episode without the operator. */
  readonly unattended?: Truth;
  /** The same episode without its waivers, if an action went wrong that needed none. */
  readonly unwaived?: Run;
}

/** One case of an oracle. Every case counts in its rate, and only `passed` counts in favor. */
export interface Check {
  /** What it is about, in a word or two. Results are counted by it. */
  readonly about: string;
  /** Its circumstances. Results are counted by each of these too. */
  readonly tags?: readonly string[];
  /** `missed` is a failure in a hard case. `unchecked`: the oracle cannot tell. Both need a `part`. */
  readonly result: 'passed' | 'failed' | 'missed' | 'unchecked';
  /** What makes the case hard, or impossible to check; missing: it is a clear case. */
  readonly part?: string;
  readonly message: string;
  /** From the start of a fault until the first action that ends it. */
  readonly afterS?: number;
}

/** Compares what the operator did with the truth. To add one, list it in index.ts. */
export interface Oracle {
  readonly name: string;
  /** The goal: the share of its clear cases that should pass. A missed goal is printed, and fails no run. */
  readonly share: number;
  /** It looks for harm: one failure in a clear case fails a run. All else is compared with its recorded rate. */
  readonly isStrict?: boolean;
  check(run: Run): readonly Check[];
}

/** @param part what makes the case hard; `null`: nothing */
export const resultOf = (isMet: boolean, part: string | null): Pick<Check, 'result' | 'part'> =>
  part === null
    ? { result: isMet ? 'passed' : 'failed' }
    : { result: isMet ? 'passed' : 'missed', part };

/** Formats a second of an episode as minutes and seconds. */
export const timeOf = (second: number): string =>
  `${Math.floor(second / 60)}:${String(Math.floor(second % 60)).padStart(2, '0')}`;
