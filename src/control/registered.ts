// SPDX-License-Identifier: Apache-2.0
/** What objects of this version can name, put together from the registries. */

import { DETECTORS } from '../analysis/registry.ts';
import { policySpecSchema } from '../api/healing-policy.ts';
import { REQUEST_CAUSES } from '../api/incident.ts';
import type { Choices } from '../api/kinds.ts';
import { GROUP_TRIGGERS } from '../api/quorum.ts';
import { UNAVAILABLE } from '../base/domain/evidence/outage.ts';
import { PLATFORM } from '../base/domain/evidence/platform.ts';
import { actions } from './healing/actions/index.ts';
import { pullRequestAction } from './healing/source/pull-request-guards.ts';
import { evictIsolatedAction } from './quorum/decide/eviction-guards.ts';
import { fenceAction, reloadAction } from './quorum/decide/member-change-guards.ts';
import { moveLeaderAction } from './quorum/decide/move-guards.ts';
import { repairActions } from './quorum/decide/repair/guards.ts';
import { steerAction } from './quorum/decide/steer-guards.ts';
import type { GuardedAction } from './safety/guard-table.ts';
import { invariants } from './safety/invariants/index.ts';
import { autoscaleAction } from './scaling/decide/guards.ts';

/** The registered detectors, actions and invariants. */
export const registered: Choices = { detectors: DETECTORS, actions, invariants };

/** The kinds of problem by which notifications are routed: what can open an Incident. */
export const problemKinds: readonly string[] = [
  ...new Set([
    ...[...DETECTORS, ...GROUP_TRIGGERS].map(({ id }) => id),
    UNAVAILABLE,
    PLATFORM,
    'InvariantViolated',
    ...Object.values(REQUEST_CAUSES),
  ]),
].sort();

/** Schema of `HealingPolicy.spec` with them: what the API server takes. */
export const healingPolicySpecSchema = policySpecSchema(registered);

/**
 * Every action with its answers to the guards: the source of the safety matrix.
 * @public
 */
export const guardedActions: readonly GuardedAction[] = [
  ...actions,
  pullRequestAction,
  autoscaleAction,
  moveLeaderAction,
  steerAction,
  evictIsolatedAction,
  fenceAction,
  reloadAction,
  ...Object.values(repairActions),
];
