// SPDX-License-Identifier: Apache-2.0

/** What a YAML parser says of a fault. */
export interface YamlFault {
  readonly code: string;
  readonly linePos?: readonly { readonly line: number; readonly col: number }[] | undefined;
}

/** What people do, by the code that the parser has for it. */
const MISTAKES: Readonly<Record<string, string>> = {
  BAD_ALIAS: 'a string that begins with * must be quoted',
  BAD_INDENT: 'the indentation is inconsistent, or a bracket is not closed',
  BAD_SCALAR_START: 'a string that begins with this character must be quoted',
  BLOCK_AS_IMPLICIT_KEY:
    'a string with a colon must be quoted, or the next line is indented too far',
  CIRCULAR_ALIAS: 'this alias is inside its own anchor: refer to another one',
  DUPLICATE_KEY: 'this key is duplicated',
  MISSING_CHAR: 'a quote, a bracket or a comma is missing',
  MULTILINE_IMPLICIT_KEY: 'a colon and a space are missing after a key',
  MULTIPLE_DOCS: 'a second document begins here: keep one',
  TAB_AS_INDENT: 'tabs are not allowed for indentation: use spaces',
};

/** Says where a file is no YAML, and why. Never with its text, as the parser does: there may be a secret in it. */
export const yamlFaultText = (fault: YamlFault): string => {
  const { line, col } = fault.linePos?.[0] ?? { line: 1, col: 1 };
  const mistake = MISTAKES[fault.code];
  return `is not valid YAML at line ${line}, column ${col}${mistake === undefined ? '' : `: ${mistake}`}`;
};
