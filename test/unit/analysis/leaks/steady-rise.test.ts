// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ofLength } from '../../../length.ts';
import { MINUTE_MS, playRuns } from './replica.ts';

const ONSET_MS = 12 * MINUTE_MS;
const BASE = 0.3;
const sampling = fc.constantFrom(10_000, 30_000, 60_000);
const seeded = { numRuns: ofLength(15, 300), seed: 1 };

const rising = (top: number, forMs: number) => (ageMs: number) =>
  BASE +
  (top - BASE) * Math.min(1, Math.max(0, ageMs - ONSET_MS) / forMs) +
  0.001 * Math.sin(ageMs);

it('a fast leak that begins in a flat container is replaced in time, whatever garbage it makes', async () => {
  const shape = fc.record({
    seconds: fc.integer({ min: 450, max: 900 }),
    garbage: fc.constantFrom(0, 0.05, 0.1),
  });
  await fc.assert(
    fc.property(shape, sampling, ({ seconds, garbage }, sampleMs) => {
      const live = rising(1 - garbage, 1_000 * seconds);
      const memory = (ageMs: number) =>
        live(ageMs) + (ageMs > ONSET_MS ? garbage * ((ageMs / 37_000) % 1) : 0);
      const [outcome] = playRuns([{ lengthMs: ONSET_MS + 1_000 * seconds, memory }], { sampleMs });
      expect(outcome?.leftMs).toBeGreaterThanOrEqual(MINUTE_MS);
    }),
    seeded,
  );
});

it('a cache that is full while a little over twice the replacement time is left is not replaced', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 300, max: 800 }), sampling, (seconds, sampleMs) => {
      const [forMs, leftMs] = [1_000 * seconds, 2.2 * (70_000 + sampleMs)];
      const top = BASE + ((1 - BASE) * forMs) / (forMs + leftMs);
      const run = { lengthMs: ONSET_MS + forMs + 5 * MINUTE_MS, memory: rising(top, forMs) };
      expect(playRuns([run], { sampleMs })[0]?.leftMs).toBeNull();
    }),
    seeded,
  );
});
