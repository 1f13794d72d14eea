// SPDX-License-Identifier: Apache-2.0
/**
 * Shows an approver what a revert would write, as a unified diff and as a table of fields. The values may be passwords,
 * so only a user who may read the object gets them, and the table hides credentials.
 */

import { isDeepStrictEqual } from 'node:util';
import { diffLines, structuredPatch } from 'diff';
import { stringify } from 'yaml';
import type {
  FieldDifference,
  ObjectDifference,
} from '../../../../../base/domain/actions/revert.ts';
import { isRoute } from '../../../../../base/domain/cluster/restorable-kinds.ts';
import { hasCredential, redact } from '../../../../../base/domain/text/redact.ts';
import { shellQuoted } from '../../../../../base/domain/text/shell-quote.ts';
import type { Part } from '../../../../../kubernetes/objects/parts.ts';
import { textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { LAST_APPLIED } from '../../../../../kubernetes/objects/replica-owner.ts';
import { placeOf } from './adapters.ts';
import { isDeleted, isLastApplied, type ObjectEdit, patchOf, type Side } from './edits.ts';
import { checksumAt, entriesOf } from './fields.ts';

/** The most differing lines for which a diff is computed. Its cost grows with the square of their number. */
const MAX_CHANGED_LINES = 400;

/**
 * Renders one side of an edit as YAML. For a deleted object, the healthy side is its whole manifest, without metadata
 * except for the annotations of a route.
 */
const textOf = (edit: ObjectEdit, side: Side): string => {
  const { metadata, ...rest } = Object(edit.manifest);
  const { [LAST_APPLIED]: _, ...annotations } = textsAt(metadata, 'annotations');
  const content = isRoute(edit.object.kind) ? { ...rest, metadata: { annotations } } : rest;
  const value =
    isDeleted(edit) && side === 'healthy'
      ? content
      : patchOf(
          edit.fields.filter((each) => each[side] !== undefined && !isLastApplied(each)),
          side,
        );
  return Object.keys(value).length === 0
    ? ''
    : stringify(value, { lineWidth: 0, sortMapEntries: true });
};

const linesOf = (edit: ObjectEdit): readonly string[] => {
  const now = textOf(edit, 'changed');
  const after = textOf(edit, 'healthy');
  const patch = structuredPatch('', '', now, after, '', '', {
    context: 4,
    maxEditLength: MAX_CHANGED_LINES,
  });
  if (patch !== undefined)
    return patch.hunks.flatMap(({ lines }, index) => (index === 0 ? lines : [' ...', ...lines]));
  // Too many lines differ for a comparison, so both versions are shown whole.
  const marked = (mark: string, text: string) =>
    text
      .split('\n')
      // The text ends with a newline, which leaves an empty last item.
      .slice(0, -1)
      .map((line) => mark + line);
  return [...marked('-', now), ...marked('+', after)];
};

/** `length`: the longest value that is searched for credentials. The others say what fits into a table cell. */
const MAX_VALUE = { length: 16_384, shownLength: 400, shownLines: 12, context: 20 } as const;

const valueText = (value: unknown): string | null => {
  if (value === undefined || value === null) return null;
  if (typeof value === 'string') return value;
  // Arguments are joined into a command line, so that a password is recognized by the flag before it.
  if (Array.isArray(value) && value.every((each) => typeof each === 'string'))
    return value.map(shellQuoted).join(' ');
  // Of an environment variable, which is `{ name, value }`, only the value is shown.
  return textAt(value, 'value') || stringify(value, { lineWidth: 0 }).trimEnd();
};

/**
 * Whether a value is hidden in the table, which may be open on a shared screen. A nested `value:`, `args:` or
 * `command:` is always hidden, because the name that would reveal a password is on another line.
 */
const isConfidential = (path: string, text: string): boolean => {
  // An image is always shown. The pattern omits the first letter to match both `containers` and `initContainers`.
  if (/ontainers\[[^\]]+\]\.image$/.test(path)) return false;
  // The name of the variable or ConfigMap key may reveal a credential that the value alone does not. Both `data.TOKEN`
  // and `containers[web].env[TOKEN].value` give `TOKEN`.
  const name = path.replace(/\](\.value)?$/, '').replace(/^data\.|^.*[[/]/, '');
  return (
    text.length > MAX_VALUE.length ||
    // A route can match or set a header with a token.
    /^spec\.rules.*\.(filters|headers|queryParams)\b/.test(path) ||
    /^[ -]*(?:value|args|command):/m.test(text) ||
    hasCredential(text) ||
    // A checksum is no credential, although its name may look like one, as `checksum/secret` does.
    (!checksumAt(path) && hasCredential(`${name}=${text}`))
  );
};

