// SPDX-License-Identifier: Apache-2.0
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The paths in a folder, sorted; none if it is not there. */
export const inFolder = (...path: readonly string[]): string[] =>
  existsSync(join(...path))
    ? readdirSync(join(...path))
        .sort()
        .map((name) => join(...path, name))
    : [];

/** The folders in a folder that have some file. */
export const foldersWith = (folder: string, file: string): string[] =>
  inFolder(folder).filter((each) => existsSync(join(each, file)));

/** The lines of a file that are not empty. */
export const linesOf = (...path: readonly string[]): string[] =>
  readFileSync(join(...path), 'utf8')
    .split(/\r?\n/)
    .filter((line) => line !== '');

/** Cuts at every comma: the quotes of these files cannot be trusted. */
export const rowsOf = (...path: readonly string[]): string[][] =>
  linesOf(...path).map((line) => line.split(','));

/** Reads JSON, unchecked. */
export const jsonOf = <T>(...path: readonly string[]): T =>
  JSON.parse(readFileSync(join(...path), 'utf8'));
