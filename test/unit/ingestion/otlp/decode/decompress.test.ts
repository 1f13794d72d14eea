// SPDX-License-Identifier: Apache-2.0
import { constants, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Columns } from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { decompress } from '../../../../../src/ingestion/otlp/decode/decompress.ts';

const text = Buffer.from('the same sentence again and again. '.repeat(50));
const bytesOf = (body: Uint8Array, encoding: string, limit = 1 << 20): string => {
  const found = decompress(body, encoding, limit);
  return found.kind === 'bytes' ? Buffer.from(found.bytes).toString() : found.kind;
};

describe('decompress', () => {
  it('passes identity through and knows gzip and zstd only', () => {
    expect(bytesOf(text, '')).toBe(text.toString());
    expect(bytesOf(text, 'identity')).toBe(text.toString());
    expect(bytesOf(gzipSync(text), 'gzip')).toBe(text.toString());
    expect(bytesOf(zstdCompressSync(text), 'zstd')).toBe(text.toString());
    for (const encoding of ['deflate', 'snappy', 'br', 'gzip, gzip', 'GZIP']) {
      expect(bytesOf(deflateSync(text), encoding)).toBe('unsupported');
    }
  });

  it('joins all members of gzip and all frames of zstd', () => {
    const halves = [text.subarray(0, 100), text.subarray(100, 100), text.subarray(100)];
    expect(bytesOf(Buffer.concat(halves.map((each) => gzipSync(each))), 'gzip')).toBe(
      text.toString(),
    );
    expect(bytesOf(Buffer.concat(halves.map((each) => zstdCompressSync(each))), 'zstd')).toBe(
      text.toString(),
    );
  });

  it('takes exactly the limit and not one byte more, over all frames', () => {
    const half = Math.floor(text.length / 2);
    const frames = [text.subarray(0, half), text.subarray(half)];
    for (const [body, encoding] of [
      [gzipSync(text), 'gzip'],
      [Buffer.concat(frames.map((each) => gzipSync(each))), 'gzip'],
      [zstdCompressSync(text), 'zstd'],
      [Buffer.concat(frames.map((each) => zstdCompressSync(each))), 'zstd'],
      [Buffer.concat([zstdCompressSync(text), zstdCompressSync(Buffer.alloc(0))]), 'zstd'],
    ] as const) {
      expect(bytesOf(body, encoding, text.length)).toBe(text.toString());
      expect(bytesOf(body, encoding, text.length - 1)).toBe('tooLarge');
    }
    expect(bytesOf(text, '', text.length - 1)).toBe('tooLarge');
  });

  it('refuses bombs', () => {
    const zeros = Buffer.alloc(64 << 20);
    expect(bytesOf(gzipSync(zeros, { level: 9 }), 'gzip')).toBe('tooLarge');
    expect(bytesOf(zstdCompressSync(zeros), 'zstd')).toBe('tooLarge');
    const empty = zstdCompressSync(Buffer.alloc(0));
    const frames = Buffer.concat(Array.from({ length: 20_000 }, () => empty));
    expect(bytesOf(frames, 'zstd')).toBe('invalid');
  });

  it('refuses truncation at every byte, junk, and an empty body', () => {
    const small = Buffer.from('short text');
    for (const [body, encoding] of [
      [gzipSync(small), 'gzip'],
      [zstdCompressSync(small), 'zstd'],
    ] as const) {
      for (let length = 0; length < body.length; length += 1) {
        expect([encoding, length, bytesOf(body.subarray(0, length), encoding)]).toEqual([
          encoding,
          length,
          'invalid',
        ]);
      }
      expect(bytesOf(Buffer.concat([body, Buffer.from('junk')]), encoding)).toBe('invalid');
      expect(bytesOf(Buffer.from('neither of both'), encoding)).toBe('invalid');
    }
  });

  it('refuses a zstd body that ends anywhere in its second frame', () => {
    const frame = zstdCompressSync(Buffer.from('short text'));
    for (let length = 1; length < frame.length; length += 1) {
      const body = Buffer.concat([frame, frame.subarray(0, length)]);
      expect([length, bytesOf(body, 'zstd')]).toEqual([length, 'invalid']);
    }
  });

  it('reads any frames that zstd writes, with skippable ones between them', async () => {
    const skippable = Buffer.from('5a2a4d1803000000616263', 'hex');
    const frame = fc.record({
      // Raw, repeated and compressed blocks, and each width of the content size.
      piece: fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }),
      size: fc.constantFrom(0, 1, 200, 300, 70_000, 300_000),
      hasChecksum: fc.boolean(),
      hasSize: fc.boolean(),
      skips: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(frame, { minLength: 1, maxLength: 3 }), (frames) => {
        const plain = frames.map(({ piece, size }) => Buffer.alloc(size, piece));
        const body = frames.flatMap(({ size, hasChecksum, hasSize, skips }, index) => [
          ...(skips ? [skippable] : []),
          zstdCompressSync(plain[index]!, {
            pledgedSrcSize: size,
            params: {
              [constants.ZSTD_c_checksumFlag]: Number(hasChecksum),
              [constants.ZSTD_c_contentSizeFlag]: Number(hasSize),
            },
          }),
        ]);
        const found = decompress(Buffer.concat(body), 'zstd', 1 << 20);
        return found.kind === 'bytes' && Buffer.concat(plain).equals(found.bytes);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('believes no lie about the size of what comes out', () => {
    const long = Buffer.concat(Array.from({ length: 200 }, () => text));
    for (const told of [0, 1, 100_000, long.length - 1, long.length + 1, 0xffffffff]) {
      const body = gzipSync(long);
      body.writeUInt32LE(told, body.length - 4);
      // Node checks the size, as RFC 1952 wants, modulo 2^32.
      expect([told, bytesOf(body, 'gzip')]).toEqual([told, 'invalid']);
    }
    const members = Buffer.concat([gzipSync(long), gzipSync(text.subarray(0, 5))]);
    expect(bytesOf(members, 'gzip')).toBe(long.toString() + text.toString().slice(0, 5));
    const found = decompress(gzipSync(text), 'gzip', 1 << 26);
    // No more than the body can make, whatever the limit is.
    if (found.kind === 'bytes') expect(found.bytes.buffer.byteLength).toBeLessThan(200_000);
  });

  it('owns what it made, never a pool that others share', () => {
    const big = Buffer.alloc(300_000, 7);
    const parts = [big.subarray(0, 100_000), big.subarray(100_000)];
    const bodies = [
      [gzipSync(big), 'gzip', true],
      [gzipSync(text), 'gzip', true],
      [zstdCompressSync(big), 'zstd', true],
      [Buffer.concat(parts.map((each) => zstdCompressSync(each))), 'zstd', true],
      // Joined from small frames: not worth giving back.
      [Buffer.concat([zstdCompressSync(text), zstdCompressSync(text)]), 'zstd', false],
      [big, '', false],
    ] as const;
    for (const [body, encoding, isOwn] of bodies) {
      const found = decompress(body, encoding, 1 << 20);
      expect(found.kind === 'bytes' && found.owned !== undefined).toBe(isOwn);
      if (found.kind === 'bytes' && isOwn) expect(found.owned).toBe(found.bytes.buffer);
    }
  });

  it('never takes the pool of Node for its own, wherever in it a result would lie', () => {
    const frames = Buffer.concat([zstdCompressSync(text), zstdCompressSync(text)]);
    for (let i = 0; i < 400; i += 1) {
      // Moves the place at which the pool goes on.
      Buffer.allocUnsafe(8 * i);
      const found = decompress(frames, 'zstd', 1 << 20);
      expect(found.kind === 'bytes' && found.owned === undefined).toBe(true);
    }
  });

  it('gives what it made back with the next request', () => {
    const columns = new Columns();
    const request = { signal: 'traces', contentType: 'protobuf', limitBytes: 1 << 20 } as const;
    const body = gzipSync(Buffer.from([0x0a, 0x00]));
    decodeRequest({ ...request, encoding: 'gzip', body }, columns);
    const { bytes } = columns;
    expect([bytes.length, columns.resources.rows]).toEqual([2, 1]);
    decodeRequest({ ...request, encoding: '', body: Buffer.alloc(0) }, columns);
    expect(bytes.length).toBe(0);
    // A body that came as it is belongs to the caller.
    const plain = new Uint8Array(100_000);
    decodeRequest({ ...request, encoding: '', body: plain }, columns);
    columns.reset('traces');
    expect(plain.length).toBe(100_000);
  });
});
