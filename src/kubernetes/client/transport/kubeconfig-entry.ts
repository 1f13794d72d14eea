// SPDX-License-Identifier: Apache-2.0
/** Reads the fields of a cluster or user of a kubeconfig. What cannot be used is refused by the name of its field. */
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { type Fields, isRecord } from '../../../base/domain/runtime/json.ts';
import { HomeostatError } from '../../../base/errors.ts';

/** A part of a kubeconfig. */
export interface Entry {
  /** Such as `users[].user`. */
  readonly place: string;
  /** The file that defines it; empty: a text without a file. */
  readonly file: string;
  readonly fields: Fields;
}

export const configError = (detail: string, cause?: unknown): HomeostatError =>
  new HomeostatError('HOMEO_KUBE_CONFIG', { cause, details: { detail } });

export const unusable = ({ place }: Entry, field: string, why: string): HomeostatError =>
  configError(`${place}.${field} ${why}`);

export const recordsOf = (value: unknown): readonly Fields[] =>
  Array.isArray(value) ? value.filter(isRecord) : [];

/** The entry below a field; it has no fields if there is none. */
export const below = ({ place, file, fields }: Entry, name: string): Entry => {
  const inner = fields[name];
  return { place: `${place}.${name}`, file, fields: isRecord(inner) ? inner : {} };
};

export const textOf = (entry: Entry, name: string): string => {
  const value = entry.fields[name] ?? '';
  if (typeof value === 'string') return value;
  throw unusable(entry, name, 'must be a string');
};

export const textsOf = (entry: Entry, name: string): string[] => {
  const value = entry.fields[name] ?? [];
  if (Array.isArray(value) && value.every((each) => typeof each === 'string')) return value;
  throw unusable(entry, name, 'must be a list of strings');
};

/** kubectl reads YAML 1.1, which has more words for true. */
export const isSet = ({ fields }: Entry, name: string): boolean =>
  /^(true|yes|on|y)$/i.test(String(fields[name]));

/** A path in a kubeconfig is relative to that file. */
export const pathOf = (entry: Entry, name: string): string =>
  resolve(dirname(entry.file), textOf(entry, name));

export const fileOf = async (entry: Entry, name: string): Promise<Buffer> => {
  try {
    return await readFile(pathOf(entry, name));
  } catch (cause) {
    throw unusable(entry, name, `cannot be read: ${(cause as Error).message}`);
  }
};

/** Reads `NAME-data`, or the file that `NAME` names. */
export const pemOf = async (entry: Entry, name: string): Promise<Buffer | undefined> => {
  const data = textOf(entry, `${name}-data`);
  const hasFile = textOf(entry, name) !== '';
  if (data === '') return hasFile ? fileOf(entry, name) : undefined;
  if (hasFile) throw unusable(entry, name, `and ${name}-data are both set: remove one`);
  if (/^[A-Za-z0-9+/=\s]+$/.test(data)) return Buffer.from(data, 'base64');
  const why = `must be base64, as \`base64 -w0 FILE\` prints it; a file is named by \`${name}\``;
  throw unusable(entry, `${name}-data`, why);
};
