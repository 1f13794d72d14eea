// SPDX-License-Identifier: Apache-2.0
/** Reads files of manifests, and remembers where everything stands in them. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { type Document, LineCounter, parseAllDocuments, type Tags } from 'yaml';
import { firstPasteFault } from '../../api/pasted-text.ts';
import { firstYamlFault, withLineFeeds } from '../../api/yaml-document.ts';
import { yamlFaultText } from '../../base/domain/text/yaml-fault.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';

/** A place in a file, counted from 1. */
export interface Place {
  readonly file: string;
  readonly line: number;
}

/** One object of a file. */
export interface Written {
  readonly raw: unknown;
  /** Finds where a field stands, such as `spec.targets[0].name`; of one that is missing, where it should be. */
  placeOf(path: string | readonly (string | number)[]): Place;
  /** A pasted character in its document: the likely cause if the object turns out to be invalid. */
  readonly pasted?: DocumentError | undefined;
}

/** What is wrong, where, and what to do about it. */
export interface DocumentError extends Place {
  /** Kind and name, as `HealingPolicy shop/web`; empty: the file itself. */
  readonly object: string;
  readonly message: string;
}

const MANIFEST = /\.(ya?ml|json)$/;

/** Lists the manifests below a folder, or the one file. @throws Failure when there is nothing of that name */
export const filesOf = async (path: string, pattern = MANIFEST): Promise<readonly string[]> => {
  if (path === '-') return [path];
  const found = await stat(path).catch(() => null);
  if (found === null) throw new Failure(EXIT.usage, `no such file or directory: ${path}`);
  if (!found.isDirectory()) return [path];
  const names = await readdir(path, { recursive: true });
  return names
    .filter((name) => pattern.test(name) && !/(^|\/)(node_modules|\.git)\//.test(name))
    .toSorted()
    .map((name) => join(path, name));
};

const steps = (path: Parameters<Written['placeOf']>[0]): readonly (string | number)[] =>
  typeof path !== 'string'
    ? path
    : (path.match(/[^.[\]]+/g) ?? []).map((step) => (/^\d+$/.test(step) ? Number(step) : step));

const written = (document: Document, lines: LineCounter, file: string): Written => {
  const lineOf = (path: readonly (string | number)[]): number => {
    const node = document.getIn(path, true) as { readonly range?: readonly number[] } | undefined;
    const offset = path.length === 0 ? document.contents?.range?.[0] : node?.range?.[0];
    if (offset !== undefined) return lines.linePos(offset).line;
    return path.length === 0 ? 1 : lineOf(path.slice(0, -1));
  };
  return { raw: document.toJS(), placeOf: (path) => ({ file, line: lineOf(steps(path)) }) };
};

/** Replaces a list by its items. Those of a typed list, such as DeploymentList, do not repeat their kind. */
const itemsOf = (whole: Written): readonly Written[] => {
  const [kind, apiVersion] = [textAt(whole.raw, 'kind'), textAt(whole.raw, 'apiVersion')];
  const items = listAt(whole.raw, 'items');
  if (kind !== 'List' && (!kind.endsWith('List') || items.length === 0)) return [whole];
  const type = kind === 'List' ? {} : { apiVersion, kind: kind.replace(/List$/, '') };
  return items.map((item, i) => ({
    raw: { ...type, ...Object(item) },
    placeOf: (path) => whole.placeOf(['items', i, ...steps(path)]),
  }));
};

/** kubectl reads YAML 1.1, with `yes`, `no` and `<<`, but leaves dates and times of day as texts. */
export const AS_KUBECTL = {
  version: '1.1',
  customTags: (tags: Tags): Tags =>
    tags.filter(
      (each) =>
        typeof each === 'string' || !(each.tag.endsWith(':timestamp') || each.format === 'TIME'),
    ),
} as const;

const isObject = ({ raw }: Written): boolean =>
  textAt(raw, 'kind') !== '' || textAt(raw, 'apiVersion') !== '';

const CR_DOCUMENTS =
  'has lines that end with CR alone, so kubectl ignores all documents from here on: save the file with LF or CRLF line ends';

export const parseManifest = (file: string, saved: string, { uniqueKeys = true } = {}) => {
  const text = withLineFeeds(saved);
  const lines = new LineCounter();
  const objects: Written[] = [];
  const faults: DocumentError[] = [];
  const faultAt = (offset: number, message: string): DocumentError => ({
    file,
    line: lines.linePos(offset).line,
    object: '',
    message,
  });
  const documents = parseAllDocuments(text, { ...AS_KUBECTL, uniqueKeys, lineCounter: lines });
  for (const [index, document] of documents.entries()) {
    const [start] = document.range;
    if (index > 0 && saved[start - 1] === '\r') faults.push(faultAt(start, CR_DOCUMENTS));
    const found = firstPasteFault(document, text);
    const pasted = found && faultAt(found.offset, found.message);
    const fault = firstYamlFault(document, lines);
    if (fault !== undefined) {
      const { line } = fault.linePos?.[0] ?? lines.linePos(start);
      faults.push(pasted ?? { file, line, object: '', message: yamlFaultText(fault) });
      continue;
    }
    try {
      const items = itemsOf(written(document, lines, file)).filter(isObject);
      objects.push(...items.map((each) => ({ ...each, pasted })));
      // Its `apiVersion` and `kind` may be what the character has hidden.
      if (pasted && items.length === 0 && /apiVersion/.test(text.slice(start, document.range[2])))
        faults.push(pasted);
    } catch (error) {
      // Such as a merge of what is no map.
      faults.push(faultAt(start, `is not valid YAML: ${(error as Error).message}`));
    }
  }
  return { objects, faults };
};

/** Reads manifests that are given as text, not as a file. @throws Failure if it holds none */
export const manifestsInText = (name: string, text: string) => {
  const { objects, faults } = parseManifest(name, text);
  if (objects.length + faults.length > 0) return { files: 1, objects, faults };
  throw new Failure(
    EXIT.usage,
    `no Kubernetes objects found in ${name}: give YAML or JSON text, not a path`,
  );
};

/** Reads a file, or standard input for `-`. @throws Failure */
export const bytesOf = (file: string): Promise<Buffer> => {
  const reading = file === '-' ? buffer(process.stdin) : readFile(file);
  return reading.catch((error: NodeJS.ErrnoException) => {
    throw new Failure(EXIT.usage, `${file} cannot be read: ${error.code}`);
  });
};

const readManifest = async (file: string) =>
  parseManifest(file, legacyHookDecode(await bytesOf(file)));

/**
 * Reads everything that these files and folders hold.
 * @throws Failure when one of them holds nothing, as the output of a command that failed does
 */
export const readManifests = async (paths: readonly string[]) => {
  const read = new Map<string, Awaited<ReturnType<typeof readManifest>>>();
  for (const path of paths) {
    let found = 0;
    for (const file of await filesOf(path)) {
      const manifest = read.get(file) ?? (await readManifest(file));
      read.set(file, manifest);
      found += manifest.objects.length + manifest.faults.length;
    }
    const where = path === '-' ? 'standard input' : path;
    if (found === 0) throw new Failure(EXIT.usage, `no Kubernetes objects found in ${where}`);
  }
  return {
    files: read.size,
    objects: [...read.values()].flatMap(({ objects }) => objects),
    faults: [...read.values()].flatMap(({ faults }) => faults),
  };
};
