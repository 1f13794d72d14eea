// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { SignalKind } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { Columns } from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { wantedKeys } from '../../../../../src/ingestion/otlp/decode/wanted-keys.ts';
import { logBodies, metricBodies, spanBodies } from '../../../../bench/ingest/bodies.ts';
import { mixBodies } from '../../../../bench/ingest/mix-bodies.ts';
import {
  decode,
  encode,
  type Message,
  REQUEST_TYPES,
  requests,
  SIGNALS,
} from '../../../../fixtures/otlp/oracle.ts';
import { expected, keepWanted, rebuild } from '../../../../fixtures/otlp/rebuild.ts';
import { inCollectorOrder, rewriteWire } from '../../../../fixtures/otlp/rewrite-wire.ts';
import { ofLength } from '../../../../length.ts';
import { seededRandom } from '../../../../rig/seeded-random.ts';

const SEED = 20_261_124;
/** Keys of the usual bodies, of random messages, and of values of every kind and length. */
const NAMES = [
  '',
  'a',
  'http.route',
  'db.query.text',
  'http.response.status_code',
  'shop.order.total',
  'exception.stacktrace',
];

const all = new Columns();
const wanted = new Columns();
wanted.want(wantedKeys(NAMES));

const read = (signal: SignalKind, body: Uint8Array, columns: Columns) =>
  decodeRequest(
    { signal, contentType: 'protobuf', encoding: '', body, limitBytes: 1 << 26 },
    columns,
  );

/** Both ways of reading must say what the oracle says. */
const check = (signal: SignalKind, body: Uint8Array): void => {
  const oracle: Message = decode(REQUEST_TYPES[signal], Buffer.from(body));
  expect(read(signal, body, all)).toMatchObject({ kind: 'decoded' });
  expect(rebuild(all)).toEqual(expected(signal, oracle));
  expect(read(signal, body, wanted)).toMatchObject({ kind: 'decoded' });
  expect(rebuild(wanted)).toEqual(expected(signal, keepWanted(oracle, NAMES)));
};

const drawOf = (seed: number): ((limit: number) => number) => {
  const random = seededRandom(seed);
  return (limit) => Math.floor(random() * limit);
};

const BODIES = { traces: spanBodies, metrics: metricBodies, logs: logBodies } as const;

const FLIPS = ofLength(200, 600);

describe('decodeRequest over wire forms', () => {
  it('reads spans like those of real programs as the oracle does', () => {
    for (const body of mixBodies({ bodies: 2, nowMs: 1_800_000_000_000 })) check('traces', body);
  });

  // Three nested lengths each take another byte near the last two.
  it.each([0, 128, 16_384])(
    'reads keys and texts of every length around %i in both orders',
    (boundary) => {
      const lengths = Array.from({ length: 36 }, (_, at) => Math.max(0, boundary - 32) + at);
      // The first two are also the tags of a key and of a value.
      for (const unit of ['\n', '\u0012', '望']) {
        const spans = lengths.map((length) => {
          const size = Buffer.byteLength(unit);
          const text = unit.repeat(length / size) + 'x'.repeat(length % size);
          const attributes = [
            ...['', 'a', 'db.query.text', 'unwanted'].map((key) => ({
              key,
              value: { stringValue: text },
            })),
            { key: text, value: { intValue: length } },
            { key: 'a', value: {} },
          ];
          return { name: text, attributes };
        });
        const body = encode(REQUEST_TYPES.traces, { resourceSpans: [{ scopeSpans: [{ spans }] }] });
        check('traces', body);
        check('traces', inCollectorOrder(REQUEST_TYPES.traces, body));
      }
    },
  );

  for (const signal of SIGNALS) {
    it(`reads a usual body of ${signal} as the oracle does, in its own form and in others`, () => {
      const [body] = BODIES[signal](1, { seed: 7 });
      check(signal, body!);
      for (let seed = 1; seed <= ofLength(1, 3); seed += 1) {
        const other = rewriteWire(REQUEST_TYPES[signal], body!, drawOf(seed));
        expect(other.equals(body!)).toBe(false);
        check(signal, other);
      }
    });

    it(`reads every field of random ${signal} from any wire form`, async () => {
      await fc.assert(
        fc.property(requests[signal], fc.nat(), (message, seed) => {
          const body = encode(REQUEST_TYPES[signal], message);
          check(signal, rewriteWire(REQUEST_TYPES[signal], body, drawOf(seed)));
          check(signal, inCollectorOrder(REQUEST_TYPES[signal], body));
        }),
        { numRuns: ofLength(100, 400), seed: SEED },
      );
    });

    it(`accepts and refuses broken ${signal} alike in both ways but for values that are not wanted`, async () => {
      let refused = 0;
      await fc.assert(
        fc.property(requests[signal], fc.nat(), (message, seed) => {
          const body = flipped(encode(REQUEST_TYPES[signal], message), drawOf(seed));
          const inAll = read(signal, body, all).kind;
          const inWanted = read(signal, body, wanted).kind;
          if (inAll !== 'decoded') refused += 1;
          // What every attribute was read of cannot be refused when some are passed over, and what is
          // refused then is refused by both.
          if (inWanted !== 'decoded' || inAll === 'decoded') expect(inWanted).toBe(inAll);
          if (inAll === 'decoded') expect(wanted.items).toBe(all.items);
        }),
        { numRuns: FLIPS, seed: SEED },
      );
      expect(refused).toBeGreaterThan(FLIPS / 12);
    });
  }
});

const flipped = (body: Buffer, draw: (limit: number) => number): Buffer => {
  for (let flip = 0; body.length > 0 && flip < 1 + draw(3); flip += 1) {
    body[draw(body.length)]! ^= 1 << draw(8);
  }
  return body;
};
