// SPDX-License-Identifier: Apache-2.0
/** The parser needs many times the size of its input in memory, so a large file is given to it a few objects at a time. */
import { loadAll, YAMLException } from 'js-yaml';
import { isRecord } from '../../base/domain/runtime/json.ts';
import { expectFreeMemory, maxYamlValues, TooLarge } from './memory.ts';

const BATCH_LENGTH = 65_536;
/** The start of `items` in block style, or of a document that is a list, and the indentation of its first item. */
const LIST =
  /(?:^items:[ \t]*\n|(?<![\s\S])(?:---[ \t]*\n)?)(?:[ \t]*(?:#.*)?\n){0,100}(?=( *)-\s)/m;

/** Returns where a pattern next matches, or the end of the text. */
const nextOf = (pattern: RegExp, text: string, from: number): number => {
  pattern.lastIndex = from;
  return pattern.exec(text)?.index ?? text.length;
};

export const countOf = (pattern: RegExp, text: string, most = Infinity): number => {
  let count = 0;
  while (count < most && pattern.test(text)) count += 1;
  return count;
};

/** Each value ends its line or, in flow style, is followed by a comma. */
const fits = (text: string, most = maxYamlValues()): boolean =>
  text.length < most || countOf(/,\n?|\n/g, text, most) < most;

const tooLarge = (): TooLarge =>
  new TooLarge(
    `it has more than ${maxYamlValues().toLocaleString('en')} lines or values of YAML that cannot be read item by item, as with aliases or flow style; save it with -o json or -o yaml`,
  );

/** @param before the text that precedes it, for the line of an error */
const loadPart = (part: string, before: () => string): unknown[] => {
  if (!fits(part)) throw tooLarge();
  expectFreeMemory();
  try {
    return loadAll(part);
  } catch (error) {
    if (error instanceof YAMLException && error.mark) error.mark.line += countOf(/\n/g, before());
    throw error;
  }
};

const loadDocument = (text: string, from: number, to: number): unknown[] => {
  const own = text.slice(from, to);
  const before = (offset: number) => () => text.slice(0, from + offset);
  const list = own.length > BATCH_LENGTH ? LIST.exec(own) : null;
  if (list === null) return loadPart(own, before(0));
  const [start, indent] = [list.index + list[0].length, list[1]];
  const end = nextOf(/^(?!-\s)[^\s#]/gm, own, start);
  // One item stands for all, so that the parser shows where the list belongs.
  const outline = loadPart(
    `${own.slice(0, start)}${indent}- 0\n${own.slice(end)}`,
    before(end - start),
  );
  const items = isRecord(outline[0]) ? outline[0]['items'] : outline[0];
  if (!Array.isArray(items) || items.pop() !== 0) return loadPart(own, before(0));
  const item = new RegExp(`^${indent}-\\s`, 'gm');
  for (let at = start; at < end;) {
    const next = Math.min(end, nextOf(item, own, at + BATCH_LENGTH));
    for (const each of loadPart(own.slice(at, next), before(at)).flat()) items.push(each);
    at = next;
  }
  return outline;
};

/** Returns what `loadAll` would. @throws YAMLException, TooLarge */
export const loadYaml = (text: string): readonly unknown[] => {
  if (text.length <= BATCH_LENGTH) return loadAll(text);
  try {
    const documents: unknown[][] = [];
    for (let at = 0; at < text.length;) {
      const next = nextOf(/^---\s/gm, text, at + 1);
      documents.push(loadDocument(text, at, next));
      at = next;
    }
    return documents.flat();
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    // An alias or a directive refers to another part.
    if (fits(text)) return loadAll(text);
    throw error.reason.includes('alias') ? tooLarge() : error;
  }
};
