// SPDX-License-Identifier: Apache-2.0
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';

const HEAP_MIB = 192;
/** CPU time, which a busy machine does not lengthen. These are caps against a runaway, many times what is needed. */
const PROCESS_CPU_SECONDS = ofLength(60, 300);
const INPUT_CPU_MS = 3_000;

interface Line {
  readonly name: string;
  readonly outcome?: string;
  readonly cpuMs?: number;
}

const seeds = ofLength([1], [2, Date.now() % 2 ** 31]);

it.each(seeds)(
  'no rule, pattern, window or selector exhausts time or memory, or shows private text: seed %i',
  (seed) => {
    const { status, stdout, stderr } = spawnSync(
      'bash',
      [
        '-c',
        `ulimit -c 0; ulimit -t ${PROCESS_CPU_SECONDS}; exec "$@"`,
        '-',
        process.execPath,
        `--max-old-space-size=${HEAP_MIB}`,
        join(import.meta.dirname, '../../fuzz/main.ts'),
        String(seed),
        String(ofLength(150, 3_000)),
      ],
      { encoding: 'utf8', maxBuffer: 2 ** 26 },
    );
    const texts = stdout.trim().split('\n');
    expect(status, `${texts.at(-1)}\n${stderr}`).toBe(0);
    const lines = texts.map((text) => JSON.parse(text) as Line);
    expect(texts.filter((_, index) => (lines[index + 1]?.cpuMs ?? 0) > INPUT_CPU_MS)).toEqual([]);
    // Inputs that are all refused would show nothing.
    expect(lines.map(({ name, outcome }) => `${name} ${outcome}`)).toEqual(
      expect.arrayContaining([
        'rules True',
        'rules False',
        'rules Unknown',
        'patterns False',
        'patterns Unknown',
        'windows Open',
        'windows Closed',
        'selectors Some',
        'affinities Unknown',
        'formulas False',
        'formulas Unknown',
      ]),
    );
  },
);
