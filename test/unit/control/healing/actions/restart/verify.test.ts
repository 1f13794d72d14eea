// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  evaluateReplacement,
  type ReplacementFacts,
} from '../../../../../../src/control/healing/actions/restart/verify.ts';
import { observedPod } from '../../../../../../src/kubernetes/objects/pod-facts.ts';
import { rawPod } from '../../../../kubernetes/objects/raw-objects.ts';
import { SPEC } from '../../execute/protocol/records.ts';

const ACTED = Date.parse('2026-03-01T12:00:00Z');
const READY = '2026-03-01T12:00:03Z';
const replacement = (fields: Parameters<typeof rawPod>[0] = {}) =>
  observedPod(
    rawPod({ name: 'web-9', uid: 'pod-9', readySince: READY, memory: '1000', ...fields }),
  );

/** A check after the end of the window of a replacement that is well. */
const WELL: ReplacementFacts = {
  spec: SPEC,
  replacement: { uid: 'pod-9', readyAtMs: Date.parse(READY) },
  pod: replacement(),
  samples: { count: 5, newestMs: ACTED + 27_000, floorBytes: 200, floorMs: ACTED + 0.3 * 27_000 },
  elapsedMs: 25_000,
  watchedMs: 25_000,
  actedAtMs: ACTED,
  nowMs: ACTED + 28_000,
};

/** What a leak of 10 bytes a second takes until its 30th percentile of 27 s. */
const AGAIN = 0.3 * 27 * 10;

const judge = (changes: Partial<ReplacementFacts>) => {
  const result = evaluateReplacement({ ...WELL, ...changes });
  return result.kind === 'end' ? `${result.phase}(${result.reason})` : 'continue';
};

const samples = (changes: Partial<NonNullable<ReplacementFacts['samples']>>) => ({
  samples: { ...WELL.samples!, ...changes },
});

const withMeasures = (measures: Readonly<Record<string, string>>): ReplacementFacts['spec'] => ({
  ...SPEC,
  cause: { ...SPEC.cause, measures: { ...SPEC.cause.measures, ...measures } },
});