/** Of two long lines, such as minified JSON, keeps what differs, with some context. */
const changedPart = (now: string, after: string) => {
  const shorterLength = Math.min(now.length, after.length);
  let prefix = 0;
  while (prefix < shorterLength && now[prefix] === after[prefix]) prefix += 1;
  let suffix = 0;
  while (prefix + suffix < shorterLength && now.at(-1 - suffix) === after.at(-1 - suffix))
    suffix += 1;
  const head = Math.max(0, prefix - MAX_VALUE.context);
  const tail = Math.max(0, suffix - MAX_VALUE.context);
  const shortened = (text: string): string =>
    `${head ? '...' : ''}${text.slice(head, text.length - tail).toWellFormed()}${tail ? '...' : ''}`;
  return { now: shortened(now), after: shortened(after) };
};

/** Of two versions of a file, keeps the lines that differ; `undefined`: too many do. */
const changedLines = (nowFile: string, afterFile: string) => {
  const parts = diffLines(nowFile, afterFile, { maxEditLength: MAX_VALUE.shownLines });
  if (parts === undefined) return undefined;
  const sides = (['removed', 'added'] as const).map((name) =>
    parts.flatMap((each) => (each[name] ? each.value : [])).join(''),
  );
  // Only quotes show a difference in white space.
  const looksSame = new Set(sides.map((each) => each.replaceAll(/\s+/g, ' ').trim())).size === 1;
  const [now = '', after = ''] = sides.map((lines) => {
    if (looksSame && lines) return JSON.stringify(lines);
    return lines.trimEnd() || '(no such line)';
  });
  return Math.max(now.length, after.length) > MAX_VALUE.shownLength
    ? changedPart(now, after)
    : { now, after };
};

/**
 * Matches a line such as `port: 80`, `mode=fast` or `"debug": true,`, whose value has at most 12 characters. Any other
 * line may be part of a password that began on the line before.
 */
const isPlainSetting = (line: string): boolean =>
  /^\s*"?[\w.-]+"?\s*[:=]\s*"?[\w.-]{1,12}"?,?\s*$/.test(line);

/**
 * Whether a value is a file in a ConfigMap that is not named like a secret. With a harmless text, `isConfidential`
 * tests the name alone.
 */
const isOrdinaryFile = (path: string, text: string): boolean =>
  path.startsWith('data.') &&
  text.includes('\n') &&
  text.length <= MAX_VALUE.length &&
  !isConfidential(path, 'a value');

/**
 * Returns the changed lines of a file in a ConfigMap that has a credential somewhere, so that one password does not
 * hide the whole file. Returns `{}`, which shows nothing, unless those lines are plain settings that masking leaves
 * alone.
 */
const harmlessLines = (path: string, now: string, after: string) => {
  if (!isOrdinaryFile(path, now) || !isOrdinaryFile(path, after)) return {};
  const shown = changedLines(now, after);
  const masked = changedLines(redact(now), redact(after));
  const isShown = (text: string) =>
    text.length <= MAX_VALUE.shownLength &&
    !isConfidential(path, text) &&
    text.split('\n').every(isPlainSetting);
  return shown && isDeepStrictEqual(shown, masked) && Object.values(shown).every(isShown)
    ? shown
    : {};
};

/** Returns what may be shown of one value: all of it, only the plain settings of a file with a credential, or nothing. */
export const shownValue = (path: string, value: unknown): string | undefined => {
  const text = valueText(value) ?? '';
  if (!isConfidential(path, text)) return text;
  if (!isOrdinaryFile(path, text)) return undefined;
  const unmasked = new Set(redact(text).split('\n'));
  const isShown = (line: string) =>
    unmasked.has(line) && isPlainSetting(line) && !isConfidential(path, line);
  return text.split('\n').filter(isShown).join('\n') || undefined;
};

/** Builds a row of the table. A row with only a `path` names the field and hides its values. */
export const rowOf = ({ path, changed, healthy }: Part): FieldDifference => {
  const now = valueText(changed);
  const after = valueText(healthy);
  if ([now, after].some((each) => each && isConfidential(path, each)))
    return now && after ? { path, ...harmlessLines(path, now, after) } : { path };
  // If the field exists on only one side, there is nothing to compare, and the other side is `null`.
  const shown = now && after ? changedLines(now, after) : { now, after };
  const isLong = Object.values(shown ?? {}).some(
    (each) => each && each.length > MAX_VALUE.shownLength,
  );
  return isLong ? { path } : { path, ...shown };
};

const fieldsOf = (edit: ObjectEdit): readonly FieldDifference[] =>
  entriesOf(edit).map((part) => (isDeleted(edit) ? { path: part.path } : rowOf(part)));

/** Returns the difference of each object. `lines` is `null` for an object that the user may not read. */
export const differencesOf = (
  edits: readonly ObjectEdit[],
  mayGet: (place: ReturnType<typeof placeOf>) => Promise<boolean>,
): Promise<readonly ObjectDifference[]> =>
  Promise.all(
    edits.map(async (edit) => {
      const { kind, name } = edit.object;
      return (await mayGet(placeOf(edit.object)))
        ? { kind, name, lines: linesOf(edit), fields: fieldsOf(edit) }
        : { kind, name, lines: null };
    }),
  );
