// SPDX-License-Identifier: Apache-2.0
/** Rows and cells of a table in text, whatever separates them. */

/** One row, with the line of the file where it begins, from 1. */
export interface TableRow {
  readonly line: number;
  readonly cells: readonly string[];
}

/** A quoted cell, with doubled quotes inside, or a plain one; then what ends it. */
const cellPattern = (separator: string): RegExp =>
  new RegExp(`[ ]*(?:"((?:[^"]|"")*)"[ ]*|([^${separator}\\n]*))(\\${separator}|\\n|$)`, 'y');

/** A quote where none belongs: the rest of the line is one cell. */
const REST = /()([^\n]*)(\n|$)/y;

/** Splits text with one separator. A line end inside quotes belongs to its cell (RFC 4180). */
export const splitTable = (text: string, separator: string): TableRow[] => {
  const pattern = cellPattern(separator);
  const rows: TableRow[] = [];
  let [cells, line, begun, place]: [string[], number, number, number] = [[], 1, 1, 0];
  while (place < text.length) {
    pattern.lastIndex = place;
    REST.lastIndex = place;
    const [whole = '', quoted, plain = '', end] = pattern.exec(text) ?? REST.exec(text) ?? [];
    place += whole.length;
    line += whole.split('\n').length - 1;
    cells.push((quoted?.replaceAll('""', '"') || plain).trim());
    if (end === separator && place < text.length) continue;
    if (cells.some((cell) => cell !== '')) rows.push({ line: begun, cells });
    [cells, begun] = [[], line];
  }
  return rows;
};

/** Gives the text of a file; what spreadsheets save as UTF-16 has a mark at its start. */
export const decodeText = (bytes: Uint8Array): string => {
  const isWide =
    (bytes[0] === 0xff && bytes[1] === 0xfe) || (bytes[0] === 0xfe && bytes[1] === 0xff);
  const encoding = isWide ? (bytes[0] === 0xff ? 'utf-16le' : 'utf-16be') : 'utf-8';
  return (
    new TextDecoder(encoding)
      .decode(bytes)
      .normalize('NFKC')
      .replace(/\r\n?/g, '\n')
      // The fence of a copied block, and the line that tells Excel the separator.
      .replace(/^(?:```.*|"?sep=.?"?)$/gim, '')
  );
};
