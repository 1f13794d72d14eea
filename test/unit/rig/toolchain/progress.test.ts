// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { type BuildEvent, inMinutes, printProgress } from '../../../rig/toolchain/progress.ts';

const building = (seconds: number, count: number): BuildEvent => ({
  kind: 'building',
  names: ['kwok'],
  seconds,
  packages: count === 0 ? null : [count, 400],
});
const built: BuildEvent = { kind: 'built', names: ['kwok'], seconds: 65 };

/** What is written when these events come, each so many seconds after the start. */
const printed = (isTTY: boolean, events: readonly (readonly [number, BuildEvent])[]): string => {
  let text = '';
  let nowMs = 0;
  const write = (part: string) => {
    text += part;
  };
  const print = printProgress({ isTTY, columns: 80, write }, () => nowMs);
  for (const [seconds, event] of events) {
    nowMs = seconds * 1_000;
    print(event);
  }
  return text;
};

describe('printProgress', () => {
  it('writes a line every nine seconds and for each binary when the stream is no terminal', () => {
    const ticks = Array.from({ length: 20 }, (_, at) => [at, building(at, 10 * at)] as const);
    expect(printed(false, [...ticks, [20, built], [20, { kind: 'over' }]])).toBe(
      [
        'building kwok: 0 s',
        'building kwok: 90 of at most 400 packages, 9 s',
        'building kwok: 180 of at most 400 packages, 18 s',
        'built kwok in 1 min 05 s',
        '',
      ].join('\n'),
    );
  });

  it('is never silent for longer than ten seconds while it waits', () => {
    const ticks = Array.from({ length: 60 }, (_, at) => {
      const event: BuildEvent = { kind: 'waiting', pid: 42, seconds: at };
      return [at, event] as const;
    });
    const lines = printed(false, ticks).trim().split('\n');
    expect(lines).toHaveLength(7);
    expect(lines[1]).toBe('waiting for process 42, which installs or builds programs: 9 s');
  });

  it('renews one line on a terminal, and leaves none open', () => {
    const begin = '\r\u001b[K';
    expect(
      printed(true, [
        [1, building(1, 7)],
        [2, { kind: 'over' }],
      ]),
    ).toBe(`${begin}building kwok: 7 of at most 400 packages, 1 s\n`);
    expect(
      printed(true, [
        [1, building(1, 0)],
        [2, built],
        [2, { kind: 'over' }],
      ]),
    ).toBe(`${begin}building kwok: 1 s${begin}built kwok in 1 min 05 s\n`);
  });
});

describe('inMinutes', () => {
  it.each([
    [0, '0 s'],
    [59.4, '59 s'],
    [60, '1 min 00 s'],
    [605, '10 min 05 s'],
  ])('writes %d seconds', (seconds, text) => {
    expect(inMinutes(seconds)).toBe(text);
  });
});
