// SPDX-License-Identifier: Apache-2.0
/** Parses what kubectl has printed, as people save it: several outputs in one file, with the prompt, or in a code fence. */
import { loadAll, YAMLException } from 'js-yaml';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';
import { parseManifest } from '../verify/documents.ts';

export const HOW_TO_SAVE = 'save the output of `kubectl get all,events,ingresses,nodes -A -o yaml`';

const AROUND =
  /^(?:```|~~~|Warning: |No resources found|[EWI]\d{4} \d\d:|(?:(?:PS )?[^\s{["]*[$%>❯] )?(?:kubectl|oc|k) ).*/gm;
/** As `kubectl cluster-info dump` writes them. */
const LOG =
  /^==== START logs for container (\S+) of pod (\S+) ====\n(.*?)==== END logs for [^\n]*/gms;
/** The parser of `verify` explains a mistake better, but is too slow for the objects of a cluster. */
const MAX_EXPLAINED = 1_000_000;

const fromJson = (text: string): readonly unknown[] | undefined => {
  if (!/^\s*[{[]/.test(text)) return undefined;
  try {
    // Within one value, a comma would be between the two.
    return text.split(/(?<=\})[ \t]*\n\s*(?=\{)/).map((each) => JSON.parse(each));
  } catch {
    return undefined;
  }
};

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
  const pasted = /[\u00a0-\uffff]/.test(text)
    ? explained()?.objects.find((each) => each.pasted)?.pasted
    : undefined;
  if (pasted) throw failure(pasted.message, pasted.line);
  try {
    const documents = loadAll(separated(text));
    // kubectl writes the kind of a list after its items.
    if (
      documents.some((each) => at(each, 'apiVersion') && at(each, 'items') && !textAt(each, 'kind'))
    )
      throw failure('is cut off in the middle of a list: save it again');
    return documents;
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    const [fault] = explained()?.faults ?? [];
    throw fault
      ? failure(fault.message, fault.line)
      : failure(`is not valid YAML or JSON: ${error.reason}`, (error.mark?.line ?? 0) + 1);
  }
};

/** @returns the documents, and logs by namespace, pod and container @throws Failure */
export const parseSaved = (file: string, saved: string) => {
  const logs = new Map<string, string>();
  const text = saved
    .replace(/\r+\n?/g, '\n')
    .replace(/^\ufeff/gm, '')
    .replace(LOG, (_, container: string, pod: string, log: string) => {
      logs.set(`${pod}/${container}`, log.split('\n').slice(-200).join('\n'));
      return '';
    })
    .replace(AROUND, '');
  return { logs, documents: fromJson(text) ?? fromYaml(file, text) };
};
