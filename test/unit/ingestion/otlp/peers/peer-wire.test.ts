// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  readAnswer,
  readHeaders,
  writeAnswer,
  writeHeaders,
} from '../../../../../src/ingestion/otlp/peers/peer-wire.ts';
import type { ReceiverAnswer } from '../../../../../src/ingestion/otlp/server/port-messages.ts';

const request = fc.record(
  {
    signal: fc.constantFrom('traces' as const, 'metrics' as const, 'logs' as const),
    contentType: fc.constantFrom('protobuf' as const, 'json' as const),
    encoding: fc.constantFrom('', 'identity', 'gzip', 'zstd'),
    speaksFor: fc.oneof(fc.array(fc.string({ unit: 'grapheme' })), fc.constant('*' as const)),
    sender: fc.constantFrom(
      { kind: 'credential' as const, name: 'läden' },
      { kind: 'address' as const, address: 'fd00::1' },
      { kind: 'pod' as const, namespace: 'shop', serviceAccount: 'web', pod: 'web-1' },
    ),
    isRelay: fc.constant(true as const),
  },
  { requiredKeys: ['signal', 'contentType', 'encoding'] },
);

const count = fc.maxSafeNat();
const answer: fc.Arbitrary<ReceiverAnswer> = fc.oneof(
  fc.constant({ kind: 'accepted' as const }),
  fc.record({ kind: fc.constant('partial' as const), rejected: count, message: fc.string() }),
  fc.record({
    kind: fc.constantFrom('invalid' as const, 'tooLarge' as const, 'unavailable' as const),
    message: fc.string(),
  }),
  fc.record({ kind: fc.constant('unsupportedEncoding' as const), encoding: fc.string() }),
  fc.record({ kind: fc.constant('busy' as const), retryAfterMs: count }),
);

/** As HTTP/2 delivers them: values are text. */
const delivered = (headers: object) =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]));

describe('the headers between replicas', () => {
  it('carry a request as it is, in printable ASCII', async () => {
    await fc.assert(
      fc.property(
        request,
        fc.constantFrom('relay' as const, 'copy' as const),
        count,
        (given, call, bytes) => {
          const headers = writeHeaders(given, call, bytes);
          expect(headers).not.toBeNull();
          for (const value of Object.values(headers ?? {}))
            expect(String(value)).toMatch(/^[ -~]*$/);
          expect(readHeaders(delivered(headers ?? {}))).toEqual({ ...given, call, bytes });
        },
      ),
    );
  });

  it('are refused when any of them is missing or wrong, above all the word on the namespaces', () => {
    const whole = delivered(
      writeHeaders(
        { signal: 'logs', contentType: 'json', encoding: '', speaksFor: ['a'] },
        'copy',
        1,
      ) ?? {},
    );
    expect(readHeaders(whole)).not.toBeNull();
    for (const name of Object.keys(whole).filter((each) => each !== ':method')) {
      const { [name]: _, ...rest } = whole;
      expect(readHeaders(rest), `without ${name}`).toBeNull();
      for (const wrong of ['?', '-1', '[1]', '{}', 'null', '__proto__', '/constructor']) {
        if (name === 'content-encoding') continue;
        expect(readHeaders({ ...whole, [name]: wrong }), `${name}: ${wrong}`).toBeNull();
      }
    }
  });

  it('do not exist for a sender that may speak for more than they carry', () => {
    const speaksFor = Array.from({ length: 1_000 }, (_, i) => `${i}`.padStart(63, 'n'));
    const given = { signal: 'logs', contentType: 'json', encoding: '', speaksFor } as const;
    expect(writeHeaders(given, 'relay', 1)).toBeNull();
  });
});

describe('the answer of a replica', () => {
  it('arrives as it was given', async () => {
    await fc.assert(
      fc.property(answer, (given) => {
        const arrived = readAnswer(writeAnswer(given).toString());
        const isCut = 'message' in given && given.message !== given.message.toWellFormed();
        if (!isCut) expect(arrived).toEqual(given);
      }),
    );
  });

  it('is none when it is anything else', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
        const read = readAnswer(text);
        if (read !== null) expect(readAnswer(JSON.stringify(read))).toEqual(read);
      }),
    );
    for (const text of [
      '',
      'null',
      '[]',
      '"accepted"',
      '{}',
      '{"kind":"partial"}',
      '{"kind":"partial","rejected":-1,"message":""}',
      '{"kind":"partial","rejected":1.5,"message":""}',
      '{"kind":"busy","retryAfterMs":"1"}',
      '{"kind":"busy","retryAfterMs":1e400}',
      '{"kind":"constructor"}',
    ]) {
      expect(readAnswer(text), text).toBeNull();
    }
  });
});
