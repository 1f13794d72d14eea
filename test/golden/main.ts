// SPDX-License-Identifier: Apache-2.0
/** `npm run golden`: see CONTRIBUTING.md. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { FEWER_COMPILATIONS } from '../runner/v8-flags.ts';
import { CASES, SHORT } from './cases.ts';
import { differences, expectedOf, fileOf } from './compare.ts';
import { record } from './record.ts';

const USAGE = `Usage: npm run golden -- [--short] [--update] [--dump DIR] [CASE...]

Compares what the analysis and the control loop produce with test/golden/expected.

  CASE        a name, or its first words: "soak" is every soak-* case. Default: all
  --short     the cases of \`make test-loop\`
  --update    rewrites the golden files
  --dump DIR  also writes every value in full, one a line, to DIR/CASE/SECTION.txt

Cases: ${CASES.map(({ name }) => name).join(' ')}`;

const refuse = (message: string): never => {
  console.error(`${message}\n\n${USAGE}`);
  return process.exit(2);
};

const parse = () => {
  const flag = { type: 'boolean' } as const;
  const options = { short: flag, update: flag, help: flag, dump: { type: 'string' } } as const;
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse((error as Error).message);
  }
};

const { values: flags, positionals } = parse();
if (flags.help) {
  console.log(USAGE);
  process.exit(0);
}
const matches = (name: string, word: string): boolean => `${name}-`.startsWith(`${word}-`);
for (const word of positionals)
  if (!CASES.some(({ name }) => matches(name, word))) refuse(`There is no case "${word}".`);
const isAll = positionals.length === 0 && !flags.short;
const chosen = CASES.filter(
  ({ name }) =>
    isAll ||
    (flags.short && SHORT.includes(name)) ||
    positionals.some((word) => matches(name, word)),
);

const cpuSeconds = (since?: NodeJS.CpuUsage): string => {
  const { user, system } = process.cpuUsage(since);
  return `${((user + system) / 1e6).toFixed(1)} CPU s`;
};

for (const flag of FEWER_COMPILATIONS) setFlagsFromString(flag);
let differing = 0;
for (const each of chosen) {
  const began = process.cpuUsage();
  const outputs = await record(each, flags.dump !== undefined);
  for (const [section, lines] of outputs.full) {
    const file = join(flags.dump!, each.name, `${section}.txt`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, lines.join(''));
  }
  const found = differences(expectedOf(each.name), outputs.text());
  if (flags.update) writeFileSync(fileOf(each.name), outputs.text());
  const result = found.length === 0 ? 'same' : flags.update ? 'updated' : 'DIFFERS';
  console.log(`${result.padEnd(8)}${each.name.padEnd(40)}${cpuSeconds(began)}`);
  for (const line of found) console.log(`          ${line}`);
  differing += Number(found.length > 0);
}
console.log(
  `${differing} of ${chosen.length} cases ${flags.update ? 'updated' : 'differ'}; ${cpuSeconds()}`,
);
process.exitCode = differing > 0 && !flags.update ? 1 : 0;
