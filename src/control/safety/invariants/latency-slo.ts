// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { ruled } from '../../../api/rule.ts';
import { durationFrom } from '../../../api/scalars.ts';
import { boundsText } from '../../../base/domain/telemetry/bounds.ts';
import type { DurationQuantiles } from '../../../base/domain/telemetry/service-graph.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { Invariant } from '../invariant.ts';
import { evaluateRequests, type RequestsVerdict } from '../request-invariants.ts';

const QUANTILES = ['p50', 'p95', 'p99'] as const;

const within = (share: string) =>
  durationFrom('1ms', '1h')
    .optional()
    .describe(`${share} of the requests are answered within this time.`);

const params = ruled(z.object({ p50: within('Half'), p95: within('95%'), p99: within('99%') }), {
  cel: 'has(self.p50) || has(self.p95) || has(self.p99)',
  holds: (limits) => QUANTILES.some((name) => limits[name] !== undefined),
  message: 'must have at least one of `p50`, `p95` and `p99`, such as `p99: 300ms`',
}).describe(
  'The latency of the requests that the workload served in the last five minutes is within these limits.',
);

type Verdict = RequestsVerdict;

const inMs = (ms: number): string => `${Number(ms.toFixed(ms < 10 ? 1 : 0))}ms`;
/** Bounds this close together are as exact as spans. */
const EXACT = 1.125;

/** Within a bucket a histogram cannot show on which side of the limit a percentile lies. */
const verdictOf = (
  name: (typeof QUANTILES)[number],
  duration: DurationQuantiles,
  limit: string,
): Verdict => {
  const [ms, bounds, limitMs] = [duration[name], duration.bounds?.[name], durationMs(limit)];
  const allowed = `at most ${limit} allowed`;
  if (ms !== null && (bounds === undefined || bounds.high <= EXACT * bounds.low))
    return { holds: ms <= limitMs, values: `${name} is ${inMs(ms)}, ${allowed}` };
  if (bounds === undefined)
    return { holds: null, values: `no telemetry reports ${name} of the requests` };
  const values = `${name} is ${boundsText(bounds, inMs)}, ${allowed}`;
  // Converted from seconds, a bound that equals the limit may be off by a rounding error.
  const [low = 0, high = 0] = [bounds.low, bounds.high].map((each) => Number(each.toPrecision(12)));
  if (high <= limitMs || low >= limitMs) return { holds: high <= limitMs, values };
  return {
    holds: null,
    values: `${values}: give the request histogram a bucket that ends at ${limit}`,
  };
};

/** Limits the latency of a workload's requests. */
export const latencySlo: Invariant<'LatencySLO', z.output<typeof params>> = {
  id: 'LatencySLO',
  params,
  needs: ['requests'],
  evaluate: (limits, state, facts) =>
    evaluateRequests(state, facts, ({ requests, duration }) => {
      if (requests === 0) return { holds: true, values: 'no requests' };
      const verdicts = QUANTILES.flatMap((name): Verdict[] => {
        const limit = limits[name];
        return limit === undefined ? [] : [verdictOf(name, duration, limit)];
      });
      const [first] = [false, null, true].flatMap((holds) =>
        verdicts.filter((each) => each.holds === holds),
      );
      return first ?? { holds: null, values: 'no limit is given' };
    }),
};
