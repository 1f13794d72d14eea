// SPDX-License-Identifier: Apache-2.0

/** The number of letters to add, leave out or change to make `b` of `a` (Levenshtein distance). */
const distance = (a: string, b: string): number => {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const change = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(change, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
};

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
