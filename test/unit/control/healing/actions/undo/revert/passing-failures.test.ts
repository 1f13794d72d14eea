// SPDX-License-Identifier: Apache-2.0
// Times are in seconds. The failures begin at 100, and samples come every 30 s.
import { expect, it } from 'vitest';
import type { Evidence } from '../../../../../../../src/base/domain/evidence/evidence.ts';
import { haveFailuresPassed } from '../../../../../../../src/control/healing/actions/undo/revert/passing-failures.ts';
import { errorsIn } from '../../../../../../model/disturbances.ts';

const alarm = (detector: string, sampleS: number, failingS?: number): Evidence => ({
  ...errorsIn({} as never, {} as never, 100_000, 1_000 * sampleS),
  detector,
  sampleIntervalMs: 30_000,
  symptom: { sinceMs: 100_000, traceIds: [], ...(failingS && { failingMs: 1_000 * failingS }) },
});

it.each([
  ['a clean sample follows a bad one', true, 170, [alarm('ErrorRate', 160, 113)]],
  ['latency still fires too', true, 170, [alarm('ErrorRate', 160, 113), alarm('Latency', 160)]],
  ['the newest sample is bad', false, 145, [alarm('ErrorRate', 130, 113)]],
  ['the second sample is bad too', false, 170, [alarm('ErrorRate', 160, 133)]],
  ['they had lasted for minutes', false, 320, [alarm('ErrorRate', 310, 263)]],
  ['the alarm goes on for minutes', false, 260, [alarm('ErrorRate', 250, 113)]],
  ['pods crash', false, 170, [alarm('ErrorRate', 160, 113), alarm('CrashLoop', 160)]],
  ['no end of failures is measured', false, 170, [alarm('Latency', 160)]],
])('if %s, the failures have passed: %s', (_, expected, nowS, symptoms) => {
  expect(haveFailuresPassed(symptoms, 1_000 * nowS)).toBe(expected);
});
