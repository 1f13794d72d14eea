// SPDX-License-Identifier: Apache-2.0
/** `npm run pin`: adds the interfaces of this checkout to the pinned ones. It never drops an entry. */
import { writeFileSync } from 'node:fs';
import { brokenEntries, CATEGORIES, fileOf, pinnedEntries } from './list.ts';

for (const [category, list] of Object.entries(CATEGORIES)) {
  const [pinned, current] = [pinnedEntries(category), await list()];
  const broken = brokenEntries(pinned, current);
  if (broken.length > 0) {
    console.error(`${category}: nothing added; restore these first:\n${broken.join('\n')}`);
    process.exitCode = 1;
    continue;
  }
  const all = [...new Set([...pinned, ...current])].sort();
  writeFileSync(fileOf(category), `${all.join('\n')}\n`);
  console.log(`${category}: ${all.length - pinned.length} added, ${all.length} in all`);
}
