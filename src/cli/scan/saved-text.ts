// SPDX-License-Identifier: Apache-2.0
/** Parses what kubectl has printed, as people save it: several outputs in one file, with the prompt, or in a code fence. */
import { YAMLException } from 'js-yaml';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';
import { parseManifest } from '../verify/documents.ts';
import { withoutKubectlLines } from './kubectl-lines.ts';
import { countOf, loadYaml } from './large-yaml.ts';
import { expectFreeMemory } from './memory.ts';

export const HOW_TO_SAVE = 'save the output of `kubectl get all,events,ingresses,nodes -A -o yaml`';

/** As `kubectl cluster-info dump` writes them. */
const LOG =
  /^==== START logs for container (\S+) of pod (\S+) ====\n(.*?)==== END logs for [^\n]*/gms;
/** The parser of `verify` finds pasted characters, but is too slow for the objects of a cluster. */
const MAX_EXPLAINED = 1_000_000;

const MAX_DEPTH = 100;
/** Without aliases, the values are no longer than their text. */
const MAX_ALIASED = 1_000_000;

/** Begins with a comment, or with a quoted key, and has no `---`. Anything else is YAML, also in flow style. */
const isJson = (text: string): boolean =>
  /^[\s[]*(?:\{\s*["}/]|\]|\/[/*])/.test(text) && !/^---/m.test(text);

const lineAt = (text: string, offset: number): number => 1 + countOf(/\n/g, text.slice(0, offset));

const jsonFailure = (file: string, text: string, offset: number, { message }: Error): Failure => {
  const failure = (where: string, why: string) =>
    new Failure(EXIT.usage, `${file}${where} is not valid JSON: ${why}`);
  const comment = text.search(/^[ \t]*\/[/*]/m);
  if (comment >= 0) return failure(`:${lineAt(text, comment)}`, 'it has a comment; remove that');
  // The rest of the parser's message quotes the text, which may be a secret.
  const [, why, position] =
    /^(.*?)(?:(?: in JSON)? at position (\d+)|, (?:\.\.\.)?"|$)/s.exec(message) ?? [];
  const where = position ? `:${lineAt(text, offset + Number(position))}` : '';
  return failure(where, `${why}; correct it, or save it again`);
};

const fromJson = (file: string, text: string): readonly unknown[] => {
  let offset = 0;
  // Within one value, a comma would be between the two.
  return text.split(/(?<=\})(?=[ \t]*\n\s*\{)/).map((part) => {
    expectFreeMemory(part.length / 2);
    offset += part.length;
    try {
      return JSON.parse(part);
    } catch (error) {
      throw jsonFailure(file, text, offset - part.length, error as Error);
    }
  });
};

const partsOf = (value: unknown): readonly unknown[] => {
  if (typeof value !== 'object' || value === null) return [];
  return Array.isArray(value) ? value : [...Object.keys(value), ...Object.values(value)];
};

/** Aliases can make a few lines stand for billions of values, or for a cycle. @throws Failure */
const bounded = (file: string, text: string, documents: readonly unknown[]): readonly unknown[] => {
  let left = text.length + MAX_ALIASED;
  const visit = (value: unknown, depth: number): void => {
    left -= typeof value === 'string' ? value.length + 1 : 1;
    if (depth > MAX_DEPTH || left < 0) {
      const why =
        left < 0
          ? 'has aliases that add more than a million characters'
          : `is nested more than ${MAX_DEPTH} levels deep`;
      throw new Failure(EXIT.usage, `${file} ${why}, which is the limit: ${HOW_TO_SAVE}`);
    }
    for (const each of partsOf(value)) visit(each, depth + 1);
  };
  visit(documents, 0);
  return documents;
};

/** Such a character is damage in a key or in a value that the rules compare. Elsewhere it is somebody's text. */
const PASTED =
  /^[ -]*(?:[\u00a0\u2000-\u206f\u2212\u3000][\s\u00a0]*[\w-]+:|\w+(?:\uff1a|:[\u00a0\u2000-\u200f])|(?:apiVersion|kind|status|phase|\w+Time(?:stamp)?): [\u00ab\u2018-\u201e])/m;

/** Appending with `>>` leaves no `---` between two outputs. */
const separated = (text: string): string =>
  text
    .split(/^(?=---)/m)
    .map((document) => {
      let count = 0;
      return document.replace(/^apiVersion:/gm, (key) => (count++ === 0 ? key : `---\n${key}`));
    })
    .join('');

const fromYaml = (file: string, text: string): readonly unknown[] => {
  const failure = (why: string, line?: number) =>
    new Failure(EXIT.usage, `${file}${line ? `:${line}` : ''} ${why}`);
  if (/^\s*(?:NAME(?:SPACE)? {2}|LAST SEEN {2}|Name: {2})/.test(text))
    throw failure(`is a table or a description, not YAML or JSON: ${HOW_TO_SAVE}`);
  const damaged =
    text.length < MAX_EXPLAINED && PASTED.test(text) ? parseManifest(file, text) : undefined;
  const pasted = damaged?.objects.find((each) => each.pasted)?.pasted;
  if (pasted) throw failure(pasted.message, pasted.line);
  try {
    const documents = loadYaml(separated(text));
    // kubectl writes the kind of a list after its items.
    if (
      documents.some((each) => at(each, 'apiVersion') && at(each, 'items') && !textAt(each, 'kind'))
    )
      throw failure('is cut off in the middle of a list: save it again');
    return documents;
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    if (error.reason.includes('maxDepth'))
      throw failure(
        `is nested more than ${MAX_DEPTH} levels deep, which is the limit: ${HOW_TO_SAVE}`,
      );
    // An alias or a tag that the parser quotes may be a secret.
    const why = error.reason.replace(/ ["!].*/s, '');
    const [fault] = damaged?.faults ?? [];
    throw fault
      ? failure(fault.message, fault.line)
      : failure(
          `is not valid YAML: ${why}; correct it, or save it again`,
          (error.mark?.line ?? 0) + 1,
        );
  }
};

/** @returns the documents, kubectl's errors, and logs by namespace, pod and container @throws Failure, TooLarge */
export const parseSaved = (file: string, saved: string) => {
  const logs = new Map<string, string>();
  const withoutLogs = saved
    .replace(/\r+\n?/g, '\n')
    .replace(/^\ufeff/gm, '')
    .replace(LOG, (whole: string, container: string, pod: string, log: string) => {
      logs.set(`${pod}/${container}`, log.split('\n').slice(-200).join('\n'));
      // Keeps the numbers of the lines that follow.
      return whole.replace(/[^\n]+/g, '');
    });
  const { text, errors } = withoutKubectlLines(withoutLogs);
  const documents = isJson(text) ? fromJson(file, text) : fromYaml(file, text);
  return { logs, errors, documents: bounded(file, text, documents) };
};
