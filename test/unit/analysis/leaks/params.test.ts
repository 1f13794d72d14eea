// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { memoryLeak } from '../../../../src/analysis/leaks/detector.ts';
import { detectorOf } from '../../../../src/api/healing-policy.ts';
import { durationMs } from '../../../../src/base/domain/text/duration.ts';
import { healingPolicySpecSchema } from '../../../../src/control/registered.ts';
import { smallPolicy } from '../../../fixtures/api/policies.ts';
import { factsOf, gaugeOf, viewOf } from '../view-of.ts';

const MIB = 2 ** 20;
const BUCKETS = 60;
const TRIGGER = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' };

/** What the detector says of a container that grows by 2 MiB a bucket; or why the policy is refused. */
const outcome = (trigger: object) => {
  const triggers = [{ name: 'leak', ...trigger }];
  const { data, error } = healingPolicySpecSchema.safeParse({ ...smallPolicy.spec, triggers });
  if (data === undefined) return error?.issues.map(({ message }) => message);
  const { type, params } = detectorOf(data.triggers[0]!);
  const bound = memoryLeak.bind(params, TRIGGER);
  const { resolutionMs, windowBuckets, analysisIntervalMs } = bound;
  const startedAtMs = 1_000 * resolutionMs;
  const nowMs = startedAtMs + BUCKETS * resolutionMs;
  const timeMs = Array.from(
    { length: BUCKETS * 4 },
    (_, i) => startedAtMs + (i * resolutionMs) / 4,
  );
  const samples = { timeMs, value: timeMs.map((_, i) => (60 + i / 2) * MIB) };
  const gauge = gaugeOf(samples, { resolutionMs, nowMs, windowBuckets });
  const facts = factsOf({ startedAtMs, memoryLimitBytes: 256 * MIB });
  const view = viewOf(resolutionMs, [{ facts, gauges: { 'container.memory.working_set': gauge } }]);
  return { type, resolutionMs, analysisIntervalMs, evidence: bound.detect(view, nowMs) };
};

const duration = fc.constantFrom(
  '0s',
  '1s',
  '90s',
  '5m',
  '6m',
  '30m',
  '31m',
  '24h',
  '721h',
  'soon',
);
const anyParams = fc.record(
  {
    horizon: duration,
    resolution: duration,
    minSlopeBytesPerHour: fc.constantFrom(-1, 0, 0.5, MIB, 24 * MIB, 2 ** 40, 2 ** 41),
  },
  { requiredKeys: ['resolution'] },
);

describe('parameters of MemoryLeak', () => {
  it('mean the same in `memoryLeak` and in `detector`', async () => {
    const seen = new Set<string>();
    await fc.assert(
      fc.property(anyParams, (params) => {
        const short = outcome({ memoryLeak: params });
        expect(outcome({ detector: { type: 'MemoryLeak', params } })).toEqual(short);
        seen.add(Array.isArray(short) ? 'refused' : short!.evidence[0]!.classification);
      }),
      { seed: 1, numRuns: 150 },
    );
    // The stories differ: a leak, one that is too slow for the policy, a policy that is refused.
    expect([...seen].sort()).toEqual(['leak', 'noise', 'refused']);
  });

  it('are no choice when they are the pair that the API server wrote, however it is put', () => {
    const horizons = ['30m', '1800s', '0.5h', '20m', '1h'];
    const resolutions = ['5m', '300s', '299s', '10m', '15s'];
    const bind = (params?: object) => {
      const detector = { type: 'MemoryLeak', ...(params && { params }) };
      return memoryLeak.bind(detectorOf({ name: 'leak', detector }).params, TRIGGER);
    };
    const automatic = bind();
    for (const [i, horizon] of horizons.entries()) {
      for (const [k, resolution] of resolutions.entries()) {
        const bound = bind({ horizon, resolution });
        const isWritten = i < 3 && k < 2;
        expect(bound.resolutionMs).toBe(
          isWritten ? automatic.resolutionMs : durationMs(resolution),
        );
        expect(bound.furtherWindows).toEqual(isWritten ? automatic.furtherWindows : undefined);
      }
      expect(bind({ horizon }).furtherWindows).toEqual(automatic.furtherWindows);
    }
    expect(automatic.furtherWindows).not.toEqual([]);
    // One of the two alone was written by a person.
    expect(bind({ resolution: '5m' }).resolutionMs).toBe(300_000);
  });

  it('keep a threshold that the user wrote beside that pair', () => {
    const params = { horizon: '30m', resolution: '5m', minSlopeBytesPerHour: MIB };
    expect(detectorOf({ name: 'leak', detector: { type: 'MemoryLeak', params } })).toEqual({
      type: 'MemoryLeak',
      params: { minSlopeBytesPerHour: MIB },
    });
  });
});
