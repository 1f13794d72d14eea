// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nanoToMs } from '../../../../../src/ingestion/otlp/semantics/batch-draft.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, NOW } from '../../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../../fixtures/otlp/oracle.ts';
import { logsRequest, nano, serverSpan, tracesRequest } from '../../../../fixtures/otlp/samples.ts';

describe('Normaliser, spans and logs', () => {
  const requestsOf = (spans: Message[], normaliser = new Normaliser()) =>
    feed(normaliser, 'traces', tracesRequest(spans));

  it.each([
    ['a zero trace id', { traceId: Buffer.alloc(16) }, 'trace_id'],
    ['a short trace id', { traceId: Buffer.alloc(8, 1) }, 'trace_id'],
    ['no trace id', { traceId: undefined }, 'trace_id'],
    ['a zero span id', { spanId: Buffer.alloc(8) }, 'span_id'],
    ['a long span id', { spanId: Buffer.alloc(16, 1) }, 'span_id'],
    ['a short parent id', { parentSpanId: Buffer.alloc(7, 1) }, 'parent_span_id'],
    ['no end', { endTimeUnixNano: '0' }, 'must not be 0'],
    ['an end in the future', { endTimeUnixNano: nano(NOW + 400_000) }, 'future'],
    ['an ancient end', { endTimeUnixNano: nano(NOW - 90_000_000) }, 'older'],
  ])('rejects a span with %s', (_, change, message) => {
    const batch = requestsOf([serverSpan(NOW), serverSpan(NOW, change)]);
    expect(batch).toMatchObject({
      items: 2,
      rejected: 1,
      rejectionMessage: expect.stringContaining(message),
    });
    expect([...batch.spans!.isUsable.subarray(0, 2)]).toEqual([1, 0]);
  });

  it('keeps a log whose ids are wrong', () => {
    const batch = feed(
      new Normaliser(),
      'logs',
      logsRequest([
        { traceId: Buffer.alloc(3, 1), spanId: Buffer.alloc(8) },
        { timeUnixNano: nano(NOW) },
      ]),
    );
    expect(batch).toMatchObject({
      signal: 'logs',
      items: 2,
      rejected: 0,
      gauges: [],
    });
  });
});

describe('nanoToMs', () => {
  it('divides as BigInt does', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 0xffffffff }), fc.nat({ max: 0xffffffff }), (lo, hi) => {
        const nanos = (BigInt(hi) << 32n) | BigInt(lo);
        expect(nanoToMs(lo, hi)).toBe(Number(nanos / 1_000_000n));
      }),
      { seed: 7, numRuns: 1_000 },
    );
    const exact = 1_800_000_000_010n * 1_000_000n;
    expect(nanoToMs(Number(exact & 0xffffffffn), Number(exact >> 32n))).toBe(1_800_000_000_010);
  });
});
