// SPDX-License-Identifier: Apache-2.0

import type { Guard } from '../guard.ts';
import { breaker } from './breaker.ts';
import { budget } from './budget.ts';
import { confident } from './confident.ts';
import { conflict } from './conflict.ts';
import { cooldown } from './cooldown.ts';
import { corroborated } from './corroborated.ts';
import { fresh } from './fresh.ts';
import { invariants } from './invariants.ts';
import { leader } from './leader.ts';
import { maintenanceWindow } from './maintenance-window.ts';
import { minHealthy } from './min-healthy.ts';
import { noStorm } from './no-storm.ts';
import { notInhibited } from './not-inhibited.ts';
import { notPaused } from './not-paused.ts';
import { notRejected } from './not-rejected.ts';
import { othersWishes } from './others-wishes.ts';
import { ownership } from './ownership.ts';
import { protectedTarget } from './protected.ts';
import { quorum } from './quorum.ts';
import { recurrence } from './recurrence.ts';
import { rehearsalAccepted } from './rehearsal-accepted.ts';
import { sameTarget } from './same-target.ts';
import { warmedUp } from './warmed-up.ts';

/** Every guard, in order; the first that does not pass wins. Each action answers each of them: see `GuardTable`. */
export const guards = [
  // May this process act at all?
  leader,
  // Has a user forbidden it?
  notPaused,
  notRejected,
  protectedTarget,
  othersWishes,
  maintenanceWindow,
  // Is the evidence still current, and does a second source confirm it?
  sameTarget,
  fresh,
  warmedUp,
  corroborated,
  // Is this where the cause is?
  notInhibited,
  confident,
  // Would acting make it worse?
  noStorm,
  minHealthy,
  // Does acting help, and was it not done too often?
  breaker,
  recurrence,
  cooldown,
  budget,
  // Is it ours to do?
  ownership,
  conflict,
  // Does it preserve the invariants and the quorum?
  invariants,
  quorum,
  // Would the API server accept it?
  rehearsalAccepted,
] as const satisfies readonly Guard[];

/** Id of a registered guard. */
export type GuardId = (typeof guards)[number]['id'];
