// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { messageOf, slowestOf, summaryOf } from '../../runner/count-reporter.ts';

describe('the end of a test run', () => {
  it('says nothing of a run in which nothing failed', () => {
    expect(summaryOf([])).toEqual([]);
  });

  it('counts by file, and names the most frequent reasons first', () => {
    const file = 'test/cluster/a.test.ts';
    const failures = [
      { file, message: 'rare' },
      { file, message: 'not within 180 s: a\nat line 3' },
      { file, message: '\u001b[31mnot within 180 s: a\u001b[39m' },
      { file, message: 'rarer' },
      { file: 'test/unit/b.test.ts', message: 'x'.repeat(600) },
    ];
    expect(summaryOf(failures)).toEqual([
      'test/cluster/a.test.ts: 4 failed',
      '  2 x not within 180 s: a',
      '  1 x rare',
      '  and 1 other reasons',
      'test/unit/b.test.ts: 1 failed',
      `  1 x ${'x'.repeat(480)}…`,
    ]);
  });

  it('says what differs in a comparison, not what the test noted before it', () => {
    const diff =
      '\u001b[32m- Expected\u001b[39m\n\u001b[31m+ Received\u001b[39m\n\n' +
      '\u001b[2m  Map {\u001b[22m\n\u001b[32m-   "b" => 1,\u001b[39m\n\u001b[31m+   "b" => 2,\u001b[39m';
    const message = 'GET /a 404\nGET /b 404: expected Map{ …(9) } to deeply equal Map{ …(9) }';
    expect(messageOf([{ message, diff }])).toBe(
      'GET /b 404: expected Map{ …(9) } to deeply equal Map{ …(9) }: - "b" => 1, + "b" => 2,',
    );
    expect(messageOf([{ message: "a note\nof the test: expected [ 'a' ] to include 'b'" }])).toBe(
      "of the test: expected [ 'a' ] to include 'b'",
    );
    expect(messageOf([])).toBe('did not end');
  });

  it('names the ten slowest files, the slowest first', () => {
    const times = Array.from({ length: 12 }, (_, index) => ({
      file: `test/unit/${index}.test.ts`,
      milliseconds: index * 1_000 + 40,
    }));
    const lines = slowestOf(times);
    expect(lines).toHaveLength(10);
    expect(lines[0]).toBe('   11.0 s  test/unit/11.test.ts');
    expect(lines[9]).toBe('    2.0 s  test/unit/2.test.ts');
  });
});
