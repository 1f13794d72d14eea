// SPDX-License-Identifier: Apache-2.0
import { type Document, type LineCounter, visit } from 'yaml';
import type { YamlFault } from '../domain/yaml-fault.ts';

/** Finds what keeps a document from being read: also an alias without its anchor, which the parser lets pass. */
export const firstYamlFault = (document: Document, lines: LineCounter): YamlFault | undefined => {
  let fault: YamlFault | undefined = document.errors[0];
  visit(document, {
    Alias: (_, alias) => {
      if (fault !== undefined || alias.resolve(document) !== undefined) return;
      fault = { code: 'BAD_ALIAS', linePos: [lines.linePos(alias.range?.[0] ?? 0)] };
    },
  });
  return fault;
};
