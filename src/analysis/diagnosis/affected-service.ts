// SPDX-License-Identifier: Apache-2.0
/** A service with findings, and its place in the call graph. */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type Finding, isAfter, isSymptom } from './finding.ts';
import type { PropagationPath } from './propagation.ts';
import type { Situation } from './situation.ts';

export interface AffectedService {
  readonly party: Party;
  readonly findings: readonly Finding[];
  /** The most informative findings, and when they began. */
  readonly leading: readonly Finding[];
  readonly onsetMs: UnixMs;
  /** The callers that its fault can reach. */
  readonly paths: ReadonlyMap<Party, PropagationPath>;
}

export interface ServiceInGraph extends AffectedService {
  readonly situation: Situation;
  /** It is known to call a service, or to be called. */
  readonly isInGraph: boolean;
  /** Its transitive callers and callees that have findings. */
  readonly above: readonly AffectedService[];
  readonly below: readonly AffectedService[];
  /** The services that could have caused its findings. */
  readonly competitors: readonly AffectedService[];
}

/** What a service's users notice, or a trigger reports. Excludes waits, which may be a negligible part of a request. */
export const isHarm = (finding: Finding): boolean =>
  finding.isFiring === true || (isSymptom(finding) && finding.family !== 'waiting');

/** Its failing calls are seen to lead to a service that runs no pod at all. */
export const isCutOff = (party: Party, { leading, paths }: AffectedService): boolean =>
  paths.get(party)?.certainty === 1 &&
  leading.some(({ family, size }) => family === 'unavailable' && size === undefined);

/** An effect follows its cause. But requests that an earlier fault was failing show no new onset when they are cut off. */
export const mayFollow = (effect: Finding, cause: AffectedService): boolean =>
  isAfter(effect, cause) || (effect.family === 'failing' && isCutOff(effect.at, cause));
