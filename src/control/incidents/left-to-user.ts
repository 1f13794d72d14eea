// SPDX-License-Identifier: Apache-2.0
/** When a refused fix escalates its Incident. Pure. */

import type { Incident } from '../../api/incident.ts';
import type { ImpactLevel } from '../../base/domain/diagnosis/impact-level.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { impactLevelOf } from './impact-level.ts';
import { occurredAtMs } from './occurrences.ts';

/** Refusals that no waiting ends, each with the harm at which someone has to be called. */
const LEVELS = new Map<string | undefined, readonly ImpactLevel[]>([
  ['NoWayBack', ['Outage', 'Failing']],
  ['OwnedByGit', ['Outage']],
  ['OwnedByController', ['Outage']],
]);

/** Another fix may still become possible, as after the next poll of the ConfigMaps. */
const PATIENCE_MS = 120_000;

export const isLeftToUser = (reason: string | undefined): boolean => LEVELS.has(reason);

/** Crashing pods are Ready now and then, so an escalation lasts as long as the refusal. */
export const needsUserNow = (incident: Incident, reason: string, nowMs: UnixMs): boolean =>
  isLeftToUser(reason) &&
  (incident.status?.closedAt !== undefined ||
    (nowMs - occurredAtMs(incident) >= PATIENCE_MS &&
      LEVELS.get(reason)?.includes(impactLevelOf(incident, nowMs)) === true));
