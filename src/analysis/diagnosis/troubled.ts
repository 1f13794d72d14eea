// SPDX-License-Identifier: Apache-2.0
/** A party with findings, in its place in the call graph. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Party } from '../../base/domain/disturbance.ts';
import { type Finding, isSymptom } from './finding.ts';
import type { Way } from './propagation.ts';
import type { Situation } from './situation.ts';

/** Onsets that are closer are in no order: metrics and rare requests are seen late. */
export const SLACK_MS = 90_000;

export interface Troubled {
  readonly party: Party;
  readonly findings: readonly Finding[];
  /** Those that say most, and when they began. */
  readonly leading: readonly Finding[];
  readonly onsetMs: UnixMs;
  /** The callers that its trouble can reach. */
  readonly ways: ReadonlyMap<Party, Way>;
}

/** A troubled party with the others around it. */
export interface Surroundings extends Troubled {
  readonly situation: Situation;
  /** Its callers and its callees, however far away. */
  readonly above: readonly Troubled[];
  readonly below: readonly Troubled[];
  /** Those that could be the cause of its findings. */
  readonly rivals: readonly Troubled[];
}

/** True for an effect that did not begin before its cause. */
export const isAfter = (
  effect: Pick<Finding, 'onsetMs'>,
  cause: Pick<Finding, 'onsetMs'>,
): boolean => effect.onsetMs >= cause.onsetMs - SLACK_MS;

/** True for two findings that are in no order. */
export const isTogether = (one: Finding, other: Finding): boolean =>
  isAfter(one, other) && isAfter(other, one);

/** True for what the users of a party notice, or what a trigger reports. A longer wait may be too small a part of a request. */
export const isHarm = (finding: Finding): boolean =>
  finding.isFiring === true || (isSymptom(finding) && finding.family !== 'waiting');
