// SPDX-License-Identifier: Apache-2.0
import { GENERATED_CASES } from './generated-cases.ts';
import { PLAYED_CASES } from './played-cases.ts';
import type { Case } from './record.ts';

export const CASES: readonly Case[] = [...GENERATED_CASES, ...PLAYED_CASES];

/** The cases of `make test`: those that reach the most code of the analysis for their time. */
export const SHORT: readonly string[] = [
  'errors',
  'symptoms-sampled',
  'volumes',
  'alerts',
  'peers',
  'queue-lag',
  'queue-links',
  'leak-history',
  'shop-bad-rollout',
  'leak',
  'fight',
  'kafka',
  'pg-deadlock',
  'pg-retry',
  'call-cycle',
  'jvm-deadlock',
  'jvm-pool',
  'pg-holder',
  'lost-update-node',
  'stale-read',
  'soak-26',
];
