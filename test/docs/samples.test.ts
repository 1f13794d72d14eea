// SPDX-License-Identifier: Apache-2.0
/** The output on the first pages that a user reads comes from the real code. `--update` rewrites it. */
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { ROOT, textOf } from './markdown.ts';
import { excerpt, linkedHowTos, type Run, withSamples } from './samples/blocks.ts';
import { SAMPLES } from './samples/pages.ts';

vi.stubEnv('TZ', 'UTC');

const FIRST_PAGES = ['README.md', 'docs/tutorial.md'];
const HOW_TOS = linkedHowTos(FIRST_PAGES.map(textOf)).slice(0, 10);

describe('the checks themselves', () => {
  const echo: Run = async (program, argv) => `${program}: ${argv.join(',')}\n`;
  const pageWith = (output: string) =>
    `Run \`kubectl homeostat why web\`:\n\n\`\`\`text\n${output}\n\`\`\`\n`;

  it('list ten how-tos, each once, in the order of their first links', () => {
    const texts = [
      '[b](docs/howto/b.md#x) [c](docs/c.md) [a](docs/howto/a.md)',
      '[b](howto/b.md) [d](howto/d.md)',
    ];
    expect(linkedHowTos(texts)).toEqual(['b', 'a', 'd'].map((name) => `docs/howto/${name}.md`));
    expect(HOW_TOS).toHaveLength(10);
  });

  it('replace a block by what the command before it prints', async () => {
    expect(await withSamples(pageWith('outdated'), [{ run: echo }])).toBe(
      pageWith('kubectl homeostat: why,web'),
    );
  });

  it.each(['text', 'console', ''])(
    'refuse a block "%s" that nothing produces',
    async (language) => {
      const page = pageWith('typed').replace('text', language);
      await expect(withSamples(page, [])).rejects.toThrow('1 blocks of output');
    },
  );

  it('mark what an excerpt leaves out, and fail if a line is gone', () => {
    const output = 'Zero\nOne\n  more\n\nTwo\nThree\nFour';
    expect(excerpt(output, [/One/, /Two/, /Four/])).toBe('One\n  more\n\nTwo\n...\nFour');
    expect(() => excerpt(output, [/Five/])).toThrow('no line matches');
  });
});

it.each([...new Set([...FIRST_PAGES, ...HOW_TOS, ...Object.keys(SAMPLES)])])(
  '%s shows what its commands print',
  async (path) => {
    const page = textOf(path);
    const samples = (await SAMPLES[path]?.(page)) ?? [];
    await expect(await withSamples(page, samples)).toMatchFileSnapshot(join(ROOT, path));
  },
);
