// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { crashLoop } from './crash-loop/detector.ts';
import { errorRate } from './error-rate/detector.ts';
import { latency } from './latency/detector.ts';
import { newLogPattern } from './new-log-pattern/detector.ts';
import { requestRate } from './request-rate/detector.ts';
import { slowQuery } from './slow-query/detector.ts';

/** Detects that a workload is unhealthy. `diagnosis` finds out why. */
export const symptoms: Module = {
  detectors: [crashLoop, errorRate, latency, newLogPattern, requestRate, slowQuery],
};
