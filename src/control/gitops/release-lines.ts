// SPDX-License-Identifier: Apache-2.0
/**
 * Decides from the text of files whether a release is still in them. The operator cannot render Kustomize or Helm, so
 * it looks for the lines that the release added and removed. Pure.
 */
import type { GitRelease } from '../../api/incident-source.ts';

/** Whether Git still holds a bad template. */
export type GitAnswer = 'Yes' | 'No' | 'Unknown';

/** One file at the good, the bad and the current revision; `null` where it does not exist. */
export type FileVersions = Readonly<Record<'good' | 'bad' | 'now', string | null>>;

/** Counts lines, without the comments, quotes and indentation that a formatter may change. */
const linesOf = (text: string | null): ReadonlyMap<string, number> => {
  const counts = new Map<string, number>();
  for (const line of (text ?? '').split('\n')) {
    const plain = line
      .replace(/(^|\s)#.*/s, '')
      .replaceAll(/[\s"',]/g, '')
      .replace(/^-/, '');
    if (plain !== '') counts.set(plain, (counts.get(plain) ?? 0) + 1);
  }
  return counts;
};

/** The values that the release set. An image is often written as only its tag or digest. */
const valuesOf = ({ changes }: GitRelease): readonly string[] =>
  changes
    .map((change) => {
      const value = change.bad ?? '';
      return change.field.endsWith('.image') ? (value.split(':').at(-1) ?? '') : value;
    })
    .map((value) => value.replaceAll(/[\s"',]/g, ''))
    .filter((value) => value !== '');

const mentions = (line: string, values: readonly string[]): boolean =>
  values.some((value) => line.endsWith(`:${value}`) || line.endsWith(`=${value}`));

const editsOf = (file: FileVersions) => {
  const [good, bad, now] = [linesOf(file.good), linesOf(file.bad), linesOf(file.now)];
  // A file that is gone may have been moved, with the release in it.
  const isMoved = file.now === null && file.good !== null && file.bad !== null;
  const isReverted = file.now === file.good;
  return [...new Set([...good.keys(), ...bad.keys()])].flatMap((line) => {
    const [before = 0, after = 0, present = 0] = [good.get(line), bad.get(line), now.get(line)];
    if (before === after) return [];
    const isAdded = after > before;
    // If the line was there before too, its count does not say which of them is gone.
    const isGone = present === 0 || isReverted;
    const isUndone = isAdded ? isGone : present >= before;
    const remains = isAdded ? present >= after : present <= after;
    return [{ line, isAdded, isUndone: isUndone && !isMoved, remains: remains && !isMoved }];
  });
};

/**
 * Returns Yes if all that the release wrote is still there, and No if none of it is, as after a revert or a fix.
 * @param isComplete whether the files are all that the release changed
 */
export const judgeLines = (
  release: GitRelease,
  files: readonly FileVersions[],
  isComplete: boolean,
): GitAnswer => {
  const edits = files.flatMap(editsOf);
  const added = edits.filter(({ isAdded }) => isAdded);
  const values = valuesOf(release);
  // Lines with a value of the bad template are about this workload; others may not be.
  const own = added.filter(({ line }) => mentions(line, values));
  const onlyAdds = release.changes.every(({ bad }) => bad !== undefined);
  const whole = onlyAdds && added.length > 0 ? added : edits;
  const isNamed =
    onlyAdds && values.every((value) => own.some(({ line }) => mentions(line, [value])));
  const telling = isNamed && own.length > 0 ? own : isComplete ? whole : [];
  if (telling.length === 0) return 'Unknown';
  if (telling.every(({ remains }) => remains)) return 'Yes';
  return telling.every(({ isUndone }) => isUndone) ? 'No' : 'Unknown';
};
