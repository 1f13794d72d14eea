// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import type { DurationQuantiles } from '../../../../../src/base/domain/telemetry/service-graph.ts';
import { say, served } from '../invariant-of.ts';
import { NOW } from '../valid-input.ts';

const of = (latencySLO: object, duration: Partial<DurationQuantiles>, requests = 100) => {
  const { duration: none, ...rest } = served(requests);
  const all = { ...rest, duration: { ...none, ...duration } };
  return say({ latencySLO }, {}, { requests: known({ all, others: null }, NOW, 'test') });
};

describe('LatencySLO', () => {
  it.each([
    [{ p99: '300ms' }, { p99: 300 }, 'True', 'p99 is 300ms, at most 300ms allowed'],
    [{ p99: '300ms' }, { p99: 301 }, 'False', 'p99 is 301ms, at most 300ms allowed'],
    [{ p95: '1s' }, { p95: 1200, p99: 1 }, 'False', 'p95 is 1200ms, at most 1s allowed'],
    [
      { p50: '1s', p99: '2s' },
      { p50: 10, p99: 2500 },
      'False',
      'p99 is 2500ms, at most 2s allowed',
    ],
    [{ p50: '1s', p99: '2s' }, { p50: 10 }, 'Unknown', 'no telemetry reports p99 of the requests'],
    [{ p50: '1s', p99: '2s' }, { p50: 1001 }, 'False', 'p50 is 1001ms, at most 1s allowed'],
  ] as const)('%j of %j is %s', (limits, duration, verdict, values) => {
    expect(of(limits, duration)).toMatchObject({ verdict, values });
  });

  it.each([
    [0, 40, 'True'],
    [0, 300, 'True'],
    [0, 5_000, 'Unknown'],
    [5_000, Infinity, 'False'],
  ])(
    'of a p99 between %d and %d ms is %s, and so is the same rule in CEL',
    (low, high, verdict) => {
      const bounds = { p50: { low, high }, p95: { low, high }, p99: { low, high } };
      expect(of({ p99: '300ms' }, { bounds }).verdict).toBe(verdict);
      const all = { ...served(100), duration: { ...served(100).duration, bounds } };
      const facts = { requests: known({ all, others: null }, NOW, 'test') };
      const rule = (expression: string) => say({ cel: { expression } }, {}, facts).verdict;
      expect(rule("requests.p99 <= duration('300ms')")).toBe(verdict);
      expect(rule("requests.p99 + duration('1s') <= duration('300ms')")).toBe('Unknown');
    },
  );

  it('holds while nobody asks for anything', () => {
    expect(of({ p99: '300ms' }, {}, 0)).toMatchObject({ verdict: 'True', values: 'no requests' });
  });
});
