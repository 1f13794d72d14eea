// SPDX-License-Identifier: Apache-2.0

import type { Invariant } from '../invariant.ts';
import { availabilitySlo } from './availability-slo.ts';
import { cel } from './cel.ts';
import { latencySlo } from './latency-slo.ts';
import { maxErrorRate } from './max-error-rate.ts';
import { minReady } from './min-ready.ts';
import { noSingleNode } from './no-single-node.ts';
import { noSingleZone } from './no-single-zone.ts';
import { quorumMaintained } from './quorum-maintained.ts';
import { recoversWithin } from './recovers-within.ts';
import { replicasWithin } from './replicas-within.ts';
import { temporal } from './temporal.ts';
import { votersSpread } from './voters-spread.ts';

/** Every invariant that an InvariantSpec can name. The first takes no settings: a message shows it as an example. */
export const invariants: readonly Invariant[] = [
  noSingleNode,
  noSingleZone,
  minReady,
  replicasWithin,
  maxErrorRate,
  latencySlo,
  cel,
  quorumMaintained,
  votersSpread,
  temporal,
  recoversWithin,
  availabilitySlo,
];
