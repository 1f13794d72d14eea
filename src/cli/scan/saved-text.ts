// SPDX-License-Identifier: Apache-2.0
/** Parses what kubectl has printed, as people save it: several outputs in one file, with the prompt, or in a code fence. */
import { YAMLException } from 'js-yaml';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';
import { parseManifest } from '../verify/documents.ts';
import { withoutKubectlLines } from './kubectl-lines.ts';
import { loadYaml } from './large-yaml.ts';
import { expectFreeMemory } from './memory.ts';

export const HOW_TO_SAVE = 'save the output of `kubectl get all,events,ingresses,nodes -A -o yaml`';

/** As `kubectl cluster-info dump` writes them. */
const LOG =
  /^==== START logs for container (\S+) of pod (\S+) ====\n(.*?)==== END logs for [^\n]*/gms;
/** The parser of `verify` explains a mistake better, but is too slow for the objects of a cluster. */
const MAX_EXPLAINED = 1_000_000;

const MAX_DEPTH = 100;
/** Without aliases, the values are no longer than their text. */
const MAX_ALIASED = 1_000_000;

const lineAt = (before: string): number => {
  let line = 1;
  for (let at = before.indexOf('\n'); at >= 0; at = before.indexOf('\n', at + 1)) line += 1;
  return line;
};

const jsonFailure = (file: string, before: string, part: string, { message }: Error): Failure => {
  // The other messages of the parser quote the text, which may be a secret.
  const [, why = 'Unexpected token', position] =
    /^([^"]*?)(?: in JSON)? at position (\d+)/.exec(message) ?? [];
  const isCut = message.includes('end of JSON') || Number(position) >= part.trimEnd().length;
  const end = isCut ? part.trimEnd().length : Number(position ?? faultIn(part));
  const [line, what] = [
    lineAt(before + part.slice(0, end)),
    isCut ? 'it is cut off, or a comma is missing' : why,
  ];
  return new Failure(
    EXIT.usage,
    `${file}:${line} is not valid JSON: ${/^\/[/*]/.test(part.slice(end)) ? 'it has a comment; remove that' : `${what}; save it again`}`,
  );
};

/** Returns the failure in place of throwing it, because YAML can begin like JSON. */
const fromJson = (file: string, text: string): readonly unknown[] | Failure | undefined => {
  if (!/^\s*(?:(?:\/\/.*\n|\/\*(?:(?!\*\/)[\s\S]){0,4096}\*\/)\s*){0,100}[{[]/.test(text))
    return undefined;
  const values: unknown[] = [];
  let offset = 0;
  // Within one value, a comma would be between the two.
  for (const part of text.split(/(?<=\})(?=[ \t]*\n\s*\{)/)) {
    expectFreeMemory(part.length / 2);
    try {
      values.push(JSON.parse(part));
    } catch (error) {
      return jsonFailure(file, text.slice(0, offset), part, error as Error);
    }
    offset += part.length;
  }
  return values;
};

/** Finds the first character that begins no token of JSON, or a comma that nothing follows. */
const faultIn = (text: string): number => {
  const token =
    /\s+|"[^"\\]*(?:\\.[^"\\]*)*"|[,:](?!\s*[,\]}])|[[\]{}]|-?\d[\d.eE+-]*|true|false|null/y;
  let end = 0;
  while (token.test(text)) end = token.lastIndex;
  return end;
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
  const explained = () => (text.length < MAX_EXPLAINED ? parseManifest(file, text) : undefined);
  const failure = (why: string, line?: number) =>
    new Failure(EXIT.usage, `${file}${line ? `:${line}` : ''} ${why}`);
  if (/^\s*(?:NAME(?:SPACE)? {2}|LAST SEEN {2}|Name: {2})/.test(text))
    throw failure(`is a table or a description, not YAML or JSON: ${HOW_TO_SAVE}`);
  const pasted = PASTED.test(text)
    ? explained()?.objects.find((each) => each.pasted)?.pasted
    : undefined;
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
    const [fault] = explained()?.faults ?? [];
    throw fault
      ? failure(fault.message, fault.line)
      : failure(`is not valid YAML or JSON: ${error.reason}`, (error.mark?.line ?? 0) + 1);
  }
};

const documentsIn = (file: string, text: string): readonly unknown[] => {
  const json = fromJson(file, text);
  if (!(json instanceof Failure)) return json ?? fromYaml(file, text);
  // YAML would take the comment for a part of the next key.
  if (/^[ \t]*\/[/*].*\n\s*["{[]|,[ \t]*\/[/*][^"\n]*\n\s*"/m.test(text)) throw json;
  try {
    return loadYaml(text);
  } catch {
    throw json;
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
  return { logs, errors, documents: bounded(file, text, documentsIn(file, text)) };
};
