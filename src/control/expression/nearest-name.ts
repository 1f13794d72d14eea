// SPDX-License-Identifier: Apache-2.0
import { distance } from 'fastest-levenshtein';

/** The name that `name` was probably meant to be; `undefined` when none is near. */
export const nearestName = (name: string, known: readonly string[]): string | undefined => {
  const written = name.slice(0, 64).toLowerCase();
  let best: string | undefined;
  let least = Math.max(1, Math.floor(written.length / 3)) + 1;
  for (const each of known) {
    const far = distance(written, each.toLowerCase());
    if (far < least) {
      least = far;
      best = each;
    }
  }
  return best;
};

/** Says what to write instead of `name`: the nearest of the known names, or all when they are few. */
export const remedyFor = (name: string, known: readonly string[]): string => {
  const near = nearestName(name, known);
  if (near !== undefined) return `did you mean \`${near}\`?`;
  if (known.length === 0) return 'there is none';
  // Of many, those that have it as a part: `memory` for `container.memory.working_set`.
  const parts = known.filter((each) =>
    each.toLowerCase().split(/[._]/).includes(name.toLowerCase()),
  );
  const shown = (parts.length > 0 ? parts : known).slice(0, 12).map((each) => `\`${each}\``);
  return `there is ${shown.join(', ')}${known.length > shown.length ? ' and more' : ''}`;
};
