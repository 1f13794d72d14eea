// SPDX-License-Identifier: Apache-2.0
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type Checkpoint,
  decode,
  encode,
  expand,
} from '../../../../src/operator/checkpoint/format.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';
import { Watched } from '../../analysis/watched.ts';

const OWN = 'namespace-uid/homeostat';
const CHECKPOINT = {
  installation: OWN,
  savedMs: NOW_MS,
  pieces: [gzipSync('a\n'), gzipSync('b\n')],
};
const BYTES = encode(CHECKPOINT);

describe('a checkpoint', () => {
  it('is read as it was written', () => {
    expect(decode(BYTES, OWN, NOW_MS + 3_000_000)).toEqual(CHECKPOINT);
  });

  it.each([
    ['foreign', BYTES, 'another-uid/homeostat', 0],
    ['foreign', BYTES, 'namespace-uid/homeostat-shard-a', 0],
    ['stale', BYTES, OWN, 3_700_000],
    ['stale', BYTES, OWN, -100_000],
    ['newer', Buffer.from('homeostat-checkpoint 2\nanything'), OWN, 0],
    ['damaged', Buffer.alloc(0), OWN, 0],
  ])('is ignored as %s', (why, bytes, installation, ageMs) => {
    expect(decode(bytes, installation, NOW_MS + ageMs)).toBe(why);
  });

  it('is ignored if any bit has changed, or any end is missing', () => {
    for (const at of BYTES.keys()) {
      const changed = Buffer.from(BYTES.with(at, BYTES[at]! ^ (1 << (at % 8))));
      expect(decode(changed, OWN, NOW_MS)).toBeTypeOf('string');
      expect(decode(BYTES.subarray(0, at), OWN, NOW_MS)).toBe('damaged');
    }
  });

  it('is never half read, whatever has a correct checksum', async () => {
    const header = encode({ ...CHECKPOINT, pieces: [] }).subarray(
      'homeostat-checkpoint 1\n'.length + 32,
    );
    const frame = fc.uint8Array().map((data) => Buffer.from([0, 0, 0, data.length, ...data]));
    const part = fc.oneof(frame, fc.uint8Array(), fc.constant(header));
    await fc.assert(
      fc.property(fc.array(part), (parts) => {
        const body = Buffer.concat(parts);
        const digest = createHash('sha256').update(body).digest();
        const bytes = Buffer.concat([Buffer.from('homeostat-checkpoint 1\n'), digest, body]);
        const read = decode(bytes, OWN, NOW_MS);
        expect(typeof read === 'string' ? read === 'damaged' : encode(read).equals(bytes)).toBe(
          true,
        );
      }),
    );
  });

  it('does not expand without bounds', async () => {
    await expect(expand(gzipSync(Buffer.alloc(9 * 2 ** 20)))).rejects.toThrow();
  });

  // Never write this file again: a change that cannot read it needs a new format, and a file of its own.
  it('of format 1 is still understood', async () => {
    const bytes = readFileSync(
      new URL('../../../fixtures/checkpoint/format-1.bin', import.meta.url),
    );
    const nowMs = NOW_MS + 600_000;
    const { pieces } = decode(bytes, OWN, nowMs) as Checkpoint;
    const detectors = ['Latency', 'ErrorRate', 'RequestRate', 'SlowQuery', 'NewLogPattern'];
    const web = new Watched([...detectors, 'RolloutRegression', 'VolumeFilling', 'MemoryLeak'], {
      startMs: nowMs,
    });
    web.remove('a', 'b').put('c', { templateHash: 'v2' });
    const text = (await Promise.all(pieces.map(expand))).join('');
    expect(web.engine.query({ kind: 'restore', text, nowMs })).toMatchObject({
      restored: 3,
      invalid: 0,
    });
    const queries = [{ text: 'SELECT * FROM orders WHERE id = #', ms: 80 }];
    web.run(90, {
      perSecond: 10,
      ms: 400,
      errorShare: 0.1,
      queries,
      logs: { error: 'cannot write block 1' },
    });
    const fired = new Set(web.sent.flatMap(({ firing, detector }) => (firing ? detector : [])));
    expect(fired).toEqual(new Set([...detectors, 'RolloutRegression']));
  });
});
