// SPDX-License-Identifier: Apache-2.0
/** What a revert would write, for its approver. The values may be passwords, so only a reader of the object gets them. */
import { structuredPatch } from 'diff';
import { stringify } from 'yaml';
import type { ObjectDifference } from '../../../../base/domain/revert.ts';
import { placeOf } from './adapters.ts';
import { type Edit, isDeleted, patchOf, type Side } from './edits.ts';

/** The cost of a comparison grows with the square of this. */
const MAX_CHANGED_LINES = 400;

const textOf = (edit: Edit, side: Side): string => {
  const { metadata: _, ...content } = Object(edit.manifest);
  const value =
    isDeleted(edit) && side === 'healthy'
      ? content
      : patchOf(
          edit.fields.filter((each) => each[side] !== undefined && each.path[0] !== 'metadata'),
          side,
        );
  return Object.keys(value).length === 0
    ? ''
    : stringify(value, { lineWidth: 0, sortMapEntries: true });
};

const linesOf = (edit: Edit): readonly string[] => {
  const [now, then] = [textOf(edit, 'changed'), textOf(edit, 'healthy')];
  const patch = structuredPatch('', '', now, then, '', '', {
    context: 4,
    maxEditLength: MAX_CHANGED_LINES,
  });
  if (patch !== undefined)
    return patch.hunks.flatMap(({ lines }, at) => (at === 0 ? lines : [' ...', ...lines]));
  const marked = (mark: string, text: string) =>
    text
      .split('\n')
      .slice(0, -1)
      .map((line) => mark + line);
  return [...marked('-', now), ...marked('+', then)];
};

export const differencesOf = (
  edits: readonly Edit[],
  mayGet: (place: ReturnType<typeof placeOf>) => Promise<boolean>,
): Promise<readonly ObjectDifference[]> =>
  Promise.all(
    edits.map(async (edit) => {
      const { kind, name } = edit.object;
      return { kind, name, lines: (await mayGet(placeOf(edit.object))) ? linesOf(edit) : null };
    }),
  );
