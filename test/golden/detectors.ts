// SPDX-License-Identifier: Apache-2.0
/** The detectors that the golden cases run. A new one changes no golden file until it is added here. */
export const DETECTOR_IDS = [
  'Alert',
  'CrashLoop',
  'Deadlock',
  'ErrorRate',
  'Latency',
  'Livelock',
  'MemoryLeak',
  'NewLogPattern',
  'Race',
  'RequestRate',
  'RolloutRegression',
  'SlowQuery',
  'StaleRead',
  'VolumeFilling',
];
