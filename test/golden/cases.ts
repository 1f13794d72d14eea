// SPDX-License-Identifier: Apache-2.0
import { GENERATED_CASES } from './generated-cases.ts';
import { PLAYED_CASES } from './played-cases.ts';
import type { Case } from './record.ts';

export const CASES: readonly Case[] = [...GENERATED_CASES, ...PLAYED_CASES];

/** The cases of `make test-loop`: those that reach the most code of the analysis for their time. */
export const SHORT: readonly string[] = [
  'errors',
  'symptoms-sampled',
  'crowd-small-limits',
  'volumes',
  'alerts',
  'peers',
  'queue-links',
  'queue-lag',
  'leak-history',
  'cause-rollout',
  'shop-bad-rollout',
  'leak',
  'fight',
  'kafka',
  'pg-deadlock',
  'pg-retry',
  'call-cycle',
  'jvm-pool',
  'pg-holder',
  'python-deadlock',
  'lost-update-node',
  'stale-read',
  'soak-9',
  'soak-47',
];
