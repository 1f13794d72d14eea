// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import type { RequestFacts } from '../../../../../src/base/domain/actions/healing.ts';
import { podsOn, say, served } from '../invariant-of.ts';
import { NOW } from '../valid-input.ts';

const of = (all: RequestFacts['all'], rate = '1%') =>
  say(
    { maxErrorRate: { rate } },
    { pods: podsOn('a', 'b') },
    { requests: known({ all, others: null }, NOW, 'test') },
  );

describe('MaxErrorRate', () => {
  it.each([
    [1_000, 10, '1%', 'True', '10 of 1000 requests failed, 1%, at most 1% allowed'],
    [1_000, 11, '1%', 'False', '11 of 1000 requests failed, 1.1%, at most 1% allowed'],
    [1_000, 6, '0.5%', 'False', '6 of 1000 requests failed, 0.6%, at most 0.5% allowed'],
    [0, 0, '0%', 'True', 'no requests'],
    [50, null, '1%', 'Unknown', 'no telemetry reports which of 50 requests failed'],
  ] as const)(
    'of %i requests with %s errors at %s is %s',
    (requests, errors, rate, verdict, values) => {
      expect(of(served(requests, errors), rate)).toMatchObject({ verdict, values });
    },
  );

  it('is unknown while nobody tells of requests', () => {
    const said = say({ maxErrorRate: { rate: '1%' } }, {});
    expect(said).toEqual({ verdict: 'Unknown', values: 'requests could not be read' });
  });
});
