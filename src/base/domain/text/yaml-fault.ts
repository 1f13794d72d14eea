// SPDX-License-Identifier: Apache-2.0

/** An error of the YAML parser. */
export interface YamlFault {
  readonly code: string;
  readonly linePos?: readonly { readonly line: number; readonly col: number }[] | undefined;
}

/** The likely mistake behind each error code of the parser. */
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

/** Says where a file is not valid YAML, and why. Unlike the parser's message, it never quotes the file, which may hold a secret. */
export const yamlFaultText = (fault: YamlFault): string => {
  const { line, col } = fault.linePos?.[0] ?? { line: 1, col: 1 };
  const mistake = MISTAKES[fault.code];
  return `is not valid YAML at line ${line}, column ${col}${mistake === undefined ? '' : `: ${mistake}`}`;
};
