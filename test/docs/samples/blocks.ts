// SPDX-License-Identifier: Apache-2.0
/** Finds the pages whose output must be produced, and rewrites their blocks of output. */
import { basename } from 'node:path';
import { prose } from '../markdown.ts';

const BLOCK = /^( *)```(\S*).*\n([\s\S]*?)^\1```$/gm;
/** A block in any other language, or in none, is output. */
const INPUT = ['sh', 'yaml', 'redis'];
const COMMAND = /\b(kubectl|npx) homeostat ([^`\n]+)/g;
const GAP = '...';

/** What a command line printed. */
export type Run = (program: string, argv: readonly string[]) => Promise<string>;

/** One block of output. */
export interface Sample {
  readonly run: Run;
  /** See {@link excerpt}; missing: the whole output. */
  readonly keep?: readonly RegExp[];
}

/** Returns the how-tos that the texts link to, in the order of their first links. */
export const linkedHowTos = (texts: readonly string[]): readonly string[] => [
  ...new Set(
    texts
      .flatMap((text) => [...prose(text).matchAll(/\]\(((?:docs\/)?howto\/[^)#]+)/g)])
      .map(([, target]) => `docs/howto/${basename(target!)}`),
  ),
];

const depthOf = (line: string): number => line.search(/\S/);

/** A wrapped sentence may go on at the same depth, in lower case. */
const belongsTo = (head: string, line = ''): boolean =>
  depthOf(line) > depthOf(head) || (depthOf(line) === depthOf(head) && /^ +[a-z]/.test(line));

/** Keeps the first line that matches each pattern, with the lines that continue it or are indented below it. */
export const excerpt = (output: string, keep: readonly RegExp[]): string => {
  const lines = output.split('\n');
  const kept = new Set<number>();
  for (const pattern of keep) {
    const first = lines.findIndex((line) => pattern.test(line));
    if (first < 0) throw new Error(`no line matches ${pattern} in:\n${output}`);
    kept.add(first);
    for (let next = first + 1; belongsTo(lines[first]!, lines[next]); next += 1) kept.add(next);
  }
  return [...kept]
    .sort((a, b) => a - b)
    .flatMap((at, index, all) => {
      const skipped = lines.slice((all[index - 1] ?? at) + 1, at);
      return [...(skipped.some((line) => line !== '') ? [GAP] : skipped), lines[at]];
    })
    .join('\n');
};

/** Gives each block of output what the last command before it prints. Throws unless there is one sample for each. */
export const withSamples = async (page: string, samples: readonly Sample[]): Promise<string> => {
  const blocks = [...page.matchAll(BLOCK)].filter(([, , language]) => !INPUT.includes(language!));
  if (blocks.length !== samples.length)
    throw new Error(
      `the page has ${blocks.length} blocks of output, and test/docs/samples/pages.ts has ${samples.length} samples for it. A block of input needs one of these languages: ${INPUT.join(', ')}`,
    );
  let [result, instructions, from] = ['', '', 0];
  for (const [at, { 0: block, 1: indent, index }] of blocks.entries()) {
    const before = page.slice(from, index);
    instructions += before.replaceAll('\\\n', '');
    const [, starter, line] = [...instructions.matchAll(COMMAND)].at(-1) ?? [];
    if (line === undefined) throw new Error(`no command comes before this output:\n${block}`);
    const { run, keep } = samples[at]!;
    const program = starter === 'npx' ? 'homeostat' : 'kubectl homeostat';
    const output = (await run(program, line.trim().split(/ +/))).trimEnd();
    const fenced = ['```text', keep ? excerpt(output, keep) : output, '```'].join('\n');
    result += before + fenced.replaceAll(/^(?=.)/gm, indent!);
    from = index + block.length;
  }
  return result + page.slice(from);
};
