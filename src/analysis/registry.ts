// SPDX-License-Identifier: Apache-2.0
/** The registry of detectors, sorted by id. */

import { deadlock } from './concurrency/deadlock/detector.ts';
import { livelock } from './concurrency/livelock/detector.ts';
import { race } from './concurrency/race/detector.ts';
import { staleRead } from './concurrency/stale-read/detector.ts';
import type { Detector } from './core/detector.ts';
import { memoryLeak } from './leaks/detector.ts';
import { alert } from './polled/alert/detector.ts';
import { rolloutRegression } from './releases/regression/detector.ts';
import { crashLoop } from './symptoms/crash-loop/detector.ts';
import { errorRate } from './symptoms/error-rate/detector.ts';
import { latency } from './symptoms/latency/detector.ts';
import { newLogPattern } from './symptoms/new-log-pattern/detector.ts';
import { requestRate } from './symptoms/request-rate/detector.ts';
import { slowQuery } from './symptoms/slow-query/detector.ts';
import { volumeFilling } from './volumes/detector.ts';

/** Every detector that a policy can name in a trigger. */
export const DETECTORS: readonly Detector[] = [
  alert,
  crashLoop,
  deadlock,
  errorRate,
  latency,
  livelock,
  memoryLeak,
  newLogPattern,
  race,
  requestRate,
  rolloutRegression,
  slowQuery,
  staleRead,
  volumeFilling,
];
