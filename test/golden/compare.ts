// SPDX-License-Identifier: Apache-2.0
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TABLE_HEAD } from './outputs.ts';

export const EXPECTED = join(import.meta.dirname, 'expected');

export const fileOf = (name: string): string => join(EXPECTED, `${name}.txt`);

export const expectedOf = (name: string): string =>
  existsSync(fileOf(name)) ? readFileSync(fileOf(name), 'utf8') : '';

/** The decisions of a golden file, and its digests by section and time. */
export const parseGolden = (text: string) => {
  const [before = '', table = ''] = text.split(`\n${TABLE_HEAD}`);
  const [[, ...times] = [], ...rows] = table.split('\n').map((line) => line.split(/ +/));
  const sections = new Map(
    rows.map(([section = '', ...cells]) => [
      section,
      new Map(cells.flatMap((cell, at) => (cell === '-' ? [] : [[Number(times[at]), cell]]))),
    ]),
  );
  return { decisions: before.split('\n').filter((line) => line !== ''), sections };
};

/** One line for each decision that is lost or new, and for each section that differs. */
export const differences = (expected: string, actual: string): readonly string[] => {
  if (expected === actual) return [];
  if (expected === '') return ['no golden file'];
  const [old, now] = [parseGolden(expected), parseGolden(actual)];
  const found = [
    ...old.decisions.filter((line) => !now.decisions.includes(line)).map((line) => `- ${line}`),
    ...now.decisions.filter((line) => !old.decisions.includes(line)).map((line) => `+ ${line}`),
  ];
  for (const section of new Set([...old.sections.keys(), ...now.sections.keys()])) {
    const [a, b] = [old.sections.get(section), now.sections.get(section)];
    const times = [...new Set([...(a?.keys() ?? []), ...(b?.keys() ?? [])])];
    const changed = times.filter((time) => a?.get(time) !== b?.get(time));
    if (changed.length === 0) continue;
    const first = Math.min(...changed);
    found.push(`${section}: ${changed.length} of ${times.length} digests, first by ${first} s`);
  }
  return found.length > 0 ? found : ['the order or the layout of the lines'];
};
