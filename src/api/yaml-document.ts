// SPDX-License-Identifier: Apache-2.0
import { type Document, type LineCounter, visit } from 'yaml';
import type { YamlFault } from '../base/domain/yaml-fault.ts';

/** Finds what keeps a document from being read: also an alias without its anchor or inside it, which the parser lets pass. */
export const firstYamlFault = (document: Document, lines: LineCounter): YamlFault | undefined => {
  let fault: YamlFault | undefined = document.errors[0];
  visit(document, {
    Alias: (_, alias, ancestors) => {
      if (fault !== undefined) return;
      const anchor = alias.resolve(document);
      if (anchor !== undefined && !ancestors.includes(anchor)) return;
      const code = anchor === undefined ? 'BAD_ALIAS' : 'CIRCULAR_ALIAS';
      fault = { code, linePos: [lines.linePos(alias.range?.[0] ?? 0)] };
    },
  });
  return fault;
};
