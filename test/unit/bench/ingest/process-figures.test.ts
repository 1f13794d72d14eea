// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  cpuMs,
  parseStat,
  parseStatus,
  residentMemory,
  threadCpuMs,
} from '../../../bench/ingest/process-figures.ts';

const statLine = (name: string, user: number, system: number): string =>
  `4711 (${name}) S 1 4711 4711 0 -1 4194304 1500 0 0 0 ${user} ${system} 7 9 20 0 11 0 8700 1 2 18446744073709551615\n`;

describe('parseStat', () => {
  it('finds the times behind any name, also one of blanks, brackets and numbers', async () => {
    const name = fc.string({ maxLength: 15 }).filter((text) => !text.includes('\n'));
    await fc.assert(
      fc.property(name, fc.nat(), fc.nat(), (text, user, system) => {
        expect(parseStat(statLine(text, user, system))).toEqual({
          name: text,
          userMs: user * 10,
          systemMs: system * 10,
        });
      }),
    );
    expect(parseStat(statLine(') S 1 2 3 (', 5, 6)).userMs).toBe(50);
  });

  it.each(['', 'no such file', '1 (a) S 1'])('refuses %j', (text) => {
    expect(() => parseStat(text)).toThrow('not a stat line');
  });
});

describe('parseStatus', () => {
  const text = 'Name:\tnode\nVmPeak:\t 9000 kB\nVmHWM:\t    2048 kB\nVmRSS:\t    1024 kB\n';

  it('reads the present and the most resident memory in bytes', () => {
    expect(parseStatus(text)).toEqual({ nowBytes: 1_048_576, peakBytes: 2_097_152 });
  });

  it('refuses a status without them, as that of a dead process', () => {
    expect(() => parseStatus('Name:\tnode\nState:\tZ (zombie)\n')).toThrow('VmRSS');
  });
});

describe('a process that runs', () => {
  it('is read as Node itself accounts for it', () => {
    const before = cpuMs(process.pid);
    const usage = process.cpuUsage();
    let sink = 0;
    while (process.cpuUsage(usage).user < 300_000) {
      for (let step = 0; step < 1e6; step += 1) sink += Math.sqrt(sink + 1);
    }
    const { user, system } = process.cpuUsage(usage);
    const counted = cpuMs(process.pid) - before;
    // A tick is 10 ms, and each of the two times is rounded down.
    expect(Math.abs(counted - (user + system) / 1_000)).toBeLessThanOrEqual(40);
    const threads = [...threadCpuMs(process.pid).values()].reduce((sum, each) => sum + each, 0);
    expect(threads).toBeGreaterThanOrEqual(counted - 40);
    const { nowBytes, peakBytes } = residentMemory(process.pid);
    expect(nowBytes).toBeGreaterThan(10 * 2 ** 20);
    expect(peakBytes).toBeGreaterThanOrEqual(nowBytes);
  });
});
