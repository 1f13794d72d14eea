// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import {
  freeChunk,
  SpentChunks,
  youngCollector,
} from '../../../../../src/ingestion/otlp/server/spent-chunks.ts';
import { DEADLINE } from '../../../../patience.ts';

const MIB = 2 ** 20;

describe('SpentChunks', () => {
  it('collects as soon as 6 MiB have come, whatever their parts, and not without need', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 8 * MIB }), { maxLength: 50 }), (chunks) => {
        const collect = vi.fn();
        const spent = new SpentChunks(collect);
        let waiting = 0;
        let due = 0;
        for (const bytes of chunks) {
          spent.note(bytes);
          waiting += bytes;
          if (waiting >= 6 * MIB) {
            due += 1;
            waiting = 0;
          }
          expect(collect).toHaveBeenCalledTimes(due);
        }
      }),
      { numRuns: 50 },
    );
  });
});

describe('freeChunk', () => {
  it('gives back the memory of a chunk that has its buffer to itself', () => {
    const chunk = Buffer.allocUnsafeSlow(65_536);
    const { buffer } = chunk;
    freeChunk(chunk);
    expect(buffer.detached).toBe(true);
    expect(chunk).toHaveLength(0);
  });

  it.each([
    ['begins a buffer', 0, 10],
    ['ends a buffer', 10, 65_536],
  ])('leaves one that %s of others', (_, from, to) => {
    const whole = Buffer.alloc(65_536, 7);
    freeChunk(whole.subarray(from, to));
    expect(whole).toHaveLength(65_536);
  });
});

describe('a chunk of HTTP/1.1', () => {
  it('is a copy of what Node reads, so that its memory may be freed', async () => {
    const server = createServer();
    const port = await new Promise<number>((resolve) => {
      server.listen(0, '127.0.0.1', () => resolve((server.address() as AddressInfo).port));
    });
    const reads: Buffer[] = [];
    server.on('connection', (socket) => socket.on('data', (read: Buffer) => reads.push(read)));
    const client = connect(port, '127.0.0.1');
    client.write('POST / HTTP/1.1\r\nHost: here\r\nContent-Length: 1000\r\n\r\n');
    const [request] = (await once(server, 'request')) as [IncomingMessage];
    client.write(Buffer.alloc(1_000, 7));
    const [chunk] = (await once(request, 'data')) as [Buffer];
    expect(chunk.buffer.byteLength).toBe(chunk.length);
    expect(reads.length).toBeGreaterThan(0);
    for (const read of reads) expect(read.buffer).not.toBe(chunk.buffer);
    client.destroy();
    server.close();
  });
});

describe('youngCollector', () => {
  it('collects the young generation and not the old one, and leaves no `gc` for others', async () => {
    const kinds: (number | undefined)[] = [];
    const observer = new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) {
        kinds.push((entry as PerformanceEntry & { detail: { kind: number } }).detail.kind);
      }
    });
    const collect = youngCollector();
    observer.observe({ entryTypes: ['gc'] });
    for (let times = 0; times < 5; times += 1) collect();
    await vi.waitFor(() => expect(kinds.length).toBeGreaterThanOrEqual(5), DEADLINE);
    observer.disconnect();
    const minor = kinds.filter((kind) => kind === constants.NODE_PERFORMANCE_GC_MINOR);
    expect(minor.length).toBeGreaterThanOrEqual(5);
    expect('gc' in globalThis).toBe(false);
  });

  it('frees the memory of buffers that nobody holds', async () => {
    const collect = youngCollector();
    collect();
    const before = process.memoryUsage().arrayBuffers;
    for (let index = 0; index < 64; index += 1) Buffer.allocUnsafeSlow(MIB / 4);
    const filled = process.memoryUsage().arrayBuffers;
    expect(filled - before).toBeGreaterThan(8 * MIB);
    await vi.waitFor(() => {
      collect();
      expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(4 * MIB);
    }, DEADLINE);
  });
});