describe('evaluateReplacement', () => {
  it('calls a replacement that is well Effective at the end of the window', () => {
    expect(judge({})).toBe('Succeeded(Effective)');
  });

  it('calls nothing Inconclusive that it has not watched for a whole window itself', () => {
    expect(judge({ samples: null, watchedMs: 24_999 })).toBe('continue');
    expect(judge({ elapsedMs: 90_000, samples: null, watchedMs: 25_000 })).toBe(
      'Inconclusive(TooFewSamples)',
    );
    expect(judge({ watchedMs: 0 })).toBe('Succeeded(Effective)');
  });

  it('expects no less memory of the replacement than the previous pod ever had', () => {
    const [high, trendAgeMs] = [samples({ floorBytes: 400 }), '3600000'];
    expect(judge({ ...high, spec: withMeasures({ trendAgeMs }) })).toBe('Failed(Ineffective)');
    expect(judge({ ...high, spec: withMeasures({ trendAgeMs, lowestFloorBytes: '400' }) })).toBe(
      'Succeeded(Effective)',
    );
  });

  it('goes on before the end of the window', () => {
    expect(judge({ elapsedMs: 19_999 })).toBe('continue');
  });

  it.each([
    ['Inconclusive(TooFewSamples)', 'one sample is missing', samples({ count: 4 })],
    ['Inconclusive(TooFewSamples)', 'there is no sample', { samples: null }],
    [
      'Inconclusive(TooFewSamples)',
      'the samples have stopped long before the end',
      { ...samples({ newestMs: ACTED + 1_000 }), nowMs: ACTED + 90_000, elapsedMs: 90_000 },
    ],
    [
      'Inconclusive(TooFewSamples)',
      'there is no slope to compare with',
      { spec: { ...SPEC, cause: { ...SPEC.cause, measures: { limitBytes: '1000' } } } },
    ],
    ['Failed(Ineffective)', 'it begins with less headroom', samples({ floorBytes: 421 + AGAIN })],
    [
      'Succeeded(Effective)',
      'it begins with about as much headroom',
      samples({ floorBytes: 420 + AGAIN }),
    ],
    [
      'Succeeded(Effective)',
      'nothing grew before',
      { spec: withMeasures({ slopeBytesPerSecond: '0' }), ...samples({ floorBytes: 600 }) },
    ],
    ['Failed(ReplacementNotReady)', 'it is not Ready', { pod: replacement({ ready: false }) }],
    [
      'Failed(ReplacementNotReady)',
      'it became Ready once more',
      { pod: replacement({ readySince: '2026-03-01T12:00:09Z' }) },
    ],
    ['Inconclusive(ReplacementLost)', 'it is gone', { pod: null }],
    [
      'Inconclusive(ReplacementLost)',
      'another pod has its name',
      { pod: replacement({ uid: 'pod-10' }) },
    ],
    [
      'Inconclusive(ReplacementLost)',
      'it is being deleted',
      { pod: replacement({ deletionTimestamp: '2026-03-01T12:00:20Z' }) },
    ],
    [
      'Failed(OOMKilled)',
      'it was killed for memory',
      {
        pod: replacement({
          container: {
            lastState: { terminated: { reason: 'OOMKilled', finishedAt: '2026-03-01T12:00:20Z' } },
          },
        }),
      },
    ],
  ] as const)('says %s when %s', (expected, _, changes) => {
    expect(judge(changes)).toBe(expected);
  });

  it('never succeeds without enough samples, whatever else is true', async () => {
    await fc.assert(
      fc.property(
        fc.nat(4),
        fc.double({ min: 0, max: 2_000, noNaN: true }),
        fc.nat(200_000),
        (count, floorBytes, elapsedMs) => {
          expect(judge({ ...samples({ count, floorBytes }), elapsedMs })).not.toContain(
            'Succeeded',
          );
        },
      ),
    );
  });

  it('watches a quarter of a life that is short, and the whole window without enough samples', () => {
    // 600 bytes of headroom at 100 a second: a life of 6 s, of which a quarter is watched after 5 s.
    const spec = withMeasures({ slopeBytesPerSecond: '100', trendAgeMs: '3000' });
    expect(judge({ spec, elapsedMs: 6_499 })).toBe('continue');
    expect(judge({ spec, elapsedMs: 6_500 })).toBe('Succeeded(Effective)');
    expect(judge({ spec, elapsedMs: 24_999, ...samples({ count: 4 }) })).toBe('continue');
  });

  it('does not hold against a replacement that it leaks as fast as its predecessor', () => {
    // Lives of 30 s, the next one watched for 27 s: a leak of 20 a second from 300 on, as before.
    const spec = withMeasures({ slopeBytesPerSecond: '20', trendAgeMs: '15000' });
    expect(judge({ spec, ...samples({ floorBytes: 300 + 0.3 * 27 * 20 }) })).toBe(
      'Succeeded(Effective)',
    );
    expect(judge({ spec, ...samples({ floorBytes: 450 + 0.3 * 27 * 20 }) })).toBe(
      'Failed(Ineffective)',
    );
  });

  it('allows for what has leaked during a gap in the samples', () => {
    const spec = withMeasures({ slopeBytesPerSecond: '20', trendAgeMs: '15000' });
    const floorBytes = 300 + 22 * 20;
    expect(judge({ spec, ...samples({ floorBytes }) })).toBe('Failed(Ineffective)');
    expect(judge({ spec, ...samples({ floorBytes, floorMs: ACTED + 22_000 }) })).toBe(
      'Succeeded(Effective)',
    );
  });

  it('tells how long the headroom lasts at the speed of before', () => {
    const result = evaluateReplacement(WELL);
    expect(result).toMatchObject({ afterTimeToOomMs: 70_000 });
  });

  it('takes the limit of the evidence when the pod has none now', () => {
    expect(judge({ pod: replacement({ memory: '0' }) })).toBe('Succeeded(Effective)');
  });
});
