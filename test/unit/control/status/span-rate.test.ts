// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { DEFAULT_TRACE_LIMITS } from '../../../../src/analysis/graph/graph-store.ts';
import { spanRateConditions } from '../../../../src/control/status/span-rate.ts';
import { sendSteadily } from '../../../fixtures/traces/steady-spans.ts';

const ROW = {
  workload: 'Deployment/web',
  red: 'Present',
  resources: 'Present',
  logs: 'Present',
} as const;

describe('the limits of the span rate', () => {
  // A ring of 4,096 rows lets 3,840 spans wait for ten seconds.
  it.each([
    [300, 4_096, null],
    [400, 4_096, 'pairing'],
    [800, DEFAULT_TRACE_LIMITS.maxSpans, 'following'],
  ])('at %i a second with room for %i: %s, for five minutes', (rate, maxSpans, limit) => {
    const engine = createEngine({
      detectors: [],
      maxHeldSpans: 8_192,
      traceLimits: { ...DEFAULT_TRACE_LIMITS, maxSpans },
    });
    const { nowMs } = sendSteadily(engine, rate, 18);
    const limitIn = (ms: number) => {
      for (let atMs = 0; atMs <= ms; atMs += 10_000) engine.expire(nowMs + atMs);
      return engine.query({ kind: 'coverage', nowMs: nowMs + ms }).spanLimit ?? null;
    };
    expect([limitIn(240_000), limitIn(400_000)]).toEqual([limit, null]);
  });

  it('are no concern of a policy whose workloads send no traces', () => {
    expect(spanRateConditions('pairing', [{ ...ROW, traces: 'Absent' }])).toEqual([]);
    expect(spanRateConditions('pairing', [{ ...ROW, traces: 'Present' }])).toMatchObject([
      { reason: 'PairingFull' },
    ]);
  });
});
