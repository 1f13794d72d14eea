// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ofLength } from '../../../length.ts';
import { MINUTE_MS, playRuns, type Run } from './replica.ts';

const loading = (minutes: number, top: number, after = top): Run => ({
  lengthMs: (minutes + 15) * MINUTE_MS,
  readiness: [minutes * MINUTE_MS],
  memory: (ageMs) =>
    (ageMs < minutes * MINUTE_MS ? (top * ageMs) / (minutes * MINUTE_MS) : after) +
    0.001 * (1 + Math.sin(ageMs)),
});

const leaking = (...minutes: number[]): Run => ({
  lengthMs: 30 * MINUTE_MS,
  readiness: minutes.map((each) => each * MINUTE_MS),
  memory: (ageMs) => 0.1 + (0.9 * ageMs) / (30 * MINUTE_MS),
});

describe('growth before a pod is Ready', () => {
  it('is no evidence of a leak, then or later, whenever the operator started', async () => {
    const start = fc.record({
      minutes: fc.integer({ min: 3, max: 40 }),
      top: fc.constantFrom(0.7, 0.85, 0.95),
      kept: fc.constantFrom(0.7, 1),
      unwatched: fc.constantFrom(0, 0.8, 1),
      sampleMs: fc.constantFrom(10_000, 60_000),
      params: fc.constantFrom({}, { horizon: '1h' }, { resolution: '10s', horizon: '10m' }),
    });
    await fc.assert(
      fc.property(start, ({ minutes, top, kept, unwatched, ...options }) => {
        const watchedFromMs = unwatched * minutes * MINUTE_MS;
        const [outcome] = playRuns(
          [{ ...loading(minutes, top, kept * top), watchedFromMs }],
          options,
        );
        expect(outcome?.evidence.filter(({ firing }) => firing)).toEqual([]);
      }),
      { numRuns: ofLength(15, 300) },
    );
  });

  it('is none after OOM kills during the start either', () => {
    const killed = { ...loading(10, 1), lengthMs: 10 * MINUTE_MS, endsWith: 'OOMKilled' };
    const outcomes = playRuns([killed, killed, loading(9, 0.9)]);
    expect(outcomes.map(({ leftMs }) => leftMs)).toEqual([null, null, null]);
  });

  it.each([
    ['goes on once it is Ready', leaking(5)],
    ['has cost the pod its readiness', leaking(1, 15)],
    ['did so before the operator started', { ...leaking(1, 15), watchedFromMs: 16 * MINUTE_MS }],
    [
      'makes the probe fail every other minute',
      leaking(...Array.from({ length: 30 }, (_, n) => n)),
    ],
  ])('does not hide a leak that %s', (_, run) => {
    expect(playRuns([run])[0]?.leftMs).toBeGreaterThanOrEqual(MINUTE_MS);
  });
});
